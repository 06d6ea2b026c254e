import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type QualifiedName, formatName, quoteLiteral } from "../../api/quote.ts";
import { Backtest } from "../../automation/Backtest.tsx";
import { type Definition, PrintedDefinition, closeExpression, joinStatements, splitList, trimQuery, unquote, writeAlter, writeClause, writeCreate, writeName } from "../../automation/definition.ts";
import { DurationField } from "../../automation/duration.tsx";
import { Editor, bindDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { MoreOptions, Status, listStatuses } from "../../automation/parts.tsx";
import { ChannelsField, ObjectField } from "../../automation/pickers.tsx";
import { type Trigger, TriggerField, readTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { common, translateValue } from "../../i18n/index.ts";
import { Button, Card, DataTable, NameField, SelectField, TextAreaField, TextField, proposeName } from "../../ui/index.ts";
import { useUnsaved } from "../../ui/unsaved.tsx";
import { Transition } from "./History.tsx";
import { Labels } from "./labels.tsx";
import { t } from "./messages.ts";

export interface Level {
  condition: string;
  severity: string;
}

interface AlertDraft {
  trigger: Trigger;
  query: string;
  keys: string;
  levels: Level[];
  severity: string;
  pending: string;
  keep: string;
  onNoData: string;
  onError: string;
  routes: string[];
  repeat: string;
  chart: string;
  comment: string;
}

export function readLevels(printed: PrintedDefinition): Level[] {
  return printed.findAll("WHEN").map((text) => {
    const [, condition = text, severity = "warning"] = /^([^]*)\sTHEN (\w+)$/.exec(text) ?? [];
    return { condition: condition.trim(), severity: severity.toLowerCase() };
  });
}

function readDraft(printed: PrintedDefinition): AlertDraft {
  return {
    trigger: readTrigger(printed.trigger), query: printed.query, keys: printed.find("KEYED BY").slice(1, -1), levels: readLevels(printed),
    severity: printed.find("SEVERITY").toLowerCase(), pending: unquote(printed.find("FOR")), keep: unquote(printed.find("KEEP FIRING FOR")),
    onNoData: printed.find("ON NO DATA") || "KEEP", onError: printed.find("ON ERROR") || "KEEP", routes: splitList(printed.find("NOTIFY")),
    repeat: unquote(printed.find("REPEAT EVERY")), chart: printed.find("CHART"), comment: unquote(printed.find("COMMENT")),
  };
}

function define(draft: AlertDraft): Definition {
  const levels = draft.levels.filter(({ condition }) => condition.trim());
  const withText = (keywords: string, text: string): string => text && `${keywords} ${quoteLiteral(text)}`;
  const withFallback = (keywords: string, word: string): string => (word === "KEEP" ? "" : `${keywords} ${word}`);
  return {
    clauses: {
      trigger: writeTrigger(draft.trigger),
      "KEYED BY": draft.keys.trim() && `KEYED BY (${draft.keys.trim().replaceAll("，", ", ")})`,
      SEVERITY: writeClause("SEVERITY", draft.severity.toUpperCase()),
      WHEN: levels.map(({ condition, severity }) => `WHEN ${closeExpression(condition)} THEN ${severity.toUpperCase()}`).join("\n  "),
      FOR: withText("FOR", draft.pending),
      "KEEP FIRING FOR": withText("KEEP FIRING FOR", draft.keep),
      "ON NO DATA": levels.length > 0 ? withFallback("ON NO DATA", draft.onNoData) : "",
      "ON ERROR": withFallback("ON ERROR", draft.onError),
      NOTIFY: writeClause("NOTIFY", draft.routes.join(", ")),
      REPEAT: withText("REPEAT EVERY", draft.repeat),
      CHART: writeClause("CHART", draft.chart),
      COMMENT: withText("COMMENT", draft.comment),
    },
    body: `AS ${trimQuery(draft.query)}`,
  };
}

export interface DryRunRow {
  labels: unknown;
  values: unknown;
  from_state: string;
  to_state: string;
  severity: string | null;
  event: string | null;
}

export function writeDryRun(name: QualifiedName): string {
  return `EXECUTE ALERT ${writeName(name)} DRY RUN LIMIT 200`;
}

export function DryRunTable({ rows }: { rows: DryRunRow[] }): JSX.Element {
  return (
    <DataTable label={words.dryRun} rows={rows} empty={<p class="table-empty">{t.noInstances}</p>} columns={[
      { title: t.labels, render: (row) => <Labels json={JSON.stringify(row.labels)} /> },
      { title: t.values, render: (row) => <Labels json={JSON.stringify(row.values)} rounds /> },
      { title: t.change, render: (row) => <span class="alerts-change"><Transition from={row.from_state} to={row.to_state} /></span> },
      { title: t.severity, render: (row) => <Status value={row.severity} /> },
      { title: t.notifies, isOptional: true, render: (row) => (row.event ? translateValue(t.events, row.event) : common.no) },
    ]} />
  );
}

function Levels({ value, onChange }: { value: Level[]; onChange: (levels: Level[]) => void }): JSX.Element {
  const change = (index: number, changes: Partial<Level>): void => onChange(value.with(index, { ...value[index], ...changes }));
  return (
    <>
      {value.map(({ condition, severity }, n) => (
        <div class="auto-line">
          <div class="field-row">
            <TextField label={t.condition} placeholder="rate > 0.05" value={condition} onChange={(text) => change(n, { condition: text })} />
            <SelectField label={t.severity} options={listStatuses("info", "warning", "critical", "p0")} value={severity} onChange={(word) => change(n, { severity: word })} />
          </div>
          <Button variant="quiet" icon="trash" label={words.removeItem(t.condition)} onClick={() => onChange(value.toSpliced(n, 1))} />
        </div>
      ))}
      <div class="row">
        <Button icon="plus" onClick={() => onChange([...value, { condition: "", severity: value.length > 0 ? "critical" : "warning" }])}>{t.addCondition}</Button>
        {!value.some(({ condition }) => condition.trim()) && <span class="field-hint">{t.noConditions}</span>}
      </div>
    </>
  );
}

const EXAMPLE = "SELECT service, avg((status >= 500)::int) AS rate\nFROM requests WHERE at > now() - interval '5 minutes'\nGROUP BY service";

export function AlertForm({ existing, query = "" }: { existing?: [QualifiedName, PrintedDefinition]; query?: string }): JSX.Element {
  const saved = existing ? { ...readDraft(existing[1]), name: existing[0] } : null;
  const { draft, update, forget, notice } = useUnsaved(`alert ${saved ? formatName(saved.name) : `for ${query}`}`, saved, () => ({
    ...readDraft(new PrintedDefinition("")), name: proposeName(), trigger: readTrigger("EVERY '1 minute'"), query, levels: [{ condition: "", severity: "warning" }],
  }));
  const { name } = draft;
  const { bind } = bindDraft(draft, update);
  const [isTesting, setTesting] = useState(false);
  const definition = define(draft);
  const levels = draft.levels.filter(({ condition }) => condition.trim());
  const isComplete = name.name && definition.clauses.trigger && draft.query.trim();
  // An interval would first fire at its next multiple. A time of day was chosen on purpose.
  const evaluation = draft.trigger.kind === "every" ? `EXECUTE ALERT ${writeName(name)}` : "";
  const statement = saved ? writeAlter("alert", name, define(saved), definition) : joinStatements([writeCreate("alert", name, definition), evaluation]);
  return (
    <Editor<DryRunRow> page="alerts" kind="alert" name={name} newTitle={existing ? undefined : t.newAlert} statement={isComplete ? statement : null}
      onLeave={forget} dryRun={{ sql: writeDryRun(name), render: (rows) => <DryRunTable rows={rows} /> }}>
      {notice}
      <Card title={t.whatToWatch}>
        {!existing && <NameField {...bind("name")} />}
        <TextAreaField label={words.query} hint={t.queryHint} placeholder={EXAMPLE} isCode required rows={6} {...bind("query")} />
        <TextField label={t.keys} hint={t.keysHint} placeholder="service" {...bind("keys")} />
        <TriggerField hasQuery {...bind("trigger")} />
      </Card>
      <Card title={t.whenToFire}>
        <Levels {...bind("levels")} />
        <div class="field-row">
          <DurationField label={t.pendingFor} {...bind("pending")} />
          <DurationField label={t.keepFiring} {...bind("keep")} />
        </div>
        <MoreOptions>
          <div class="field-row">
            <SelectField label={t.onNoData} options={Object.entries(t.fallbacks)} disabled={!definition.clauses.WHEN} {...bind("onNoData")} />
            <SelectField label={t.onError} options={Object.entries(t.fallbacks)} {...bind("onError")} />
          </div>
          <div class="field-row">
            <SelectField label={t.defaultSeverity} options={[["", words.byDefault], ...listStatuses("info", "warning", "critical", "p0")]} {...bind("severity")} />
            <ObjectField label={common.chart} kinds={["chart"]} {...bind("chart")} />
          </div>
        </MoreOptions>
      </Card>
      <Card title={words.backtest}>
        {isTesting && draft.query.trim() ? (
          <Backtest {...draft} conditions={levels.map(({ condition }) => condition)} options={existing?.[1].find("WITH")}
            onMove={(_, condition) => update({ levels: draft.levels.map((level) => (level === levels[0] ? { ...level, condition } : level)) })} />
        ) : (
          <div class="row"><Button icon="play" disabled={!draft.query.trim()} onClick={() => setTesting(true)}>{t.showBacktest}</Button></div>
        )}
      </Card>
      <Card title={t.whomToNotify}>
        <div class="field-row">
          <ChannelsField {...bind("routes")} />
          <DurationField label={t.repeat} hint={t.repeatHint} defaultUnit="hour" {...bind("repeat")} />
        </div>
        <TextField label={common.comment} {...bind("comment")} />
      </Card>
    </Editor>
  );
}
