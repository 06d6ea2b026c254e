import "./alerts.css";

import type { JSX } from "preact";
import { type Loading, useQuery } from "../../api/hooks.ts";
import { displayName, parseName } from "../../api/quote.ts";
import type { Result } from "../../api/sql.ts";
import { PauseButton, useDialogs } from "../../automation/dialogs.tsx";
import { DefinitionLoader } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { FilterField, FilteredTable, ObjectName, POLL, canCreate, listStatuses } from "../../automation/parts.tsx";
import { describeTrigger } from "../../automation/trigger.tsx";
import { common } from "../../i18n/index.ts";
import type { PageProps } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Button, EmptyState, PageLayout, RelativeTime, Tabs } from "../../ui/index.ts";
import { AlertForm } from "./AlertForm.tsx";
import { AlertPage, AlertStatus } from "./AlertPage.tsx";
import { ALERTS, type Alert } from "./catalog.ts";
import { ChannelPage, Channels } from "./Channels.tsx";
import { StateChanges } from "./History.tsx";
import { ActiveAlerts } from "./Instances.tsx";
import { t } from "./messages.ts";
import { Silences } from "./Silences.tsx";

const EXAMPLE = `CREATE ALERT long_queries EVERY '1 minute' KEYED BY (pid) AS
SELECT pid, usename FROM pg_stat_activity
WHERE state = 'active' AND query_start < now() - interval '5 minutes';`;

function Rules({ state }: { state: Loading<Result<Alert>> }): JSX.Element {
  const dialogs = useDialogs();
  const [status] = useQueryParam("status");
  return (
    <>
      <FilteredTable label={t.rules} state={state} searchIn={(row) => [displayName(row), row.comment]}
        matches={(row) => !status || row.state === status || (status !== "ok" && row.health === status)}
        filters={<FilterField param="status" label={common.status} choices={listStatuses("firing", "pending", "ok", "error", "nodata", "paused")} />}
        empty={<EmptyState icon="alerts" title={t.noAlerts} text={t.noAlertsText} statement={canCreate() ? EXAMPLE : undefined} />} columns={[
          { title: common.name, render: (row) => <ObjectName kind="alert" object={row} note={row.comment} /> },
          { title: common.status, render: (row) => <span class="row"><AlertStatus alert={row} />{row.firing > 1 && <span class="muted">{t.firingCount(row.firing)}</span>}</span> },
          { title: words.trigger, isOptional: true, render: (row) => describeTrigger(row.trigger) },
          { title: t.lastEvaluation, isOptional: true, render: (row) => <RelativeTime time={row.last_eval_at} /> },
          { title: "", render: (row) => <div class="row"><PauseButton kind="alert" name={row} dialogs={dialogs} isPaused={row.paused} isSmall /></div> },
        ]} />
      {dialogs.element}
    </>
  );
}

function AlertList(): JSX.Element {
  const state = useQuery<Alert>(`${ALERTS} ORDER BY a.firing = 0, 1, 2`, [], POLL);
  return (
    <PageLayout title={common.pages.alerts} description={t.description}
      actions={canCreate() && <Button variant="primary" icon="plus" href={buildHref(["alerts", "new"])}>{t.newAlert}</Button>}>
      <Tabs tabs={[
        { id: "active", label: t.active, render: () => (state.data?.rows.length === 0 ? <Rules state={state} /> : <ActiveAlerts alerts={state} />) },
        { id: "rules", label: t.rules, render: () => <Rules state={state} /> },
        { id: "silences", label: t.silences, render: () => <Silences /> },
        { id: "channels", label: t.channels, render: () => <Channels /> },
        { id: "history", label: common.history, render: () => <StateChanges /> },
      ]} />
    </PageLayout>
  );
}

export default function Alerts({ route }: PageProps): JSX.Element {
  const [view, last] = [route.path[0], route.path.at(-1)];
  if (last === undefined) return <AlertList />;
  if (view === "new") return <AlertForm query={route.query.get("sql") ?? ""} />;
  const name = parseName(last);
  if (view === "edit") return <DefinitionLoader key={last} kind="alert" name={name}>{(printed) => <AlertForm existing={[name, printed]} />}</DefinitionLoader>;
  return view === "channel" ? <ChannelPage key={last} name={name} /> : <AlertPage key={last} name={name} />;
}
