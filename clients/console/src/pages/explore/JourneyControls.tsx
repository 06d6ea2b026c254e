// The form of a funnel, of retention or of paths.

import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { describeDuration } from "../../automation/duration.tsx";
import { Choice } from "../../comparison/controls.tsx";
import { ErrorBox, SelectField } from "../../ui/index.ts";
import { ChoiceList, type PlanProps, Section, TopChoice, listGrainOptions, listOptions } from "./form.tsx";
import { listEventFields } from "./guesses.ts";
import { t } from "./messages.ts";
import { DEPTHS } from "./plan.ts";
import { writeEventNames, writeSpan } from "./queries.ts";
import { STEPS_MAX } from "./question.ts";
import { listGroupFields } from "./source.ts";
import { COHORT_GRAINS, chooseCohortGrain } from "./time.ts";

const WINDOWS = ["5 minutes", "30 minutes", "1 hour", "6 hours", "1 day", "3 days", "7 days", "14 days", "30 days", "90 days"];

/** `events` is undefined while it loads. */
type PartProps = PlanProps & { events?: string[] };

function EventField({ label, value, events = [], onChange }: { label: string; value: string; events?: string[]; onChange: (event: string) => void }): JSX.Element {
  return <SelectField label={label} value={value} options={[["", t.anyEvent], ...new Set([...events, value].filter(Boolean))]} onChange={onChange} />;
}

function DepthField({ plan: { journey }, label, onChange }: PlanProps & { label: string }): JSX.Element {
  return <SelectField label={label} value={String(journey!.depth)} options={DEPTHS[journey!.kind][0].map(String)} onChange={(depth) => onChange({ depth })} />;
}

function Funnel({ plan, events, onChange }: PartProps): JSX.Element {
  const [{ steps, within, groups, top }, { breakdown, isPending }] = [plan.question, plan.journey!];
  // Each step of a funnel has fewer people than the one before.
  useEffect(() => {
    if (isPending && events) onChange({ steps: events.length > 0 ? events.slice(0, 3) : [""] });
  }, [isPending, events]);
  return (
    <>
      <Section title={t.steps}>
        <ChoiceList ids={steps} items={(events ?? []).map((id) => ({ id, label: id }))} min={1} max={STEPS_MAX} repeats nameItem={t.stepNumber} addLabel={t.addStep}
          onChange={(next) => onChange({ steps: next })} />
        <SelectField label={t.within} value={within} options={[["", t.noLimit], ...WINDOWS.map((text) => [text, describeDuration(text)] as const)]} onChange={(next) => onChange({ within: next })} />
      </Section>
      <Section title={t.breakDown}>
        <Choice label={t.breakDown} value={groups[0] ?? ""} options={[["", t.noBreakdown], ...listOptions(listGroupFields(plan.source))]}
          onChange={(id) => onChange({ groups: id ? [id] : [], top: top || "6" })} />
        {breakdown && <TopChoice plan={plan} field={breakdown} counts={[2, 3, 4, 6, 12, 24]} onChange={onChange} />}
      </Section>
    </>
  );
}

function Retention({ plan, events, onChange }: PartProps): JSX.Element {
  const [{ anchor, comeback, grain }, { isPending }] = [plan.question, plan.journey!];
  const span = useQuery<{ days: number | null }>(isPending ? writeSpan(plan) : null);
  useEffect(() => {
    if (isPending && !span.isLoading) onChange({ grain: chooseCohortGrain(span.data?.rows[0].days ?? 0) });
  }, [isPending, span.isLoading]);
  return (
    <Section title={t.journeys.retention}>
      <div class="explore-pair">
        <EventField label={t.firstEvent} value={anchor} events={events} onChange={(next) => onChange({ anchor: next })} />
        <EventField label={t.comeback} value={comeback} events={events} onChange={(next) => onChange({ comeback: next })} />
        <SelectField label={t.grain} value={grain} options={listGrainOptions(COHORT_GRAINS)} onChange={(next) => onChange({ grain: next })} />
        <DepthField plan={plan} label={t.periods} onChange={onChange} />
      </div>
      <p class="field-hint">{t.lastPeriod}</p>
    </Section>
  );
}

function Paths({ plan, events, onChange }: PartProps): JSX.Element {
  const { anchor } = plan.question;
  return (
    <Section title={t.journeys.paths}>
      <div class="explore-pair">
        <SelectField label={t.direction} value={plan.journey!.isBackward ? "to" : "from"} options={[["from", t.starting], ["to", t.ending]]}
          onChange={(end) => onChange({ isBackward: end === "to", anchor: anchor || events?.at(-1) || "" })} />
        <EventField label={t.pathEvent} value={anchor} events={events} onChange={(next) => onChange({ anchor: next })} />
        <DepthField plan={plan} label={t.steps} onChange={onChange} />
      </div>
    </Section>
  );
}

export function JourneyControls({ plan, onChange }: PlanProps): JSX.Element {
  const { source, question: { person, event }, journey } = plan;
  const names = useQuery<{ id: string }>(writeEventNames(plan), [], { ignoresWrites: true });
  const Part = { funnel: Funnel, retention: Retention, paths: Paths }[journey!.kind];
  return (
    <>
      <Section title={t.follow}>
        <div class="explore-pair">
          <SelectField label={t.person} value={person} options={listOptions(listGroupFields(source))} onChange={(id) => onChange({ person: id })} />
          <SelectField label={t.event} value={event} options={listOptions(listEventFields(source))} onChange={(id) => onChange({ event: id, steps: [], anchor: "", comeback: "" })} />
        </div>
        <ErrorBox error={names.error} onRetry={names.reload} />
      </Section>
      <Part plan={plan} events={names.isLoading ? undefined : (names.data?.rows.map(({ id }) => id) ?? [])} onChange={onChange} />
    </>
  );
}
