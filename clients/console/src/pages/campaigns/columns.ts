// What the fields of a campaign can choose from.

import { useQuery } from "../../api/hooks.ts";
import type { QualifiedName } from "../../api/quote.ts";
import { readName } from "../../automation/definition.ts";

export interface EntityColumn {
  name: string;
  label: string;
  type: string;
}

const FIELDS = "c.column_name AS name, coalesce(c.display_name, c.column_name::text) AS label, c.type";

const OF_SEGMENT = `
SELECT ${FIELDS} FROM sys.entity_columns c
JOIN sys.object_dependencies d ON d.depends_on_id = c.entity_id JOIN sys.segments s ON s.segment_id = d.object_id
WHERE s.schema_name = $1 AND s.name = $2 ORDER BY c.position`;

const OF_ALL_ENTITIES = `SELECT DISTINCT ON (c.column_name) ${FIELDS} FROM sys.entity_columns c ORDER BY c.column_name`;

/** Without a segment there are none, or with `defaultsToAll` those of all entities. */
export function useEntityColumns(segment: string, defaultsToAll = false): EntityColumn[] {
  const { schema, name } = readName(segment);
  return useQuery<EntityColumn>(segment ? OF_SEGMENT : defaultsToAll ? OF_ALL_ENTITIES : null, segment ? [schema, name] : []).data?.rows ?? [];
}

export interface TableColumn extends EntityColumn {
  table: QualifiedName;
}

const OF_EVENT_TABLES = `
SELECT ${FIELDS}, json_build_object('schema', c.schema_name, 'name', c.table_name) AS "table" FROM sys.column_attributes c
WHERE c.table_oid IN (SELECT table_oid FROM sys.column_attributes WHERE type LIKE 'timestamp%' OR type = 'date')
  AND c.table_oid NOT IN (SELECT object_id FROM sys.objects)
ORDER BY c.schema_name, c.table_name, c.position`;

/** The columns of the tables that have a time. */
export function useEventColumns(): TableColumn[] {
  return useQuery<TableColumn>(OF_EVENT_TABLES).data?.rows ?? [];
}

export const SEGMENTS = `
SELECT s.schema_name AS schema, s.name FROM sys.segments s
WHERE s.segment_id IN (SELECT object_id FROM sys.object_dependencies WHERE depends_on_id IN (SELECT entity_id FROM sys.entities)) ORDER BY 1, 2`;

export const CAMPAIGN_TEMPLATES = `
FROM sys.templates m JOIN sys.objects o ON o.object_id = m.template_id WHERE split_part(o.definition, chr(10), 2) = '  FOR CAMPAIGN'`;
