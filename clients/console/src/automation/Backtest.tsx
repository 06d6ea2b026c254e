// Shows when an alert that is being edited would have fired, on a chart that follows its threshold.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../api/hooks.ts";
import { quoteLiteral } from "../api/quote.ts";
import { describeValue } from "../comparison/controls.tsx";
import { formatCell, formatTime } from "../i18n/format.ts";
import { common } from "../i18n/index.ts";
import { Badge, ChartView, DataTable, Field, Loaded, Notice, SelectField, Spinner, proposeName } from "../ui/index.ts";
import { type Definition, closeExpression, splitList, trimQuery, writeClause } from "./definition.ts";
import { countMilliseconds } from "./duration.tsx";
import { words } from "./messages.ts";
import { type Firing, NO_KEY, type Rule, type Series, type Threshold, fetchEvaluations, listSeries, listSilentKeys, parseThreshold, readColumnName, readFirings, replayThresholds } from "./replay.ts";
import { type Trigger, writeTrigger } from "./trigger.tsx";

const COUNTS = [30, 100, 300, 1000];
const SERIES_MAX = 8;
const TYPING_DELAY_MS = 500;

export interface BacktestProps {
  trigger: Trigger;
  query: string;
  keys: string;
  conditions: string[];
  pending?: string;
  keep?: string;
  onNoData: string;
  /** The list after WITH. */
  options?: string;
  /** Receives the first condition's new threshold, and that condition. */
  onMove: (threshold: string, condition: string) => void;
}

/** Null unless the browser can replay the alert. */
function readRule({ conditions, keys, pending = "", keep = "", onNoData, options }: BacktestProps): Rule | null {
  const thresholds = conditions.map(parseThreshold).filter((threshold) => threshold !== null);
  const [pendingMs, keepMs] = [pending, keep].map(countMilliseconds);
  const columns = new Set(thresholds.map(({ column }) => readColumnName(column)));
  const isPlain = columns.size === 1 && thresholds.length === conditions.length && !splitList(keys).some((key) => columns.has(readColumnName(key)));
  return isPlain && !options && pendingMs + keepMs >= 0 ? { thresholds, pendingMs, keepMs, onNoData } : null;
}

/** With a rule, it is an alert that never fires, so it does not change with the thresholds. */
function defineProbe({ trigger, query, keys, conditions, pending, keep, onNoData, options = "" }: BacktestProps, rule: Rule | null): Definition {
  const judgement = rule ? [`WHEN ${rule.thresholds[0].column} > 0 AND false`] : [
    ...conditions.map((condition) => `WHEN ${closeExpression(condition)}`), pending && `FOR ${quoteLiteral(pending)}`,
    keep && `KEEP FIRING FOR ${quoteLiteral(keep)}`, conditions.length > 0 && `ON NO DATA ${onNoData}`, writeClause("WITH", options),
  ];
  return {
    clauses: { trigger: writeTrigger(trigger), keys: keys.trim() && `KEYED BY (${keys.replaceAll("，", ",")})`, judgement: judgement.filter(Boolean).join(" ") },
    body: `AS ${trimQuery(query)}`,
  };
}

function describeKey(key: string): string {
  return (JSON.parse(key) as unknown[]).map((value) => describeValue(value === null ? null : formatCell(value))).join(" · ");
}

function Slider({ all, threshold: { column, op, limit }, onMove }: { all: Map<string, Series>; threshold: Threshold } & Pick<BacktestProps, "onMove">): JSX.Element | null {
  const values = [...all.values()].flatMap((series) => [...series.values()]).filter(Number.isFinite).sort((a, b) => a - b);
  if (values.length === 0) return null;
  const [low, high] = [values[0], values.at(-1)!];
  const power = Math.max(Math.floor(Math.log10((high - low || Math.abs(high) || 1) / 20)), values.every(Number.isInteger) ? 0 : -20);
  const step = Number(`1e${power}`);
  const [min, max] = [Math.floor(low / step) - 1, Math.ceil(high / step) + 1].map((steps) => Number(`${steps}e${power}`));
  return (
    <Field label={words.moveThreshold}>
      {(control) => (
        <input {...control} class="auto-slider" type="range" min={min} max={max} step={step} value={Number.isNaN(limit) ? max : limit}
          onInput={({ currentTarget: { value } }) => onMove(value, `${column} ${op} ${value}`)} />
      )}
    </Field>
  );
}

function Timeline({ all, firings, thresholds }: { all: Map<string, Series>; firings: Firing[]; thresholds: Threshold[] }): JSX.Element {
  const keys = [...new Set([...firings.map(({ key }) => key), ...all.keys()])].filter((key) => all.has(key));
  const isFiring = (key: string, time: number): boolean => (
    firings.some((firing) => firing.key === key && !firing.lacksData && Date.parse(firing.start) <= time && !(Date.parse(firing.end ?? "") <= time))
  );
  const rows = keys.slice(0, SERIES_MAX).flatMap((key) => (
    [...all.get(key)!].map(([at, value]) => ({ at, key: describeKey(key), value, fires: isFiring(key, Date.parse(at)) }))
  ));
  const name = quoteLiteral(readColumnName(thresholds[0].column));
  const sql = `
    SELECT * FROM jsonb_to_recordset($1::text::jsonb) AS r (at timestamptz, key text, value float8, fires boolean)
    VISUALISE at AS x, value AS y DRAW line ${all.has(NO_KEY) ? `SETTING name => ${name}` : "MAPPING key AS color"}
    ${rows.some(({ fires }) => fires) ? `DRAW point SETTING color => 'red', name => ${quoteLiteral(words.statuses.firing)} FILTER fires` : ""}
    ${thresholds.filter(({ limit }) => Number.isFinite(limit)).map(({ op, limit }) => `PLACE rule SETTING y => ${limit}, label => '${op} ${limit}'`).join(" ")}
    LABEL x => '', y => ${name}`;
  return <><ChartView source={{ sql, params: [JSON.stringify(rows)] }} height={260} />{keys.length > SERIES_MAX && <p class="muted">{words.someSeries(SERIES_MAX)}</p>}</>;
}

function Firings({ firings, since }: { firings: Firing[]; since: string }): JSX.Element {
  return (
    <>
      <p role="status"><strong>{words.wouldFire(firings.length, formatTime(since))}</strong></p>
      {firings.length > 0 && (
        <details class="auto-details">
          <summary>{words.firings}</summary>
          <DataTable label={words.firings} rows={firings} columns={[
            { title: words.firedAt, render: ({ start }) => formatTime(start) },
            { title: words.resolvedAt, render: ({ end }) => (end ? formatTime(end) : words.stillFiring) },
            { title: words.instance, render: ({ key, lacksData }) => <>{describeKey(key) || common.all} {lacksData && <Badge>{words.statuses.nodata}</Badge>}</> },
          ]} />
        </details>
      )}
    </>
  );
}

export function Backtest(props: BacktestProps): JSX.Element {
  const [count, setCount] = useState("100");
  const { trigger, onNoData, onMove } = props;
  const steps: Record<string, string | undefined> = { every: trigger.interval, daily: "1 day", weekly: "7 days", monthly: "1 month" };
  const [step, rule] = [steps[trigger.kind], readRule(props)];
  const [probe, start] = [defineProbe(props, rule), `now() - ${count} * interval ${quoteLiteral(step ?? "")}`];
  const state = useLoad(step ? (signal) => fetchEvaluations(proposeName().schema, probe, start, signal) : null, [probe, start], { debounceMs: TYPING_DELAY_MS, ignoresWrites: true });
  if (!step) return <Notice>{words.irregular}</Notice>;
  const evaluations = (!state.isLoading && state.data) || [];
  const times = [...new Set(evaluations.map(({ at }) => at))];
  const all = listSeries(rule ? evaluations : [], readColumnName(rule?.thresholds[0].column ?? ""));
  const firings = rule ? replayThresholds(times, all, rule) : readFirings(evaluations, onNoData);
  const silent = listSilentKeys(evaluations, firings).map(describeKey);
  const isFilledIn = !rule?.thresholds.some(({ limit }) => Number.isNaN(limit));
  return (
    <div class="stack tight" role="group" aria-label={words.backtest}>
      {state.isLoading ? <div class="chart auto-backtest"><Spinner /></div> : (
        <Loaded state={state}>
          {() => (rule && all.size > 0 ? <Timeline all={all} firings={firings} thresholds={rule.thresholds} /> : (rule || times.length === 0) && <Notice>{words.noPastRows}</Notice>)}
        </Loaded>
      )}
      <div class="field-row">
        {rule && <Slider all={all} threshold={rule.thresholds[0]} onMove={onMove} />}
        <SelectField label={words.evaluations} value={count} options={COUNTS.map((n) => [String(n), words.lastCount(n)] as const)} onChange={setCount} />
      </div>
      {isFilledIn && times.length > 0 && <Firings firings={firings} since={times[0]} />}
      {silent.length > 0 && <Notice tone="warning">{words.silentKeys(silent.slice(0, SERIES_MAX).join(", ") + (silent.length > SERIES_MAX ? ", …" : ""))}</Notice>}
    </div>
  );
}
