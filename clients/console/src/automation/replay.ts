// Finds when an alert would have fired. backtest_alert() plans each evaluation anew, which is too slow to follow a slider. So for
// conditions that are thresholds, it only fetches the values, and `replayThresholds` repeats the server's state machine on them.

import { SqlError } from "../api/error.ts";
import { type QualifiedName, quoteLiteral, quoteName } from "../api/quote.ts";
import { type Definition, unquote, writeCreate } from "./definition.ts";
import { rehearse } from "./rehearse.ts";

/** A condition that compares a column with a number. */
export interface Threshold {
  /** As SQL writes it. */
  column: string;
  op: string;
  /** NaN while it is not filled in. */
  limit: number;
}

export interface Evaluation {
  at: string;
  labels: Record<string, unknown>;
  values: Record<string, unknown>;
  event: string | null;
}

/** The values of one key by the time of their evaluation. NULL is NaN. */
export type Series = Map<string, number>;

export interface Firing {
  key: string;
  start: string;
  end?: string;
  lacksData: boolean;
}

export interface Rule {
  thresholds: Threshold[];
  pendingMs: number;
  keepMs: number;
  onNoData: string;
}

/** The default of the option `missing_evals`. */
const MISSING_EVALUATIONS = 2;
/** The key of an alert without keys, and of the alert as a whole. */
export const NO_KEY = "[]";

export function parseThreshold(condition: string): Threshold | null {
  const match = /^\s*([\p{L}_][\p{L}\d_]*|(?:"[^"]*")+)\s*([<>]=?)\s*(-?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)?\s*$/iu.exec(condition);
  return match && { column: match[1], op: match[2], limit: Number(match[3]) };
}

export function readColumnName(sql: string): string {
  return sql.startsWith('"') ? unquote(sql) : sql.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** Backtests a definition under a name of its own, in a transaction that is rolled back. `start` is in SQL. */
export async function fetchEvaluations(schema: string, definition: Definition, start: string, signal: AbortSignal): Promise<Evaluation[]> {
  const name: QualifiedName = { schema, name: `backtest_${Math.random().toString(36).slice(2)}` };
  const run = (data: string): Promise<{ rows: Evaluation[] }> => rehearse(writeCreate("alert", name, definition),
    `SELECT at, labels, "values", event FROM backtest_alert(${quoteLiteral(quoteName(name))}, ${start}, data => '${data}')`, signal);
  // Only the history of its tables can replay a query that does not select rows by their time.
  const { rows } = await run("current").catch((error: SqlError) => (error.code === "22023" ? run("history") : Promise.reject(error)));
  const failure = rows.find(({ event }) => event === "error");
  if (failure) throw new SqlError({ message: String(failure.values.error) });
  return rows;
}

function readKey({ labels }: Evaluation): string {
  return JSON.stringify(Object.values(labels));
}

/** A row without the column reports missing data. */
export function listSeries(evaluations: Evaluation[], column: string): Map<string, Series> {
  const all = new Map<string, Series>();
  for (const row of evaluations.filter(({ values }) => Object.hasOwn(values, column))) {
    const key = readKey(row);
    all.set(key, (all.get(key) ?? new Map()).set(row.at, Number(row.values[column] ?? NaN)));
  }
  return all;
}

/** The firings that the server's own state machine reported. */
export function readFirings(evaluations: Evaluation[], onNoData: string): Firing[] {
  const firings: Firing[] = [];
  for (const row of evaluations) {
    const [key, lacksData] = [readKey(row), row.event === "nodata"];
    if (row.event === "firing" || lacksData) firings.push({ key, start: row.at, lacksData });
    if (row.event !== "resolved") continue;
    // A key can fire for its values and for their lack at once. Only the first has values.
    const hasValues = Object.keys(row.values).length > 0;
    const open = firings.filter((firing) => firing.key === key && !firing.end);
    const ended = open.find((firing) => firing.lacksData !== hasValues) ?? open.at(0);
    if (ended) ended.end = row.at;
  }
  return firings.filter(({ lacksData }) => !lacksData || onNoData === "FIRING");
}

/** The keys that are still firing but had no row at the last time. Only an alert that has seen a key can miss it, so a new one stays quiet. */
export function listSilentKeys(evaluations: Evaluation[], firings: Firing[]): string[] {
  const last = evaluations.at(-1)?.at;
  const present = new Set(evaluations.filter(({ at, values }) => at === last && Object.keys(values).length > 0).map(readKey));
  return [...new Set(firings.filter(({ key, end }) => !end && key !== NO_KEY && !present.has(key)).map(({ key }) => key))];
}

type Input = boolean | "missing" | "unknown";

/** The state machine of one instance, as in docs/alerts.md#states. */
function replayInstance(times: string[], readInput: (at: string) => Input, { pendingMs, keepMs, onNoData }: Rule): Omit<Firing, "key" | "lacksData">[] {
  const spans: { start: string; end?: string }[] = [];
  let [since, lastTrue, missing, isFiring, isRecovering] = [NaN, 0, 0, false, false];
  for (const at of times) {
    const [input, time] = [readInput(at), Date.parse(at)];
    if (input === "unknown") continue;
    missing = input === "missing" ? missing + 1 : 0;
    const isGone = missing >= MISSING_EVALUATIONS;
    if (input === true) {
      [since, lastTrue, isRecovering] = [since || time, time, false];
      if (!isFiring && time - since >= pendingMs) isFiring = spans.push({ start: at }) > 0;
    } else if (!isFiring) {
      if (!input || isGone) since = NaN;
    } else if (!input && keepMs > 0 && !isRecovering) isRecovering = true;
    else if (input ? isGone && onNoData === "OK" : time - lastTrue >= keepMs) [spans.at(-1)!.end, since, isFiring] = [at, NaN, false];
  }
  return spans;
}

function isBreached(value: number, { op, limit }: Threshold): boolean {
  return (op.startsWith(">") ? value > limit : value < limit) || (op.endsWith("=") && value === limit);
}

export function replayThresholds(times: string[], all: Map<string, Series>, rule: Rule): Firing[] {
  const [isLenient, firings] = [rule.onNoData === "OK", [] as Firing[]];
  const filled = new Set([...all].flatMap(([key, series]) => [...series].filter(([, value]) => key !== NO_KEY || !Number.isNaN(value)).map(([at]) => at)));
  const replay = (key: string, lacksData: boolean, readInput: (at: string) => Input): void => {
    if (lacksData && rule.onNoData !== "FIRING") return;
    firings.push(...replayInstance(times, readInput, lacksData ? { ...rule, keepMs: 0 } : rule).map((span) => ({ ...span, key, lacksData })));
  };
  replay(NO_KEY, true, (at) => !filled.has(at));
  for (const [key, series] of all) {
    replay(key, false, (at) => {
      const value = series.get(at);
      if (value === undefined && filled.has(at)) return "missing";
      return value === undefined || Number.isNaN(value) ? !isLenient && "unknown" : rule.thresholds.some((threshold) => isBreached(value, threshold));
    });
    // A key is expected from its first row on.
    const first = Date.parse(series.keys().next().value!);
    if (key !== NO_KEY) replay(key, true, (at) => (filled.has(at) && Date.parse(at) >= first ? Number.isNaN(series.get(at) ?? NaN) : "unknown"));
  }
  return firings.sort((a, b) => Date.parse(a.start) - Date.parse(b.start));
}
