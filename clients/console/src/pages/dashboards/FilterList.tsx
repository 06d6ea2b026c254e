// The filters of a draft, and the tiles that each of them skips.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { describeRange, readList } from "../../../../../server/api/src/dashboard/filter_values.js";
import { displayName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, Notice } from "../../ui/index.ts";
import { FilterPicker } from "./AddFilterDialog.tsx";
import type { ChartInfo, Parameter } from "./catalog.ts";
import { setsOnly } from "./ClickDialog.tsx";
import { type Draft, putFilter, readLiteral } from "./draft.ts";
import { FilterDialog } from "./FilterDialog.tsx";
import { t } from "./messages.ts";
import { isRead, listPlaced, reaches } from "./reach.ts";

const BLANK: Parameter = { name: "", type: "text", default: "NULL", options: "", label: "" };

function describeDefault({ binding, default: sql }: Parameter): string {
  const value = readLiteral(sql) ?? "";
  return binding === "range" ? describeRange(value) : readList(value).map((each) => each ?? t.unknown).join(", ");
}

export function FilterList({ draft, charts, onChange }: { draft: Draft; charts: ChartInfo[]; onChange: (changes: Partial<Draft>) => void }): JSX.Element {
  const { parameters } = draft;
  const [isPicking, setPicking] = useState(false);
  const [editing, setEditing] = useState<number>();
  const describeReach = (filter: Parameter): JSX.Element | false => {
    const label = filter.label || filter.name;
    if (!isRead(filter, draft, charts)) return <Notice tone="danger">{filter.binding ? t.unboundFilter(label) : t.unreadFilter(label, filter.name)}</Notice>;
    const skipped = listPlaced(draft, charts).filter((chart) => !reaches(filter, chart)).map(displayName);
    return skipped.length > 0 && <Notice>{t.skipsCharts(label, skipped)}</Notice>;
  };
  const edit = (index?: number): void => {
    setPicking(false);
    setEditing(index);
  };
  const store = (filter: Parameter): void => {
    onChange({ parameters: editing === undefined ? putFilter(draft, filter) : parameters.toSpliced(editing, 1, filter) });
    edit();
  };
  const remove = (filter: Parameter): void => onChange({
    parameters: parameters.filter((other) => other !== filter),
    rows: draft.rows.map((row) => ({ ...row, panels: row.panels.map((panel) => (setsOnly(panel.onClick, filter.name) ? { ...panel, onClick: "" } : panel)) })),
  });
  return (
    <section class="stack tight" aria-label={t.filters}>
      <div class="row">
        {parameters.map((filter, index) => (
          <div key={filter.name} class="dashboards-filter" role="group" aria-label={filter.label || filter.name}>
            <strong class="truncate">{filter.label || filter.name}</strong>
            <span class="muted truncate">{describeDefault(filter)}</span>
            <Button variant="quiet" isSmall icon="edit" label={common.edit} onClick={() => edit(index)} />
            <Button variant="quiet" isSmall icon="close" label={common.remove} onClick={() => remove(filter)} />
          </div>
        ))}
        <Button key="add" icon="filter" onClick={() => setPicking(true)}>{t.addFilter}</Button>
      </div>
      {parameters.map(describeReach)}
      {isPicking && (
        <Dialog title={t.pickColumn} onClose={() => setPicking(false)}>
          <FilterPicker draft={draft} charts={charts} onPick={store} />
          <Button variant="quiet" onClick={() => edit(parameters.length)}>{t.otherParameter}</Button>
        </Dialog>
      )}
      {editing !== undefined && <FilterDialog initial={parameters[editing] ?? BLANK} draft={draft} charts={charts} onDone={store} onClose={() => edit()} />}
    </section>
  );
}
