import "./schedules.css";

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { displayName, parseName } from "../../api/quote.ts";
import { PauseButton, RunButton, useDialogs } from "../../automation/dialogs.tsx";
import { DefinitionLoader } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { FilterField, FilteredTable, ObjectName, POLL, Status, canCreate, describeStatus, findTone, listStatuses } from "../../automation/parts.tsx";
import { describeTrigger } from "../../automation/trigger.tsx";
import { common } from "../../i18n/index.ts";
import type { PageProps } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Button, EmptyState, PageLayout, RelativeTime } from "../../ui/index.ts";
import { SCHEDULES, type Schedule, findStatus } from "./catalog.ts";
import { t } from "./messages.ts";
import { ScheduleForm } from "./ScheduleForm.tsx";
import { SchedulePage } from "./SchedulePage.tsx";

const EXAMPLE = "CREATE SCHEDULE nightly_statistics CRON '30 2 * * *' DO ANALYZE;";

const STRIP_RUNS = 15;

const RECENT_RUNS = `
SELECT object_id::int8::float8 AS id, (array_agg(status ORDER BY run_id DESC))[1:${STRIP_RUNS}] AS statuses
FROM sys.job_runs WHERE object_kind = 'schedule' GROUP BY 1`;

/** The newest run is on the right. */
function RunStrip({ statuses }: { statuses?: string[] }): JSX.Element {
  if (!statuses) return <span class="muted">{words.noRuns}</span>;
  const label = t.recentSummary(statuses.filter((status) => findTone(status) === "danger").length, statuses.length);
  return (
    <span class="schedules-strip" role="img" aria-label={label}>
      {Array.from({ length: STRIP_RUNS - statuses.length }, () => <span />)}
      {statuses.toReversed().map((status) => <span class={`tone-${findTone(status)}`} title={describeStatus(status)} />)}
    </span>
  );
}

function ScheduleList(): JSX.Element {
  const state = useQuery<Schedule>(SCHEDULES, [], POLL);
  const recent = new Map(useQuery<{ id: number; statuses: string[] }>(RECENT_RUNS, [], POLL).data?.rows.map(({ id, statuses }) => [id, statuses]));
  const [status] = useQueryParam("status");
  const dialogs = useDialogs();
  return (
    <PageLayout title={common.pages.schedules} description={t.description}
      actions={canCreate() && <Button variant="primary" icon="plus" href={buildHref(["schedules", "new"])}>{t.newSchedule}</Button>}>
      <FilteredTable label={common.pages.schedules} state={state} searchIn={(row) => [displayName(row), row.comment, row.command]}
        matches={(row) => !status || findStatus(row) === status}
        filters={<FilterField param="status" label={common.status} choices={listStatuses("active", "running", "failing", "paused")} />}
        empty={<EmptyState icon="schedules" title={t.none} text={t.noneText} statement={canCreate() ? EXAMPLE : undefined} />} columns={[
          { title: common.name, render: (row) => <ObjectName kind="schedule" object={row} note={describeTrigger(row.trigger)} /> },
          { title: common.status, render: (row) => <Status value={findStatus(row)} /> },
          { title: t.recentRuns, isOptional: true, render: (row) => <RunStrip statuses={recent.get(row.id)} /> },
          { title: words.lastRun, isOptional: true, render: (row) => <RelativeTime time={row.last_run_at} /> },
          { title: words.nextRun, isOptional: true, render: (row) => <RelativeTime time={row.next_run_at} /> },
          { title: "", render: (row) => (
            <div class="row">
              <RunButton kind="schedule" name={row} dialogs={dialogs} isSmall />
              <PauseButton kind="schedule" name={row} dialogs={dialogs} isPaused={row.state === "paused"} isSmall />
            </div>
          ) },
        ]} />
      {dialogs.element}
    </PageLayout>
  );
}

export default function Schedules({ route }: PageProps): JSX.Element {
  const [view, last] = [route.path[0], route.path.at(-1)];
  if (last === undefined) return <ScheduleList />;
  if (view === "new") return <ScheduleForm />;
  const name = parseName(last);
  if (view === "edit") return <DefinitionLoader key={last} kind="schedule" name={name}>{(printed) => <ScheduleForm existing={[name, printed]} />}</DefinitionLoader>;
  return <SchedulePage key={last} name={name} />;
}
