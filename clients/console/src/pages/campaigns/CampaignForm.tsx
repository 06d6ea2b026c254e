import type { JSX } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName } from "../../api/quote.ts";
import { PrintedDefinition, joinStatements, writeAlter, writeCreate, writeName } from "../../automation/definition.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { DurationField } from "../../automation/duration.tsx";
import { type Draft, Editor, bindDraft } from "../../automation/Editor.tsx";
import { MoreOptions } from "../../automation/parts.tsx";
import { type Choice, ChoiceField, ListField, useNameChoices, useObjectChoices } from "../../automation/pickers.tsx";
import { TriggerField } from "../../automation/trigger.tsx";
import { common } from "../../i18n/index.ts";
import { buildPageHref } from "../../registry.ts";
import { Button, Card, CheckboxField, NameField, Notice, SelectField, TextField, proposeName } from "../../ui/index.ts";
import { useUnsaved } from "../../ui/unsaved.tsx";
import { CAMPAIGN_TEMPLATES, type EntityColumn, SEGMENTS, useEntityColumns } from "./columns.ts";
import { ConditionField } from "./ConditionField.tsx";
import { type CampaignDraft, define, isDraftComplete, readDraft } from "./draft.ts";
import { t } from "./messages.ts";
import { Preview, type PreviewRow, writePreview } from "./Preview.tsx";
import { StepEditor } from "./StepEditor.tsx";
import { createStep, flattenSteps } from "./steps.ts";
import { TestMailDialog } from "./TestMail.tsx";

interface SectionProps extends Draft<CampaignDraft> {
  columns: EntityColumn[];
}

function AudienceFields({ draft, bind, columns, segments, isNew }: SectionProps & { segments: Choice[]; isNew: boolean }): JSX.Element {
  return (
    <>
      <div class="field-row">
        <ChoiceField label={t.segment} required disabled={!isNew} choices={segments} {...bind("segment")} />
        <SelectField label={t.entry} disabled={!isNew} options={Object.entries(t.entries) as [CampaignDraft["entry"], string][]} {...bind("entry")} />
      </div>
      {draft.entry === "ALL" && <TriggerField {...bind("trigger")} />}
      {draft.entry === "ENTER" && isNew && <CheckboxField label={t.includeExisting} {...bind("includesExisting")} />}
      <div class="field-row">
        <SelectField label={t.reentry} options={Object.entries(t.reentries)} {...bind("reentry")} />
        {draft.reentry === "AFTER" && <DurationField label={t.reentryAfter} required {...bind("reentryAfter")} />}
      </div>
      <MoreOptions>
        <ListField label={t.exclude} choices={segments.filter(([name]) => name !== draft.segment)} {...bind("excluded")} />
        <CheckboxField label={t.cancelOnExit} {...bind("cancelsOnExit")} />
        <ConditionField label={t.stopWhen} columns={columns} {...bind("stop")} />
      </MoreOptions>
    </>
  );
}

function GoalCard({ draft, bind, columns }: SectionProps): JSX.Element {
  return (
    <Card title={t.goal}>
      <ConditionField label={t.goalKind} columns={columns} {...bind("goal")} />
      {(draft.goal.kind || draft.holdout) && (
        <div class="field-row">
          <DurationField label={t.within} defaultUnit="day" {...bind("within")} />
          <TextField label={t.holdout} hint={t.holdoutHint} type="number" placeholder="0" {...bind("holdout")} />
        </div>
      )}
      <CheckboxField label={t.countClicks} {...bind("countsClicks")} />
    </Card>
  );
}

function LimitsCard({ draft, bind }: Draft<CampaignDraft>): JSX.Element {
  return (
    <Card title={t.limits}>
      <SelectField label={t.consent} options={Object.entries(t.consents)} {...bind("consent")} />
      <div class="field-row">
        <TextField label={t.windowFrom} type="time" required={draft.to !== ""} {...bind("from")} />
        <TextField label={t.windowTo} type="time" required={draft.from !== ""} {...bind("to")} />
        {draft.from && <TextField label={common.timeZone} required suggestions={Intl.supportedValuesOf("timeZone")} {...bind("zone")} />}
      </div>
      <div class="field-row">
        <TextField label={t.cap} hint={t.capHint} type="number" {...bind("cap")} />
        <DurationField label={t.capPeriod} {...bind("capPeriod")} />
      </div>
      <MoreOptions>
        <div class="field-row">
          <TextField label={t.rate} type="number" {...bind("rate")} />
          <DurationField label={t.ratePeriod} {...bind("ratePeriod")} />
        </div>
        <TextField label={t.purpose} placeholder="marketing" {...bind("purpose")} />
      </MoreOptions>
    </Card>
  );
}

interface FormDraft extends CampaignDraft {
  objectName: QualifiedName;
  startsPaused: boolean;
}

export function CampaignForm({ existing, segment = "" }: { existing?: [QualifiedName, PrintedDefinition]; segment?: string }): JSX.Element {
  const saved = useMemo(() => (existing ? { ...readDraft(existing[1]), objectName: existing[0], startsPaused: false } : null), []);
  const unsaved = useUnsaved<FormDraft>(`campaign ${existing ? formatName(existing[0]) : `for ${segment}`}`, saved, () => (
    { ...readDraft(new PrintedDefinition("")), segment, steps: [createStep("send", "send_1")], objectName: proposeName(), startsPaused: false }
  ));
  const { objectName: name, startsPaused } = unsaved.draft;
  const form = bindDraft<CampaignDraft>(unsaved.draft, unsaved.update);
  const { draft, bind } = form;
  const dialogs = useDialogs();
  const segmentRows = useQuery<QualifiedName>(SEGMENTS).data?.rows;
  const context = {
    segments: segmentRows?.map((row): Choice => [writeName(row), displayName(row)]) ?? [],
    templates: useNameChoices(`SELECT DISTINCT m.schema_name AS schema, m.name ${CAMPAIGN_TEMPLATES} ORDER BY 1, 2`),
    channels: useObjectChoices("channel"),
    segment: draft.segment,
    columns: useEntityColumns(draft.segment),
    takenNames: flattenSteps(draft.steps).map((step) => step.name),
    dialogs,
  };
  const statement = saved
    ? writeAlter("campaign", name, define(saved), define(draft))
    : joinStatements([writeCreate("campaign", name, define(draft)), startsPaused ? `PAUSE CAMPAIGN ${writeName(name)}` : ""]);
  const isComplete = name.name !== "" && isDraftComplete(draft);
  const frame = useRef<HTMLDivElement>(null);
  const test = (): void => {
    if (!frame.current!.closest("form")!.reportValidity() || !isComplete) return;
    // Unsaved changes are tested on a copy, which leaves the running campaign as it is.
    const tested = saved && statement ? { ...name, name: `test_${name.name}` } : name;
    dialogs.open((close) => <TestMailDialog name={tested} unsaved={statement ? define(draft) : undefined} onClose={close} />);
  };
  return (
    <>
      <Editor<PreviewRow> page="campaigns" kind="campaign" name={name} newTitle={existing ? undefined : t.newCampaign} onLeave={unsaved.forget}
        statement={isComplete ? statement : null}
        dryRun={{ label: t.preview, sql: writePreview(name), warns: true, render: (rows) => <Preview rows={rows} draft={draft} /> }}>
        {unsaved.notice}
        {segmentRows?.length === 0 && !existing && <Notice><p>{t.needsSegment} <a href={buildPageHref("segments")}>{t.openSegments}</a></p></Notice>}
        <Card>
          {!existing && <NameField value={name} onChange={(objectName) => unsaved.update({ objectName })} />}
          <TextField label={common.comment} {...bind("comment")} />
          {!existing && <CheckboxField label={t.startPaused} value={startsPaused} onChange={(startsPaused) => unsaved.update({ startsPaused })} />}
        </Card>
        <Card title={t.audience}><AudienceFields {...form} columns={context.columns} segments={context.segments} isNew={!existing} /></Card>
        <Card title={t.steps} actions={<div ref={frame}><Button isSmall icon="mail" onClick={test}>{t.testMail}</Button></div>}>
          <StepEditor context={context} {...bind("steps")} />
        </Card>
        <GoalCard {...form} columns={context.columns} />
        <LimitsCard {...form} />
      </Editor>
      {dialogs.element}
    </>
  );
}
