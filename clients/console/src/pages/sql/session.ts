// The session of one tab. It has a WebSocket of its own, so transactions, settings and temporary tables last as in psql.

import { type ServerNotice, SqlError } from "../../api/error.ts";
import { quoteLiteral } from "../../api/quote.ts";
import { type Message, Socket } from "../../api/socket.ts";
import { type Column, reloadQueries } from "../../api/sql.ts";
import { getTimeZone } from "../../preferences.ts";
import { Store } from "../../store.ts";
import { type Statement, isQuery } from "./statements.ts";
import { addToHistory } from "./storage.ts";

export const ROWS_MAX = 10_000;
/** The server closes the socket after a larger message. */
const MESSAGE_BYTES_MAX = (1 << 20) - 100;

export interface Outcome {
  statement: Statement;
  columns?: Column[];
  rows: unknown[][];
  /** There were more than `ROWS_MAX`. */
  isCut: boolean;
  tag?: string;
  notices: ServerNotice[];
  error?: SqlError;
  milliseconds: number;
}

export interface SessionState {
  /** Those of the last run, one for each statement that has ended. */
  outcomes: Outcome[];
  /** Counts the runs. */
  run: number;
  startedAt?: number;
  transaction: "idle" | "open" | "failed";
  lost?: "session" | "transaction";
}

interface Request {
  outcome: Outcome;
  /** It was cancelled because it has enough rows. */
  isStopped: boolean;
  finish: () => void;
}

export class EditorSession {
  readonly state = new Store<SessionState>({ outcomes: [], run: 0, transaction: "idle" });
  private socket?: Socket;
  private readonly requests = new Map<number, Request>();
  private lastId = 0;
  /** The preference that the session has followed last. A SET of the user lasts until the preference changes. */
  private timeZone = getTimeZone();
  private isCancelled = false;
  /** Runs and inspections take turns, so that none comes between a savepoint and its release. */
  private queue: Promise<unknown> = Promise.resolve();
  private inspections = new AbortController();

  /** Runs the statements one by one, and stops at the first error. */
  async run(statements: Statement[]): Promise<void> {
    if (statements.length === 0 || this.state.value.startedAt) return;
    this.inspections.abort();
    this.inspections = new AbortController();
    this.isCancelled = false;
    this.update({ startedAt: Date.now(), lost: undefined });
    const outcomes: Outcome[] = [];
    await this.enqueue(async () => {
      await this.followTimeZone();
      for (const statement of statements) {
        const outcome = this.isCancelled ? createOutcome(statement, createCancelError()) : await this.send(statement);
        outcomes.push(outcome);
        if (outcome.error) break;
      }
    });
    addToHistory(statements.map(({ text }) => text).join(";\n"), outcomes.some(({ error }) => error));
    this.update({ outcomes, run: this.state.value.run + 1, startedAt: undefined });
    if (this.state.value.transaction === "idle" && !statements.every(({ text }) => isQuery(text))) reloadQueries();
  }

  /** Runs a statement for the page itself. Its failure leaves an open transaction intact. */
  inspect(text: string, signal?: AbortSignal): Promise<Outcome> {
    const signals = [this.inspections.signal, ...(signal ? [signal] : [])];
    return this.enqueue(async () => {
      if (signals.some(({ aborted }) => aborted)) throw createCancelError();
      const isGuarded = this.state.value.transaction === "open";
      if (isGuarded) await this.send({ text: "SAVEPOINT sightline_console", start: 0 });
      const cancel = (): void => this.cancelRequests();
      signals.forEach((each) => each.addEventListener("abort", cancel));
      const outcome = await this.send({ text, start: 0 });
      signals.forEach((each) => each.removeEventListener("abort", cancel));
      if (isGuarded && this.socket) await this.send({ text: "ROLLBACK TO sightline_console; RELEASE sightline_console", start: 0 });
      if (outcome.error) throw outcome.error;
      return outcome;
    });
  }

  cancel(): void {
    this.isCancelled = true;
    this.cancelRequests();
  }

  close(): void {
    this.isCancelled = true;
    this.socket?.close();
  }

  /** A rollback would undo the SET, so it waits for the end of a transaction. */
  private async followTimeZone(): Promise<void> {
    if (this.timeZone === getTimeZone() || this.state.value.transaction !== "idle") return;
    this.timeZone = getTimeZone();
    await this.send({ text: `SET TIME ZONE ${quoteLiteral(this.timeZone)}`, start: 0 });
  }

  private cancelRequests(): void {
    for (const id of this.requests.keys()) this.socket?.send({ type: "cancel", id });
  }

  private update(changes: Partial<SessionState>): void {
    this.state.set({ ...this.state.value, ...changes });
  }

  private enqueue<T>(work: () => Promise<T>): Promise<T> {
    const done = this.queue.then(work);
    this.queue = done.catch(() => {});
    return done;
  }

  private send(statement: Statement): Promise<Outcome> {
    if (new Blob([JSON.stringify(statement.text)]).size > MESSAGE_BYTES_MAX) {
      return Promise.resolve(createOutcome(statement, new SqlError({ code: "54000", message: "a statement can have at most 1 MiB" })));
    }
    const [id, outcome, started] = [++this.lastId, createOutcome(statement), performance.now()];
    this.socket ??= new Socket({ onMessage: (message) => this.receive(message), onClose: (error) => this.handleLoss(error) });
    this.socket.send({ type: "query", id, sql: statement.text, numbers: "string" });
    return new Promise((resolve) => {
      const finish = (): void => {
        this.requests.delete(id);
        resolve({ ...outcome, milliseconds: performance.now() - started });
      };
      this.requests.set(id, { outcome, isStopped: false, finish });
    });
  }

  private receive(message: Message): void {
    const request = this.requests.get(message.id ?? 0);
    if (!request) return;
    const { outcome } = request;
    if (message.type === "columns") outcome.columns = message.columns as Column[];
    else if (message.type === "rows") this.addRows(message, request);
    else if (message.type === "complete") outcome.tag = message.tag as string;
    else if (message.type === "notice") outcome.notices.push(message.notice as ServerNotice);
    else if (message.error && !(request.isStopped && message.error.code === "57014")) outcome.error = new SqlError(message.error);
    else if (message.type === "ready") {
      this.update({ transaction: message.transaction as SessionState["transaction"] });
      request.finish();
    }
  }

  private addRows({ id, data }: Message, request: Request): void {
    const [{ outcome }, rows] = [request, data as unknown[][]];
    const room = ROWS_MAX - outcome.rows.length;
    outcome.rows.push(...rows.slice(0, room));
    if (rows.length <= room || outcome.isCut) return;
    outcome.isCut = true;
    // A cancel would fail a transaction or undo a write, so their other rows are read and dropped.
    request.isStopped = this.state.value.transaction === "idle" && isQuery(outcome.statement.text);
    if (request.isStopped) this.socket?.send({ type: "cancel", id });
  }

  private handleLoss(error: SqlError): void {
    this.socket = undefined;
    this.update({ transaction: "idle", lost: this.state.value.transaction === "idle" ? "session" : "transaction" });
    for (const { outcome, finish } of [...this.requests.values()]) {
      const mayHaveCommitted = error.code === "08006" && !isQuery(outcome.statement.text);
      outcome.error = mayHaveCommitted ? new SqlError({ code: "08007", message: "" }) : error;
      finish();
    }
  }
}

function createOutcome(statement: Statement, error?: SqlError): Outcome {
  return { statement, rows: [], isCut: false, notices: [], error, milliseconds: 0 };
}

function createCancelError(): SqlError {
  return new SqlError({ code: "57014", message: "" });
}

/** By the id of their tab. They stay open while the user visits other pages. */
const sessions = new Map<string, EditorSession>();

export function getSession(id: string): EditorSession {
  if (!sessions.has(id)) sessions.set(id, new EditorSession());
  return sessions.get(id)!;
}

export function closeSession(id: string): void {
  sessions.get(id)?.close();
  sessions.delete(id);
}

export function isBusy({ startedAt, transaction }: SessionState): boolean {
  return startedAt !== undefined || transaction !== "idle";
}

addEventListener("beforeunload", (event) => {
  if ([...sessions.values()].some(({ state }) => isBusy(state.value))) event.preventDefault();
});
