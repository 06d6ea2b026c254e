// Tries a definition in a transaction that is rolled back. Only a WebSocket has a session that outlasts a statement.

import { type ServerNotice, SqlError } from "../api/error.ts";
import { type Message, Socket } from "../api/socket.ts";
import type { Column } from "../api/sql.ts";

export interface Rehearsal<R> {
  rows: R[];
  notices: ServerNotice[];
}

/** Returns the rows of `query` as they would be after `statements`. */
export async function rehearse<R>(statements: string, query: string, signal: AbortSignal): Promise<Rehearsal<R>> {
  const { failure, ...rehearsal } = await runRolledBack<R>(statements, query, signal);
  if (failure) throw failure;
  return rehearsal;
}

/** The warnings that the statements and the query would get. An error is left for the real run to report. */
export async function listWarnings(statements: string, query: string): Promise<ServerNotice[]> {
  const { notices } = await runRolledBack(statements, query).catch(() => ({ notices: [] }));
  return notices.filter(({ severity }) => severity === "WARNING");
}

async function runRolledBack<R>(statements: string, query: string, signal?: AbortSignal): Promise<Rehearsal<R> & { failure?: SqlError }> {
  // A definition and its dry run may give the same warning.
  const notices = new Map<string, ServerNotice>();
  const addNotice = (notice: ServerNotice): void => void notices.set(`${notice.message} ${notice.detail}`, notice);
  const steps = ["BEGIN", statements, query].filter(Boolean);
  let [names, rows]: [string[], R[]] = [[], []];
  let socket: Socket | undefined;
  let failure: SqlError | undefined;
  let id = 0;
  const finished = new Promise<void>((resolve, reject) => {
    const sendNext = (): void => {
      // The rollback is awaited, so that its locks are free before the user saves.
      const sql = failure || id === steps.length ? "ROLLBACK" : steps[id];
      id = sql === "ROLLBACK" ? steps.length + 1 : id + 1;
      socket!.send({ type: "query", id, sql, numbers: "string" });
    };
    const receive = (message: Message): void => {
      if (message.id !== id) return;
      if (message.error) failure ??= new SqlError(message.error);
      else if (message.type === "notice") addNotice(message.notice as ServerNotice);
      else if (message.type === "columns") [names, rows] = [(message.columns as Column[]).map(({ name }) => name), []];
      else if (message.type === "rows") rows.push(...(message.data as unknown[][]).map((row) => Object.fromEntries(names.map((name, n) => [name, row[n]])) as R));
      else if (message.type === "ready" && id > steps.length) resolve();
      else if (message.type === "ready") sendNext();
    };
    socket = new Socket({ onMessage: receive, onClose: reject });
    signal?.addEventListener("abort", () => reject(signal.reason));
    sendNext();
  });
  await finished.finally(() => socket?.close());
  return { rows, notices: [...notices.values()], failure };
}
