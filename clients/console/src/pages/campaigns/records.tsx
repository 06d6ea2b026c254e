// What a campaign has recorded for each person: enrolments, messages and dead letters.

import type { ComponentChildren, JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../../api/quote.ts";
import { writeName } from "../../automation/definition.ts";
import type { Dialogs } from "../../automation/dialogs.tsx";
import { FilterField, POLL, SLOW_POLL, ServerMessage, Status, listStatuses } from "../../automation/parts.tsx";
import { formatNumber, formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { useQueryParam } from "../../router.ts";
import { Badge, Button, DataTable, Loaded, RelativeTime, SearchField, type TableColumn } from "../../ui/index.ts";
import { t } from "./messages.ts";

const LIMIT = 500;

interface RecordTableProps<R> {
  id: number;
  label: string;
  view: string;
  /** The column by which the newest are found. */
  time: string;
  states?: string[];
  columns: TableColumn<R>[];
  actions?: ComponentChildren;
}

function RecordTable<R>({ id, label, view, time, states, columns, actions }: RecordTableProps<R>): JSX.Element {
  const [key, setKey] = useQueryParam("key");
  const [status] = useQueryParam("status");
  const state = useQuery<R>(
    `SELECT * FROM sys.${view} WHERE campaign_id = $1 AND ($2 = '' OR entity_key = $2) AND ($3 = '' OR state = $3) ORDER BY ${time} DESC, entity_key LIMIT ${LIMIT}`,
    [id, key.trim(), states?.includes(status) ? status : ""], { ...(states ? SLOW_POLL : POLL), debounceMs: key ? 300 : 0 },
  );
  return (
    <>
      <div class="row spread">
        <div class="row auto-filters">
          <SearchField label={t.findPerson} value={key} onChange={setKey} />
          {states && <FilterField param="status" label={common.status} choices={listStatuses(...states)} />}
        </div>
        {actions}
      </div>
      <Loaded state={state}>{({ rows }) => <DataTable label={label} rows={rows} columns={columns} />}</Loaded>
      {state.data?.rows.length === LIMIT && <p class="muted">{t.newest(LIMIT)}</p>}
    </>
  );
}

function Reason({ value }: { value: string | null }): JSX.Element | null {
  return value ? <span class="muted"> {translateValue(t.outcomes, value)}</span> : null;
}

interface Enrolment {
  entity_key: string;
  arm: string;
  step: string | null;
  state: string;
  exit_reason: string | null;
  enrolled_at: string;
  next_due_at: string | null;
}

export function Enrolments({ id }: { id: number }): JSX.Element {
  return (
    <RecordTable<Enrolment> id={id} label={t.enrolments} view="campaign_enrolments" time="enrolled_at" states={["active", "completed", "converted", "exited", "cancelled"]} columns={[
      { title: t.person, render: (row) => <span class="auto-name">{row.entity_key}<span class="muted">{translateValue(t.arms, row.arm)}</span></span> },
      { title: common.status, render: (row) => row.state === "active" ? <Badge tone="info">{t.inProgress}</Badge> : <><Status value={row.state} /><Reason value={row.exit_reason} /></> },
      { title: t.step, render: (row) => row.state === "active" && <span class="auto-name">{row.step}{row.next_due_at && <span class="muted"><RelativeTime time={row.next_due_at} /></span>}</span> },
      { title: t.enrolledAt, isOptional: true, render: (row) => formatTime(row.enrolled_at) },
    ]} />
  );
}

interface Action {
  action_id: string;
  entity_key: string;
  step: string;
  channel: string | null;
  state: string;
  skip_reason: string | null;
  attempts: string;
  due_at: string | null;
  ended_at: string | null;
  error: string | null;
}

function listActionColumns(): TableColumn<Action>[] {
  return [
    { title: t.person, render: (row) => <span class="auto-name">{row.entity_key}<span class="muted">{[row.step, row.channel].filter(Boolean).join(" · ")}</span></span> },
    { title: common.status, render: (row) => (
      <>{row.state === "unknown" ? <Badge tone="warning">{t.mayHaveArrived}</Badge> : <Status value={row.state} />}<Reason value={row.skip_reason} /><ServerMessage text={row.error} /></>
    ) },
    { title: common.time, isOptional: true, render: (row) => <time>{formatTime(row.ended_at ?? row.due_at)}</time> },
    { title: t.attempts, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.attempts) },
  ];
}

export function Actions({ id }: { id: number }): JSX.Element {
  return <RecordTable id={id} label={t.activity} view="campaign_actions" time="due_at" states={["queued", "sent", "done", "skipped", "dead", "unknown"]} columns={listActionColumns()} />;
}

export function DeadLetters({ id, name, dialogs }: { id: number; name: QualifiedName; dialogs: Dialogs }): JSX.Element {
  const retry = (which: string, subject: string, text?: string): void => dialogs.confirm(
    { action: t.retry, subject, text, toast: t.retryQueued, statement: `EXECUTE CAMPAIGN ${writeName(name)} WITH (retry = ${quoteLiteral(which)})` },
  );
  const renderRetry = (row: Action): JSX.Element => (
    <Button isSmall onClick={() => retry(row.action_id, `${row.entity_key} · ${row.step}`, row.state === "unknown" ? t.retryWarning : undefined)}>{t.retry}</Button>
  );
  return (
    <RecordTable id={id} label={t.deadLetters} view="campaign_dead_letters" time="due_at" columns={[...listActionColumns(), { title: "", render: renderRetry }]}
      actions={<Button icon="refresh" onClick={() => retry("dead", displayName(name))}>{t.retryAll}</Button>} />
  );
}
