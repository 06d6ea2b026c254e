// A comparison of a field with values, as the rule builder and the filters of Explore hold it.

export type FieldKind = "text" | "label" | "number" | "boolean" | "time" | "list" | "other";

export interface Comparison {
  op: string;
  values: string[];
}

export const LIST_OPERATORS = ["in", "not_in", "has_any", "has_all", "has_none"];
export const INTERVAL_OPERATORS = ["within", "within_next", "older_than"];

/** An interval whose number has been cleared is only a unit. */
export function hasAmount(interval: string): boolean {
  return /\d/.test(interval);
}

export function isComplete({ op, values }: Comparison): boolean {
  if (op === "is_set" || op === "is_not_set") return true;
  if (op === "between") return Boolean(values[0] && values[1]);
  return INTERVAL_OPERATORS.includes(op) ? hasAmount(values[0] ?? "") : op !== "" && values.length > 0;
}
