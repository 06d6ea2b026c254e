// Makes an alert of a question: one measure, for each of its groups, over a period that moves with the clock.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type QualifiedName, displayName, quoteIdentifier } from "../../api/quote.ts";
import { Backtest } from "../../automation/Backtest.tsx";
import { joinStatements, writeClause, writeCreate, writeName } from "../../automation/definition.ts";
import { describeDuration } from "../../automation/duration.tsx";
import { ignoreEnter, useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { ChannelsField } from "../../automation/pickers.tsx";
import { readTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { cutName } from "../../object/columns.ts";
import { buildObjectHref } from "../../registry.ts";
import { navigate } from "../../router.ts";
import { CheckboxField, NameField, SelectField, StatementDialog, TextField, proposeName, showToast } from "../../ui/index.ts";
import { isNumber } from "./condition.ts";
import { listOptions } from "./form.tsx";
import { t } from "./messages.ts";
import { type Plan, createPlan } from "./plan.ts";
import { writeAnswer } from "./queries.ts";
import { type Field, listMeasures } from "./source.ts";

const DURATIONS = ["1 minute", "5 minutes", "15 minutes", "1 hour", "6 hours", "1 day", "7 days", "30 days"];
const DAILY = DURATIONS.indexOf("1 day");
/** The period that is most like a grain of the chart. */
const PERIODS: Record<string, string | undefined> = { hour: "1 hour", week: "7 days", month: "30 days" };

/** Two plain bounds, which both a backtest and the `why` of metrics can read. Dates count in whole days. */
function writeBounds({ sql, type }: Field, period: string): string {
  const end = type === "date" ? "current_date" : "now()";
  return `${sql} >= ${end} - interval '${period}' AND ${sql} < ${end}`;
}

function listDurations(durations: string[]): [string, string][] {
  return durations.map((text) => [text, describeDuration(text)]);
}

export function AlertDialog({ plan: { source, question, time: chosenTime }, onClose }: { plan: Plan; onClose: () => void }): JSX.Element {
  const time = chosenTime ?? source.fields.find(({ kind }) => kind === "time");
  const { draft, bind, update } = useDraft({
    measure: question.measures[0], op: ">", threshold: question.goal, period: PERIODS[question.grain] ?? "1 day", interval: "1 day", firesWithoutRows: false, channels: [] as string[],
  });
  const [typed, setTyped] = useState<QualifiedName>();
  const plan = createPlan(source, { ...question, measures: [draft.measure], grain: "", range: "", top: "" });
  const bounds = time ? [{ sql: writeBounds(time, draft.period), description: "", removal: {} }] : [];
  const query = writeAnswer({ ...plan, conditions: [...bounds, ...plan.conditions] });
  // Checks that are further apart than the period would miss rows.
  const intervals = DURATIONS.slice(0, Math.min(DURATIONS.indexOf(draft.period), DAILY) + 1);
  const interval = intervals.includes(draft.interval) ? draft.interval : intervals.at(-1)!;
  const [groups, [value]] = [plan.keys.map(({ name }) => name), plan.values];
  const [trigger, keys] = [readTrigger(`EVERY '${interval}'`), groups.map(quoteIdentifier).join(", ")];
  const condition = `${quoteIdentifier(value.name)} ${draft.op} ${isNumber(draft.threshold) ? draft.threshold : ""}`;
  const onNoData = draft.firesWithoutRows ? "FIRING" : "OK";
  const name = typed ?? proposeName(cutName(t.describe([value.name], groups, 0), 63));
  const clauses = {
    trigger: writeTrigger(trigger), keys: keys && `KEYED BY (${keys})`, condition: `WHEN ${condition} THEN WARNING`, onNoData: `ON NO DATA ${onNoData}`,
    channels: writeClause("NOTIFY", draft.channels.join(", ")),
  };
  const statement = joinStatements([writeCreate("alert", name, { clauses, body: `AS ${query}` }), `EXECUTE ALERT ${writeName(name)}`]);
  const finish = (): void => {
    showToast(words.created(displayName(name)));
    navigate(buildObjectHref("alert", name));
  };
  const scope = [groups.length > 0 && t.eachOf(groups), plan.conditions.length > 0 && t.onlyRows(plan.conditions.map(({ description }) => description))];
  return (
    <StatementDialog title={t.createAlert} submitLabel={t.createAlert} isWide statement={name.name.trim() && isNumber(draft.threshold) ? statement : null} onDone={finish} onClose={onClose}>
      <div class="stack" onKeyDown={ignoreEnter}>
        <div class="field-row">
          <SelectField label={t.alertMeasure} options={listOptions(listMeasures(source))} {...bind("measure")} />
          <SelectField label={t.fireWhen} options={[[">", t.above], ["<", t.below]]} value={draft.op} onChange={(op) => update({ op, firesWithoutRows: op === "<" })} />
          <TextField label={t.threshold} type="number" required {...bind("threshold")} />
        </div>
        <div class="columns">
          <div class="stack">
            <div class="explore-pair">
              {time && <SelectField label={t.lookBack} options={listDurations(DURATIONS.slice(time.type === "date" ? DAILY : 1))} {...bind("period")} />}
              <SelectField label={t.checkEvery} options={listDurations(intervals)} {...bind("interval")} value={interval} />
            </div>
            <CheckboxField label={t.firesWithoutRows} {...bind("firesWithoutRows")} />
            {scope.map((text) => text && <p class="muted">{text}</p>)}
          </div>
          <ChannelsField {...bind("channels")} />
        </div>
        {time && <Backtest trigger={trigger} query={query} keys={keys} conditions={[condition]} onNoData={onNoData} onMove={(threshold) => update({ threshold })} />}
        <NameField value={name} onChange={setTyped} />
      </div>
    </StatementDialog>
  );
}
