// The parts that all queries of a plan share.

import { quoteIdentifier, quoteName } from "../../api/quote.ts";
import type { Plan } from "./plan.ts";

export function indent(sql: string): string {
  // A line break inside a literal or a name is part of it.
  return `  ${sql.replace(/'[^']*'|"[^"]*"|\n/g, (text) => (text === "\n" ? "\n  " : text))}`;
}

export function nest(sql: string): string {
  return `(\n${indent(sql)}\n)`;
}

export function writeSelect(columns: { sql: string; name: string }[]): string {
  return `SELECT ${columns.map(({ sql, name }) => (sql === quoteIdentifier(name) ? sql : `${sql} AS ${quoteIdentifier(name)}`)).join(",\n       ")}`;
}

/** It names the relation itself, so that a dashboard's column filters reach a saved chart. */
export function writeFrom({ source, conditions }: Plan): string {
  return `FROM ${quoteName(source)}${conditions.map(({ sql }, n) => `\n${n ? "  AND" : "WHERE"} ${sql}`).join("")}`;
}
