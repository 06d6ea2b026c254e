// The overview of a table: its size, and its columns with their attributes.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { quoteName } from "../../api/quote.ts";
import { formatBytes, formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { type Attribute, AttributeDialog } from "../../object/attribute/AttributeDialog.tsx";
import { attributeWords } from "../../object/attribute/messages.ts";
import type { CatalogObject } from "../../object/catalog.ts";
import { Badge, Button, DataTable, Loaded, Stat } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface TableColumn extends Attribute {
  notNull: boolean;
  isKey: boolean;
  default: string | null;
  masked: boolean | null;
}

const COLUMNS = `
SELECT a.attname AS name, format_type(a.atttypid, a.atttypmod) AS type, a.attnotnull AS "notNull",
       coalesce(a.attnum = ANY (k.conkey), false) AS "isKey", pg_get_expr(d.adbin, d.adrelid) AS "default",
       coalesce(col_description(a.attrelid, a.attnum), '') AS comment, coalesce(s.display_name, '') AS display_name,
       s.filterable IS NOT FALSE AS filterable, coalesce(s.pii, '') AS pii, coalesce(s.class, 'internal') AS class, s.masked
FROM pg_attribute a
LEFT JOIN pg_constraint k ON k.conrelid = a.attrelid AND k.contype = 'p'
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
LEFT JOIN sys.column_attributes s ON s.table_oid = a.attrelid AND s.column_name = a.attname
WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`;

const SIZE = "SELECT sum(rows) AS rows, sum(bytes) AS bytes FROM sys.parts WHERE table_oid = $1";

function Attributes({ column }: { column: TableColumn }): JSX.Element {
  return (
    <span class="row">
      {column.isKey ? <Badge tone="info">{t.primaryKey}</Badge> : column.notNull && <Badge>{t.notNull}</Badge>}
      {column.pii && <Badge tone="warning">{attributeWords.personal}</Badge>}
      {column.class !== "internal" && <Badge tone={column.class === "public" ? "neutral" : "warning"}>{translateValue(attributeWords.classes, column.class)}</Badge>}
      {column.masked && <Badge tone="warning">{t.masked}</Badge>}
      {!column.filterable && <Badge>{t.notFilterable}</Badge>}
    </span>
  );
}

export function Columns({ table }: { table: CatalogObject }): JSX.Element {
  const columns = useQuery<TableColumn>(COLUMNS, [table.id]);
  const size = useQuery<{ rows: string | null; bytes: string | null }>(SIZE, [table.id]).data?.rows[0];
  const [edited, setEdited] = useState<{ column?: TableColumn }>();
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
      {canEdit && <div class="row spread"><h2>{t.columns}</h2><Button icon="plus" onClick={() => setEdited({})}>{attributeWords.newAttribute}</Button></div>}
      <Loaded state={columns}>
        {({ rows }) => (
          <DataTable label={t.columns} rows={rows} columns={[
            { title: t.column, render: (column) => <><strong>{column.name}</strong><p class="muted tables-note">{[column.display_name, column.comment].filter(Boolean).join(" · ")}</p></> },
            { title: common.type, render: ({ type }) => <code>{type}</code> },
            { title: t.attributes, isOptional: true, render: (column) => <Attributes column={column} /> },
            { title: t.defaultValue, isOptional: true, render: (column) => <code class="muted">{column.default}</code> },
            { title: "", render: (column) => canEdit && <Button variant="quiet" isSmall icon="edit" label={attributeWords.editColumn(column.name)} onClick={() => setEdited({ column })} /> },
          ]} />
        )}
      </Loaded>
      {edited && <AttributeDialog table={quoteName(table)} column={edited.column} onClose={() => setEdited(undefined)} />}
    </>
  );
}
