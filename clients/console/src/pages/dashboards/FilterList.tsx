// The parameters of a draft, which its page shows as filters.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { displayName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { Button, Card, Dialog, Form, Notice, TextAreaField, TextField } from "../../ui/index.ts";
import type { ChartInfo, Parameter } from "./catalog.ts";
import type { Draft } from "./draft.ts";
import { t } from "./messages.ts";
import { isRead, listPlaced } from "./reach.ts";

const TYPES = ["text", "date", "timestamptz", "integer", "numeric", "boolean"];
const BLANK: Parameter = { name: "", type: "text", default: "NULL", options: "", label: "" };

interface FilterDialogProps {
  initial: Parameter;
  /** The parameters of the charts that have no filter yet. */
  candidates: Parameter[];
  onDone: (parameter: Parameter) => void;
  onClose: () => void;
}

function FilterDialog({ initial, candidates, onDone, onClose }: FilterDialogProps): JSX.Element {
  const [parameter, setParameter] = useState(initial);
  const change = (changes: Partial<Parameter>): void => setParameter({ ...parameter, ...changes });
  const rename = (name: string): void => change({ name, type: candidates.find((other) => other.name === name)?.type ?? parameter.type });
  return (
    <Dialog title={t.filter} onClose={onClose}>
      <Form onSubmit={() => onDone(parameter)}>
        <div class="field-row">
          <TextField label={t.parameter} required suggestions={[...new Set(candidates.map(({ name }) => name))]} value={parameter.name} onChange={rename} />
          <TextField label={common.type} required suggestions={TYPES} value={parameter.type} onChange={(type) => change({ type })} />
        </div>
        <div class="field-row">
          <TextField label={t.label} value={parameter.label} onChange={(label) => change({ label })} />
          <TextField label={t.defaultValue} hint={t.defaultHint} value={parameter.default} onChange={(fallback) => change({ default: fallback })} />
        </div>
        <TextAreaField label={t.options} hint={t.optionsHint} isCode rows={3} placeholder="SELECT DISTINCT region FROM orders" value={parameter.options}
          onChange={(options) => change({ options })} />
        <div class="form-actions">
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary">{common.done}</Button>
        </div>
      </Form>
    </Dialog>
  );
}

export function FilterList({ draft, charts, onChange }: { draft: Draft; charts: ChartInfo[]; onChange: (parameters: Parameter[]) => void }): JSX.Element {
  const { parameters } = draft;
  const [editing, setEditing] = useState<number>();
  const placed = listPlaced(draft, charts);
  const candidates = placed.flatMap((chart) => chart.parameters.filter(({ name }) => chart.reads.includes(name)))
    .filter(({ name }) => parameters.every((other) => other.name !== name));
  const describeReach = ({ name, label }: Parameter): JSX.Element | false => {
    if (!isRead(name, draft, charts)) return <Notice key={name} tone="danger">{t.unreadFilter(label || name, name)}</Notice>;
    const skipped = placed.filter(({ reads }) => !reads.includes(name)).map(displayName);
    return skipped.length > 0 && <Notice key={name}>{t.skipsCharts(label || name, skipped)}</Notice>;
  };
  const proposal = { ...BLANK, ...candidates[0], default: candidates[0]?.default || BLANK.default };
  const finish = (index: number, parameter: Parameter): void => {
    const tidied = { ...parameter, name: parameter.name.trim(), default: parameter.default.trim(), options: parameter.options.trim().replace(/;$/, "") };
    onChange(parameters.toSpliced(index, 1, tidied));
    setEditing(undefined);
  };
  return (
    <Card title={t.filters}>
      {parameters.length === 0 ? <p class="muted">{t.noFilters}</p> : (
        <div class="dashboards-row">
          {parameters.map(({ name, type, label }, index) => (
            <div key={name} class="dashboards-panel" role="group" aria-label={label || name}>
              <div><strong class="truncate">{label || name}</strong><span class="muted truncate">{name} {type}</span></div>
              <Button variant="quiet" isSmall icon="edit" label={common.edit} onClick={() => setEditing(index)} />
              <Button variant="quiet" isSmall icon="close" label={common.remove} onClick={() => onChange(parameters.toSpliced(index, 1))} />
            </div>
          ))}
        </div>
      )}
      {parameters.map(describeReach)}
      <Button icon="plus" onClick={() => setEditing(parameters.length)}>{t.addFilter}</Button>
      {editing !== undefined && (
        <FilterDialog initial={parameters[editing] ?? proposal} candidates={candidates} onDone={(parameter) => finish(editing, parameter)} onClose={() => setEditing(undefined)} />
      )}
    </Card>
  );
}
