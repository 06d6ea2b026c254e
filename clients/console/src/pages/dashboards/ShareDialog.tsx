// Creates a signed link to a dashboard with its current filters, and revokes links.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { removeDrills } from "../../../../../server/api/src/dashboard/address.js";
import { fetchDescription } from "../../../../../server/api/src/dashboard/board.js";
import type { ServerNotice } from "../../api/error.ts";
import { useAction, useLoad } from "../../api/hooks.ts";
import { formatName, quoteLiteral } from "../../api/quote.ts";
import { query, reloadQueries } from "../../api/sql.ts";
import { common } from "../../i18n/index.ts";
import { getLanguage, getTimeZone } from "../../preferences.ts";
import { changeHref, navigate } from "../../router.ts";
import { Button, CheckboxField, Dialog, ErrorBox, Field, Form, Notice, SelectField, ServerNotices, SqlCode, showToast } from "../../ui/index.ts";
import type { DashboardInfo } from "./catalog.ts";
import { createHost, readFilters } from "./host.ts";
import { Links } from "./Links.tsx";
import { t } from "./messages.ts";

function writeStatement(dashboard: DashboardInfo, validFor: string, free: string[]): string {
  const address = removeDrills(readFilters());
  address.set("locale", getLanguage());
  address.set("timezone", getTimeZone());
  // Only separators are escaped, so that the statement stays readable.
  const escape = (text: string): string => text.replace(/[%&+=]/g, encodeURIComponent);
  const target = `${formatName(dashboard)}.html?${[...address].map((pair) => pair.map(escape).join("=")).join("&")}`;
  const freeArgument = free.length > 0 ? `, free => ARRAY[${free.map(quoteLiteral).join(", ")}]` : "";
  return `SELECT dashboard_url(${quoteLiteral(target)}, ${quoteLiteral(validFor)}${freeArgument})`;
}

function CopyField({ label, value }: { label: string; value: string }): JSX.Element {
  return <Field label={label}>{(control) => <input {...control} class="mono" readOnly value={value} onFocus={(event) => event.currentTarget.select()} />}</Field>;
}

/** For each filter, the charts that a link would show without it. The server's description also covers charts that the role cannot list. */
function SkippedCharts({ dashboard }: { dashboard: DashboardInfo }): JSX.Element {
  const { data } = useLoad(() => fetchDescription(createHost("dashboard", dashboard), readFilters()), [], { ignoresWrites: true });
  const steps = data?.rows.flatMap(({ panels }) => panels.flatMap((panel) => panel.steps ?? [])) ?? [];
  return (
    <>
      {data?.controls.map(({ name, label }) => {
        const skipped = [...new Set(steps.filter(({ reads }) => !reads.includes(name)).map(({ chart }) => chart))];
        return skipped.length > 0 && <Notice key={name} tone="warning">{t.skipsCharts(label, skipped)}</Notice>;
      })}
    </>
  );
}

export function ShareDialog({ dashboard, onClose }: { dashboard: DashboardInfo; onClose: () => void }): JSX.Element {
  const [validFor, setValidFor] = useState("7 days");
  const [free, setFree] = useState(() => dashboard.parameters.map(({ name }) => name).filter((name) => !readFilters().has(name)));
  const [created, setCreated] = useState<{ statement: string; link: string; notices: ServerNotice[] }>();
  const signing = useAction();
  const statement = writeStatement(dashboard, validFor, free);
  const link = created?.statement === statement ? created.link : undefined;
  const sign = async (): Promise<void> => {
    const { rows, columns, notices } = await query(statement);
    setCreated({ statement, link: location.origin + String(rows[0][columns[0].name]), notices });
    reloadQueries();
  };
  const copy = (text: string): void => void navigator.clipboard.writeText(text).then(() => showToast(common.copied));
  const showGrants = (): void => {
    onClose();
    navigate(changeHref({ tab: "grants" }));
  };
  return (
    <Dialog title={t.shareTitle} onClose={onClose}>
      <Form onSubmit={() => void signing.run(sign)}>
        <p class="muted">{t.shareText}</p>
        <SelectField label={t.validFor} value={validFor} onChange={setValidFor} options={Object.entries(t.durations)} />
        {dashboard.parameters.length > 0 && (
          <div class="field" role="group" aria-label={t.freeFilters}>
            <span class="field-label">{t.freeFilters}</span>
            {dashboard.parameters.map(({ name, label }) => (
              <CheckboxField key={name} label={label || name} value={free.includes(name)}
                onChange={(isFree) => setFree(isFree ? [...free, name] : free.filter((other) => other !== name))} />
            ))}
            <p class="field-hint">{t.freeFiltersHint}</p>
          </div>
        )}
        {dashboard.parameters.length > 0 && <SkippedCharts dashboard={dashboard} />}
        <div class="field" role="group" aria-label={common.statement}>
          <span class="field-label">{common.statementToRun}</span>
          <SqlCode sql={statement} />
        </div>
        <ErrorBox error={signing.error} />
        {link && <ServerNotices notices={created?.notices ?? []} />}
        {link && <CopyField label={t.link} value={link} />}
        {link && <CopyField label={t.embedCode} value={`<iframe src="${link.replaceAll("&", "&amp;")}" width="100%" height="800"></iframe>`} />}
        <div class="form-actions">
          {dashboard.isOwner && <Button variant="quiet" onClick={showGrants}>{t.grantInstead}</Button>}
          {!link && <Button type="submit" variant="primary" isBusy={signing.isBusy}>{t.createLink}</Button>}
          {link && isSecureContext && <Button variant="primary" icon="copy" onClick={() => copy(link)}>{t.copyLink}</Button>}
        </div>
      </Form>
      <Links dashboard={dashboard} onRevoked={() => setCreated(undefined)} />
    </Dialog>
  );
}
