// The names that the schema tree shows and the editor completes.

import { USER_SCHEMAS } from "../../api/login.ts";
import type { QualifiedName } from "../../api/quote.ts";
import { type Column, query } from "../../api/sql.ts";

export interface Relation extends QualifiedName {
  columns: Column[];
}

export interface Catalog {
  relations: Relation[];
  functions: string[];
}

const COLUMNS = `
SELECT n.nspname AS schema, c.relname AS name, a.attname AS "column", format_type(a.atttypid, a.atttypmod) AS type
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid
WHERE (${USER_SCHEMAS} OR nspname = 'sys') AND c.relkind IN ('r', 'p', 'v', 'm') AND a.attnum > 0 AND NOT a.attisdropped
  AND has_any_column_privilege(c.oid, 'SELECT') AND c.oid NOT IN (SELECT chart_id FROM sys.charts)
ORDER BY n.nspname = 'sys', 1, 2, a.attnum`;

const FUNCTIONS = "SELECT DISTINCT proname AS name FROM pg_proc WHERE proname NOT LIKE '\\_%' ORDER BY 1";

export async function loadCatalog(signal: AbortSignal): Promise<Catalog> {
  const [columns, functions] = await Promise.all([
    query<QualifiedName & { column: string; type: string }>(COLUMNS, [], signal),
    query<{ name: string }>(FUNCTIONS, [], signal),
  ]);
  const relations: Relation[] = [];
  for (const { schema, name, column, type } of columns.rows) {
    const last = relations.at(-1);
    if (last?.schema === schema && last.name === name) last.columns.push({ name: column, type });
    else relations.push({ schema, name, columns: [{ name: column, type }] });
  }
  return { relations, functions: functions.rows.map(({ name }) => name) };
}
