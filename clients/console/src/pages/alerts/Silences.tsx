import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../../api/quote.ts";
import { closeExpression, writeClause, writeName } from "../../automation/definition.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { DurationField } from "../../automation/duration.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable, ObjectName, POLL } from "../../automation/parts.tsx";
import { type Choice, ChoiceField, useObjectChoices } from "../../automation/pickers.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { getTimeZone } from "../../preferences.ts";
import { Badge, Button, EmptyState, RelativeTime, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Silence {
  /** Null for all alerts. */
  name: string | null;
  schema: string;
  predicate: string | null;
  ends_at: string | null;
  cron: string | null;
  author: string;
  comment: string | null;
  expired: boolean;
  matched_instances: string;
}

const SILENCES = `
SELECT a.schema_name AS schema, a.name, s.predicate, s.ends_at, s.cron, s.author, s.comment, s.expired, s.matched_instances
FROM sys.silences s LEFT JOIN sys.alerts a ON a.alert_id = s.alert_id ORDER BY s.expired, s.starts_at DESC`;

export function SilenceDialog({ alert, matcher = "", onClose }: { alert?: QualifiedName; matcher?: string; onClose: () => void }): JSX.Element {
  const { draft, bind } = useDraft({ target: alert ? writeName(alert) : "", matcher, duration: "2 hours", cron: "", comment: "" });
  const choices: Choice[] = [...(getCaller().isAdmin ? [["ALL", t.allAlerts] as const] : []), ...useObjectChoices("alert")];
  const period = `FOR ${quoteLiteral(draft.duration)}`;
  const parts = [
    `SILENCE ALERT ${draft.target}`,
    writeClause("WHERE", closeExpression(draft.matcher)),
    draft.cron ? `CRON ${quoteLiteral(draft.cron)} ${period} TIME ZONE ${quoteLiteral(getTimeZone())}` : period,
    draft.comment && `COMMENT ${quoteLiteral(draft.comment)}`,
  ];
  return (
    <StatementDialog title={alert ? `${t.silence} ${displayName(alert)}` : t.newSilence} submitLabel={t.silence} onClose={onClose}
      statement={draft.target && draft.duration ? parts.filter(Boolean).join(" ") : null} onDone={() => showToast(t.silenced)}>
      <p class="muted">{t.silenceText}</p>
      {!alert && <ChoiceField label={t.alert} required choices={choices} {...bind("target")} />}
      <div class="field-row">
        <DurationField label={t.forDuration} required {...bind("duration")} />
        <TextField label={t.recurs} placeholder={words.optional} hint={words.cronHint} {...bind("cron")} />
      </div>
      <TextField label={t.matcher} hint={t.matcherHint} placeholder="service = 'search'" {...bind("matcher")} />
      <TextField label={common.comment} {...bind("comment")} />
    </StatementDialog>
  );
}

export function Silences(): JSX.Element {
  const state = useQuery<Silence>(SILENCES, [], POLL);
  const dialogs = useDialogs();
  const end = (row: Silence): void => {
    const alert = row.name === null ? null : { schema: row.schema, name: row.name };
    const siblings = state.data!.rows.filter((other) => !other.expired && other.name === row.name && other.schema === row.schema);
    dialogs.confirm({
      action: t.endSilence, subject: alert ? displayName(alert) : t.allAlerts, text: !row.predicate && siblings.length > 1 ? t.endsAllSilences : undefined,
      statement: `UNSILENCE ALERT ${alert ? writeName(alert) : "ALL"}${row.predicate ? ` WHERE ${row.predicate}` : ""}`,
    });
  };
  const create = <Button icon="plus" onClick={() => dialogs.open((close) => <SilenceDialog onClose={close} />)}>{t.newSilence}</Button>;
  return (
    <>
      <FilteredTable label={t.silences} state={state} actions={create} searchIn={(row) => [row.name, row.predicate, row.comment, row.author]}
        empty={<EmptyState icon="alerts" title={t.noSilences} text={t.noSilencesText}>{create}</EmptyState>} columns={[
          { title: t.alert, render: ({ schema, name, comment }) => name === null ? <span class="auto-name">{t.allAlerts}<span class="muted">{comment}</span></span> : <ObjectName kind="alert" object={{ schema, name }} note={comment} /> },
          { title: t.labels, isOptional: true, render: (row) => row.predicate ? <code class="auto-message">{row.predicate}</code> : common.all },
          { title: t.ends, render: (row) => row.expired ? <Badge>{t.expired}</Badge> : row.cron ? t.recurring(row.cron) : <RelativeTime time={row.ends_at} /> },
          { title: t.author, isOptional: true, render: (row) => row.author },
          { title: t.matched, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.matched_instances) },
          { title: "", render: (row) => !row.expired && <Button isSmall onClick={() => end(row)}>{t.endSilence}</Button> },
        ]} />
      {dialogs.element}
    </>
  );
}
