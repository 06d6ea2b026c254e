// The form of a rule: groups of conditions on attributes, behaviour and other segments.

import { type ComponentChildren, type JSX, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { SqlError } from "../../api/error.ts";
import { Choice, ComparisonInput, DateRange, IntervalInput, createComparison } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { Button, Menu, type MenuItem, describeError } from "../../ui/index.ts";
import { FREQUENT_VALUES, type FieldTable, type Fields, type RelatedTable, findField, findRelated, getTableLabel, isSameName, showSqlName } from "./catalog.ts";
import {
  type Attribute, type Behaviour, COLUMN_MEASURES, type Condition, type Group, type Membership, copyCondition, createAttribute,
  createBehaviour, createGroup, createMembership, hasComparison,
} from "./draft.ts";
import { t } from "./messages.ts";

const DEPTH_MAX = 5;
const STEPS_MAX = 10;

export interface Editing {
  fields: Fields;
  /** The conditions that are complete, by their ids. */
  paths: Map<number, string>;
  /** How many entities meet each condition. */
  counts: Map<number, number>;
  isStale: boolean;
  failure?: { id: number; error: SqlError };
}

const EditingContext = createContext<Editing>(null!);

interface EditorProps<C> {
  value: C;
  onChange: (value: C) => void;
}

function replaceItem<T>(items: T[], index: number, ...replacements: T[]): T[] {
  return [...items.slice(0, index), ...replacements, ...items.slice(index + 1)];
}

function AttributeEditor({ table, value, onChange }: EditorProps<Attribute> & { table: FieldTable }): JSX.Element {
  const field = findField(table, value.column);
  const setColumn = (column: string): void => onChange({ ...value, column, ...createComparison(findField(table, column)!.kind) });
  return (
    <div class="segments-line">
      {value.negated && <Button isSmall icon="close" onClick={() => onChange({ ...value, negated: false })}>{t.not}</Button>}
      <Choice label={t.attribute} value={value.column} options={table.columns.map(({ name, label }) => [name, label])} onChange={setColumn} />
      {value.column && (
        <ComparisonInput key={value.column} kind={field?.kind ?? "text"} source={field?.suggests ? { sql: FREQUENT_VALUES, params: [table.table, field.name] } : undefined}
          value={value} onChange={(comparison) => onChange({ ...value, ...comparison })} />
      )}
    </div>
  );
}

function Polarity<C extends Condition>({ value, onChange, words }: EditorProps<C> & { words: [string, string] }): JSX.Element {
  return (
    <Choice label={t.polarity} value={value.negated ? "no" : "yes"} options={[["yes", words[0]], ["no", words[1]]]}
      onChange={(choice) => onChange({ ...value, negated: choice === "no" })} />
  );
}

function MembershipEditor({ value, onChange }: EditorProps<Membership>): JSX.Element {
  const { segments } = useContext(EditingContext).fields;
  const selected = segments.find(({ segment }) => value.segment && isSameName(segment, value.segment))?.segment ?? value.segment;
  return (
    <div class="segments-line">
      <Polarity value={value} onChange={onChange} words={[t.isIn, t.isNotIn]} />
      <Choice label={common.kinds.segment} value={selected} options={segments.map(({ segment }) => [segment, showSqlName(segment)])}
        onChange={(segment) => onChange({ ...value, segment })} />
    </div>
  );
}

function startBehaviour({ table, via, time, times }: RelatedTable): Behaviour {
  return createBehaviour({ table, via, time: time ?? times[0]?.name, within: times.length > 0 ? "30 days" : undefined });
}

function PeriodEditor({ table, value, onChange }: EditorProps<Behaviour> & { table?: RelatedTable }): JSX.Element | null {
  const { within, since, until } = value;
  const [times, hasDates] = [table?.times ?? [], since !== undefined || until !== undefined];
  const period = within !== undefined ? "within" : hasDates ? "dates" : "ever";
  if (times.length === 0 && period === "ever") return null;
  const time = value.time ?? table?.time ?? times[0]?.name;
  const setPeriod = (next: string): void => {
    const date = next === "dates" ? "" : undefined;
    onChange({ ...value, time, within: next === "within" ? "30 days" : undefined, since: date, until: date });
  };
  return (
    <>
      <Choice label={t.period} value={period} options={Object.entries(t.periods)} onChange={setPeriod} />
      {within !== undefined && <IntervalInput label={terms.amount} value={within} onChange={(text) => onChange({ ...value, within: text })} />}
      {hasDates && <DateRange value={[since ?? "", until ?? ""]} onChange={([from, to]) => onChange({ ...value, since: from, until: to })} />}
      {times.length > 1 && (period !== "ever" || value.measure === "sequence") && (
        <Choice label={t.timeColumn} value={time} options={times.map(({ name, label }) => [name, t.byTime(label)])}
          onChange={(name) => onChange({ ...value, time: name })} />
      )}
    </>
  );
}

function createStep(): Group {
  return createGroup("all", [createAttribute()]);
}

function MeasureEditor({ table, value, onChange }: EditorProps<Behaviour> & { table?: RelatedTable }): JSX.Element {
  const listColumns = (measure: string): [string, string][] => (table?.columns ?? [])
    .filter(({ name, kind }) => !table?.via.includes(name) && (measure === "count_distinct" ? kind !== "list" && kind !== "other" : kind === "number"))
    .map(({ name, label }) => [name, label]);
  const isOffered = (measure: string): boolean => {
    if (COLUMN_MEASURES.includes(measure)) return listColumns(measure).length > 0;
    return measure === "exists" || measure === "count" || Boolean(table?.times.length);
  };
  const setMeasure = (measure: string): void => {
    const columns = listColumns(measure).map(([name]) => name);
    const of = columns.includes(value.of) ? value.of : columns.length === 1 ? columns[0] : "";
    const steps = value.steps.length > 0 ? value.steps : [createStep(), createStep()];
    onChange({ ...value, measure, of, steps, time: value.time ?? table?.time ?? table?.times[0]?.name });
  };
  const measures = Object.entries(t.measures).filter(([measure]) => measure === value.measure || isOffered(measure));
  return (
    <div class="segments-line">
      <Choice label={t.measure} value={value.measure} options={measures} onChange={setMeasure} />
      {COLUMN_MEASURES.includes(value.measure) && (
        <Choice label={t.measured} value={value.of} options={listColumns(value.measure)} onChange={(of) => onChange({ ...value, of })} />
      )}
      {hasComparison(value) && <ComparisonInput kind="number" isNeverNull value={value} onChange={(comparison) => onChange({ ...value, ...comparison })} />}
      {value.measure === "sequence" && <IntervalInput label={t.window} isExact value={value.window} onChange={(window) => onChange({ ...value, window })} />}
      {value.filter.items.length === 0 && value.measure !== "sequence" && (
        <Button variant="quiet" isSmall icon="filter" onClick={() => onChange({ ...value, filter: createStep() })}>{t.addFilter}</Button>
      )}
    </div>
  );
}

function StepsEditor({ table, value: steps, onChange }: EditorProps<Group[]> & { table: FieldTable }): JSX.Element {
  const setStep = (index: number, step: Group): void => {
    // A step goes with its last filter.
    const replacements = step.items.length > 0 ? [step] : steps.length > 2 ? [] : [createStep()];
    onChange(replaceItem(steps, index, ...replacements));
  };
  return (
    <>
      {steps.map((step, n) => (
        <div key={step.id} class="segments-filters" role="group" aria-label={t.step(n + 1)}>
          <GroupEditor table={table} depth={1} title={t.step(n + 1)} value={step} onChange={(next) => setStep(n, next)} />
        </div>
      ))}
      {steps.length < STEPS_MAX && (
        <div class="row"><Button variant="quiet" isSmall icon="plus" onClick={() => onChange([...steps, createStep()])}>{t.addStep}</Button></div>
      )}
    </>
  );
}

function BehaviourEditor({ value, onChange }: EditorProps<Behaviour>): JSX.Element {
  const { fields } = useContext(EditingContext);
  const related = findRelated(fields, value.table, value.via);
  const table = related ?? { table: value.table, columns: [] };
  const setTable = (index: string): void => onChange({ ...startBehaviour(fields.related[Number(index)]), id: value.id, negated: value.negated });
  return (
    <>
      <div class="segments-line">
        <Polarity value={value} onChange={onChange} words={[t.has, t.hasNot]} />
        <Choice label={t.activity} value={related ? String(fields.related.indexOf(related)) : value.table}
          options={fields.related.map((other, n) => [String(n), getTableLabel(fields, other)])} onChange={setTable} />
        <PeriodEditor table={related} value={value} onChange={onChange} />
      </div>
      <MeasureEditor table={related} value={value} onChange={onChange} />
      {value.filter.items.length > 0 && (
        <div class="segments-filters">
          <GroupEditor table={table} depth={1} title={t.where} value={value.filter}
            onChange={(filter) => onChange({ ...value, filter: filter.items.length > 0 ? filter : createGroup("all") })} />
        </div>
      )}
      {value.measure === "sequence" && <StepsEditor table={table} value={value.steps} onChange={(steps) => onChange({ ...value, steps })} />}
    </>
  );
}

function Count({ id }: { id: number }): JSX.Element {
  const { paths, counts, isStale } = useContext(EditingContext);
  if (!paths.has(id)) return <span class="segments-count muted">{t.incomplete}</span>;
  return <span class={`segments-count ${isStale ? "stale" : ""}`} title={t.countHint}>{counts.has(id) && t.matching(formatNumber(counts.get(id)))}</span>;
}

interface RowProps {
  condition: Condition;
  label: string;
  /** A filter of a behaviour has no count. */
  isFilter: boolean;
  menuItems: MenuItem[];
  onRemove: () => void;
  children: ComponentChildren;
}

function ConditionRow({ condition, label, isFilter, menuItems, onRemove, children }: RowProps): JSX.Element {
  const { failure } = useContext(EditingContext);
  const error = failure?.id === condition.id ? failure.error : undefined;
  return (
    <div class={`segments-condition ${condition.type} ${isFilter ? "filter" : ""} ${error ? "failed" : ""}`} role="group" aria-label={label}>
      <div class="segments-body">
        {children}
        {error && (
          <p class="segments-error" role="alert">
            {describeError(error)} <span lang="en">{error.message.replace(/^invalid rule at \S+ /, "")}. {error.hint}</span>
          </p>
        )}
      </div>
      <div class="segments-tools">
        {!isFilter && <Count id={condition.id} />}
        {!isFilter && <Menu variant="quiet" isSmall icon="more" label={common.more} items={menuItems} />}
        <Button variant="quiet" isSmall icon="close" label={common.remove} onClick={onRemove} />
      </div>
    </div>
  );
}

interface GroupProps extends EditorProps<Group> {
  /** The related table, if this group filters its rows. */
  table?: FieldTable;
  title?: string;
  depth: number;
}

function GroupEditor({ table, title, depth, value: group, onChange }: GroupProps): JSX.Element {
  const { fields } = useContext(EditingContext);
  const setItems = (items: Condition[]): void => onChange({ ...group, items });
  const add = (item: Condition) => (): void => setItems([...group.items, item]);
  const opposite = group.mode === "all" ? "any" : "all";
  const renderItem = (item: Condition, index: number): JSX.Element => {
    const replace = (...items: Condition[]): void => setItems(replaceItem(group.items, index, ...items));
    const menuItems: MenuItem[] = [{ label: t.duplicate, icon: "copy", onSelect: () => replace(item, copyCondition(item)) }];
    if (item.type !== "group" && depth < DEPTH_MAX) {
      menuItems.push({ label: t.wrap, icon: "plus", onSelect: () => replace(createGroup(opposite, [item])) });
    }
    const label = (table ? t.filterNumber : item.type === "group" ? t.groupNumber : t.conditionNumber)(index + 1);
    return (
      <div key={item.id} class="segments-item">
        {index > 0 && <span class="segments-joiner">{t.joiners[group.mode]}</span>}
        <ConditionRow condition={item} label={label} isFilter={Boolean(table)} menuItems={menuItems} onRemove={() => replace()}>
          {item.type === "attribute" && <AttributeEditor table={table ?? fields} value={item} onChange={replace} />}
          {item.type === "behaviour" && <BehaviourEditor value={item} onChange={replace} />}
          {item.type === "segment" && <MembershipEditor value={item} onChange={replace} />}
          {item.type === "group" && (
            <GroupEditor table={table} depth={depth + 1} value={item} onChange={(next) => (next.items.length > 0 ? replace(next) : replace())} />
          )}
        </ConditionRow>
      </div>
    );
  };
  const hasChoice = !table || group.items.length > 1 || group.negated;
  const variant = depth === 1 && !table ? undefined : "quiet";
  return (
    <div class="segments-group">
      <div class="segments-line">
        {title && <span class="segments-title">{title}</span>}
        {hasChoice && (
          <Choice label={t.match} value={`${group.negated ? "not_" : ""}${group.mode}`} options={Object.entries(t.modes)}
            onChange={(mode) => onChange({ ...group, mode: mode.endsWith("all") ? "all" : "any", negated: mode.startsWith("not_") })} />
        )}
      </div>
      {group.items.length === 0 && !table && <p class="segments-blank muted">{t.noConditions}</p>}
      {group.items.map(renderItem)}
      <div class="row">
        <Button variant={variant} isSmall icon="plus" onClick={add(createAttribute())}>{table ? t.addFilter : t.attribute}</Button>
        {!table && fields.related.length > 0 && (
          <Button variant={variant} isSmall icon="plus" onClick={add(startBehaviour(fields.related[0]))}>{t.behaviour}</Button>
        )}
        {!table && fields.segments.length > 0 && (
          <Button variant={variant} isSmall icon="plus" onClick={add(createMembership())}>{common.kinds.segment}</Button>
        )}
        {!table && depth < DEPTH_MAX && (
          <Button variant={variant} isSmall icon="plus" onClick={add(createGroup(opposite, [createAttribute()]))}>{t.group}</Button>
        )}
      </div>
    </div>
  );
}

export function RuleEditor({ editing, value, onChange }: EditorProps<Group> & { editing: Editing }): JSX.Element {
  return <EditingContext.Provider value={editing}><GroupEditor depth={1} value={value} onChange={onChange} /></EditingContext.Provider>;
}
