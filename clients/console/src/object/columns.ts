// The columns of a relation that a dashboard can filter and show, and names that are derived from them.

import type { QualifiedName } from "../api/quote.ts";
import { query } from "../api/sql.ts";
import { isNumericType } from "../i18n/format.ts";

export interface RelationColumn {
  name: string;
  label: string;
  type: string;
  /** `text` covers every type whose values can be listed. */
  kind: "text" | "number" | "time" | "other";
  isFilterable: boolean;
  /** Personal, confidential or masked. */
  isSensitive: boolean;
  /** It is the TIME of metrics. */
  isPreferred: boolean;
}

// Of metrics, only the dimensions are listed.
const COLUMNS = `
SELECT attname AS name, coalesce(d.label, a.display_name, attname::text) AS label, format_type(atttypid, NULL) AS type,
       a.filterable IS NOT FALSE AS "isFilterable", d.is_time IS TRUE AS "isPreferred",
       (a.pii IS NOT NULL OR a.masked OR a.class IN ('confidential', 'secret')) IS TRUE AS "isSensitive"
FROM pg_attribute LEFT JOIN sys.column_attributes a ON a.table_oid = attrelid AND a.column_name = attname
LEFT JOIN sys.dimensions d ON d.schema_name = $1 AND d.metrics_name = $2 AND d.name = attname
WHERE attrelid = (SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE nspname = $1 AND relname = $2)
  AND attnum > 0 AND NOT attisdropped AND has_column_privilege(attrelid, attnum, 'SELECT')
  AND (d.name IS NOT NULL OR attrelid NOT IN (SELECT oid FROM sys.metric_views)) ORDER BY attnum`;

function classifyType(type: string): RelationColumn["kind"] {
  if (/\]$|^(json|bytea|vector|geo|point|xml|tsvector)/.test(type)) return "other";
  return isNumericType(type) ? "number" : /^(date$|timestamp)/.test(type) ? "time" : "text";
}

/** Those that the role may read. */
export async function loadColumns({ schema, name }: QualifiedName, signal?: AbortSignal): Promise<RelationColumn[]> {
  const { rows } = await query<RelationColumn>(COLUMNS, [schema, name], signal);
  return rows.map((row) => ({ ...row, kind: classifyType(row.type) }));
}

/** The server cuts an identifier at 63 bytes. */
export function cutName(text: string, bytes: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read).trim();
}

/** Returns a valid name like `wanted` that is not in `taken`, and adds it there. */
export function claimName(wanted: string, taken: Set<string>, separator = " "): string {
  let name = cutName(wanted, 63) || "_";
  for (let n = 2; taken.has(name); n++) name = cutName(wanted, 58) + separator + n;
  taken.add(name);
  return name;
}

/** `taken` must have the names of all columns and parameters that the filter meets. */
export function claimFilterName(column: string, taken: Set<string>): string {
  return claimName(["p", ...(column.toLowerCase().match(/[\p{L}\d]+/gu) ?? [])].join("_"), taken, "_");
}
