import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName } from "../../api/quote.ts";
import { PrintedDefinition, readName, writeName } from "../../automation/definition.ts";
import { type Dialogs, PauseButton, RunButton, useDialogs } from "../../automation/dialogs.tsx";
import { describeDuration } from "../../automation/duration.tsx";
import { buildEditHref } from "../../automation/Editor.tsx";
import { LastError, ObjectName, POLL, Status } from "../../automation/parts.tsx";
import { displayWrittenName } from "../../automation/pickers.tsx";
import { describeTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { formatNumber, formatPercent } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { Badge, Button, Card, EmptyState, Facts, Loaded, Notice, Stat, type Tab } from "../../ui/index.ts";
import { Clicks } from "./Clicks.tsx";
import { describeCondition } from "./condition.ts";
import { type CampaignDraft, readDraft } from "./draft.ts";
import { t } from "./messages.ts";
import { Preview, type PreviewRow, writePreview } from "./Preview.tsx";
import { Actions, DeadLetters, Enrolments } from "./records.tsx";
import { Results } from "./Results.tsx";
import { StepList } from "./StepList.tsx";
import { TestMailDialog } from "./TestMail.tsx";

export interface Campaign extends QualifiedName {
  id: number;
  state: string;
  pending: number;
  pending_reason: string | null;
  enrolled: number;
  active: number;
  /** First enrolments outside the holdout, and those of them that have converted. */
  treated: number;
  converted: number;
  sent: number;
  dead_letters: number;
  last_error: string | null;
  comment: string | null;
  definition: string;
  time_zone: string;
}

export const CAMPAIGNS = `
SELECT c.campaign_id::int8::float8 AS id, c.schema_name AS schema, c.name, state, pending::float8, pending_reason, c.enrolled::float8, active::float8,
       r.enrolled::float8 AS treated, r.converted::float8, c.sent::float8, dead_letters::float8, last_error, c.comment, definition, o.time_zone
FROM sys.campaigns c JOIN sys.objects o ON o.object_id = c.campaign_id
LEFT JOIN sys.campaign_results r ON r.campaign_id = c.campaign_id AND r.arm = 'treatment'`;

export function readCampaign({ definition, time_zone: timeZone }: Campaign): CampaignDraft {
  return readDraft(new PrintedDefinition(definition, timeZone));
}

export function describeEntry({ entry, segment }: CampaignDraft): string {
  return { ENTER: t.entersSegment, EXIT: t.leavesSegment, ALL: t.allMembers }[entry](displayWrittenName(segment));
}

function Rules({ draft }: { draft: CampaignDraft }): JSX.Element {
  const { reentry, goal } = draft;
  return (
    <Card title={t.rules}>
      <Facts items={[
        [t.segment, <ObjectName kind="segment" object={readName(draft.segment)} />],
        [t.consent, translateValue(t.consents, draft.consent)],
        [t.goal, describeCondition(goal)], [t.within, goal.kind && describeDuration(draft.within)], [t.holdout, draft.holdout],
        [t.reentry, reentry === "AFTER" ? describeDuration(draft.reentryAfter) : translateValue(t.reentries, reentry)],
        [t.exclude, draft.excluded.map(displayWrittenName).join(", ")], [t.stopWhen, describeCondition(draft.stop)],
        [t.sendWindow, draft.from && `${draft.from}–${draft.to} (${draft.zone})`],
        [t.cap, draft.cap && t.perPeriod(formatNumber(draft.cap), describeDuration(draft.capPeriod))],
        [t.rate, draft.rate && t.perPeriod(formatNumber(draft.rate), describeDuration(draft.ratePeriod))],
      ]} />
    </Card>
  );
}

function Pending({ campaign, dialogs }: { campaign: Campaign; dialogs: Dialogs }): JSX.Element {
  const isRestored = campaign.pending_reason === "restore";
  const text = (isRestored ? t.restoredText : t.pendingText)(formatNumber(campaign.pending));
  const offer = (action: string, value: string, variant?: "primary"): JSX.Element => {
    const statement = `EXECUTE CAMPAIGN ${writeName(campaign)} WITH (confirm = ${value})`;
    return <Button isSmall variant={variant} onClick={() => dialogs.confirm({ action, subject: displayName(campaign), text, statement })}>{action}</Button>;
  };
  return (
    <Notice tone="warning">
      <div class="row spread">
        {text}
        {isRestored ? <div class="row">{offer(t.holdBack, "'unknown'", "primary")}{offer(t.sendAll, "true")}</div> : offer(t.confirm, "true", "primary")}
      </div>
    </Notice>
  );
}

function Overview({ campaign, dialogs }: { campaign: Campaign; dialogs: Dialogs }): JSX.Element {
  const draft = readCampaign(campaign);
  return (
    <>
      <LastError text={campaign.last_error} />
      {campaign.state === "pending_confirmation" && <Pending campaign={campaign} dialogs={dialogs} />}
      <div class="stats">
        <Stat label={t.enrolled} value={formatNumber(campaign.enrolled)} />
        <Stat label={t.inProgress} value={formatNumber(campaign.active)} />
        <Stat label={t.sent} value={formatNumber(campaign.sent)} />
        {draft.goal.kind && (
          <Stat label={draft.holdout ? t.convertedWithoutHoldout : t.converted} value={formatNumber(campaign.converted)}
            note={campaign.treated > 0 && formatPercent(campaign.converted / campaign.treated)} />
        )}
      </div>
      <div class="auto-editor">
        <Card title={t.steps}>
          <StepList id={campaign.id} entry={describeEntry(draft)} note={draft.entry === "ALL" ? describeTrigger(writeTrigger(draft.trigger)) : undefined} steps={draft.steps} />
        </Card>
        <div class="stack">
          {draft.goal.kind && <Results id={campaign.id} steps={draft.steps} />}
          <Clicks id={campaign.id} isCounting={draft.countsClicks} />
          <Rules draft={draft} />
        </div>
      </div>
    </>
  );
}

function Samples({ campaign }: { campaign: Campaign }): JSX.Element {
  const state = useQuery<PreviewRow>(writePreview(campaign));
  return <><p class="muted">{t.previewNote}</p><Loaded state={state}>{({ rows }) => <Preview rows={rows} draft={readCampaign(campaign)} />}</Loaded></>;
}

function listTabs(campaign: Campaign, dialogs: Dialogs): Tab[] {
  const { id, dead_letters: dead } = campaign;
  return [
    { id: "preview", label: t.preview, render: () => <Samples campaign={campaign} /> },
    { id: "enrolments", label: t.enrolments, render: () => <Enrolments id={id} /> },
    { id: "activity", label: t.activity, render: () => <Actions id={id} /> },
    { id: "dead", label: <>{t.deadLetters} {dead > 0 && <Badge tone="danger">{formatNumber(dead)}</Badge>}</>, render: () => (
      dead > 0 ? <DeadLetters id={id} name={campaign} dialogs={dialogs} /> : <EmptyState icon="check" title={t.noDeadLetters} text={t.noDeadLettersText} />
    ) },
  ];
}

export function CampaignPage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useQuery<Campaign>(`${CAMPAIGNS} WHERE c.schema_name = $1 AND c.name = $2`, [name.schema, name.name], POLL);
  const dialogs = useDialogs();
  const campaign = state.data?.rows[0];
  return (
    <>
      <ObjectPage page="campaigns" kind="campaign" name={name} badges={<Status value={campaign?.state} />} tabs={campaign && listTabs(campaign, dialogs)}
        actions={campaign && (
          <>
            {readCampaign(campaign).entry === "ALL" && <RunButton kind="campaign" name={name} dialogs={dialogs} label={t.enrolNow} />}
            <Button icon="mail" onClick={() => dialogs.open((close) => <TestMailDialog name={name} onClose={close} />)}>{t.testMail}</Button>
            <PauseButton kind="campaign" name={name} dialogs={dialogs} isPaused={campaign.state === "paused"} />
            <Button icon="edit" href={buildEditHref("campaigns", name)}>{common.edit}</Button>
          </>
        )}
        overview={() => <Loaded state={state}>{() => campaign && <Overview campaign={campaign} dialogs={dialogs} />}</Loaded>} />
      {dialogs.element}
    </>
  );
}
