// What the catalog says about servers, sources, and the objects that load from them.

import type { QualifiedName } from "../../api/quote.ts";

export type LoaderKind = "pipeline" | "subscription";

/** A pipeline or a subscription. Tables are named as in SQL. */
export interface Loader extends QualifiedName {
  kind: LoaderKind;
  /** The source of a pipeline, or the server of a subscription. */
  origin: string | null;
  target: string | null;
  trigger: string | null;
  state: string;
  reason: string | null;
  position: string | null;
  /** Messages, files or rows for a pipeline; bytes of log for a subscription. */
  lag: string | null;
  lag_ms: number | null;
  rows_written: string;
  dead_letters: string;
  dead_letter_table: string | null;
  last_batch_at: string | null;
}

// The position of a file source can list thousands of files.
const SHARED = `schema_name AS schema, name, state, reason, left("position"::text, 200) AS "position", dead_letters, dead_letter_table,
       last_batch_at, extract(epoch FROM lag_time)::float8 * 1000 AS lag_ms`;

export const LOADERS = `
SELECT ${SHARED}, 'pipeline' AS kind, source AS origin, target, trigger, lag, rows_written FROM sys.pipelines
UNION ALL
SELECT ${SHARED}, 'subscription', server::text, NULL, NULL, held_bytes, rows_loaded FROM sys.subscriptions
ORDER BY 1, 2`;

/** A secret is `SECRET name`. */
export type Options = Record<string, string>;

export interface Server {
  name: string;
  wrapper: string;
  options: Options;
  state: string;
  last_error: string | null;
  tables: string;
}

export const SERVERS = "SELECT name, wrapper, options, state, last_error, tables::int8 FROM sys.servers ORDER BY 1";

export const WRAPPERS: Record<string, string> = { postgres_fdw: "PostgreSQL", mysql_fdw: "MySQL / MariaDB", mongo_fdw: "MongoDB" };

export interface Source extends QualifiedName {
  type: string;
  format: string | null;
  /** The URL path of a webhook. */
  path: string | null;
  options: Options;
  pipelines: string;
  definition: string;
}

export const SOURCES = "SELECT schema_name AS schema, name, type, format, path, options, pipelines, definition FROM sys.sources ORDER BY 1, 2";
