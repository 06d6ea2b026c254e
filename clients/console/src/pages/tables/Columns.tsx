// The overview of a table: its size, and its columns with their attributes.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { formatBytes, formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import type { CatalogObject } from "../../object/catalog.ts";
import { Badge, Button, CheckboxField, DataTable, Loaded, Stat, StatementDialog, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface TableColumn {
  name: string;
  type: string;
  notNull: boolean;
  isKey: boolean;
  default: string | null;
  comment: string | null;
  displayName: string | null;
  filterable: boolean | null;
  pii: string | null;
  class: string | null;
  masked: boolean | null;
}

const COLUMNS = `
SELECT a.attname AS name, format_type(a.atttypid, a.atttypmod) AS type, a.attnotnull AS "notNull",
       coalesce(a.attnum = ANY (k.conkey), false) AS "isKey", pg_get_expr(d.adbin, d.adrelid) AS "default",
       col_description(a.attrelid, a.attnum) AS comment, s.display_name AS "displayName", s.filterable, s.pii, s.class, s.masked
FROM pg_attribute a
LEFT JOIN pg_constraint k ON k.conrelid = a.attrelid AND k.contype = 'p'
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
LEFT JOIN sys.column_attributes s ON s.table_oid = a.attrelid AND s.column_name = a.attname
WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`;

const SIZE = "SELECT sum(rows) AS rows, sum(bytes) AS bytes FROM sys.parts WHERE table_oid = $1";

function ColumnDialog({ table, column, onClose }: { table: CatalogObject; column: TableColumn; onClose: () => void }): JSX.Element {
  const [displayName, setDisplayName] = useState(column.displayName ?? "");
  const [comment, setComment] = useState(column.comment ?? "");
  const [filterable, setFilterable] = useState(column.filterable ?? true);
  const alter = `ALTER TABLE ${quoteName(table)} ALTER COLUMN ${quoteIdentifier(column.name)}`;
  const statements = [
    displayName !== (column.displayName ?? "") && `${alter} ${displayName ? `SET (display_name = ${quoteLiteral(displayName)})` : "RESET (display_name)"}`,
    filterable !== (column.filterable ?? true) && `${alter} SET (filterable = ${filterable})`,
    comment !== (column.comment ?? "") && `COMMENT ON COLUMN ${quoteName(table)}.${quoteIdentifier(column.name)} IS ${quoteLiteral(comment || null)}`,
  ];
  return (
    <StatementDialog title={t.editColumn(column.name)} submitLabel={common.save} statement={statements.filter(Boolean).join(";\n") || null} onClose={onClose}>
      <TextField label={t.displayName} value={displayName} onChange={setDisplayName} />
      <TextField label={common.comment} value={comment} onChange={setComment} />
      <CheckboxField label={t.filterable} value={filterable} onChange={setFilterable} />
    </StatementDialog>
  );
}

function Attributes({ column }: { column: TableColumn }): JSX.Element {
  return (
    <span class="row">
      {column.isKey ? <Badge tone="info">{t.primaryKey}</Badge> : column.notNull && <Badge>{t.notNull}</Badge>}
      {column.pii && <Badge tone="warning">{t.personal}</Badge>}
      {column.class && column.class !== "internal" && <Badge tone={column.class === "public" ? "neutral" : "warning"}>{translateValue(t.classes, column.class)}</Badge>}
      {column.masked && <Badge tone="warning">{t.masked}</Badge>}
      {column.filterable === false && <Badge>{t.notFilterable}</Badge>}
    </span>
  );
}

export function Columns({ table }: { table: CatalogObject }): JSX.Element {
  const columns = useQuery<TableColumn>(COLUMNS, [table.id]);
  const size = useQuery<{ rows: string | null; bytes: string | null }>(SIZE, [table.id]).data?.rows[0];
  const [edited, setEdited] = useState<TableColumn>();
  const canEdit = table.isOwner && table.kind === "table";
  return (
    <>
      {table.kind !== "view" && table.kind !== "metrics" && (
        <div class="stats tables-stats">
          <Stat label={t.rowCount} value={formatNumber(size?.rows)} />
          <Stat label={t.columnCount} value={formatNumber(columns.data?.rows.length)} />
          <Stat label={t.size} value={formatBytes(size?.bytes)} />
        </div>
      )}
      <Loaded state={columns}>
        {({ rows }) => (
          <DataTable label={t.columns} rows={rows} columns={[
            { title: t.column, render: (column) => <><strong>{column.name}</strong><p class="muted tables-note">{[column.displayName, column.comment].filter(Boolean).join(" · ")}</p></> },
            { title: common.type, render: ({ type }) => <code>{type}</code> },
            { title: t.attributes, isOptional: true, render: (column) => <Attributes column={column} /> },
            { title: t.defaultValue, isOptional: true, render: (column) => <code class="muted">{column.default}</code> },
            { title: "", render: (column) => canEdit && <Button variant="quiet" isSmall icon="edit" label={t.editColumn(column.name)} onClick={() => setEdited(column)} /> },
          ]} />
        )}
      </Loaded>
      {edited && <ColumnDialog table={table} column={edited} onClose={() => setEdited(undefined)} />}
    </>
  );
}
