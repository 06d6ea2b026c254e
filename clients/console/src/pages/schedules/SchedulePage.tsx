import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import type { QualifiedName } from "../../api/quote.ts";
import { PauseButton, RunButton, useDialogs } from "../../automation/dialogs.tsx";
import { buildEditHref } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { LastError, ObjectName, POLL, Status } from "../../automation/parts.tsx";
import { NextRuns, Runs } from "../../automation/Runs.tsx";
import { describeTrigger } from "../../automation/trigger.tsx";
import { formatDuration, formatNumber, formatPercent } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { Button, Card, Facts, Icon, Loaded, Notice, RelativeTime, SqlCode, Stat } from "../../ui/index.ts";
import { SCHEDULES, type Schedule, findStatus } from "./catalog.ts";
import { t } from "./messages.ts";

interface Edge {
  child: number;
  parent: number;
}

const EDGES = "SELECT object_id::int8::float8 AS child, depends_on_id::int8::float8 AS parent FROM sys.object_dependencies WHERE dep_type = 'after'";

const TOTALS = `
SELECT total_runs::float8 AS runs, total_failures::float8 AS failures, extract(epoch FROM avg_duration)::float8 * 1000 AS average,
       extract(epoch FROM p95_duration)::float8 * 1000 AS slow
FROM sys.schedule_stats WHERE schedule_id = $1`;

/** The schedules that are connected to one, grouped so that each comes after all that it waits for. */
function arrangeStages(id: number, edges: Edge[]): number[][] {
  const remaining = new Set([id]);
  for (const member of remaining) {
    for (const { child, parent } of edges) if (child === member || parent === member) remaining.add(child).add(parent);
  }
  const stages: number[][] = [];
  // The server refuses cycles, so each round finds a stage.
  while (remaining.size > 0) {
    const stage = [...remaining].filter((member) => !edges.some(({ child, parent }) => child === member && remaining.has(parent)));
    if (stage.length === 0) break;
    stage.forEach((member) => remaining.delete(member));
    stages.push(stage);
  }
  return stages;
}

function Chain({ id, all }: { id: number; all: Schedule[] }): JSX.Element | null {
  const isVisible = (other: number): boolean => all.some((schedule) => schedule.id === other);
  const edges = useQuery<Edge>(EDGES).data?.rows.filter(({ child, parent }) => isVisible(child) && isVisible(parent)) ?? [];
  const stages = arrangeStages(id, edges);
  if (stages.length < 2) return null;
  return (
    <Card title={t.chain}>
      <div class="schedules-chain">
        {stages.map((stage, n) => (
          <>
            {n > 0 && <Icon name="right" />}
            <ul aria-label={t.stage(n + 1)}>
              {all.filter((schedule) => stage.includes(schedule.id)).map((schedule) => (
                <li key={schedule.id} aria-current={schedule.id === id}>
                  <ObjectName kind="schedule" object={schedule} note={describeTrigger(schedule.trigger)} />
                  <Status value={schedule.state === "paused" ? "paused" : schedule.last_status} />
                </li>
              ))}
            </ul>
          </>
        ))}
      </div>
    </Card>
  );
}

function Overview({ schedule, all }: { schedule: Schedule; all: Schedule[] }): JSX.Element {
  const totals = useQuery<{ runs: number; failures: number; average: number | null; slow: number | null }>(TOTALS, [schedule.id], POLL).data?.rows[0];
  return (
    <>
      {schedule.paused_reason && <Notice tone="warning"><strong>{t.pausedBecause}</strong><p class="server-text" lang="en">{schedule.paused_reason}</p></Notice>}
      {schedule.failures > 0 && <LastError text={schedule.last_error} />}
      <div class="stats">
        <Stat label={words.lastRun} value={<RelativeTime time={schedule.last_run_at} />} note={<Status value={schedule.last_status} />} />
        <Stat label={t.totalRuns} value={formatNumber(totals?.runs)} note={totals && t.failures(formatNumber(totals.failures))} />
        <Stat label={t.successRate} value={formatPercent(totals?.runs ? 1 - totals.failures / totals.runs : null)} />
        <Stat label={t.averageDuration} value={formatDuration(totals?.average)} note={totals?.slow != null && t.slowDuration(formatDuration(totals.slow))} />
      </div>
      <div class="auto-editor">
        <Card title={t.whatToRun}>
          <SqlCode sql={schedule.command.trim()} />
          <Facts items={[
            [words.trigger, describeTrigger(schedule.trigger)], [t.onlyIf, schedule.condition && <code>{schedule.condition}</code>],
            [common.owner, schedule.owner], [t.retries, formatNumber(schedule.retries)], [t.overlap, translateValue(t.overlaps, schedule.on_overlap)],
          ]} />
        </Card>
        <NextRuns id={schedule.id} />
      </div>
      <Chain id={schedule.id} all={all} />
      <Runs id={schedule.id} />
    </>
  );
}

export function SchedulePage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useQuery<Schedule>(SCHEDULES, [], POLL);
  const dialogs = useDialogs();
  const schedule = state.data?.rows.find((row) => row.schema === name.schema && row.name === name.name);
  return (
    <>
      <ObjectPage page="schedules" kind="schedule" name={name} badges={schedule && <Status value={findStatus(schedule)} />}
        actions={schedule && (
          <>
            <RunButton kind="schedule" name={name} dialogs={dialogs} />
            <PauseButton kind="schedule" name={name} dialogs={dialogs} isPaused={schedule.state === "paused"} />
            <Button icon="edit" href={buildEditHref("schedules", name)}>{common.edit}</Button>
          </>
        )}
        overview={() => <Loaded state={state}>{({ rows }) => schedule && <Overview schedule={schedule} all={rows} />}</Loaded>} />
      {dialogs.element}
    </>
  );
}
