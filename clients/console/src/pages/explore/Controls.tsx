// The form of a question.

import type { ComponentChildren, JSX } from "preact";
import { Choice, ComparisonInput, DateRange, createComparison } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { Button, CheckboxField } from "../../ui/index.ts";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import { writeSuggestions } from "./queries.ts";
import { type Filter, GROUPS_MAX, type Question } from "./question.ts";
import { findField, listGroupFields, listMeasures } from "./source.ts";
import { RANGES, listGrains } from "./time.ts";

export interface PlanProps {
  plan: Plan;
  /** `isTyped` waits for a pause before the answer is fetched. */
  onChange: (changes: Partial<Question>, isTyped?: boolean) => void;
}

type Item = { id: string; label: string };

const TOPS = [3, 5, 10, 20, 50, 100];

export function listOptions(items: Item[]): [string, string][] {
  return items.map(({ id, label }) => [id, label]);
}

function Section({ title, children }: { title: string; children: ComponentChildren }): JSX.Element {
  return <section class="stack tight" role="group" aria-label={title}><h2>{title}</h2>{children}</section>;
}

export function Adder({ label, items, onAdd }: { label: string; items: Item[]; onAdd: (id: string) => void }): JSX.Element | null {
  // In a closed list, an arrow or a letter would choose an item at once.
  const openList = (event: KeyboardEvent): void => {
    const list = event.target as HTMLSelectElement;
    if (!list.showPicker || event.ctrlKey || event.metaKey || !/^(Arrow.*|\S)$/.test(event.key)) return;
    event.preventDefault();
    list.showPicker();
  };
  if (items.length === 0) return null;
  return <div class="explore-adder" onKeyDown={openList}><Choice label={label} value="" options={[["", `${label}…`], ...listOptions(items)]} onChange={onAdd} /></div>;
}

interface ListProps {
  ids: string[];
  items: Item[];
  min: number;
  max: number;
  nameItem: (n: number) => string;
  addLabel: string;
  onChange: (ids: string[]) => void;
}

function ChoiceList({ ids, items, min, max, nameItem, addLabel, onChange }: ListProps): JSX.Element {
  const listFree = (own?: string): Item[] => items.filter(({ id }) => id === own || !ids.includes(id));
  return (
    <>
      {ids.map((id, n) => (
        <div class="explore-line">
          <Choice label={nameItem(n + 1)} value={id} options={listOptions(listFree(id))} onChange={(next) => onChange(ids.with(n, next))} />
          {ids.length > min && <Button variant="quiet" icon="close" label={terms.removeValue(nameItem(n + 1))} onClick={() => onChange(ids.toSpliced(n, 1))} />}
        </div>
      ))}
      {ids.length < max && <Adder label={addLabel} items={listFree()} onAdd={(id) => onChange([...ids, id])} />}
    </>
  );
}

function Time({ plan: { source, question, time, period }, onChange }: PlanProps): JSX.Element | null {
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
          onChange={(range) => change({ range, grain: question.grain && fitGrain(RANGES[range]?.[3] ?? question.grain) })} />
        <Choice label={t.grain} value={question.grain} options={[["", t.noGrain], ...listGrains(field).map((grain): [string, string] => [grain, t.byGrain(t.grains[grain])])]}
          onChange={(grain) => change({ grain })} />
      </div>
      {question.range === "custom" && <div class="explore-line"><DateRange value={[question.from, question.to]} onChange={([from, to]) => change({ from, to }, true)} /></div>}
      {period?.previous && <CheckboxField label={t.compare} value={question.compares} onChange={(compares) => change({ compares })} />}
    </Section>
  );
}

function Filters({ plan: { source, question: { filters } }, onChange }: PlanProps): JSX.Element {
  const renderFilter = (filter: Filter, n: number): JSX.Element => {
    const field = findField(source, filter.field)!;
    return (
      <div key={`${n} ${field.id}`} class="explore-filter" role="group" aria-label={field.label}>
        <strong class="truncate">{field.label}</strong>
        <Button variant="quiet" isSmall icon="close" label={terms.removeValue(field.label)} onClick={() => onChange({ filters: filters.toSpliced(n, 1) })} />
        <div class="row">
          <ComparisonInput kind={field.kind} value={filter} source={field.isPersonal ? undefined : { sql: writeSuggestions(source, field), params: [] }}
            onChange={(comparison) => onChange({ filters: filters.with(n, { field: field.id, ...comparison }) }, field.kind !== "boolean")} />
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

export function Controls({ plan, onChange }: PlanProps): JSX.Element {
  const { source, question } = plan;
  const group = plan.keys.find(({ grain }) => !grain);
  return (
    <div class="card explore-controls">
      <Section title={t.measures}>
        <ChoiceList ids={question.measures} items={listMeasures(source)} min={1} max={8} nameItem={t.measure} addLabel={t.addMeasure} onChange={(measures) => onChange({ measures })} />
      </Section>
      <Section title={t.groups}>
        <ChoiceList ids={question.groups} items={listGroupFields(source)} min={0} max={GROUPS_MAX} nameItem={t.group} addLabel={t.addGroup} onChange={(groups) => onChange({ groups })} />
        {group && <Choice label={t.top} value={question.top} options={[["", t.allValues(group.field.label)], ...TOPS.map((n): [string, string] => [String(n), t.topOf(n, group.field.label)])]} onChange={(top) => onChange({ top })} />}
      </Section>
      <Time plan={plan} onChange={onChange} />
      <Filters plan={plan} onChange={onChange} />
    </div>
  );
}
