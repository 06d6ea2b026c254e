// The form of a question.

import type { JSX } from "preact";
import { Choice, ComparisonInput, DateRange, createComparison } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { Button, CheckboxField, Notice, TabList } from "../../ui/index.ts";
import { findNonNumber } from "./condition.ts";
import { Adder, ChoiceList, type PlanProps, Section, TopChoice, listGrainOptions, listOptions } from "./form.tsx";
import { guessEventColumns } from "./guesses.ts";
import { JourneyControls } from "./JourneyControls.tsx";
import { t } from "./messages.ts";
import { writeSuggestions } from "./queries.ts";
import { BLANK, type Filter, GROUPS_MAX, type Question } from "./question.ts";
import { findField, listGroupFields, listMeasures } from "./source.ts";
import { RANGES, listGrains } from "./time.ts";

function Time({ plan: { source, question, time, period, journey }, onChange }: PlanProps): JSX.Element | null {
  const times = source.fields.filter(({ kind }) => kind === "time");
  const field = time ?? times[0];
  if (!field) return null;
  // A date has no hours.
  const fitGrain = (grain: string, id = field.id): string => (grain === "hour" ? listGrains(findField(source, id)!)[0] : grain);
  const change = (changes: Partial<Question>, isTyped?: boolean): void => onChange({ time: field.id, ...changes }, isTyped);
  return (
    <Section title={times.length > 1 ? t.time : t.timeOf(field.label)}>
      {times.length > 1 && <Choice label={t.timeField} value={field.id} options={listOptions(times)} onChange={(id) => change({ time: id, grain: fitGrain(question.grain, id) })} />}
      <div class="explore-line">
        <Choice label={t.range} value={question.range} options={[["", t.allTime], ...Object.entries(t.ranges)]}
          onChange={(range) => change({ range, grain: journey ? "" : question.grain && fitGrain(RANGES[range]?.[3] ?? question.grain) })} />
        {!journey && <Choice label={t.grain} value={question.grain} options={[["", t.noGrain], ...listGrainOptions(listGrains(field))]} onChange={(grain) => change({ grain })} />}
      </div>
      {question.range === "custom" && <div class="explore-line"><DateRange value={[question.from, question.to]} onChange={([from, to]) => change({ from, to }, true)} /></div>}
      {period?.previous && !journey && <CheckboxField label={t.compare} value={question.compares} onChange={(compares) => change({ compares })} />}
    </Section>
  );
}

function Filters({ plan: { source, question: { filters } }, onChange }: PlanProps): JSX.Element {
  const renderFilter = (filter: Filter, n: number): JSX.Element => {
    const field = findField(source, filter.field)!;
    const mistake = findNonNumber(field, filter);
    return (
      <div key={`${n} ${field.id}`} class="explore-filter" role="group" aria-label={field.label}>
        <strong class="truncate">{field.label}</strong>
        <Button variant="quiet" isSmall icon="close" label={terms.removeValue(field.label)} onClick={() => onChange({ filters: filters.toSpliced(n, 1) })} />
        <div class="row">
          <ComparisonInput kind={field.kind} value={filter} source={field.isPersonal ? undefined : { sql: writeSuggestions(source, field), params: [] }}
            onChange={(comparison) => onChange({ filters: filters.with(n, { field: field.id, ...comparison }) }, field.kind !== "boolean")} />
          {mistake && <Notice tone="warning">{t.notNumber(mistake)}</Notice>}
        </div>
      </div>
    );
  };
  return (
    <Section title={t.filters}>
      {filters.map(renderFilter)}
      <Adder label={t.addFilter} items={source.fields.filter(({ isFilterable }) => isFilterable)}
        onAdd={(field) => onChange({ filters: [...filters, { field, ...createComparison(findField(source, field)!.kind) }] })} />
    </Section>
  );
}

function Measures({ plan, onChange }: PlanProps): JSX.Element {
  const { source, question } = plan;
  const group = plan.keys.find(({ grain }) => !grain);
  return (
    <>
      <Section title={t.measures}>
        <ChoiceList ids={question.measures} items={listMeasures(source)} min={1} max={8} nameItem={t.measure} addLabel={t.addMeasure} onChange={(measures) => onChange({ measures })} />
      </Section>
      <Section title={t.groups}>
        <ChoiceList ids={question.groups} items={listGroupFields(source)} min={0} max={GROUPS_MAX} nameItem={t.group} addLabel={t.addGroup} onChange={(groups) => onChange({ groups })} />
        {group && <TopChoice plan={plan} field={group.field} counts={[3, 5, 10, 20, 50, 100]} onChange={onChange} />}
      </Section>
    </>
  );
}

export function Controls(props: PlanProps): JSX.Element {
  const { plan: { source, question, journey }, onChange } = props;
  const guess = guessEventColumns(source);
  // The rows and the columns that were chosen stay. What belongs to one kind of question goes.
  const switchTo = (follow: string): void => {
    const { measures, filters, range, from, to, steps, within, anchor, comeback, person, event, time } = question;
    const columns = { person: person || guess!.person, event: event || guess!.event, time: time || guess!.time };
    if (follow !== question.follow) onChange({ ...BLANK, measures, filters, range, from, to, steps, within, anchor, comeback, ...columns, follow });
  };
  return (
    <div class="card explore-controls">
      {guess && <TabList tabs={Object.entries({ "": t.totals, ...t.journeys }).map(([id, label]) => ({ id, label }))} selected={question.follow} onSelect={switchTo} />}
      {journey ? <JourneyControls {...props} /> : <Measures {...props} />}
      <Time {...props} />
      <Filters {...props} />
    </div>
  );
}
