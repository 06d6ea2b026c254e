// Conditions that a form can build without SQL, and their SQL.

import { displayName, quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { tokenize } from "../../api/tokens.ts";
import { closeExpression, readName, unquote } from "../../automation/definition.ts";
import { translateValue } from "../../i18n/index.ts";
import { t } from "./messages.ts";

export interface Comparison {
  column: string;
  operator: string;
  value: string;
  /** A number or boolean is written without quotes. */
  isBare: boolean;
}

export interface Condition {
  /** Empty for no condition. */
  kind: "" | keyof typeof t.conditionKinds;
  /** Of the entity for an attribute, and optionally of the new row for an activity. */
  comparison: Comparison;
  table: string;
  key: string;
  time: string;
  sql: string;
}

export const NO_COMPARISON: Comparison = { column: "", operator: "=", value: "", isBare: false };
export const NO_CONDITION: Condition = { kind: "", comparison: NO_COMPARISON, table: "", key: "", time: "", sql: "" };

const NAME = String.raw`(?:"(?:[^"]|"")+"|[\p{Ll}\p{Lo}_][\p{Ll}\p{Lo}\d_]*)`;
const BARE = /^(-?\d+(\.\d+)?|true|false)$/;
const COMPARISON = new RegExp(`^(${NAME}) (?:(IS NULL|IS NOT NULL)|(=|>=?|<=?|IS DISTINCT FROM) (.+))$`, "su");
const ACTIVITY = new RegExp(String.raw`^EXISTS \(SELECT FROM (${NAME}(?:\.${NAME})?) WHERE (${NAME}) = entity_id\(\) AND (${NAME}) > enrolled_at\(\)(?: AND (.+))?\)$`, "su");

function readComparison(sql: string): Comparison | null {
  const [, column, test, operator, value = ""] = COMPARISON.exec(sql) ?? [];
  const isLiteral = BARE.test(value) || (value[0] === "'" && tokenize(value).length === 1);
  return column && (test || isLiteral) ? { column: unquote(column), operator: test ?? operator, value: unquote(value), isBare: BARE.test(value) } : null;
}

export function takesValue(operator: string): boolean {
  return !operator.endsWith("NULL");
}

function writeComparison({ column, operator, value, isBare }: Comparison): string {
  if (!column || (takesValue(operator) && value === "")) return "";
  const operand = takesValue(operator) ? ` ${isBare && BARE.test(value) ? value : quoteLiteral(value)}` : "";
  return `${quoteIdentifier(column)} ${operator}${operand}`;
}

export function readCondition(sql: string): Condition {
  if (!sql) return NO_CONDITION;
  const comparison = readComparison(sql);
  if (comparison) return { ...NO_CONDITION, kind: "attribute", comparison };
  const [, table, key, time, filter] = ACTIVITY.exec(sql) ?? [];
  const rowFilter = filter ? readComparison(filter) : NO_COMPARISON;
  if (table && rowFilter) return { ...NO_CONDITION, kind: "activity", table, key: unquote(key), time: unquote(time), comparison: rowFilter };
  return { ...NO_CONDITION, kind: "sql", sql };
}

/** Empty without a condition, and while it is incomplete. */
export function writeCondition({ kind, comparison, table, key, time, sql }: Condition): string {
  const compared = writeComparison(comparison);
  if (kind !== "activity") return kind === "attribute" ? compared : kind === "sql" ? closeExpression(sql) : "";
  if (!table || !key || !time || (comparison.column && !compared)) return "";
  return `EXISTS (SELECT FROM ${table} WHERE ${quoteIdentifier(key)} = entity_id() AND ${quoteIdentifier(time)} > enrolled_at()${compared && ` AND ${compared}`})`;
}

export function isIncomplete(condition: Condition): boolean {
  return condition.kind !== "" && !writeCondition(condition);
}

export function describeCondition({ kind, comparison: { column, operator, value }, table, sql }: Condition): string {
  const compared = column && `${column} ${translateValue(t.operators, operator)} ${value}`.trim();
  if (kind !== "activity") return kind === "attribute" ? compared : sql;
  return t.hasActivity(displayName(readName(table))) + (compared && ` (${compared})`);
}
