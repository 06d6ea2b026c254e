// Builds the tree of steps.

import type { JSX } from "preact";
import { ChannelDialog } from "../../automation/ChannelDialog.tsx";
import { writeName } from "../../automation/definition.ts";
import type { Dialogs } from "../../automation/dialogs.tsx";
import { DurationField } from "../../automation/duration.tsx";
import { bindDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { MoreOptions } from "../../automation/parts.tsx";
import { type Choice, ChoiceField } from "../../automation/pickers.tsx";
import { Button, Menu, Notice, TextAreaField, TextField } from "../../ui/index.ts";
import type { EntityColumn } from "./columns.ts";
import { ConditionField } from "./ConditionField.tsx";
import { t } from "./messages.ts";
import { STEP_MARKS, StepItem } from "./StepList.tsx";
import { type Step, type StepKind, createStep, describeBranch, sumShares } from "./steps.ts";
import { TemplateDialog } from "./Templates.tsx";

/** What all steps of one form share. */
export interface StepContext {
  templates: Choice[];
  channels: Choice[];
  segments: Choice[];
  /** The campaign's own. */
  segment: string;
  columns: EntityColumn[];
  takenNames: string[];
  dialogs: Dialogs;
}

interface StepProps {
  step: Step;
  context: StepContext;
  update: (changes: Partial<Step>) => void;
}

function ActionFields({ step, context: { templates, channels, segments, segment, columns, dialogs }, update }: StepProps): JSX.Element | null {
  const { bind } = bindDraft(step, update);
  const condition = <ConditionField label={t.condition} required columns={columns} {...bind("condition")} />;
  const addTemplate = (): void => dialogs.open((close) => <TemplateDialog segment={segment} onClose={close} onSaved={(name) => update({ target: writeName(name) })} />);
  const addChannel = (): void => dialogs.open((close) => <ChannelDialog onClose={close} onSaved={(name) => update({ channel: writeName(name) })} />);
  switch (step.kind) {
    case "send": return (
      <div class="field-row">
        <div class="auto-line"><ChoiceField label={t.template} required choices={templates} {...bind("target")} /><Button icon="plus" label={t.newTemplate} onClick={addTemplate} /></div>
        <div class="auto-line"><ChoiceField label={t.channel} required choices={channels} {...bind("channel")} /><Button icon="plus" label={t.newChannel} onClick={addChannel} /></div>
      </div>
    );
    case "wait": return <DurationField label={t.waitFor} required {...bind("duration")} />;
    case "until": return <>{condition}<DurationField label={t.atMost} defaultUnit="day" {...bind("duration")} /></>;
    case "if": return condition;
    case "add": case "remove": return <ChoiceField label={t.segment} required choices={segments} {...bind("target")} />;
    case "run": return <TextAreaField label={t.statements} isCode required rows={3} placeholder="INSERT INTO calls VALUES (entity_id())" {...bind("script")} />;
    case "split": return sumShares(step) === 100 ? null : <Notice tone="warning">{t.sharesWrong(sumShares(step))}</Notice>;
    default: return null;
  }
}

function Branches({ step, context, update }: StepProps): JSX.Element {
  const { kind, branches } = step;
  return (
    <>
      {branches.map((branch, n) => (
        <div class="campaigns-branch" role="group" aria-label={kind === "if" ? describeBranch(step, n) : t.branch(n + 1)}>
          <h3>{describeBranch(step, n)}</h3>
          {(kind === "split" || branches.length > 2) && (
            <div class="auto-line">
              {kind === "split" && <TextField label={t.share} type="number" required value={branch.share} onChange={(share) => update({ branches: branches.with(n, { ...branch, share }) })} />}
              {branches.length > 2 && <Button variant="quiet" icon="trash" label={words.removeItem(t.branch(n + 1))} onClick={() => update({ branches: branches.toSpliced(n, 1) })} />}
            </div>
          )}
          <StepEditor context={context} value={branch.steps} onChange={(steps) => update({ branches: branches.with(n, { ...branch, steps }) })} />
        </div>
      ))}
      {(kind === "split" || kind === "parallel") && (
        <div class="row"><Button isSmall icon="plus" onClick={() => update({ branches: [...branches, { share: "0", steps: [] }] })}>{t.addBranch}</Button></div>
      )}
    </>
  );
}

export function StepEditor({ context, value: steps, onChange }: { context: StepContext; value: Step[]; onChange: (steps: Step[]) => void }): JSX.Element {
  const add = (kind: StepKind): void => {
    let number = 1;
    while (context.takenNames.includes(`${kind}_${number}`)) number++;
    onChange([...steps, createStep(kind, `${kind}_${number}`)]);
  };
  const swap = (a: number, b: number): void => onChange(steps.with(a, steps[b]).with(b, steps[a]));
  const renderStep = (step: Step, n: number): JSX.Element => {
    const props: StepProps = { step, context, update: (changes) => onChange(steps.with(n, { ...step, ...changes })) };
    const { bind } = bindDraft(step, props.update);
    return (
      <StepItem key={step.id} mark={STEP_MARKS[step.kind]} label={step.name}>
        <header>
          <strong>{t.kinds[step.kind]}</strong>
          <div class="row buttons">
            <Button isSmall variant="quiet" icon="up" label={t.moveUp} disabled={n === 0} onClick={() => swap(n, n - 1)} />
            <Button isSmall variant="quiet" icon="down" label={t.moveDown} disabled={n === steps.length - 1} onClick={() => swap(n, n + 1)} />
            <Button isSmall variant="quiet" icon="trash" label={t.removeStep} onClick={() => onChange(steps.toSpliced(n, 1))} />
          </div>
        </header>
        <ActionFields {...props} />
        <MoreOptions>
          <TextField label={t.stepName} {...bind("name")} />
          {step.kind === "send" && <TextField label={t.address} hint={t.addressHint} {...bind("address")} />}
          <ConditionField label={t.onlyIf} columns={context.columns} {...bind("guard")} />
        </MoreOptions>
        <Branches {...props} />
      </StepItem>
    );
  };
  const kinds = Object.keys(STEP_MARKS) as StepKind[];
  return (
    <>
      {steps.length > 0 && <ol class="campaigns-steps">{steps.map(renderStep)}</ol>}
      <div class="row"><Menu icon="plus" items={kinds.map((kind) => ({ label: t.kinds[kind], icon: STEP_MARKS[kind][0], onSelect: () => add(kind) }))}>{t.addStep}</Menu></div>
    </>
  );
}
