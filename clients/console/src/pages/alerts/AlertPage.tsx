import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, quoteLiteral } from "../../api/quote.ts";
import { PrintedDefinition, readName, readPairs, splitList, unquote } from "../../automation/definition.ts";
import { SubscribeButton } from "../../automation/deliveries/Subscribe.tsx";
import { type Dialogs, PauseButton, RunButton, useDialogs } from "../../automation/dialogs.tsx";
import { describeDuration } from "../../automation/duration.tsx";
import { buildEditHref } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { LastError, POLL, SLOW_POLL, Status, describeStatus } from "../../automation/parts.tsx";
import { Runs } from "../../automation/Runs.tsx";
import { describeTrigger } from "../../automation/trigger.tsx";
import { common } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { Button, Card, ChartView, DataTable, Dialog, Facts, Loaded, RelativeTime, SqlCode } from "../../ui/index.ts";
import { type DryRunRow, DryRunTable, readLevels, writeDryRun } from "./AlertForm.tsx";
import { ALERTS, type Alert } from "./catalog.ts";
import { StateChanges } from "./History.tsx";
import { listInstanceColumns, useInstances } from "./Instances.tsx";
import { t } from "./messages.ts";
import { SilenceDialog } from "./Silences.tsx";

export function AlertStatus({ alert }: { alert: Alert }): JSX.Element {
  const showsState = alert.state !== "ok" || alert.health === "ok";
  return <>{showsState && <Status value={alert.state} />}{alert.health !== "ok" && <Status value={alert.health} />}</>;
}

/** The periods of the last day in which the twelve most recently active instances were pending or firing. */
const PERIODS = `
WITH changes AS (
  SELECT fingerprint, labels, at, CASE WHEN to_state = 'firing' THEN lower(severity) ELSE to_state END AS state,
         coalesce(lead(at) OVER (PARTITION BY fingerprint ORDER BY at), now()) AS until
  FROM sys.alert_history WHERE alert_id = $1::int8 AND actor IS NULL
), periods AS (
  SELECT * FROM changes WHERE state NOT IN ('ok', 'resolved') AND until > now() - interval '1 day'
)
SELECT coalesce(nullif(translate(labels::text, '{}"', ''), ''), $2::text) AS lane, greatest(at, now() - interval '1 day') AS since, until, state
FROM periods WHERE fingerprint IN (SELECT fingerprint FROM periods GROUP BY 1 ORDER BY max(until) DESC, 1 LIMIT 12)`;

const COLOURS = { p0: "#8f1d26", critical: "#d93a45", warning: "#e59a1d", info: "#4a78e8", pending: "#9aa3b2", recovering: "#3fa56f" };

function Timeline({ id, name }: { id: number; name: string }): JSX.Element | null {
  const { data } = useQuery<{ lane: string; state: keyof typeof COLOURS }>(`SELECT DISTINCT lane, state FROM (${PERIODS}) p`, [id, name], SLOW_POLL);
  if (!data?.rows.length) return null;
  const states = Object.entries(COLOURS).filter(([state]) => data.rows.some((row) => row.state === state));
  const labels = states.map(([state]) => quoteLiteral(describeStatus(state)));
  const sql = `SELECT lane, since, until, CASE state ${states.map(([state], n) => `WHEN '${state}' THEN ${labels[n]}`).join(" ")} END AS status FROM (${PERIODS}) p
    ORDER BY lane VISUALISE since AS x, until AS xend, lane AS y, status AS color DRAW gantt
    SCALE color FROM (${labels.join(", ")}) TO (${states.map(([, colour]) => `'${colour}'`).join(", ")}) LABEL x => '', y => '', color => ''`;
  const lanes = new Set(data.rows.map(({ lane }) => lane)).size;
  return <Card title={t.timeline}><ChartView source={{ sql, params: [id, name] }} height={110 + 28 * lanes} {...SLOW_POLL} /></Card>;
}

function Overview({ id, alert, dialogs }: { id: number; alert: Alert; dialogs: Dialogs }): JSX.Element {
  const printed = new PrintedDefinition(alert.definition);
  const [chart, levels] = [printed.find("CHART"), readLevels(printed)];
  return (
    <>
      <LastError text={alert.last_error} />
      <Card title={t.instances} isFlush>
        <Loaded state={useInstances(id)}>
          {({ rows }) => <DataTable label={t.instances} rows={rows} columns={listInstanceColumns(dialogs, false)} empty={<p class="table-empty">{t.allClear}</p>} />}
        </Loaded>
      </Card>
      {chart && <Card title={common.chart}><ChartView source={{ chart: readName(chart) }} {...SLOW_POLL} /></Card>}
      <Timeline id={id} name={alert.name} />
      <Card title={t.whenToFire}>
        <Facts items={[
          [words.trigger, describeTrigger(alert.trigger)],
          [t.lastEvaluation, <RelativeTime time={alert.last_eval_at} />],
          [t.nextEvaluation, alert.next_eval_at && <RelativeTime time={alert.next_eval_at} />],
          [t.pendingFor, describeDuration(unquote(printed.find("FOR")))],
          [t.channels, splitList(printed.find("NOTIFY")).join(", ") || words.none],
          ...Object.entries(readPairs(printed.find("ANNOTATIONS"))),
        ]} />
        {levels.map(({ condition, severity }) => <div class="row"><Status value={severity} /><code class="auto-message">{condition}</code></div>)}
        <SqlCode sql={printed.query} />
      </Card>
    </>
  );
}

function DryRunDialog({ name, onClose }: { name: QualifiedName; onClose: () => void }): JSX.Element {
  return (
    <Dialog title={words.dryRun} isWide onClose={onClose}>
      <p class="muted">{words.dryRunNote}</p>
      <Loaded state={useQuery<DryRunRow>(writeDryRun(name))}>{({ rows }) => <DryRunTable rows={rows} />}</Loaded>
    </Dialog>
  );
}

export function AlertPage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useQuery<Alert>(`${ALERTS} WHERE a.schema_name = $1 AND a.name = $2`, [name.schema, name.name], POLL);
  const dialogs = useDialogs();
  const alert = state.data?.rows[0];
  return (
    <>
      <ObjectPage page="alerts" kind="alert" name={name} badges={alert && <AlertStatus alert={alert} />}
        actions={alert && (
          <>
            <SubscribeButton kind="alert" name={name} />
            <RunButton kind="alert" name={name} dialogs={dialogs} label={t.evaluateNow} />
            <PauseButton kind="alert" name={name} dialogs={dialogs} isPaused={alert.paused} />
            <Button icon="edit" href={buildEditHref("alerts", name)}>{common.edit}</Button>
          </>
        )}
        menuItems={[
          { label: t.silence, icon: "alerts", onSelect: () => dialogs.open((close) => <SilenceDialog alert={name} onClose={close} />) },
          { label: words.dryRun, icon: "play", onSelect: () => dialogs.open((close) => <DryRunDialog name={name} onClose={close} />) },
        ]}
        overview={({ id }) => <Loaded state={state}>{() => alert && <Overview id={id} alert={alert} dialogs={dialogs} />}</Loaded>}
        history={({ id }) => <><StateChanges alertId={id} /><Runs id={id} title={t.evaluations} /></>} />
      {dialogs.element}
    </>
  );
}
