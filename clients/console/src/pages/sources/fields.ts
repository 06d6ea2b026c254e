// The columns of a source, and their detection in a sample message.

import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";

export interface SourceColumn {
  name: string;
  type: string;
  /** A JSON path. Empty for the field of the same name. */
  path: string;
}

const FIELDS_MAX = 200;

function detectType(value: unknown): string {
  if (typeof value === "boolean") return "boolean";
  if (typeof value === "number") return Number.isInteger(value) ? "bigint" : "numeric";
  if (typeof value !== "string") return value === null ? "text" : "jsonb";
  if (/^\d{4}-\d\d-\d\d$/.test(value)) return "date";
  return /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d/.test(value) ? "timestamptz" : "text";
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && Object.keys(value).length > 0;
}

function listFields(record: Record<string, unknown>, parents: string[]): SourceColumn[] {
  return Object.entries(record).flatMap(([key, value]) => {
    const keys = [...parents, key];
    if (isRecord(value)) return listFields(value, keys);
    // Names that start with an underscore are those of hidden columns.
    const name = keys.join("_").toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "_").replace(/^_|_$/g, "") || "field";
    const path = keys.map((step) => (/^[A-Za-z_]\w*$/.test(step) ? `.${step}` : `.${JSON.stringify(step)}`)).join("");
    return [{ name, type: detectType(value), path: parents.length === 0 && name === key ? "" : `$${path}` }];
  });
}

/** Returns a column for each value of a JSON object, nested ones included, or null if the text is no such object. */
export function detectColumns(sample: string): SourceColumn[] | null {
  try {
    const parsed: unknown = JSON.parse(sample);
    return isRecord(parsed) ? listFields(parsed, []).slice(0, FIELDS_MAX) : null;
  } catch {
    return null;
  }
}

export function writeColumn({ name, type, path }: SourceColumn): string {
  return `${quoteIdentifier(name)} ${type}${path && ` FROM ${quoteLiteral(path)}`}`;
}
