// The parts of a question's form.

import type { ComponentChildren, JSX } from "preact";
import { Choice } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { Button } from "../../ui/index.ts";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import type { Question } from "./question.ts";
import type { Field } from "./source.ts";
import type { Grain } from "./time.ts";

export interface PlanProps {
  plan: Plan;
  /** `isTyped` waits for a pause before the answer is fetched. */
  onChange: (changes: Partial<Question>, isTyped?: boolean) => void;
}

type Item = { id: string; label: string };

export function listOptions(items: Item[]): [string, string][] {
  return items.map(({ id, label }) => [id, label]);
}

export function listGrainOptions(grains: Grain[]): [string, string][] {
  return grains.map((grain) => [grain, t.byGrain(t.grains[grain])]);
}

export function Section({ title, children }: { title: string; children: ComponentChildren }): JSX.Element {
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
  /** An item can be chosen more than once. */
  repeats?: boolean;
  onChange: (ids: string[]) => void;
}

export function ChoiceList({ ids, items, min, max, nameItem, addLabel, repeats, onChange }: ListProps): JSX.Element {
  const listFree = (own?: string): Item[] => items.filter(({ id }) => repeats || id === own || !ids.includes(id));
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

export function TopChoice({ plan, field, counts, onChange }: PlanProps & { field: Field; counts: number[] }): JSX.Element {
  const options = counts.map((n): [string, string] => [String(n), t.topOf(n, field.label)]);
  return <Choice label={t.top} value={plan.question.top} options={[["", t.allValues(field.label)], ...options]} onChange={(top) => onChange({ top })} />;
}
