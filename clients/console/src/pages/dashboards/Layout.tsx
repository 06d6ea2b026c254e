// The rows of a draft: a picker for charts, and the widths, order and clicks of its panels.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { displayName, formatName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { Button, Card, Dialog, EmptyState, Icon, Notice, SearchField, SelectField, Spinner } from "../../ui/index.ts";
import type { ChartInfo, PanelInfo, RowInfo } from "./catalog.ts";
import { ClickDialog, describeClick } from "./ClickDialog.tsx";
import { type Draft, hasValidWidths, movePanel, replacePanels, swapItems } from "./draft.ts";
import { t } from "./messages.ts";
import { NoCharts } from "./Overview.tsx";

const HEIGHTS = [120, 200, 260, 300, 400, 520];
const WIDTHS = [2, 3, 4, 5, 6, 7, 8, 9, 10, 12];
const DEFAULT_HEIGHT = 300;

function ChartPicker({ charts, onPick, onClose }: { charts?: ChartInfo[]; onPick: (chart: ChartInfo) => void; onClose: () => void }): JSX.Element {
  const [search, setSearch] = useState("");
  const found = charts?.filter((chart) => `${displayName(chart)} ${chart.comment ?? ""}`.toLowerCase().includes(search.trim().toLowerCase()));
  return (
    <Dialog title={t.pickChart} onClose={onClose}>
      <div class="dashboards-picker">
        <SearchField label={common.search} value={search} onChange={setSearch} />
        {!found && <Spinner />}
        {found?.length === 0 && (search ? <EmptyState icon="search" title={common.noMatches} /> : <NoCharts />)}
        {found?.map((chart) => (
          <button key={formatName(chart)} type="button" onClick={() => onPick(chart)}>
            <Icon name="chart" />
            <strong class="truncate">{displayName(chart)}</strong>
            <span class="muted truncate">{chart.comment}</span>
          </button>
        ))}
      </div>
    </Dialog>
  );
}

interface PanelProps {
  panel: PanelInfo;
  onChange: (panel: PanelInfo) => void;
  onMove: (step: 1 | -1) => void;
  onRemove: () => void;
  onEditClick: () => void;
}

function PanelItem({ panel, onChange, onMove, onRemove, onEditClick }: PanelProps): JSX.Element {
  const widths = [...new Set([...WIDTHS, panel.width ?? 12])].sort((a, b) => a - b).map((width): [string, string] => [String(width), `${width}/12`]);
  const name = displayName(panel.chart);
  return (
    <div class="dashboards-panel" role="group" aria-label={name}>
      <div>
        <strong class="truncate" title={name}>{panel.chart.name}</strong>
        <button type="button" class={panel.onClick ? "truncate is-set" : "truncate"} onClick={onEditClick}>{t.onClick} · {describeClick(panel.onClick)}</button>
      </div>
      <SelectField label={t.width} isLabelHidden value={String(panel.width ?? "")} options={[["", t.automatic], ...widths]}
        onChange={(width) => onChange({ ...panel, width: width ? Number(width) : null })} />
      <Button variant="quiet" isSmall icon="left" label={t.moveEarlier} onClick={() => onMove(-1)} />
      <Button variant="quiet" isSmall icon="right" label={t.moveLater} onClick={() => onMove(1)} />
      <Button variant="quiet" isSmall icon="close" label={common.remove} onClick={onRemove} />
    </div>
  );
}

export function Layout({ draft, charts, onChange }: { draft: Draft; charts?: ChartInfo[]; onChange: (rows: RowInfo[]) => void }): JSX.Element {
  const { rows } = draft;
  const [pickingRow, setPickingRow] = useState<number>();
  const [clickPlace, setClickPlace] = useState<[number, number]>();
  const changePanel = (index: number, position: number, panel: PanelInfo): void =>
    onChange(rows.with(index, { ...rows[index], panels: rows[index].panels.with(position, panel) }));
  const addChart = (index: number, { schema, name }: ChartInfo): void => {
    onChange(replacePanels(rows, index, [...(rows[index]?.panels ?? []), { chart: { schema, name }, width: null, onClick: "" }]));
    setPickingRow(undefined);
  };
  const renderRow = (row: RowInfo, index: number): JSX.Element => {
    const height = row.height ?? DEFAULT_HEIGHT;
    const heights = [...new Set([...HEIGHTS, height])].sort((a, b) => a - b).map((pixels): [string, string] => [String(pixels), `${pixels} px`]);
    return (
      <div class="dashboards-row" role="group" aria-label={t.row(index + 1)}>
        <header>
          <h3>{t.row(index + 1)}</h3>
          <SelectField label={t.height} isLabelHidden value={String(height)} options={heights} onChange={(pixels) => onChange(rows.with(index, { ...row, height: Number(pixels) }))} />
          <Button variant="quiet" isSmall icon="up" label={t.moveRowUp} disabled={index === 0} onClick={() => onChange(swapItems(rows, index, index - 1))} />
          <Button variant="quiet" isSmall icon="down" label={t.moveRowDown} disabled={index === rows.length - 1} onClick={() => onChange(swapItems(rows, index, index + 1))} />
          <Button variant="quiet" isSmall icon="plus" label={t.addChart} onClick={() => setPickingRow(index)} />
        </header>
        {row.panels.map((panel, position) => (
          <PanelItem key={formatName(panel.chart)} panel={panel} onChange={(changed) => changePanel(index, position, changed)}
            onMove={(step) => onChange(movePanel(rows, index, position, step))} onEditClick={() => setClickPlace([index, position])}
            onRemove={() => onChange(replacePanels(rows, index, row.panels.toSpliced(position, 1)))} />
        ))}
        {!hasValidWidths(row) && <Notice tone="warning">{t.tooWide}</Notice>}
      </div>
    );
  };
  const clicked = clickPlace && rows[clickPlace[0]].panels[clickPlace[1]];
  return (
    <Card title={t.layout}>
      {rows.map(renderRow)}
      <Button icon="plus" onClick={() => setPickingRow(rows.length)}>{rows.length > 0 ? t.addRow : t.addChart}</Button>
      {pickingRow !== undefined && <ChartPicker charts={charts} onPick={(chart) => addChart(pickingRow, chart)} onClose={() => setPickingRow(undefined)} />}
      {clicked && (
        <ClickDialog clause={clicked.onClick} draft={draft} charts={charts ?? []} onClose={() => setClickPlace(undefined)}
          onChange={(onClick) => changePanel(...clickPlace, { ...clicked, onClick })} />
      )}
    </Card>
  );
}
