// Replaces the rows of a table with those of a file. An upload is a transaction of its own and only adds rows, so the file is
// loaded into a table of the same columns, from which a second transaction moves them.

import { type QualifiedName, quoteName } from "../../api/quote.ts";
import { execute, query } from "../../api/sql.ts";
import type { Report } from "./files.ts";

// With the defaults, a column that the file lacks gets the value that it would get in the table itself.
const COLUMNS = `
SELECT quote_ident(attname) AS name, format_type(atttypid, atttypmod) AS type,
       CASE WHEN attidentity::text IN ('a', 'd') THEN format('nextval(%L)', pg_get_serial_sequence($1, attname::text)) ELSE pg_get_expr(adbin, adrelid) END AS "default"
FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated::text NOT IN ('s', 'v') ORDER BY attnum`;

export async function replaceRows(table: QualifiedName, load: (into: QualifiedName) => Promise<Report>): Promise<Report> {
  const stage = { schema: table.schema, name: `_upload_${Math.random().toString(36).slice(2)}` };
  const [target, staged] = [table, stage].map(quoteName);
  const { rows } = await query<{ name: string; type: string; default: string | null }>(COLUMNS, [target]);
  await query(`CREATE TABLE ${staged} (${rows.map((column) => `${column.name} ${column.type}${column.default ? ` DEFAULT ${column.default}` : ""}`).join(", ")})`);
  try {
    const report = await load(stage);
    const names = rows.map(({ name }) => name).join(", ");
    // DELETE would cascade into other tables, and spare the rows that a policy hides.
    const move = `TRUNCATE ${target}; INSERT INTO ${target} (${names}) OVERRIDING SYSTEM VALUE SELECT * FROM ${staged}; `;
    // A wrong file, all of whose rows were skipped, must not empty the table.
    await execute(`${report.rowCount > 0 ? move : ""}DROP TABLE ${staged}`);
    return report;
  } catch (error) {
    // The first error is the one to show.
    await query(`DROP TABLE IF EXISTS ${staged}`).catch(() => null);
    throw error;
  }
}
