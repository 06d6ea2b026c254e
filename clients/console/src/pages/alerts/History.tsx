// What has happened: state changes and notifications.

import type { JSX } from "preact";
import { type Loading, useQuery } from "../../api/hooks.ts";
import type { Result } from "../../api/sql.ts";
import { POLL, SLOW_POLL, ServerMessage, Status } from "../../automation/parts.tsx";
import { formatNumber, formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { Card, DataTable, Icon, Loaded, type TableColumn } from "../../ui/index.ts";
import { Labels } from "./labels.tsx";
import { t } from "./messages.ts";

const LIMIT = 500;

interface Change {
  at: string;
  name: string;
  labels: string;
  values: string;
  from_state: string;
  to_state: string;
  severity: string | null;
  reason: string | null;
  actor: string | null;
}

const CHANGES = `
SELECT at, name, labels::text AS labels, "values"::text AS "values", from_state, to_state, severity, reason, actor
FROM sys.alert_history WHERE $1::int8 = 0 OR alert_id = $1::int8 ORDER BY at DESC LIMIT ${LIMIT}`;

export function Transition({ from, to }: { from: string; to: string }): JSX.Element {
  return <>{from !== to && <><Status value={from} /><Icon name="right" /></>}<Status value={to} /></>;
}

function LimitedTable<R>({ title, state, columns, emptyText }: { title: string; state: Loading<Result<R>>; columns: TableColumn<R>[]; emptyText: string }): JSX.Element {
  return (
    <Card title={title} isFlush actions={state.data?.rows.length === LIMIT && <span class="muted">{t.newest(LIMIT)}</span>}>
      <Loaded state={state}>{({ rows }) => <DataTable label={title} rows={rows} columns={columns} empty={<p class="table-empty">{emptyText}</p>} />}</Loaded>
    </Card>
  );
}

export function StateChanges({ alertId = 0 }: { alertId?: number }): JSX.Element {
  return (
    <LimitedTable<Change> title={t.stateChanges} state={useQuery(CHANGES, [alertId], SLOW_POLL)} emptyText={t.noChanges} columns={[
      { title: alertId ? t.labels : t.alert, render: (row) => <div class="alerts-subject">{!alertId && <span class="auto-name">{row.name}</span>}<Labels json={row.labels} /></div> },
      { title: t.change, render: (row) => (
        <span class="alerts-change">
          <Transition from={row.from_state} to={row.to_state} />
          <span class="muted">{[row.reason && translateValue(t.reasons, row.reason), row.actor].filter(Boolean).join(" · ")}</span>
          <time class="field-hint auto-phone">{formatTime(row.at)}</time>
        </span>
      ) },
      { title: t.severity, isOptional: true, render: (row) => <Status value={row.severity} /> },
      { title: t.values, isOptional: true, render: (row) => <Labels json={row.values} rounds /> },
      { title: common.time, isOptional: true, render: (row) => <time>{formatTime(row.at)}</time> },
    ]} />
  );
}

interface Notification {
  created_at: string;
  name: string;
  event: string;
  channel: string;
  status: string;
  attempts: string;
  error: string | null;
}

const NOTIFICATIONS = `
SELECT created_at, name, event, channel, status, attempts, error FROM sys.notifications
WHERE $1 = '' OR channel = $1 ORDER BY created_at DESC LIMIT ${LIMIT}`;

export function Notifications({ channel = "" }: { channel?: string }): JSX.Element {
  return (
    <LimitedTable<Notification> title={t.notifications} state={useQuery(NOTIFICATIONS, [channel], POLL)} emptyText={t.noNotifications} columns={[
      { title: t.source, render: (row) => <span class="auto-name">{row.name}<span class="muted">{translateValue(t.events, row.event)}</span></span> },
      ...(channel ? [] : [{ title: t.channel, isOptional: true, render: (row: Notification) => row.channel }]),
      { title: common.status, render: (row) => <><Status value={row.status} /><ServerMessage text={row.error} /></> },
      { title: common.time, render: (row) => formatTime(row.created_at) },
      { title: t.attempts, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.attempts) },
    ]} />
  );
}
