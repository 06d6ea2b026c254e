// Edits one filter: its label and default, and either its columns or the parameter that it sets.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { describeRange, readList, writeList } from "../../../../../server/api/src/dashboard/filter_values.js";
import { displayName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { Choice, DateRange, ValuePicker } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, Form, Loaded, SelectField, TextAreaField, TextField } from "../../ui/index.ts";
import { type BoundColumn, type ChartInfo, type Parameter, type Relation, isSameRelation, nameRelation } from "./catalog.ts";
import { type Candidate, canFilter, findBound, isSameColumn, listDistinctRelations, useCandidates } from "./columns.ts";
import { type Draft, readLiteral } from "./draft.ts";
import { t } from "./messages.ts";
import { listUnfilteredParameters } from "./reach.ts";

const TYPES = ["text", "date", "timestamptz", "integer", "numeric", "boolean"];
const PERIODS = ["today", "yesterday", "last 7 days", "last 30 days", "last 90 days", "last 12 months", "this week", "this month", "this quarter", "this year", "last week", "last month", "last quarter", "last year"];

interface FieldsProps {
  filter: Parameter;
  change: (changes: Partial<Parameter>) => void;
}

function SqlDefault({ filter, change }: FieldsProps): JSX.Element {
  return <TextField label={t.defaultValue} hint={t.defaultHint} value={filter.default} onChange={(sql) => change({ default: sql })} />;
}

function ParameterFields({ filter, change, unfiltered }: FieldsProps & { unfiltered: Parameter[] }): JSX.Element {
  const rename = (name: string): void => change({ name, type: unfiltered.find((other) => other.name === name)?.type ?? filter.type });
  return (
    <>
      <div class="field-row">
        <TextField label={t.parameter} required suggestions={unfiltered.map(({ name }) => name)} value={filter.name} onChange={rename} />
        <TextField label={common.type} required suggestions={TYPES} value={filter.type} onChange={(type) => change({ type })} />
      </div>
      <SqlDefault filter={filter} change={change} />
      <TextAreaField label={t.options} hint={t.optionsHint} isCode rows={3} placeholder="SELECT DISTINCT region FROM orders" value={filter.options}
        onChange={(options) => change({ options })} />
    </>
  );
}

function writeSuggestions(bound: BoundColumn): string {
  const text = `${quoteIdentifier(bound.column)}::text`;
  return `SELECT ARRAY(SELECT ${text} FROM ${quoteName(nameRelation(bound))} WHERE ${text} <> '' AND strpos(lower(${text}), lower($1)) > 0
GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 50) AS found`;
}

function DefaultInput({ value, column, onChange }: { value: string; column?: Candidate; onChange: (value: string) => void }): JSX.Element {
  const [from, to = from] = value.split("..");
  if (column?.kind === "number") {
    return (
      <>
        <TextField label={terms.from} type="number" value={from} onChange={(text) => onChange(`${text}..${to}`)} />
        <TextField label={terms.to} type="number" value={to} onChange={(text) => onChange(`${from}..${text}`)} />
      </>
    );
  }
  const hasDates = /^[\d.]/.test(value);
  return (
    <>
      <Choice label={t.defaultValue} value={hasDates ? ".." : value} onChange={onChange}
        options={[["", common.all], ...PERIODS.map((period): [string, string] => [period, describeRange(period)]), ["..", t.betweenDates]]} />
      {hasDates && <DateRange value={[from, to]} onChange={(dates) => onChange(dates.join(".."))} />}
    </>
  );
}

function ColumnFields({ filter, change, initial, candidates }: FieldsProps & { initial: Parameter; candidates: Candidate[] }): JSX.Element {
  const columns = filter.columns!;
  const [original, current] = [initial, filter].map((each) => findBound(each, candidates).at(0));
  const isList = filter.binding === "values";
  // The place in `columns` is -1 for a relation that the filter skips.
  const renderChoice = (relation: Relation, index: number): JSX.Element => {
    const chosen = columns[index]?.column ?? "";
    const fits = (each: Candidate): boolean => isSameRelation(each, relation) && each.name !== chosen && canFilter(each) && (isList || each.kind === original?.kind);
    const options = candidates.filter((each) => fits(each) || isSameColumn(each, { ...relation, column: chosen })).map(({ name, label }) => [name, label] as const);
    const choose = (column: string): void => (
      change({ columns: columns.toSpliced(index < 0 ? columns.length : index, 1, ...(column ? [{ ...relation, column }] : [])) })
    );
    return (
      <SelectField label={t.columnOf(displayName(nameRelation(relation)))} value={chosen} onChange={choose}
        options={[["", t.notFiltered], ...(options.length > 0 || !chosen ? options : [chosen])]} />
    );
  };
  const renderRelation = (relation: Relation): JSX.Element[] => {
    const indexes = columns.flatMap((each, n) => (isSameRelation(each, relation) ? [n] : []));
    return (indexes.length > 0 ? indexes : [-1]).map((index) => renderChoice(relation, index));
  };
  const value = /^(null)?$/i.test(initial.default) || readLiteral(initial.default) !== undefined ? (readLiteral(filter.default) ?? "") : undefined;
  const setValue = (text: string): void => change({ default: text && quoteLiteral(text) });
  const setValues = (values: string[]): void => setValue(writeList(values.map((each) => (each === t.unknown ? null : each))));
  return (
    <>
      <div class="field-row">{listDistinctRelations([...candidates, ...initial.columns!]).flatMap(renderRelation)}</div>
      {value === undefined ? <SqlDefault filter={filter} change={change} /> : (
        <div class="field dashboards-default">
          <span class="field-label">{t.defaultValue}</span>
          <div class="row">
            {isList
              ? <ValuePicker label={t.defaultValue} value={readList(value).map((each) => each ?? t.unknown)} onChange={setValues}
                  source={current && !current.isSensitive ? { sql: writeSuggestions(current), params: [] } : undefined} />
              : <DefaultInput value={value} column={original} onChange={setValue} />}
          </div>
        </div>
      )}
    </>
  );
}

interface FilterDialogProps {
  initial: Parameter;
  draft: Draft;
  charts: ChartInfo[];
  onDone: (filter: Parameter) => void;
  onClose: () => void;
}

export function FilterDialog({ initial, draft, charts, onDone, onClose }: FilterDialogProps): JSX.Element {
  const [filter, setFilter] = useState(initial);
  const candidates = useCandidates(draft, charts);
  const change = (changes: Partial<Parameter>): void => setFilter((old) => ({ ...old, ...changes }));
  const finish = (): void => {
    // A range without ends is no default.
    const fallback = filter.binding && filter.default === "'..'" ? "" : filter.default.trim();
    onDone({ ...filter, name: filter.name.trim(), default: fallback, options: filter.options.trim().replace(/;$/, "") });
  };
  return (
    <Dialog title={t.filter} onClose={onClose}>
      <Form onSubmit={finish}>
        <TextField label={t.label} value={filter.label} onChange={(label) => change({ label })} />
        {filter.binding
          ? <Loaded state={candidates}>{(all) => <ColumnFields filter={filter} change={change} initial={initial} candidates={all} />}</Loaded>
          : <ParameterFields filter={filter} change={change} unfiltered={listUnfilteredParameters(draft, charts)} />}
        <div class="form-actions">
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary" disabled={filter.columns?.length === 0}>{common.done}</Button>
        </div>
      </Form>
    </Dialog>
  );
}
