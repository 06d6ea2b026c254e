// The steps of a campaign as a vertical list, with how many people each has reached.

import type { ComponentChildren, JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { words } from "../../automation/messages.ts";
import { POLL } from "../../automation/parts.tsx";
import { describeDuration } from "../../automation/duration.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { Badge, ErrorBox, Icon, type IconName, SqlCode, type Tone } from "../../ui/index.ts";
import { describeCondition } from "./condition.ts";
import { t } from "./messages.ts";
import { type Step, type StepKind, describeBranch, describeStep } from "./steps.ts";

export const STEP_MARKS: Record<StepKind, [IconName, Tone]> = {
  send: ["mail", "info"], wait: ["schedules", "neutral"], until: ["schedules", "neutral"], if: ["filter", "warning"], split: ["chart", "warning"],
  parallel: ["pause", "warning"], add: ["segments", "success"], remove: ["segments", "success"], run: ["sql", "success"], exit: ["stop", "danger"],
};

export function StepItem({ mark: [icon, tone], label, children }: { mark: [IconName, Tone]; label: string; children: ComponentChildren }): JSX.Element {
  return <li aria-label={label}><span class={`campaigns-mark tone-${tone}`}><Icon name={icon} /></span><div class="campaigns-step">{children}</div></li>;
}

type Count = keyof typeof t.counts;
type Counts = Record<Count | "step", string>;

const COUNT_TONES: Record<Count, Tone> = { waiting: "info", sent: "success", done: "neutral", skipped: "warning", dead: "danger" };

function renderSteps(steps: Step[], all: Counts[]): JSX.Element[] {
  return steps.map((step) => {
    const counts = all.find((row) => row.step === step.name);
    const notes = [
      step.name,
      step.kind === "until" && step.duration && words.confirm(t.atMost, describeDuration(step.duration)),
      step.guard.kind && words.confirm(t.onlyIf, describeCondition(step.guard)),
    ];
    return (
      <StepItem key={step.name} mark={STEP_MARKS[step.kind]} label={step.name}>
        <header>
          <span class="auto-name"><strong>{describeStep(step)}</strong><span class="muted">{notes.filter(Boolean).join(" · ")}</span></span>
          <span class="campaigns-counts">
            {(Object.keys(COUNT_TONES) as Count[]).filter((key) => Number(counts?.[key]) > 0).map((key) => (
              <Badge key={key} tone={COUNT_TONES[key]}>{t.counts[key]} {formatNumber(counts![key])}</Badge>
            ))}
          </span>
        </header>
        {step.kind === "run" && <SqlCode sql={step.script} />}
        {step.branches.map((branch, n) => (
          <div class="campaigns-branch">
            <h3>{describeBranch(step, n)}</h3>
            {branch.steps.length > 0 ? <ol class="campaigns-steps">{renderSteps(branch.steps, all)}</ol> : <p class="muted">{t.noSteps}</p>}
          </div>
        ))}
      </StepItem>
    );
  });
}

export function StepList({ id, entry, note, steps }: { id: number; entry: string; note?: string; steps: Step[] }): JSX.Element {
  const { data, error } = useQuery<Counts>("SELECT step, waiting, sent, done, skipped, dead FROM sys.campaign_steps WHERE campaign_id = $1", [id], POLL);
  return (
    <>
      <ErrorBox error={error} />
      <ol class="campaigns-steps">
        <StepItem mark={["play", "success"]} label={t.audience}>
          <header><span class="auto-name"><strong>{entry}</strong>{note && <span class="muted">{note}</span>}</span></header>
        </StepItem>
        {renderSteps(steps, data?.rows ?? [])}
      </ol>
    </>
  );
}
