// The past and the next runs of an object.

import type { JSX } from "preact";
import { useQuery } from "../api/hooks.ts";
import { formatDuration, formatNumber, formatTime } from "../i18n/format.ts";
import { common, translateValue } from "../i18n/index.ts";
import { useQueryParam } from "../router.ts";
import { Card, CheckboxField, DataTable, Loaded, RelativeTime } from "../ui/index.ts";
import { words } from "./messages.ts";
import { POLL, ServerMessage, Status } from "./parts.tsx";

interface Run {
  scheduled_at: string;
  trigger: string;
  attempt: number;
  status: string;
  ms: number | null;
  rows_affected: string | null;
  message: string | null;
}

const RUNS = `
SELECT scheduled_at, trigger, attempt::int, status, extract(epoch FROM end_time - start_time)::float8 * 1000 AS ms, rows_affected,
       CASE WHEN status <> 'succeeded' OR sqlstate IS NOT NULL THEN concat_ws(' ', sqlstate, coalesce(return_message, reason)) END AS message
FROM sys.job_runs WHERE object_id = $1 AND NOT ($2 AND status = 'succeeded') ORDER BY run_id DESC`;

export function Runs({ id, title = words.runs }: { id: number; title?: string }): JSX.Element {
  const [problems, setProblems] = useQueryParam("problems");
  const state = useQuery<Run>(RUNS, [id, problems !== ""], POLL);
  return (
    <Card title={title} isFlush actions={<CheckboxField label={words.onlyProblems} value={problems !== ""} onChange={(isOn) => setProblems(isOn ? "1" : "")} />}>
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={title} rows={rows} empty={<p class="table-empty">{problems ? common.noMatches : words.noRuns}</p>} columns={[
            { title: words.scheduledFor, render: (run) => <time>{formatTime(run.scheduled_at)}</time> },
            { title: common.status, render: (run) => <><Status value={run.status} /> {run.attempt > 1 && <span class="muted">{words.attempt(run.attempt)}</span>}<ServerMessage text={run.message} /></> },
            { title: words.cause, isOptional: true, render: (run) => translateValue(words.causes, run.trigger) },
            { title: words.duration, isNumeric: true, isOptional: true, render: (run) => formatDuration(run.ms) },
            { title: words.rows, isNumeric: true, isOptional: true, render: (run) => formatNumber(run.rows_affected) },
          ]} />
        )}
      </Loaded>
    </Card>
  );
}

export function TimeList({ rows }: { rows: { scheduled_at: string }[] }): JSX.Element {
  if (rows.length === 0) return <p class="muted">{words.noNextRuns}</p>;
  return (
    <ol class="auto-times">
      {rows.map(({ scheduled_at: at }) => <li key={at} class="row spread">{formatTime(at)}<span class="muted"><RelativeTime time={at} /></span></li>)}
    </ol>
  );
}

export function NextRuns({ id }: { id: number }): JSX.Element {
  const state = useQuery<{ scheduled_at: string }>("SELECT scheduled_at FROM sys.upcoming_runs WHERE object_id = $1 ORDER BY 1", [id], POLL);
  return <Card title={words.nextRuns}><Loaded state={state}>{({ rows }) => <TimeList rows={rows} />}</Loaded></Card>;
}
