// The result of a dry run: who would get what, and some of the messages.

import type { JSX } from "preact";
import type { QualifiedName } from "../../api/quote.ts";
import { writeName } from "../../automation/definition.ts";
import { words } from "../../automation/messages.ts";
import { Meter } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { translateValue } from "../../i18n/index.ts";
import { buildHref } from "../../router.ts";
import { Badge, DataTable, Notice, type Tone } from "../../ui/index.ts";
import type { CampaignDraft } from "./draft.ts";
import { t } from "./messages.ts";

export interface PreviewRow {
  step: string | null;
  outcome: string;
  count: string | null;
  entity_key: string | null;
  recipient: string | null;
  subject: string | null;
  body: string | null;
}

const TONES: Record<string, Tone> = { enrolled: "info", holdout: "neutral", reentry: "neutral", done: "neutral", sent: "success", converted: "success", dead: "danger" };

export function writePreview(name: QualifiedName): string {
  return `EXECUTE CAMPAIGN ${writeName(name)} DRY RUN LIMIT 6`;
}

export function Preview({ rows, draft: { segment, purpose } }: { rows: PreviewRow[]; draft: CampaignDraft }): JSX.Element {
  const samples = rows.filter(({ outcome }) => outcome === "sample");
  const counts = rows.filter(({ outcome, count }) => outcome === "enrolled" || Number(count) > 0);
  const largest = Math.max(...counts.map(({ count }) => Number(count)));
  return (
    <>
      <DataTable label={t.outcome} rows={counts} columns={[
        { title: t.step, render: ({ step }) => <span class="auto-name">{step ?? t.audience}</span> },
        { title: t.outcome, render: ({ outcome }) => <Badge tone={TONES[outcome] ?? "warning"}>{translateValue(t.outcomes, outcome)}</Badge> },
        { title: t.people, render: ({ outcome, count }) => <span class="campaigns-rate">{formatNumber(count)}<Meter share={Number(count) / largest} tone={TONES[outcome] ?? "warning"} /></span> },
      ]} />
      {counts.some(({ outcome }) => outcome === "consent") && (
        <Notice><p>{t.lacksConsent} <a href={buildHref(["campaigns"], { tab: "consent", segment, purpose })}>{t.openConsent}</a></p></Notice>
      )}
      <h3>{t.samples}</h3>
      {samples.length === 0 && <Notice tone="warning">{t.noSamples}</Notice>}
      <div class="grid">
        {samples.map(({ step, entity_key: key, recipient, subject, body }) => (
          <article class="campaigns-message">
            <header>{subject && <strong>{subject}</strong>}<span class="field-hint">{words.confirm(t.recipient, recipient ?? key ?? "")} · {step}</span></header>
            <p>{body}</p>
          </article>
        ))}
      </div>
    </>
  );
}
