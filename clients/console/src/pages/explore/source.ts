// What can be asked of a table or of metrics: its fields and its measures.

import { type QualifiedName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { query } from "../../api/sql.ts";
import type { FieldKind } from "../../comparison/model.ts";
import { isNumericType } from "../../i18n/format.ts";
import { t } from "./messages.ts";

export interface Field {
  /** A column's name, or a path such as `props->channel`. */
  id: string;
  label: string;
  type: string;
  kind: FieldKind;
  sql: string;
  isFilterable: boolean;
  /** Its values are not suggested. */
  isPersonal: boolean;
}

export interface Measure {
  /** `count`, or a function and its subject, such as `sum:amount` and `measure:revenue`. */
  id: string;
  label: string;
  sql: string;
  format?: string | null;
  /** Whether the values of groups add up to the whole. */
  isAdditive: boolean;
  /** A sum or a count, which is 0 without rows. */
  isTotal?: boolean;
}

export interface Source extends QualifiedName {
  isMetrics: boolean;
  /** The preferred time comes first among the times. */
  columns: Field[];
  /** The columns, and the fields inside those of `jsonb`. */
  fields: Field[];
  declared: Measure[];
}

const SAMPLED_ROWS = 10_000;

const RELATION = `
SELECT c.oid IN (SELECT oid FROM sys.metric_views) AS "isMetrics"
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = $1 AND c.relname = $2`;

const COLUMNS = `
SELECT attname AS id, coalesce(display_name, attname::text) AS label, format_type(atttypid, NULL) AS type,
       filterable IS NOT FALSE AS "isFilterable", pii IS NOT NULL AS "isPersonal"
FROM pg_attribute LEFT JOIN sys.column_attributes ON table_oid = attrelid AND column_name = attname
WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped AND has_column_privilege(attrelid, attnum, 'SELECT') ORDER BY attnum`;

const DIMENSIONS = `
SELECT name AS id, coalesce(label, name::text) AS label, type, true AS "isFilterable", false AS "isPersonal"
FROM sys.dimensions WHERE schema_name = $1 AND metrics_name = $2 ORDER BY is_time DESC, position`;

const MEASURES = `
SELECT name, coalesce(label, name::text) AS label, format, expression FROM sys.measures WHERE schema_name = $1 AND metrics_name = $2 ORDER BY position`;

type ColumnRow = Omit<Field, "kind" | "sql">;
type MeasureRow = Record<"name" | "label" | "expression", string> & { format: string | null };

function classifyType(type: string): FieldKind {
  if (/\]$|^(json|bytea|vector|geo|point|xml|tsvector)/.test(type)) return "other";
  if (isNumericType(type)) return "number";
  if (/^(date$|timestamp)/.test(type)) return "time";
  return type === "boolean" ? "boolean" : /^(text|char)/.test(type) ? "text" : "label";
}

function createJsonField(column: Field, keys: string[], isNumber: boolean): Field {
  const [value, text] = ["->", "->>"].map((last) => column.sql + keys.map((key, n) => (n === keys.length - 1 ? last : "->") + quoteLiteral(key)).join(""));
  // Rows outside the sample may hold something other than a number.
  const sql = isNumber ? `(CASE WHEN jsonb_typeof(${value}) = 'number' THEN (${text})::numeric END)` : `(${text})`;
  // The quotes tell the key `a.b` from `b` inside `a`.
  const names = { id: [column.id, ...keys].join("->"), label: [column.label, ...keys.map((key) => (/^$|^"|\./.test(key) ? JSON.stringify(key) : key))].join(".") };
  return { ...column, ...names, sql, type: isNumber ? "numeric" : "text", kind: isNumber ? "number" : "text" };
}

/** The most frequent keys, two levels deep. */
async function findJsonFields(table: QualifiedName, column: Field, signal: AbortSignal): Promise<Field[]> {
  const sql = `
SELECT a.key, b.key AS nested, bool_and(jsonb_typeof(coalesce(b.value, a.value)) = 'number') AS "isNumber"
FROM (SELECT ${column.sql} AS object FROM ${quoteName(table)} WHERE jsonb_typeof(${column.sql}) = 'object' LIMIT ${SAMPLED_ROWS}) sample
CROSS JOIN jsonb_each(object) a LEFT JOIN jsonb_each(CASE WHEN jsonb_typeof(a.value) = 'object' THEN a.value END) b ON true
WHERE jsonb_typeof(coalesce(b.value, a.value)) IN ('string', 'number', 'boolean') GROUP BY 1, 2 ORDER BY count(*) DESC, 1, 2 LIMIT 100`;
  const { rows } = await query<{ key: string; nested: string | null; isNumber: boolean }>(sql, [], signal);
  const fields = rows.map(({ key, nested, isNumber }) => createJsonField(column, nested === null ? [key] : [key, nested], isNumber));
  return fields.sort((a, b) => a.label.localeCompare(b.label));
}

function readMeasure({ name, label, format, expression }: MeasureRow): Measure {
  // Only the outermost call matters, so what is inside brackets is removed.
  let outline = expression.replace(/'[^']*'|"[^"]*"/g, "");
  while (/\([^()]*\)/.test(outline)) outline = outline.replace(/\([^()]*\)/g, "·");
  const isTotal = /^(sum|count)·(\s*filter\s*·)?$/i.test(outline);
  return { id: `measure:${name}`, label, format, sql: `MEASURE(${quoteIdentifier(name)})`, isTotal, isAdditive: isTotal && !/^\w+\(\s*distinct\b/i.test(expression) };
}

/** Null if there is no such table. */
export async function loadSource(name: QualifiedName, signal: AbortSignal): Promise<Source | null> {
  const params = [name.schema, name.name];
  const [relation] = (await query<{ isMetrics: boolean }>(RELATION, params, signal)).rows;
  if (!relation) return null;
  const { isMetrics } = relation;
  const { rows } = await (isMetrics ? query<ColumnRow>(DIMENSIONS, params, signal) : query<ColumnRow>(COLUMNS, [quoteName(name)], signal));
  const columns = rows.map((row) => ({ ...row, kind: classifyType(row.type), sql: quoteIdentifier(row.id) }));
  const inner = await Promise.all(columns.map((column) => (column.type === "jsonb" ? findJsonFields(name, column, signal) : [])));
  const declared = isMetrics ? (await query<MeasureRow>(MEASURES, params, signal)).rows.map(readMeasure) : [];
  return { ...name, isMetrics, columns, fields: columns.flatMap((column, n) => [column, ...inner[n]]), declared };
}

/** A key that the sample lacks is read as text, so that a saved question outlives a change of the rows. */
export function findField({ columns, fields }: Source, id: string): Field | undefined {
  const [name, ...keys] = id.split("->");
  const column = columns.find((other) => other.id === name && other.type === "jsonb");
  return fields.find((field) => field.id === id) ?? (column && createJsonField(column, keys, false));
}

export function listGroupFields({ fields }: Source): Field[] {
  return fields.filter(({ kind }) => kind !== "time" && kind !== "other");
}

/** Those that metrics declare, or those that the types of a table imply. */
export function listMeasures({ isMetrics, declared, fields }: Source): Measure[] {
  const count = { id: "count", label: t.rowCount, sql: "count(*)", isAdditive: true, isTotal: true };
  if (isMetrics) return [...declared, count];
  const implied = Object.entries(t.functions).flatMap(([name, describe]) => (
    fields.filter(({ kind }) => (name === "distinct" ? kind !== "other" : kind === "number")).map(({ id, label, sql }): Measure => ({
      id: `${name}:${id}`, label: describe(label), sql: name === "distinct" ? `count(DISTINCT ${sql})` : `${name}(${sql})`,
      isAdditive: name === "sum", isTotal: name === "sum" || name === "distinct",
    }))
  ));
  return [count, ...implied];
}
