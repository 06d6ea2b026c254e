// Takes the rows of a result out of the page.

import { SqlError } from "../../api/error.ts";
import { getCaller } from "../../api/login.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { type Column, downloadResult } from "../../api/sql.ts";
import { formatValue } from "./Grid.tsx";
import { t } from "./messages.ts";
import { canRepeat } from "./repeat.ts";
import type { EditorSession } from "./session.ts";

export const FORMATS = { csv: "CSV", xlsx: "Excel", ndjson: "NDJSON", parquet: "Parquet" };

const SETTINGS = "SELECT current_user, current_schemas(false)::text[], current_setting('TimeZone')";

/** Runs the query again over HTTP, which has no limit on rows, with the settings that decide what it reads. */
export async function downloadRows(session: EditorSession, sql: string, format: string): Promise<void> {
  if (!(await canRepeat(session, sql))) throw new SqlError({ code: "0A000", message: t.notRepeated });
  const [role, schemas, zone] = (await session.inspect(SETTINGS)).rows[0] as [string, string[], string];
  const statements = [
    ...(role === getCaller().user ? [] : [`SET ROLE ${quoteIdentifier(role)}`]),
    `SET search_path = ${schemas.map(quoteIdentifier).join(", ") || "''"}`,
    `SET TIME ZONE ${quoteLiteral(zone)}`,
    sql,
  ];
  await downloadResult(statements, format, "query");
}

function quoteCell(text: string): string {
  const isFormula = /^[=+\-@\t\r]/.test(text) && Number.isNaN(Number(text));
  const safe = isFormula ? `'${text}` : text;
  return /[\t\r\n"]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}

/** With tabs between the cells, for pasting into a spreadsheet. */
export function formatForClipboard(columns: Column[], rows: unknown[][]): string {
  const cells = rows.map((row) => row.map((value, n) => (value === null ? "" : formatValue(value, columns[n]))));
  return [columns.map(({ name }) => name), ...cells].map((row) => row.map(quoteCell).join("\t")).join("\n");
}
