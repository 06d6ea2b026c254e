// The entities that the people of a source can belong to.

import { type QualifiedName, quoteName } from "../../api/quote.ts";
import { query } from "../../api/sql.ts";

export interface Entity extends QualifiedName {
  /** As SQL writes it. */
  table: string;
  key: string;
  keyType: string;
  /** The columns of the source that are known to hold its key. */
  links: string[];
}

/** A view has no foreign keys, so a column counts as linked if one of that name is in a table that the view reads. */
const ENTITIES = `
WITH RECURSIVE reads AS (
  SELECT $1::text::regclass::oid AS oid
  UNION SELECT d.refobjid FROM reads JOIN pg_rewrite r ON r.ev_class = reads.oid JOIN pg_depend d ON d.objid = r.oid AND d.classid = 'pg_rewrite'::regclass
), links AS (
  SELECT k.confrelid AS table_oid, k.confkey[1] AS position, a.attname::text AS name
  FROM reads JOIN pg_constraint k ON k.conrelid = reads.oid JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = k.conkey[1]
  WHERE k.contype = 'f' AND cardinality(k.conkey) = 1
  UNION SELECT attrelid, attnum, attname::text FROM pg_attribute WHERE attrelid = $1::text::regclass
)
SELECT e.schema_name AS schema, e.name, format('%I.%I', c.schema_name, c.table_name) AS table, c.column_name AS key, c.type AS "keyType",
       coalesce(array_agg(l.name ORDER BY l.name) FILTER (WHERE l.name IS NOT NULL), '{}') AS links
FROM sys.entities e JOIN sys.entity_columns c ON c.entity_id = e.entity_id AND c.column_name = e.key_columns[1]
LEFT JOIN links l ON l.table_oid = c.table_oid AND l.position = c.position
WHERE cardinality(e.key_columns) = 1 GROUP BY 1, 2, 3, 4, 5 ORDER BY 1, 2`;

export async function loadEntities(source: QualifiedName, signal: AbortSignal): Promise<Entity[]> {
  return (await query<Entity>(ENTITIES, [quoteName(source)], signal)).rows;
}
