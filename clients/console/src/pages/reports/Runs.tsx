// The files of a report that were mailed.

import type { JSX } from "preact";
import { useAction, useQuery } from "../../api/hooks.ts";
import { formatBytes } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { Badge, Button, DataTable, EmptyState, ErrorBox, Loaded, RelativeTime, type Tone } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { type Report, downloadReport } from "./report.ts";

interface Run {
  run_id: string;
  created_at: string;
  format: string;
  file_name: string;
  parameters: Record<string, string | null>;
  bytes: string;
  channel: string;
  attached: boolean;
  status: string | null;
  is_readable: boolean;
}

const RUNS = `
SELECT r.run_id, r.created_at, r.format, r.file_name, r.parameters, r.bytes, r.channel, r.attached, n.status,
       r.role_name = current_user OR current_setting('is_superuser') = 'on' AS is_readable
FROM sys.report_runs r LEFT JOIN sys.notifications n USING (notification_id)
WHERE r.report_id = $1 ORDER BY r.created_at DESC LIMIT 500`;

const TONES: Record<string, Tone> = { delivered: "success", failed: "danger", retrying: "warning" };

function describeParameters({ parameters }: Run): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== null);
  return given.map(([name, value]) => `${name.replace(/^p_/, "")} = ${value}`).join(", ");
}

export function Runs({ report }: { report: Report }): JSX.Element {
  const state = useQuery<Run>(RUNS, [report.id], { refreshMs: 5000 });
  const action = useAction();
  const renderButton = (run: Run): JSX.Element | false => run.is_readable && (
    <Button isSmall variant="quiet" icon="download" label={t.downloadFile(run.file_name)} disabled={action.isBusy}
      onClick={() => void action.run(() => downloadReport(report, run.format, { run: run.run_id }))} />
  );
  return (
    <>
      <ErrorBox error={action.error} />
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={t.runs} rows={rows} empty={<EmptyState icon="schedules" title={t.noRuns} />}
            columns={[
              { title: common.time, render: (run) => <RelativeTime time={run.created_at} /> },
              { title: t.file, render: (run) => <>{run.file_name} {!run.attached && <Badge>{t.asLink}</Badge>}</> },
              { title: t.parameters, isOptional: true, render: describeParameters },
              { title: t.channel, isOptional: true, render: (run) => run.channel },
              { title: common.status, render: ({ status }) => status && <Badge tone={TONES[status]}>{translateValue(t.statuses, status)}</Badge> },
              { title: t.size, isNumeric: true, isOptional: true, render: (run) => formatBytes(run.bytes) },
              { title: "", render: renderButton },
            ]} />
        )}
      </Loaded>
    </>
  );
}
