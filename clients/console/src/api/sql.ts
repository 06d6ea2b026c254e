// SQL over the HTTP API. Each call is one transaction. `bigint` and `numeric` values arrive as strings.

import { Store } from "../store.ts";
import { type ErrorFields, type ServerNotice, SqlError, createConnectionError } from "./error.ts";
import { buildApiPath, request, saveFile } from "./http.ts";
import { parseExactly } from "./json.ts";

export interface Column {
  name: string;
  type: string;
}

export type Row = Record<string, unknown>;

export interface Result<R = Row> {
  columns: Column[];
  rows: R[];
  command: string;
  rowCount: number;
  notices: ServerNotice[];
}

type Envelope<R> =
  | { success: true; columns?: Column[]; data?: R[]; command: string; row_count?: number; notices?: ServerNotice[] }
  | { success: false; error: ErrorFields };

/** Increases after each write from this page, which makes every `useQuery` load again. */
export const revision = new Store(0);

/** What the server said about the last write. The shell shows it, also after the form has closed, until it is dismissed. */
export const writeNotices = new Store<ServerNotice[]>([]);

export function reloadQueries(): void {
  revision.set(revision.value + 1);
}

/** Runs a statement that only reads. Aborting the signal cancels it on the server. */
export async function query<R = Row>(sql: string, params: unknown[] = [], signal?: AbortSignal): Promise<Result<R>> {
  const response = await request(`${buildApiPath("query")}?numbers=string`, { json: { sql, params }, signal });
  const body = parseExactly<Envelope<R>>(await response.text().catch(() => Promise.reject(createConnectionError())));
  // A large result can fail after its status was sent.
  if (!body.success) throw new SqlError(body.error);
  const { columns = [], data = [], command, row_count, notices = [] } = body;
  return { columns, rows: data, command, rowCount: row_count ?? 0, notices };
}

/** Runs statements that write. Several may be separated by semicolons if there are no parameters. */
export async function execute<R = Row>(sql: string, params: unknown[] = [], signal?: AbortSignal): Promise<Result<R>> {
  const result = await query<R>(sql, params, signal);
  writeNotices.set(result.notices);
  reloadQueries();
  return result;
}

/** Saves all rows of the last statement as a file. The format is also its extension. */
export async function downloadResult(statements: string[], format: string, name: string): Promise<void> {
  const response = await request(`${buildApiPath("query")}?format=${format}`, { json: { statements: statements.map((sql) => ({ sql })) } });
  const content = await response.blob().catch(() => Promise.reject(createConnectionError()));
  // Without a byte order mark, Excel misreads Chinese.
  saveFile(format === "csv" ? new Blob(["\ufeff", content]) : content, `${name}.${format}`);
}
