// Adds a filter with one click: on a column, or on a parameter of the charts.

import type { JSX } from "preact";
import { useAction } from "../../api/hooks.ts";
import { type QualifiedName, displayName } from "../../api/quote.ts";
import { execute } from "../../api/sql.ts";
import { Dialog, EmptyState, ErrorBox, Loaded, Spinner, showToast } from "../../ui/index.ts";
import { type ChartInfo, type Parameter, nameRelation, useCharts, useDashboards } from "./catalog.ts";
import { type Candidate, bindGroup, groupUnbound, useCandidates } from "./columns.ts";
import { type Draft, putFilter, writeStatement } from "./draft.ts";
import { t } from "./messages.ts";
import { Picker, type PickerItem } from "./Picker.tsx";
import { listUnfilteredParameters } from "./reach.ts";

const ICONS = { text: "menu", number: "settings", time: "schedules" } as const;

export function FilterPicker({ draft, charts, onPick }: { draft: Draft; charts: ChartInfo[]; onPick: (filter: Parameter) => void }): JSX.Element {
  const { data: candidates, error } = useCandidates(draft, charts);
  const offerColumns = (group: Candidate[]): PickerItem => {
    const kind = group[0].kind as keyof typeof ICONS;
    const note = `${t.kinds[kind]} · ${group.map((column) => displayName(nameRelation(column))).join(", ")}`;
    return { icon: ICONS[kind], label: group[0].label, note, onPick: () => onPick(bindGroup(group, draft, charts, candidates!)) };
  };
  const offerParameter = (parameter: Parameter): PickerItem => (
    { icon: "sql", label: parameter.name, note: t.parameter, onPick: () => onPick({ ...parameter, default: parameter.default || "NULL" }) }
  );
  const items = candidates && [...groupUnbound(draft, candidates).map(offerColumns), ...listUnfilteredParameters(draft, charts).map(offerParameter)];
  return error ? <ErrorBox error={error} /> : <Picker items={items} empty={<EmptyState icon="filter" title={t.noColumns} />} />;
}

/** Saves at once. It reads the dashboard anew, so that it undoes no change made since the page was opened. */
export function AddFilterDialog({ name, onClose }: { name: QualifiedName; onClose: () => void }): JSX.Element {
  const [dashboards, charts, saving] = [useDashboards(name), useCharts(), useAction()];
  const add = async (saved: Draft, filter: Parameter): Promise<void> => {
    await execute(writeStatement({ ...saved, parameters: putFilter(saved, filter) }, false)!);
    showToast(t.filterAdded(filter.label || filter.name));
    onClose();
  };
  const renderPicker = ([saved]: Draft[]): JSX.Element => (
    <Loaded state={charts}>{(all) => saved && <FilterPicker draft={saved} charts={all} onPick={(filter) => void saving.run(() => add(saved, filter))} />}</Loaded>
  );
  return (
    <Dialog title={t.pickColumn} onClose={onClose}>
      <ErrorBox error={saving.error} />
      {saving.isBusy ? <Spinner /> : <Loaded state={dashboards}>{renderPicker}</Loaded>}
    </Dialog>
  );
}
