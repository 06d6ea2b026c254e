// The SQL that reads and changes an entity's logs of consent and of suppressed addresses.

import { type QualifiedName, quoteIdentifier, quoteLiteral, quoteName } from "../../../api/quote.ts";
import { writeName } from "../../../automation/definition.ts";

export interface Segment extends QualifiedName {
  key: string;
}

export interface Entity extends QualifiedName {
  id: string;
  /** As SQL writes it. */
  table: string;
  key: string;
  contact: Record<string, string> | null;
  segments: Segment[] | null;
  purposes: string[] | null;
}

/** What a view of consent is about. */
export interface Scope {
  entity: Entity;
  purpose: string;
}

/** Consent needs a key of one column. */
export const ENTITIES = `
SELECT e.entity_id::int8 AS id, e.schema_name AS schema, e.name, e.table_name AS table, e.key_columns[1] AS key, e.contact, segments, purposes
FROM sys.entities e
LEFT JOIN (SELECT depends_on_id, json_agg(json_build_object('schema', schema_name, 'name', name, 'key', key_columns[1]) ORDER BY schema_name, name) AS segments
           FROM sys.object_dependencies JOIN sys.segments ON segment_id = object_id GROUP BY 1) d ON d.depends_on_id = e.entity_id
LEFT JOIN (SELECT entity_id, array_agg(DISTINCT purpose) AS purposes FROM sys.consents GROUP BY 1) c ON c.entity_id = e.entity_id::int8
WHERE cardinality(e.key_columns) = 1 ORDER BY 2, 3`;

function writeLog({ entity, purpose }: Scope): string {
  return `sys.consents WHERE entity_id = ${entity.id} AND purpose = ${quoteLiteral(purpose)}`;
}

/** The entity's rows, each with its newest entry. Of concurrent entries, a withdrawal counts. */
function writePeople(scope: Scope): string {
  return `${scope.entity.table} e LEFT JOIN (SELECT DISTINCT ON (entity_key) * FROM ${writeLog(scope)} ORDER BY entity_key, seq DESC, granted) c
ON c.entity_key = e.${quoteIdentifier(scope.entity.key)}::text`;
}

/** The entries that no later one has lifted. */
function writeSuppressions({ entity, purpose }: Scope): string {
  return `sys.suppressions s WHERE entity_id = ${entity.id} AND suppressed AND coalesce(purpose = ${quoteLiteral(purpose)}, true) AND NOT EXISTS (
SELECT FROM sys.suppressions l WHERE l.entity_id = s.entity_id AND l.address_sha256 = s.address_sha256 AND NOT l.suppressed AND l.seq > s.seq)`;
}

/** `key` is an expression. */
function writeArguments({ entity, purpose }: Scope, key: string): string {
  return `${quoteLiteral(writeName(entity))}, ${key}, ${quoteLiteral(purpose)}`;
}

/** `has_consent` refuses a role that may not read the log, to which everybody would seem never to have been asked. */
export function writeCounts(scope: Scope): string {
  return `
SELECT count(*) FILTER (WHERE has_consent(${writeArguments(scope, `e.${quoteIdentifier(scope.entity.key)}`)})) AS given,
count(*) FILTER (WHERE NOT c.granted) AS withdrawn, count(*) FILTER (WHERE c.source = 'unsubscribe') AS unsubscribed,
count(*) FILTER (WHERE c.granted IS NULL) AS unasked FROM ${writePeople(scope)}`;
}

export function writeSources(scope: Scope): string {
  return `SELECT source, count(DISTINCT address_sha256) AS count FROM ${writeSuppressions(scope)} GROUP BY 1`;
}

/** The people whose key or address is `$1`. */
export function writeSearch(scope: Scope): string {
  const [key, ...addresses] = [scope.entity.key, ...Object.values(scope.entity.contact ?? {})].map((name) => `e.${quoteIdentifier(name)}::text`);
  return `
SELECT ${key} AS key, ARRAY[${addresses.join(", ")}]::text[] AS addresses, c.granted, c.source, c.changed_at, c.changed_by FROM ${writePeople(scope)}
WHERE lower($1) IN (${[key, ...addresses].map((column) => `lower(${column})`).join(", ")}) ORDER BY 1 LIMIT 20`;
}

/** Why the address `$1` is suppressed. Consent that was given at `$2` overrules an earlier unsubscription. */
export function writeStanding(scope: Scope): string {
  return `
SELECT source FROM ${writeSuppressions(scope)} AND address_sha256 = encode(digest($1::text, 'sha256'), 'hex')
AND (purpose IS NULL OR coalesce(changed_at > $2::timestamptz, true)) ORDER BY purpose IS NOT NULL, seq DESC LIMIT 1`;
}

/** The form of which the list holds a digest. It must follow the server's `digest_address`. */
export function normalizeAddress(address: string): string {
  if (address.includes("@")) return (/<(.*)>/.exec(address)?.[1] ?? address).trim().toLowerCase();
  return /^[\d +().-]*$/.test(address) ? address.replace(/\D/g, "") : address.trim();
}

export function writeConsent(scope: Scope, key: string, isGranted: boolean): string {
  return `SELECT sys.set_consent(${writeArguments(scope, quoteLiteral(key))}, ${isGranted})`;
}

/** Only for members without an entry, so that no withdrawal is overruled. */
export function writeSegmentConsent(scope: Scope, segment: Segment): string {
  const key = quoteIdentifier(segment.key);
  return `SELECT count(granted) FROM (
  SELECT sys.set_consent(${writeArguments(scope, key)}, true) AS granted FROM ${quoteName(segment)}
  WHERE ${key}::text NOT IN (SELECT entity_key FROM ${writeLog(scope)})
) members`;
}

export function writeSuppression({ entity }: Scope, address: string, isSuppressed: boolean): string {
  return `SELECT sys.set_suppression(${quoteLiteral(writeName(entity))}, ${quoteLiteral(address)}, ${isSuppressed})`;
}
