// Whether a query may run a second time, and what stands in for it otherwise.

import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { formatCell, isNumericType } from "../../i18n/format.ts";
import type { EditorSession, Outcome } from "./session.ts";

/** The plan nodes that call functions with effects, and that spend a privacy budget. */
const ACTING_NODE = /^\s*(Evaluate: |RelationFunction: differential privacy)/m;

/** The server's plan decides, since the call may be inside a view or a function. */
export async function canRepeat(session: EditorSession, sql: string, signal?: AbortSignal): Promise<boolean> {
  const { rows } = await session.inspect(`EXPLAIN ${sql}`, signal);
  return !ACTING_NODE.test(rows.flat().join("\n"));
}

/** A query that returns the rows of a result. Types that a chart treats as categories become text. */
export function writeValues({ columns = [], rows }: Outcome): string {
  const names = columns.map(({ name }, n) => quoteIdentifier(columns.findIndex((other) => other.name === name) === n ? name : `${name} ${n + 1}`));
  const casts = columns.map(({ type }, n) => `CAST(column${n + 1} AS ${isNumericType(type) || /^(date|timestamp|interval)[^[]*$/.test(type) ? type : "text"}) AS ${names[n]}`);
  const writeRow = (row: unknown[]): string => `(${row.map((value) => quoteLiteral(value === null ? null : formatCell(value))).join(", ")})`;
  const listed = rows.length > 0 ? rows : [columns.map(() => null)];
  return `SELECT ${casts.join(", ")} FROM (VALUES ${listed.map(writeRow).join(", ")}) result${rows.length > 0 ? "" : " WHERE false"}`;
}
