import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { quoteIdentifier } from "../../api/quote.ts";
import { type Dialogs, useDialogs } from "../../automation/dialogs.tsx";
import { describeDuration } from "../../automation/duration.tsx";
import { words } from "../../automation/messages.ts";
import { Meter, POLL } from "../../automation/parts.tsx";
import { Chip } from "../../automation/pickers.tsx";
import { formatBytes, formatDuration, formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { Button, Card, EmptyState, Loaded } from "../../ui/index.ts";
import { ConfirmDrop } from "./ConfirmDrop.tsx";
import { t } from "./messages.ts";
import { QuotaDialog, type QuotaRow, findTarget, isSize } from "./QuotaDialog.tsx";

const EXAMPLE = "CREATE QUOTA hourly KEYED BY user FOR '1 hour' MAX (queries = 1000) TO ROLE PUBLIC;";

interface Usage {
  quota: string;
  key: string;
  metric: string;
  used: number;
  interval: string | null;
}

function formatAmount(metric: string, amount: number): string {
  return isSize(metric) ? formatBytes(amount) : metric === "execution_time" ? formatDuration(amount * 1000) : formatNumber(Math.round(amount));
}

/** `usage` is that of the budget that is used most. */
function LimitLine({ row: { metric, max, interval }, usage }: { row: QuotaRow; usage?: Usage }): JSX.Element {
  const share = usage ? usage.used / max : 0;
  return (
    <div class="admin-limit">
      <div class="row spread">
        <span>{translateValue(t.metrics, metric)}</span>
        <strong>{interval ? t.perPeriod(formatAmount(metric, max), describeDuration(interval)) : formatAmount(metric, max)}</strong>
      </div>
      {usage && <Meter share={share} tone={share >= 1 ? "danger" : share >= 0.8 ? "warning" : "info"} />}
      {usage && usage.used > 0 && <span class="field-hint">{words.confirm(t.used, formatAmount(metric, usage.used))} · {usage.key}</span>}
    </div>
  );
}

function QuotaCard({ rows, usages, dialogs }: { rows: QuotaRow[]; usages: Usage[]; dialogs: Dialogs }): JSX.Element {
  const [{ name, roles, tenants, keyed_by: key }] = rows;
  const target = findTarget(rows[0]);
  const findUsage = (row: QuotaRow): Usage | undefined => usages.find((usage) => usage.quota === name && usage.metric === row.metric && usage.interval === row.interval);
  return (
    <Card title={name} actions={(target === "ROLE" || getCaller().isSuperuser) && (
      <>
        <Button isSmall variant="quiet" icon="edit" label={words.editTitle(name)} onClick={() => dialogs.open((close) => <QuotaDialog rows={rows} onClose={close} />)} />
        <Button isSmall variant="quiet" icon="trash" label={words.confirm(common.drop, name)}
          onClick={() => dialogs.open((close) => <ConfirmDrop name={name} statement={`DROP QUOTA ${quoteIdentifier(name)}`} onClose={close} />)} />
      </>
    )}>
      <div class="row spread">
        <span class="auto-chips">
          <span class="muted">{{ ROLE: t.roles, TENANT: t.tenants, ALL: t.allTenants }[target]}</span>
          {(roles ?? tenants)?.map((text) => <Chip key={text} text={text} />)}
        </span>
        <span class="muted">{translateValue(t.budgets, key)}</span>
      </div>
      {rows.filter(({ metric }) => metric).map((row) => <LimitLine row={row} usage={findUsage(row)} />)}
    </Card>
  );
}

export function Quotas(): JSX.Element {
  const state = useQuery<QuotaRow>("SELECT * FROM sys.quotas");
  const usages = useQuery<Usage>("SELECT * FROM sys.quota_usage ORDER BY used DESC", [], POLL).data?.rows ?? [];
  const dialogs = useDialogs();
  const create = <Button variant="primary" icon="plus" onClick={() => dialogs.open((close) => <QuotaDialog onClose={close} />)}>{t.newQuota}</Button>;
  const identify = (row: QuotaRow): string => `${row.name} ${findTarget(row)}`;
  return (
    <>
      <Loaded state={state}>
        {({ rows }) => rows.length === 0 ? <Card><EmptyState icon="admin" title={t.noQuotas} text={t.noQuotasText} statement={EXAMPLE}>{create}</EmptyState></Card> : (
          <>
            <div class="row spread"><p class="muted">{t.noQuotasText}</p>{create}</div>
            <div class="columns">
              {[...new Set(rows.map(identify))].sort().map((id) => <QuotaCard key={id} rows={rows.filter((row) => identify(row) === id)} usages={usages} dialogs={dialogs} />)}
            </div>
          </>
        )}
      </Loaded>
      {dialogs.element}
    </>
  );
}
