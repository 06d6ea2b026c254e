// Tries a definition in a transaction that is rolled back. Only a WebSocket has a session that outlasts a statement.

import { SqlError } from "../api/error.ts";
import { type Message, Socket } from "../api/socket.ts";
import type { Column } from "../api/sql.ts";

/** Returns the rows of `query` as they would be after `statements`. */
export async function rehearse<R>(statements: string, query: string, signal: AbortSignal): Promise<R[]> {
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
      else if (message.type === "columns") [names, rows] = [(message.columns as Column[]).map(({ name }) => name), []];
      else if (message.type === "rows") rows.push(...(message.data as unknown[][]).map((row) => Object.fromEntries(names.map((name, n) => [name, row[n]])) as R));
      else if (message.type === "ready" && id > steps.length) resolve();
      else if (message.type === "ready") sendNext();
    };
    socket = new Socket({ onMessage: receive, onClose: reject });
    signal.addEventListener("abort", () => reject(signal.reason));
    sendNext();
  });
  await finished.finally(() => socket?.close());
  if (failure) throw failure;
  return rows;
}
