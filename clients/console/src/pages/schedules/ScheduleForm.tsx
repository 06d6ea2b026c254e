import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type QualifiedName, quoteBody, quoteLiteral } from "../../api/quote.ts";
import { type Definition, PrintedDefinition, closeExpression, splitList, unquote, writeAlter, writeClause, writeCreate } from "../../automation/definition.ts";
import { DurationField } from "../../automation/duration.tsx";
import { Editor, useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { MoreOptions } from "../../automation/parts.tsx";
import { ListField, useObjectChoices } from "../../automation/pickers.tsx";
import { TimeList } from "../../automation/Runs.tsx";
import { type Trigger, TriggerField, readTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { common } from "../../i18n/index.ts";
import { Card, NameField, SelectField, TextAreaField, TextField, proposeName } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface ScheduleDraft {
  trigger: Trigger;
  command: string;
  condition: string;
  routes: string[];
  retries: string;
  timeout: string;
  pauseAfter: string;
  overlap: string;
  catchUp: string;
  comment: string;
}

function readDraft(printed: PrintedDefinition): ScheduleDraft {
  const { retries = "", timeout = "", pause_after_failures: pauseAfter = "", on_overlap: overlap = "skip", catch_up: catchUp = "latest" } = printed.options;
  return {
    trigger: readTrigger(printed.trigger || "CRON '0 2 * * *'"), command: unquote(printed.command).trim(), condition: printed.find("WHEN"),
    routes: splitList(printed.find("NOTIFY")), retries, timeout, pauseAfter, overlap, catchUp, comment: unquote(printed.find("COMMENT")),
  };
}

function define(draft: ScheduleDraft): Definition {
  const unlessDefault = (value: string, fallback = ""): string => (value === fallback ? "" : quoteLiteral(value));
  return {
    clauses: {
      trigger: writeTrigger(draft.trigger),
      WHEN: writeClause("WHEN", closeExpression(draft.condition)),
      NOTIFY: writeClause("NOTIFY", draft.routes.join(", ")),
      COMMENT: writeClause("COMMENT", unlessDefault(draft.comment)),
    },
    options: {
      retries: draft.retries, timeout: unlessDefault(draft.timeout), pause_after_failures: draft.pauseAfter,
      on_overlap: unlessDefault(draft.overlap, "skip"), catch_up: unlessDefault(draft.catchUp, "latest"),
    },
    body: `DO ${quoteBody(`\n${draft.command.trim()}\n`)}`,
  };
}

export function ScheduleForm({ existing }: { existing?: [QualifiedName, PrintedDefinition] }): JSX.Element {
  const [initial] = useState(() => readDraft(existing?.[1] ?? new PrintedDefinition("")));
  const [name, setName] = useState(existing?.[0] ?? proposeName());
  const { draft, bind } = useDraft(initial);
  const definition = define(draft);
  const statement = existing ? writeAlter("schedule", name, define(initial), definition) : writeCreate("schedule", name, definition);
  const times = `SELECT scheduled_at FROM sys.upcoming_runs JOIN sys.schedules s ON schedule_id = object_id
    WHERE schema_name = ${quoteLiteral(name.schema)} AND s.name = ${quoteLiteral(name.name)} ORDER BY 1`;
  return (
    <Editor<{ scheduled_at: string }> page="schedules" kind="schedule" name={name} newTitle={existing ? undefined : t.newSchedule}
      statement={name.name && definition.clauses.trigger && draft.command.trim() ? statement : null}
      dryRun={{ label: t.showTimes, sql: times, render: (rows) => <TimeList rows={rows} /> }}>
      <Card title={t.whatToRun}>
        {!existing && <NameField value={name} onChange={setName} />}
        <TextAreaField label={t.command} hint={t.commandHint} placeholder="DELETE FROM events WHERE at < scheduled_at() - interval '90 days';" isCode required rows={7} {...bind("command")} />
        <TextField label={common.comment} {...bind("comment")} />
      </Card>
      <Card title={t.whenToRun}>
        <TriggerField {...bind("trigger")} />
        <MoreOptions>
          <TextField label={t.onlyIf} placeholder="EXISTS (SELECT FROM orders)" {...bind("condition")} />
          <div class="field-row">
            <SelectField label={t.overlap} options={Object.entries(t.overlaps)} {...bind("overlap")} />
            <SelectField label={t.catchUp} options={Object.entries(t.catchUps)} {...bind("catchUp")} />
          </div>
        </MoreOptions>
      </Card>
      <Card title={t.onFailure}>
        <div class="field-row">
          <TextField label={t.retries} type="number" placeholder="0" {...bind("retries")} />
          <TextField label={t.pauseAfter} type="number" {...bind("pauseAfter")} />
          <DurationField label={t.timeout} {...bind("timeout")} />
        </div>
        <ListField label={words.notify} choices={useObjectChoices("channel")} {...bind("routes")} />
      </Card>
    </Editor>
  );
}
