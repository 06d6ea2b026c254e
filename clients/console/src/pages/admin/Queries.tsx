import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { quoteLiteral } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { words } from "../../automation/messages.ts";
import { POLL } from "../../automation/parts.tsx";
import { formatDuration, formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { useQueryParam } from "../../router.ts";
import { Badge, Card, CheckboxField, DataTable, Loaded, Menu, RelativeTime } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Session {
  pid: number;
  usename: string;
  datname: string;
  application_name: string | null;
  state: string | null;
  wait_event_type: string | null;
  query: string | null;
  started: string | null;
  ms: number | null;
}

// The comment keeps this page's own polling out of the list.
const SESSIONS = `/* console sessions */
SELECT pid, usename, datname, application_name, state, wait_event_type, query, query_start::text AS started,
       greatest(extract(epoch FROM clock_timestamp() - query_start)::float8 * 1000, 0) AS ms
FROM pg_stat_activity
WHERE pid <> pg_backend_pid() AND ($1 OR state <> 'idle') AND coalesce(query, '') NOT LIKE '/* console sessions */%'
ORDER BY state = 'idle', query_start`;

interface SlowQuery {
  ended_at: string;
  role_name: string;
  duration_ms: number;
  rows: string | null;
  query: string;
}

export function Statement({ sql }: { sql: string | null }): JSX.Element {
  return <code class="admin-statement" title={sql ?? undefined}>{sql}</code>;
}

export function Queries(): JSX.Element {
  const [idle, setIdle] = useQueryParam("idle");
  const sessions = useQuery<Session>(SESSIONS, [idle !== ""], POLL);
  const slow = useQuery<SlowQuery>("SELECT ended_at, role_name, duration_ms, rows, query FROM sys.slow_queries ORDER BY 1 DESC LIMIT 100");
  const dialogs = useDialogs();
  const renderActions = ({ pid, usename, state, started, query }: Session): JSX.Element => {
    const subject = `${usename} (${pid})`;
    // The session may have started another statement by the time that this one is confirmed.
    const statement = `SELECT pg_cancel_backend(pid) FROM pg_stat_activity\nWHERE pid = ${pid} AND query_start = ${quoteLiteral(started)}`;
    const cancel = { label: t.cancelQuery, onSelect: () => dialogs.confirm({ action: t.cancelQuery, subject, statement, isDanger: true, text: query?.slice(0, 300) }) };
    const end = (): void => dialogs.confirm({ action: t.endSession, subject, statement: `SELECT pg_terminate_backend(${pid})`, isDanger: true, text: t.endSessionText });
    return <Menu isSmall variant="quiet" icon="more" label={common.more} items={[...(state === "active" ? [cancel] : []), { label: t.endSession, isDanger: true, onSelect: end }]} />;
  };
  return (
    <>
      <Card title={t.runningQueries} isFlush actions={<CheckboxField label={t.showIdle} value={idle !== ""} onChange={(isOn) => setIdle(isOn ? "1" : "")} />}>
        <Loaded state={sessions}>
          {({ rows }) => (
            <DataTable label={t.runningQueries} rows={rows} empty={<p class="table-empty">{t.noQueries}</p>} columns={[
              { title: t.session, render: (row) => <span class="auto-name"><strong>{row.usename}</strong><span class="muted">{[row.datname, row.application_name, row.pid].filter(Boolean).join(" · ")}</span></span> },
              { title: common.statement, render: (row) => <Statement sql={row.query} /> },
              { title: common.status, isOptional: true, render: ({ state, wait_event_type: wait }) => state && (
                wait === "Lock" ? <Badge tone="warning">{t.waiting}</Badge> : <Badge tone={state === "active" ? "info" : state === "idle" ? "neutral" : "warning"}>{translateValue(t.states, state)}</Badge>
              ) },
              { title: t.runningFor, isNumeric: true, isOptional: true, render: (row) => formatDuration(row.state === "active" ? row.ms : null) },
              { title: "", render: (row) => <div class="row" key={row.pid}>{renderActions(row)}</div> },
            ]} />
          )}
        </Loaded>
      </Card>
      <Card title={t.slowQueries} isFlush>
        <Loaded state={slow}>
          {({ rows }) => (
            <DataTable label={t.slowQueries} rows={rows} empty={<p class="table-empty">{t.noSlowQueries}</p>} columns={[
              { title: common.statement, render: (row) => <Statement sql={row.query} /> },
              { title: common.role, isOptional: true, render: (row) => row.role_name },
              { title: common.time, isOptional: true, render: (row) => <RelativeTime time={row.ended_at} /> },
              { title: words.rows, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.rows) },
              { title: words.duration, isNumeric: true, render: (row) => formatDuration(row.duration_ms) },
            ]} />
          )}
        </Loaded>
      </Card>
      {dialogs.element}
    </>
  );
}
