// A filter as SQL. As in a segment's rule, a negation also matches unknown values.

import { quoteLiteral } from "../../api/quote.ts";
import type { Comparison } from "../../comparison/model.ts";
import type { Field } from "./source.ts";
import { isDate } from "./time.ts";

const NEGATIONS = new Map([["!=", "="], ["not_in", "in"], ["not_contains", "contains"]]);

export function isNumber(text: string): boolean {
  return /^-?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text);
}

/** The page prints numbers as 1,000, so it reads them that way too. */
function ungroupDigits(text: string): string {
  return /^-?[1-9]\d{0,2}(,\d{3})+(\.\d*)?$/.test(text) ? text.replaceAll(",", "") : text;
}

/** The first value that a numeric field cannot be compared with. */
export function findNonNumber({ kind }: Field, { op, values }: Comparison): string | undefined {
  if (kind !== "number" || op.endsWith("_set")) return undefined;
  return values.find((value) => value && !isNumber(ungroupDigits(value).replace(/^\+/, "")) && !/^(NaN|-?Infinity)$/i.test(value));
}

/** Undefined for an operator that does not exist. */
export function writeCondition(field: Field, { op, values }: Comparison): string | undefined {
  const positive = NEGATIONS.get(op);
  if (positive) return `(${writeCondition(field, { op: positive, values })}) IS NOT TRUE`;
  // Unquoted, 1.5 can be compared with an integer. Quoted, 0.1 equals the nearest `real`.
  const literals = (field.kind === "number" ? values.map(ungroupDigits) : values).map((value) => (field.kind === "number" && field.type !== "real" && isNumber(value) ? value : quoteLiteral(value)));
  const [first, second] = literals;
  const sql = field.type.startsWith("timestamp") && isDate(values[0] ?? "") ? `${field.sql}::date` : field.sql;
  const match = (before: string, after: string): string => `${sql} ILIKE ${quoteLiteral(before + values[0].replace(/[\\%_]/g, "\\$&") + after)}`;
  switch (op) {
    case "=": case "<": case "<=": case ">": case ">=": return `${sql} ${op} ${first}`;
    case "in": return `${sql} IN (${literals.join(", ")})`;
    case "between": return `${sql} BETWEEN ${first} AND ${second}`;
    case "contains": return match("%", "%");
    case "starts_with": return match("", "%");
    case "ends_with": return match("%", "");
    case "within": return `${sql} BETWEEN now() - interval ${first} AND now()`;
    case "within_next": return `${sql} BETWEEN now() AND now() + interval ${first}`;
    case "older_than": return `${sql} < now() - interval ${first}`;
    case "is_set": return `${sql} IS NOT NULL`;
    case "is_not_set": return `${sql} IS NULL`;
  }
  return undefined;
}
