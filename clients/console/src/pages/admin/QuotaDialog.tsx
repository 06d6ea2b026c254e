import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { describeDuration } from "../../automation/duration.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { type Choice, ListField } from "../../automation/pickers.tsx";
import { common } from "../../i18n/index.ts";
import { Button, SelectField, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { ROLES } from "./Roles.tsx";
import { TENANTS } from "./Tenants.tsx";

/** One limit of a quota. */
export interface QuotaRow {
  name: string;
  keyed_by: string;
  metric: string;
  max: number;
  interval: string | null;
  tenants: string[] | null;
  roles: string[] | null;
}

interface Limit {
  metric: string;
  value: string;
  interval: string;
}

const WITHOUT_PERIOD = ["storage", "concurrent_queries", "request_bytes"];
const PERIODS = ["1 second", "1 minute", "1 hour", "1 day", "1 week", "1 month"];
const SIZE_UNITS = ["kB", "MB", "GB", "TB", "PB"];

export function isSize(metric: string): boolean {
  return metric === "storage" || metric.endsWith("_bytes");
}

function readLimit({ metric, max, interval }: QuotaRow): Limit {
  const power = isSize(metric) && max > 0 ? SIZE_UNITS.findLastIndex((_, n) => max % 1024 ** (n + 1) === 0) : -1;
  const value = metric === "execution_time" ? `${max} seconds` : power < 0 ? String(max) : `${max / 1024 ** (power + 1)} ${SIZE_UNITS[power]}`;
  return { metric, value, interval: interval ?? "1 day" };
}

function writeLimits(limits: Limit[]): string[] {
  const findHead = ({ metric, interval }: Limit): string => (WITHOUT_PERIOD.includes(metric) ? "LIMIT" : `FOR ${quoteLiteral(interval)} MAX`);
  const writePair = ({ metric, value }: Limit): string => `${metric} = ${/^\d+$/.test(value) ? value : quoteLiteral(value)}`;
  return [...new Set(limits.map(findHead))].map((head) => `${head} (${limits.filter((limit) => findHead(limit) === head).map(writePair).join(", ")})`);
}

function LimitFields({ limit, onChange, onRemove }: { limit: Limit; onChange: (limit: Limit) => void; onRemove: () => void }): JSX.Element {
  const example = isSize(limit.metric) ? "10 GB" : limit.metric === "execution_time" ? "2 hours" : "1000";
  return (
    <div class="auto-line">
      <div class="field-row">
        <SelectField label={t.limit} options={Object.entries(t.metrics)} value={limit.metric} onChange={(metric) => onChange({ ...limit, metric })} />
        <TextField label={t.maximum} required placeholder={example} value={limit.value} onChange={(value) => onChange({ ...limit, value })} />
        {!WITHOUT_PERIOD.includes(limit.metric) && (
          <SelectField label={t.period} value={limit.interval} onChange={(interval) => onChange({ ...limit, interval })}
            options={[...new Set([...PERIODS, limit.interval])].map((period): Choice => [period, describeDuration(period)])} />
        )}
      </div>
      <Button variant="quiet" icon="trash" label={words.removeItem(t.limit)} onClick={onRemove} />
    </div>
  );
}

export function findTarget({ tenants, roles }: QuotaRow): "ROLE" | "TENANT" | "ALL" {
  return roles ? "ROLE" : tenants ? "TENANT" : "ALL";
}

export function QuotaDialog({ rows, onClose }: { rows?: QuotaRow[]; onClose: () => void }): JSX.Element {
  const old = rows?.[0];
  const blank: Limit = { metric: "queries", value: "", interval: "1 hour" };
  const { draft, update, bind } = useDraft({
    name: old?.name ?? "", key: old?.keyed_by ?? "", target: old ? findTarget(old) : "ROLE", names: old?.roles ?? old?.tenants ?? [],
    limits: rows?.filter(({ metric }) => metric).map(readLimit) ?? [blank],
  });
  const names = useQuery<{ name: string }>(draft.target === "ROLE" ? ROLES : TENANTS).data?.rows.map(({ name }): Choice => [name, name]) ?? [];
  const writeTargetName = (name: string): string => (draft.target === "ROLE" && name === "public" ? "PUBLIC" : quoteIdentifier(name));
  const statement = [
    `CREATE ${old ? "OR REPLACE " : ""}QUOTA ${quoteIdentifier(draft.name)}${draft.key && ` KEYED BY ${draft.key}`}`,
    ...writeLimits(draft.limits),
    draft.target === "ALL" ? "TO ALL" : `TO ${draft.target} ${draft.names.map(writeTargetName).join(", ")}`,
  ].join("\n  ");
  const isComplete = draft.name && draft.limits.length > 0 && draft.limits.every(({ value }) => value) && (draft.target === "ALL" || draft.names.length > 0);
  const targets = [["ROLE", t.roles], ["TENANT", t.tenants], ["ALL", t.allTenants]] as const;
  return (
    <StatementDialog title={old ? words.editTitle(old.name) : t.newQuota} submitLabel={old ? common.save : common.create} isWide onClose={onClose}
      statement={isComplete ? statement : null} onDone={() => showToast(old ? words.saved : words.created(draft.name))}>
      {!old && <TextField label={common.name} required {...bind("name")} />}
      <div class="field-row">
        {getCaller().isSuperuser && !old && <SelectField label={t.appliesTo} options={targets} value={draft.target} onChange={(target) => update({ target, names: [] })} />}
        {draft.target === "ROLE" && <ListField label={t.roles} choices={[...names, ["public", common.everyone]]} {...bind("names")} />}
        {draft.target === "TENANT" && <ListField label={t.tenants} choices={names} {...bind("names")} />}
        <SelectField label={t.budget} options={Object.entries(t.budgets)} {...bind("key")} />
      </div>
      {draft.limits.map((limit, n) => (
        <LimitFields limit={limit} onChange={(changed) => update({ limits: draft.limits.with(n, changed) })} onRemove={() => update({ limits: draft.limits.toSpliced(n, 1) })} />
      ))}
      <div class="row"><Button icon="plus" onClick={() => update({ limits: [...draft.limits, blank] })}>{t.addLimit}</Button></div>
    </StatementDialog>
  );
}
