// The tiles of a draft as the dashboard will show them, to be added, moved and resized in place.

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { displayName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, EmptyState, Icon, showToast } from "../../ui/index.ts";
import { type ChartInfo, type PanelInfo, type RowInfo, computeShares } from "./catalog.ts";
import { ClickDialog, describeClick } from "./ClickDialog.tsx";
import type { Draft } from "./draft.ts";
import { type Drop, type Pointer, findDrop, handleArrow, trackDrag } from "./drag.ts";
import { t } from "./messages.ts";
import { NoCharts } from "./Overview.tsx";
import { Picker, type PickerItem } from "./Picker.tsx";
import { usePreview } from "./Preview.tsx";
import { type Tabbed, listRows, putRows, sendTile } from "./tabs.ts";
import { TextDialog } from "./Text.tsx";
import {
  DEFAULT_HEIGHT, HEIGHT_MAX, type Origin, type Place, appendTile, changeTile, findNextPlace, hasRoom, listWidths, moveTile, removeTile, resizeRow, resizeTile,
} from "./tiles.ts";

const HEIGHT_STEP_PX = 20;

function nameTile({ chart }: PanelInfo): string {
  return chart ? displayName(chart) : t.text;
}

interface EdgeProps {
  label: string;
  /** The edge beside a tile, not that below a row. */
  isVertical?: boolean;
  value: number;
  resize: (steps: number) => RowInfo[];
  /** Gets the rows during a drag, and nothing at its end. */
  onTry: (rows?: RowInfo[]) => void;
  onChange: (rows: RowInfo[]) => void;
}

function Edge({ label, isVertical, value, resize, onTry, onChange }: EdgeProps): JSX.Element {
  const startDrag = (event: PointerEvent): void => {
    const twelfth = (event.currentTarget as HTMLElement).closest(".dashboards-row")!.clientWidth / 12;
    trackDrag(event, ({ right, down }) => {
      const rows = resize(Math.round(isVertical ? right / twelfth : down / HEIGHT_STEP_PX));
      onTry(rows);
      return rows;
    }, (rows) => {
      onTry();
      if (rows) onChange(rows);
    });
  };
  return (
    <div class="dashboards-edge" role="separator" tabIndex={0} aria-label={label} aria-orientation={isVertical ? "vertical" : "horizontal"}
      aria-valuenow={value} aria-valuemax={isVertical ? 12 : HEIGHT_MAX} onPointerDown={startDrag}
      onKeyDown={(event) => handleArrow(event, ([right, down]) => onChange(resize(isVertical ? right : down)))} />
  );
}

interface LayoutProps {
  draft: Draft;
  /** The one whose tiles are shown, if the draft has tabs. */
  tab?: string;
  saved: Draft | null;
  charts?: ChartInfo[];
  onChange: (changed: Tabbed) => void;
}

export function Layout({ draft, tab, saved, charts, onChange: changeDraft }: LayoutProps): JSX.Element {
  const rows = listRows(draft, tab);
  const onChange = (changed: RowInfo[]): void => changeDraft(putRows(draft, tab, changed));
  const root = useRef<HTMLElement>(null);
  const renderPreview = usePreview(draft, saved, charts);
  const [resized, setResized] = useState<RowInfo[]>();
  const [dragged, setDragged] = useState<Pointer & { tile: PanelInfo; drop: Drop }>();
  const [moved, setMoved] = useState<Origin>();
  const [pickingRow, setPickingRow] = useState<number>();
  // A place below the last row is a new text.
  const [edited, setEdited] = useState<Origin>();
  const [sent, setSent] = useState<Origin>();
  // A tile that changes its row becomes a new element, which must get the focus back.
  useLayoutEffect(() => {
    if (moved) root.current!.querySelectorAll(".dashboards-row")[moved.row].querySelectorAll<HTMLElement>(".dashboards-grip")[moved.position].focus();
  }, [moved]);

  const move = (origin: Origin, target?: Place): void => {
    if (!target) return;
    const [changed, place] = moveTile(rows, origin, target);
    onChange(changed);
    setMoved(place);
  };
  const startMove = (event: PointerEvent, origin: Origin): void => trackDrag(event, (pointer) => {
    const drop = findDrop(root.current!, rows, origin.row, pointer);
    setDragged({ ...pointer, drop, tile: rows[origin.row].panels[origin.position] });
    return drop;
  }, (drop) => {
    setDragged(undefined);
    move(origin, drop);
  });
  const swapRows = (a: number, b: number): void => onChange(rows.with(a, rows[b]).with(b, rows[a]));
  const close = (changed?: RowInfo[]): void => {
    if (changed) onChange(changed);
    setPickingRow(undefined);
    setEdited(undefined);
    setSent(undefined);
  };

  const renderTile = (row: RowInfo, origin: Origin): JSX.Element => {
    const { position } = origin;
    const tile = row.panels[position];
    const [name, width] = [nameTile(tile), listWidths(row)[position]];
    const twins = row.panels.slice(0, position).filter((other) => nameTile(other) === name).length;
    return (
      <div key={`${twins} ${name}`} class={tile === dragged?.tile ? "dashboards-tile is-dragged" : "dashboards-tile"} role="group" aria-label={name}
        style={{ flexGrow: computeShares(row)[position] * 12 }}>
        <header>
          <button type="button" class="dashboards-grip" aria-label={t.move(name)} title={name} onPointerDown={(event) => startMove(event, origin)}
            onKeyDown={(event) => handleArrow(event, (direction) => move(origin, findNextPlace(rows, origin, direction)))}>
            <Icon name="menu" />
            <span class="truncate">{resized ? `${width}/12 · ${row.height ?? DEFAULT_HEIGHT} px` : name}</span>
          </button>
          {tile.chart
            ? <Button variant="quiet" isSmall icon="settings" label={`${t.onClick} · ${describeClick(tile.onClick)}`} onClick={() => setEdited(origin)} />
            : <Button variant="quiet" isSmall icon="edit" label={common.edit} onClick={() => setEdited(origin)} />}
          {draft.tabs.length > 1 && <Button variant="quiet" isSmall icon="share" label={t.moveToTab} onClick={() => setSent(origin)} />}
          <Button variant="quiet" isSmall icon="close" label={common.remove} onClick={() => onChange(removeTile(rows, origin))} />
        </header>
        {/* The chart is drawn again only once the drag has ended. */}
        <div style={{ height: `${row.height ?? DEFAULT_HEIGHT}px` }}>{renderPreview(tile, rows[origin.row].height ?? DEFAULT_HEIGHT)}</div>
        {position < row.panels.length - 1 && (
          <Edge label={t.widthOf(name)} isVertical value={width} resize={(steps) => resizeTile(rows, origin, steps)} onTry={setResized} onChange={onChange} />
        )}
      </div>
    );
  };
  const renderRow = (row: RowInfo, index: number): JSX.Element => (
    <div key={`${index} ${tab}`} class="dashboards-row" role="group" aria-label={t.row(index + 1)}>
      {row.panels.map((_, position) => renderTile(row, { row: index, position }))}
      <div class="dashboards-row-actions">
        <Button variant="quiet" isSmall icon="plus" label={t.addToRow} disabled={!hasRoom(row)} onClick={() => setPickingRow(index)} />
        <Button variant="quiet" isSmall icon="up" label={t.moveRowUp} disabled={index === 0} onClick={() => swapRows(index, index - 1)} />
        <Button variant="quiet" isSmall icon="down" label={t.moveRowDown} disabled={index === rows.length - 1} onClick={() => swapRows(index, index + 1)} />
      </div>
      <Edge label={t.heightOf(index + 1)} value={row.height ?? DEFAULT_HEIGHT} resize={(steps) => resizeRow(rows, index, steps * HEIGHT_STEP_PX)}
        onTry={setResized} onChange={onChange} />
    </div>
  );
  const offerChart = ({ schema, name, comment }: ChartInfo): PickerItem => (
    { icon: "chart", label: displayName({ schema, name }), note: comment ?? "", onPick: () => close(appendTile(rows, pickingRow!, { chart: { schema, name } })) }
  );
  const send = (target: string): void => {
    changeDraft(sendTile(draft, tab, sent!, target));
    showToast(t.movedToTab(target));
    close();
    // The button that opened the dialog leaves with its tile.
    setTimeout(() => root.current?.focus({ preventScroll: true }));
  };
  const offerTab = (name: string): PickerItem => ({ icon: "dashboards", label: name, note: "", onPick: () => send(name) });
  const editedTile = edited && rows[edited.row]?.panels[edited.position];
  return (
    <section ref={root} class="dashboards-layout" aria-label={t.preview} tabIndex={-1}>
      {rows.length === 0 ? <EmptyState icon="dashboards" title={t.emptyPreview} text={tab && t.cannotSaveEmpty(tab)} /> : <p class="muted">{t.layoutHint}</p>}
      {(resized ?? rows).map(renderRow)}
      <div class="row">
        <Button icon="chart" onClick={() => setPickingRow(rows.length)}>{t.addChart}</Button>
        <Button icon="reports" onClick={() => setEdited({ row: rows.length, position: 0 })}>{t.addText}</Button>
      </div>
      <span class="visually-hidden" aria-live="polite">{moved && t.placed(moved.row + 1, moved.position + 1)}</span>
      {dragged && <div class="dashboards-drop" style={writePixels(dragged.drop.line)} />}
      {dragged && <div class="dashboards-ghost truncate" style={writePixels({ left: dragged.x, top: dragged.y })}>{nameTile(dragged.tile)}</div>}
      {pickingRow !== undefined && <Dialog title={t.pickChart} onClose={() => close()}><Picker items={charts?.map(offerChart)} empty={<NoCharts />} /></Dialog>}
      {sent && <Dialog title={t.moveToTab} onClose={() => close()}><Picker items={draft.tabs.filter((name) => name !== tab).map(offerTab)} /></Dialog>}
      {edited && (editedTile?.chart
        ? <ClickDialog clause={editedTile.onClick} draft={draft} charts={charts ?? []} onClose={() => close()} onChange={(onClick) => onChange(changeTile(rows, edited, { onClick }))} />
        : <TextDialog initial={editedTile?.text ?? ""} onClose={() => close()}
            onDone={(text) => close(editedTile ? changeTile(rows, edited, { text }) : appendTile(rows, edited.row, { chart: null, text }))} />)}
    </section>
  );
}

function writePixels(lengths: Record<string, number>): string {
  return Object.entries(lengths).map(([name, pixels]) => `${name}: ${pixels}px`).join(";");
}
