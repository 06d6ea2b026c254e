// The instances that are not normal, the worst first, and their acknowledgement.

import type { JSX } from "preact";
import { type Loading, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../../api/quote.ts";
import type { Result } from "../../api/sql.ts";
import { writeClause, writeName } from "../../automation/definition.ts";
import { type Dialogs, useDialogs } from "../../automation/dialogs.tsx";
import { DurationField } from "../../automation/duration.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { FilterField, FilteredTable, ObjectName, POLL, ServerMessage, Status, describeStatus, listStatuses } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { useQueryParam } from "../../router.ts";
import {
  Badge, Button, Card, DataTable, EmptyState, ErrorBox, Menu, type MenuItem, RelativeTime, Stat, StatementDialog, type TableColumn, TextField, showToast,
} from "../../ui/index.ts";
import type { Alert } from "./catalog.ts";
import { Labels, writeMatcher } from "./labels.tsx";
import { t } from "./messages.ts";
import { SilenceDialog } from "./Silences.tsx";

export interface Instance extends QualifiedName {
  labels: string;
  values: string;
  state: string;
  severity: string;
  active_since: string | null;
  acked_by: string | null;
  ack_comment: string | null;
  silenced_by: string | null;
}

const INSTANCES = `
SELECT a.schema_name AS schema, a.name, i.labels::text AS labels, i."values"::text AS "values", i.state, lower(i.severity) AS severity,
       i.active_since, CASE WHEN i.ack_until IS NULL OR i.ack_until > now() THEN i.acked_by END AS acked_by, i.ack_comment, i.silenced_by
FROM sys.alert_instances i JOIN sys.alerts a USING (alert_id)
WHERE i.state IN ('firing', 'recovering', 'pending') AND ($1::int8 = 0 OR a.alert_id::int8 = $1::int8)
ORDER BY i.state = 'pending', array_position(ARRAY['p0', 'critical', 'warning', 'info'], lower(i.severity)), i.active_since DESC, 1, 2, 3`;

export function useInstances(alertId = 0): Loading<Result<Instance>> {
  return useQuery<Instance>(INSTANCES, [alertId], POLL);
}

function writeTarget(instance: Instance): string {
  return [`ALERT ${writeName(instance)}`, writeClause("WHERE", writeMatcher(instance.labels))].filter(Boolean).join(" ");
}

function AcknowledgeDialog({ instance, onClose }: { instance: Instance; onClose: () => void }): JSX.Element {
  const { draft, bind } = useDraft({ comment: "", duration: "" });
  const clauses = [draft.duration && `FOR ${quoteLiteral(draft.duration)}`, draft.comment && `COMMENT ${quoteLiteral(draft.comment)}`];
  return (
    <StatementDialog title={`${t.acknowledge} ${displayName(instance)}`} submitLabel={t.acknowledge} onClose={onClose} onDone={() => showToast(t.acknowledged)}
      statement={["ACKNOWLEDGE", writeTarget(instance), ...clauses].filter(Boolean).join(" ")}>
      <p class="muted">{t.acknowledgeText}</p>
      <TextField label={common.comment} {...bind("comment")} />
      <DurationField label={t.forDuration} hint={t.untilResolved} defaultUnit="hour" {...bind("duration")} />
    </StatementDialog>
  );
}

function InstanceActions({ instance, dialogs }: { instance: Instance; dialogs: Dialogs }): JSX.Element {
  const items: MenuItem[] = [
    { label: t.silence, onSelect: () => dialogs.open((close) => <SilenceDialog alert={instance} matcher={writeMatcher(instance.labels)} onClose={close} />) },
  ];
  if (instance.acked_by) {
    const statement = `UNACKNOWLEDGE ${writeTarget(instance)}`;
    items.push({ label: t.unacknowledge, onSelect: () => dialogs.confirm({ action: t.unacknowledge, subject: displayName(instance), statement }) });
  }
  return (
    <div class="row">
      {instance.state !== "pending" && !instance.acked_by && (
        <Button isSmall onClick={() => dialogs.open((close) => <AcknowledgeDialog instance={instance} onClose={close} />)}>{t.acknowledge}</Button>
      )}
      <Menu isSmall variant="quiet" icon="more" label={common.more} items={items} />
    </div>
  );
}

export function listInstanceColumns(dialogs: Dialogs, showsAlert: boolean): TableColumn<Instance>[] {
  const renderSubject = (row: Instance): JSX.Element => (
    <div class="alerts-subject">
      <div class="row">
        <Status value={row.severity} />
        {showsAlert && <ObjectName kind="alert" object={row} />}
        {row.state !== "firing" && <Badge>{describeStatus(row.state)}</Badge>}
        {row.silenced_by && <Badge>{t.silenced}</Badge>}
      </div>
      <Labels json={row.labels} />
      <span class="auto-phone"><Labels json={row.values} rounds /></span>
      {row.acked_by && <span class="auto-message muted">{t.acknowledgedBy(row.acked_by)}{row.ack_comment && ` · ${row.ack_comment}`}</span>}
    </div>
  );
  return [
    { title: showsAlert ? t.alert : t.labels, render: renderSubject },
    { title: t.values, isOptional: true, render: (row) => <Labels json={row.values} rounds /> },
    { title: t.since, isOptional: true, render: (row) => <RelativeTime time={row.active_since} /> },
    { title: "", render: (row) => <InstanceActions instance={row} dialogs={dialogs} /> },
  ];
}

/** The alerts that would stay silent even if their conditions held. */
function BlindAlerts({ alerts }: { alerts: Alert[] }): JSX.Element {
  return (
    <Card title={t.notWatching} isFlush>
      <DataTable label={t.notWatching} rows={alerts} columns={[
        { title: t.alert, render: (row) => <ObjectName kind="alert" object={row} note={<ServerMessage text={row.last_error} />} /> },
        { title: t.health, render: (row) => <Status value={row.health} /> },
        { title: t.lastEvaluation, isOptional: true, render: (row) => <RelativeTime time={row.last_eval_at} /> },
      ]} />
    </Card>
  );
}

export function ActiveAlerts({ alerts }: { alerts: Loading<Result<Alert>> }): JSX.Element {
  const blind = alerts.data?.rows.filter(({ health }) => health !== "ok") ?? [];
  const isAllClear = alerts.data !== undefined && blind.length === 0;
  const state = useInstances();
  const dialogs = useDialogs();
  const [severity] = useQueryParam("severity");
  const rows = state.data?.rows ?? [];
  const firing = rows.filter((row) => row.state !== "pending");
  return (
    <>
      <ErrorBox error={alerts.error} onRetry={alerts.reload} />
      {blind.length > 0 && <BlindAlerts alerts={blind} />}
      {rows.length > 0 && (
        <div class="stats">
          <Stat label={describeStatus("firing")} value={formatNumber(firing.length)} />
          <Stat label={t.unacknowledged} value={formatNumber(firing.filter((row) => !row.acked_by).length)} />
          <Stat label={describeStatus("pending")} value={formatNumber(rows.length - firing.length)} />
          <Stat label={t.silenced} value={formatNumber(rows.filter((row) => row.silenced_by).length)} />
        </div>
      )}
      <FilteredTable label={t.active} state={state} columns={listInstanceColumns(dialogs, true)}
        searchIn={(row) => [displayName(row), row.labels]} matches={(row) => !severity || row.severity === severity}
        filters={<FilterField param="severity" label={t.severity} choices={listStatuses("p0", "critical", "warning", "info")} />}
        empty={isAllClear ? <EmptyState icon="check" title={t.allClear} text={t.allClearText} /> : <p class="table-empty">{t.noOtherFiring}</p>} />
      {dialogs.element}
    </>
  );
}
