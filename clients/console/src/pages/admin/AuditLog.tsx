import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { FilterField } from "../../automation/parts.tsx";
import { formatNumber, formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { changeHref, navigate, useRoute } from "../../router.ts";
import { Badge, Button, DataTable, Dialog, Facts, Loaded, Notice, SearchField, SqlCode } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { Statement } from "./Queries.tsx";

const PAGE_EVENTS = 50;

type AuditEvent = Record<"seq" | "at" | "event_type" | "result", string> & Record<string, string | null>;

const EVENTS = `
SELECT * FROM sys.audit_log
WHERE ($1 = '' OR event_type = $1) AND ($2 = '' OR result = $2) AND seq < $4::int8
  AND ($3 = '' OR strpos(lower(concat_ws(' ', user_name, role_name, object, statement, client_addr)), lower($3)) > 0)
ORDER BY seq DESC LIMIT ${PAGE_EVENTS + 1}`;

const VERIFY = "SELECT * FROM sys.verify_audit()";

function Verification(): JSX.Element {
  return (
    <>
      <SqlCode sql={VERIFY} />
      <Loaded state={useQuery<{ ok: boolean; seq: string | null; hash: string | null; problem: string | null }>(VERIFY)}>
        {({ rows }) => rows.map(({ ok, seq, hash, problem }) => ok
          ? <Notice tone="success">{t.intact(formatNumber(seq ?? 0))}<p class="server-text mono">{hash}</p></Notice>
          : <Notice tone="danger"><strong>{t.damaged}</strong><p lang="en">{problem}</p></Notice>)}
      </Loaded>
    </>
  );
}

function EventDetails({ event: { statement, at, ...columns } }: { event: AuditEvent }): JSX.Element {
  return <>{statement && <SqlCode sql={statement} />}<Facts items={[[common.time, formatTime(at)], ...Object.entries(columns)]} /></>;
}

export function AuditLog(): JSX.Element {
  const { query } = useRoute();
  const [type, result, search, before] = ["event", "result", "q", "before"].map((name) => query.get(name) ?? "");
  const state = useQuery<AuditEvent>(EVENTS, [type, result, search, before || String(Number.MAX_SAFE_INTEGER)], { debounceMs: search ? 300 : 0 });
  const dialogs = useDialogs();
  const show = (title: string, content: JSX.Element): void => dialogs.open((close) => <Dialog title={title} isWide onClose={close}>{content}</Dialog>);
  const renderEvent = (row: AuditEvent): JSX.Element => {
    const label = row.event_type === "ddl" && row.command_tag ? row.command_tag : translateValue(t.events, row.event_type);
    return (
      <span class="auto-name">
        <span class="row">
          <button type="button" class="admin-link" onClick={() => show(label, <EventDetails event={row} />)}>{label}</button>
          {row.result !== "success" && <Badge tone="danger">{translateValue(t.results, row.result)}</Badge>}
        </span>
        <time class="muted">{formatTime(row.at)}</time>
      </span>
    );
  };
  return (
    <>
      <div class="row spread">
        <div class="row auto-filters">
          <SearchField label={common.search} value={search} onChange={(q) => navigate(changeHref({ q, before: null }), { replace: true })} />
          <FilterField param="event" label={t.event} choices={Object.entries(t.events)} />
          <FilterField param="result" label={t.result} choices={Object.entries(t.results)} />
        </div>
        <Button icon="admin" onClick={() => show(t.verify, <Verification />)}>{t.verify}</Button>
      </div>
      <Loaded state={state}>
        {({ rows }) => (
          <>
            <DataTable label={t.audit} rows={rows.slice(0, PAGE_EVENTS)} empty={<p class="table-empty">{common.noMatches}</p>} columns={[
              { title: t.event, render: renderEvent },
              { title: t.user, render: (row) => <span class="auto-name">{row.user_name}<span class="muted">{row.client_addr}</span></span> },
              { title: t.object, isOptional: true, render: (row) => <span class="admin-value">{row.object}</span> },
              { title: common.statement, isOptional: true, render: (row) => <Statement sql={row.statement ?? row.detail} /> },
            ]} />
            <div class="form-actions">
              {before && <Button href={changeHref({ before: null })}>{t.newest}</Button>}
              {rows.length > PAGE_EVENTS && <Button href={changeHref({ before: rows[PAGE_EVENTS - 1].seq })}>{t.older}</Button>}
            </div>
          </>
        )}
      </Loaded>
      {dialogs.element}
    </>
  );
}
