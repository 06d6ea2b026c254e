import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { USER_SCHEMAS, getCaller } from "../../api/login.ts";
import { displayName } from "../../api/quote.ts";
import { formatBytes, formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { type ListedObject, RELATION_KIND } from "../../object/catalog.ts";
import { buildObjectHref } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Button, Card, DataTable, EmptyState, Loaded, PageLayout, SearchField, SelectField } from "../../ui/index.ts";
import { t } from "./messages.ts";

const TABLES = `
SELECT ${RELATION_KIND} AS kind, n.nspname AS schema,
       c.relname AS name, obj_description(c.oid, 'pg_class') AS comment, pg_get_userbyid(c.relowner) AS owner, p.rows, p.bytes
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN (SELECT table_oid, sum(rows) AS rows, sum(bytes) AS bytes FROM sys.parts GROUP BY 1) p ON p.table_oid = c.oid
WHERE ${USER_SCHEMAS} AND c.relkind IN ('r', 'p', 'v', 'm') AND has_any_column_privilege(c.oid, 'SELECT, INSERT')
  AND c.oid NOT IN (SELECT object_id FROM sys.objects WHERE kind <> 'materialized view')
ORDER BY 2, 3`;

const EXAMPLE = "CREATE TABLE orders (id bigint PRIMARY KEY, at timestamptz, city text, amount numeric(12, 2));";

type ListedTable = ListedObject & { owner: string; rows: string | null; bytes: string | null };

function FilteredTables({ tables }: { tables: ListedTable[] }): JSX.Element {
  const [text, setText] = useQueryParam("q");
  const [schema, setSchema] = useQueryParam("schema");
  const schemas = [...new Set(tables.map((table) => table.schema))];
  const shown = tables.filter((table) => (
    (!schema || table.schema === schema) && `${displayName(table)} ${table.comment ?? ""}`.toLowerCase().includes(text.toLowerCase())
  ));
  return (
    <>
      <div class="row">
        <SearchField label={t.findTable} value={text} onChange={setText} />
        {(schemas.length > 1 || schema) && <SelectField label={common.schema} isLabelHidden value={schema} onChange={setSchema} options={[["", t.allSchemas], ...schemas]} />}
      </div>
      <DataTable label={common.pages.tables} rows={shown} empty={<p class="table-empty">{common.noMatches}</p>} columns={[
        { title: common.name, render: (table) => <><a href={buildObjectHref(table.kind === "metrics" ? "view" : table.kind, table)}>{displayName(table)}</a><p class="muted tables-note">{table.comment}</p></> },
        { title: common.type, isOptional: true, render: ({ kind }) => translateValue(common.kinds, kind) },
        { title: common.owner, isOptional: true, render: ({ owner }) => owner },
        { title: t.rowCount, isNumeric: true, render: ({ rows }) => formatNumber(rows) },
        { title: t.size, isNumeric: true, render: ({ bytes }) => formatBytes(bytes) },
      ]} />
    </>
  );
}

export function TableList(): JSX.Element {
  const state = useQuery<ListedTable>(TABLES);
  const canCreate = getCaller().writableSchemas.length > 0;
  return (
    <PageLayout title={common.pages.tables} actions={canCreate && <Button variant="primary" icon="upload" href={buildHref(["tables", "upload"])}>{t.upload}</Button>}>
      <Loaded state={state}>
        {({ rows }) => rows.length > 0 ? <FilteredTables tables={rows} />
          : <Card><EmptyState icon="tables" title={t.noTables} text={t.noTablesText} statement={EXAMPLE} /></Card>}
      </Loaded>
    </PageLayout>
  );
}
