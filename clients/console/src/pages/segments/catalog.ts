// What the server says about segments, entities and the fields that a rule can use.

import { type Loading, useLoad, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { type Result, query } from "../../api/sql.ts";
import type { FieldKind } from "../../comparison/model.ts";

export interface Field {
  name: string;
  label: string;
  kind: FieldKind;
  type: string;
  suggests: boolean;
}

export interface FieldTable {
  /** As SQL writes it. */
  table: string;
  columns: Field[];
}

export interface RelatedTable extends FieldTable {
  name: string;
  comment: string | null;
  via: string[];
  time: string | null;
  times: Field[];
}

export interface Fields extends FieldTable {
  key: string[];
  related: RelatedTable[];
  segments: { segment: string; name: string }[];
}

export const FREQUENT_VALUES = "SELECT sys.segment_values($1, $2, $3) AS found";

export function useFields(entity: string | null): Loading<Fields> {
  const load = async (signal: AbortSignal): Promise<Fields> =>
    (await query<{ fields: Fields }>("SELECT sys.segment_fields($1) AS fields", [entity], signal)).rows[0].fields;
  return useLoad(entity ? load : null, [entity]);
}

export function findField({ columns }: FieldTable, name: string): Field | undefined {
  return columns.find((field) => field.name === name);
}

export function getLabel(table: FieldTable | undefined, name: string): string {
  return (table && findField(table, name)?.label) ?? name;
}

function splitSqlName(text: string): string[] {
  return [...text.matchAll(/"((?:[^"]|"")*)"|[^.]+/g)].map((part) => part[1]?.replaceAll('""', '"') ?? part[0].toLowerCase());
}

/** Whether a name in a rule, which may lack its schema, can mean a qualified name. */
export function isSameName(qualified: string, name: string): boolean {
  const parts = splitSqlName(name);
  return JSON.stringify(splitSqlName(qualified).slice(-parts.length)) === JSON.stringify(parts);
}

/** Quotes a name again, since one from an address may be any text. */
export function quoteSqlName(text: string): string {
  return splitSqlName(text).map(quoteIdentifier).join(".");
}

export function showSqlName(text: string): string {
  const [name = "", schema = "public"] = splitSqlName(text).reverse();
  return displayName({ schema, name });
}

export function findRelated({ related }: Fields, table: string, via?: string[]): RelatedTable | undefined {
  return related.find((other) => isSameName(other.table, table) && (!via || String(other.via) === String(via)));
}

/** A short comment names a table better than its identifier does. */
export function getTableLabel({ related }: Fields, table: RelatedTable): string {
  const label = table.comment && table.comment.length <= 24 ? table.comment : table.name;
  const isAmbiguous = related.some((other) => other !== table && other.name === table.name);
  return isAmbiguous ? `${showSqlName(table.table)} (${table.via.map((name) => getLabel(table, name)).join(", ")})` : label;
}

export interface Segment extends QualifiedName {
  id: string;
  comment: string | null;
  /** As SQL writes it. */
  entity: string | null;
  key: string[];
  definition: string;
  members: string;
  version: string;
  oldestVersion: string;
  trigger: string;
  refreshedAt: string | null;
  health: string;
  error: string | null;
  isOwner: boolean;
  rule: string | null;
  isCurrent: boolean | null;
  ruleError: string | null;
  timeZone: string | null;
}

export const SEGMENTS = `
SELECT s.segment_id::int8 AS id, s.schema_name AS schema, s.name, o.comment, coalesce(e.entity, s.entity) AS entity, s.key_columns AS key,
       s.definition, s.members, s.version, s.oldest_version AS "oldestVersion", s.refresh_trigger AS trigger,
       s.last_refreshed_at AS "refreshedAt", s.health, s.last_error AS error, pg_has_role(o.owner, 'USAGE') AS "isOwner",
       r.rule::text AS rule, r.is_current AS "isCurrent", r.error AS "ruleError", r.time_zone AS "timeZone"
FROM sys.segments s JOIN sys.objects o ON o.object_id = s.segment_id
LEFT JOIN sys.segment_rules r ON r.segment_id = s.segment_id
LEFT JOIN (SELECT d.object_id, format('%I.%I', e.schema_name, e.name) AS entity
           FROM sys.object_dependencies d JOIN sys.entities e ON e.entity_id = d.depends_on_id) e ON e.object_id = s.segment_id`;

export function useSegment({ schema, name }: QualifiedName, refreshMs?: number): Loading<Result<Segment>> {
  return useQuery<Segment>(`${SEGMENTS} WHERE s.schema_name = $1 AND s.name = $2`, [schema, name], { refreshMs });
}

export function isStatic({ definition }: Segment): boolean {
  return definition === "STATIC";
}

export interface Entity extends QualifiedName {
  id: string;
  /** As SQL writes it. */
  sqlName: string;
  table: string;
  key: string[];
  contact: Record<string, string> | null;
  segments: string;
}

export const ENTITIES = `
SELECT e.entity_id::int8 AS id, e.schema_name AS schema, e.name, format('%I.%I', e.schema_name, e.name) AS "sqlName",
       e.table_name AS table, e.key_columns AS key, e.contact, coalesce(d.segments, 0) AS segments
FROM sys.entities e
LEFT JOIN (SELECT depends_on_id, count(*) AS segments FROM sys.object_dependencies JOIN sys.segments ON segment_id = object_id GROUP BY 1) d
  ON d.depends_on_id = e.entity_id
ORDER BY 2, 3`;

/** The dates of a rule are days of this zone. */
export function writeInZone(timeZone: string, sql: string): string {
  return `SET LOCAL TimeZone = ${quoteLiteral(timeZone)};\n${sql}`;
}
