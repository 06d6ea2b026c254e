// What the catalog says about an object of any kind.

import { USER_SCHEMAS, getCaller } from "../api/login.ts";
import { type QualifiedName, quoteIdentifier, quoteLiteral } from "../api/quote.ts";
import { query } from "../api/sql.ts";
import { getTimeZone } from "../preferences.ts";

export interface CatalogObject extends QualifiedName {
  id: number;
  /** As in `sys.objects`, or `table`, `view` or `metrics`. */
  kind: string;
  owner: string;
  comment: string | null;
  /** Items such as `ann=r/bob`. */
  privileges: string[] | null;
  isOwner: boolean;
  /** As in `sys.objects`; a table or view has none of these three. */
  definition?: string;
  timeZone?: string;
  searchPath?: string[];
  /** Only a chart, dashboard or report can be in one. */
  folder?: string | null;
}

export type ListedObject = Pick<CatalogObject, "kind" | "schema" | "name" | "comment"> & {
  id: string;
  /** The one that a dashboard or report shows, if it has one. */
  title: string | null;
};

/** The kind of the row `c` of `pg_class`, which calls metrics a view. */
export const RELATION_KIND = `CASE WHEN c.oid IN (SELECT oid FROM sys.metric_views) THEN 'metrics'
  WHEN c.relkind = 'v' THEN 'view' WHEN c.relkind = 'm' THEN 'materialized view' ELSE 'table' END`;

/** Everything that the role can use, as `ListedObject`. */
export const ALL_OBJECTS = `
SELECT kind, schema_name::text AS schema, name::text AS name, comment, title, object_id::int8 AS id FROM sys.objects
LEFT JOIN (SELECT dashboard_id::int8 AS titled, title FROM sys.dashboards UNION ALL SELECT report_id::int8, nullif(title, name::text) FROM sys.reports) titles ON titled = object_id
UNION ALL
SELECT ${RELATION_KIND}, n.nspname::text, c.relname::text, obj_description(c.oid, 'pg_class'), NULL, c.oid::int8
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE ${USER_SCHEMAS} AND c.relkind IN ('r', 'p', 'v') AND has_any_column_privilege(c.oid, 'SELECT')
  AND c.oid NOT IN (SELECT object_id FROM sys.objects)
ORDER BY 2, 3`;

const RELATIONS = `
SELECT c.oid::int8 AS id, ${RELATION_KIND} AS kind,
       n.nspname AS schema, c.relname AS name, pg_get_userbyid(c.relowner) AS owner, obj_description(c.oid, 'pg_class') AS comment,
       c.relacl::text[] AS privileges, pg_has_role(c.relowner, 'USAGE') AS "isOwner"
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p', 'v', 'm') AND n.nspname = $1 AND c.relname = $2`;

/** A FROM item with the `id` and `folder` of everything that can be in one. */
export const FOLDERS = `(SELECT chart_id::int8 AS id, folder FROM sys.charts UNION ALL SELECT dashboard_id::int8, folder FROM sys.dashboards
  UNION ALL SELECT report_id::int8, folder FROM sys.reports) folders`;

const OBJECTS = `
SELECT object_id::int8 AS id, kind, schema_name AS schema, name, owner, comment, privileges, pg_has_role(owner, 'USAGE') AS "isOwner",
       definition, time_zone AS "timeZone", search_path AS "searchPath", folder
FROM sys.objects LEFT JOIN ${FOLDERS} ON id = object_id WHERE schema_name = $1 AND name = $2 AND kind = $3`;

export function isRelation(kind: string): boolean {
  return kind === "table" || kind === "view" || kind === "materialized view";
}

/** For a table, view or materialized view it finds any of the three, or metrics. */
export async function findObject(kind: string, { schema, name }: QualifiedName, signal: AbortSignal): Promise<CatalogObject | null> {
  const [sql, params] = isRelation(kind) ? [RELATIONS, [schema, name]] : [OBJECTS, [schema, name, kind]];
  const [found] = (await query<CatalogObject>(sql, params, signal)).rows;
  return found ? { ...found, id: Number(found.id) } : null;
}

/** CREATE stores the session's time zone and search path. These statements give it others, if they differ from the console's. */
export function writeSettings({ timeZone, searchPath }: Pick<CatalogObject, "timeZone" | "searchPath">, scope: "SET" | "SET LOCAL"): string {
  const zone = timeZone && timeZone !== getTimeZone() ? `${scope} TIME ZONE ${quoteLiteral(timeZone)};\n` : "";
  const { schemas, searchPath: usual } = getCaller();
  const path = searchPath?.filter((schema) => schemas.includes(schema)) ?? usual;
  return zone + (String(path) === String(usual) ? "" : `${scope} search_path = ${path.map(quoteIdentifier).join(", ") || "''"};\n`);
}

export interface Dependent extends QualifiedName {
  kind: string;
  id: string;
  target: string;
}

const DEPENDENCIES = `
SELECT o.object_id::int8 AS id, d.depends_on_id::int8 AS target, o.kind, o.schema_name::text AS schema, o.name::text AS name
FROM sys.object_dependencies d JOIN sys.objects o USING (object_id)
UNION
SELECT c.oid::int8, d.refobjid::int8, 'view', n.nspname::text, c.relname::text
FROM pg_depend d JOIN pg_rewrite r ON r.oid = d.objid JOIN pg_class c ON c.oid = r.ev_class JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE d.classid = 'pg_rewrite'::regclass AND c.oid NOT IN (SELECT object_id FROM sys.objects)
ORDER BY 3, 4, 5`;

/** The objects that depend on one, directly or through others. */
export async function listDependents(id: number, signal: AbortSignal): Promise<Dependent[]> {
  const { rows } = await query<Dependent>(DEPENDENCIES, [], signal);
  const found = new Map<string, Dependent | null>([[String(id), null]]);
  // The iterator of a Map also visits the entries that are added meanwhile.
  for (const target of found.keys()) {
    for (const row of rows) if (row.target === target && !found.has(row.id)) found.set(row.id, row);
  }
  return [...found.values()].filter((row) => row !== null);
}
