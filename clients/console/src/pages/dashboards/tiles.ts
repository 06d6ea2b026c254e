// Changes of a draft's rows. Each returns rows that the server accepts.

import { type PanelInfo, type RowInfo, computeShares } from "./catalog.ts";

export const DEFAULT_HEIGHT = 300;
export const HEIGHT_MIN = 60;
export const HEIGHT_MAX = 2000;
/** In twelfths. */
export const WIDTH_MIN = 2;
const TEXT_HEIGHT = 120;

export interface Place {
  row: number;
  /** As a target, null is a new row above `row`. */
  position: number | null;
}

export type Origin = Place & { position: number };

export function hasRoom(row?: RowInfo): boolean {
  return !row || row.panels.length < 12 / WIDTH_MIN;
}

/** Whole twelfths that add up to 12. */
export function listWidths(row: RowInfo): number[] {
  let end = 0;
  return computeShares(row).map((share) => -Math.round(end) + Math.round((end += share * 12)));
}

/** Drops the widths if they leave a tile too little. */
function fitWidths(row: RowInfo): RowInfo {
  return listWidths(row).every((width) => width >= WIDTH_MIN) ? row : { ...row, panels: row.panels.map((panel) => ({ ...panel, width: null })) };
}

function changePanels(rows: RowInfo[], index: number, change: (panels: PanelInfo[]) => PanelInfo[]): RowInfo[] {
  const panels = change(rows[index].panels);
  return panels.length > 0 ? rows.with(index, fitWidths({ ...rows[index], panels })) : rows.toSpliced(index, 1);
}

/** Adds a tile at the end of a row, or in a new last row. */
export function appendTile(rows: RowInfo[], index: number, content: Pick<PanelInfo, "chart" | "text">): RowInfo[] {
  const tile = { ...content, width: null, onClick: "" };
  return rows[index] ? changePanels(rows, index, (panels) => [...panels, tile]) : [...rows, { height: tile.chart ? null : TEXT_HEIGHT, panels: [tile] }];
}

export function changeTile(rows: RowInfo[], { row, position }: Origin, changes: Partial<PanelInfo>): RowInfo[] {
  const { panels } = rows[row];
  return rows.with(row, { ...rows[row], panels: panels.with(position, { ...panels[position], ...changes }) });
}

/** An empty row disappears. */
export function removeTile(rows: RowInfo[], { row, position }: Origin): RowInfo[] {
  return changePanels(rows, row, (panels) => panels.toSpliced(position, 1));
}

/** `target` counts rows and tiles as they are before the move. Also returns where the tile is afterwards. */
export function moveTile(rows: RowInfo[], origin: Origin, target: Place): [RowInfo[], Origin] {
  const { panels, height } = rows[origin.row];
  const tile = panels[origin.position];
  if (target.row === origin.row && target.position !== null) {
    const position = target.position - Number(target.position > origin.position);
    return [changePanels(rows, origin.row, () => panels.toSpliced(origin.position, 1).toSpliced(position, 0, tile)), { ...origin, position }];
  }
  const [rest, moved] = [removeTile(rows, origin), { ...tile, width: null }];
  const row = target.row - Number(rest.length < rows.length && target.row > origin.row);
  const position = target.position ?? 0;
  const placed = target.position === null ? rest.toSpliced(row, 0, { height, panels: [moved] }) : changePanels(rest, row, (others) => others.toSpliced(position, 0, moved));
  return [placed, { row, position }];
}

/** Where an arrow key takes a tile. Up and down alternate between a row of its own and the neighbouring row. */
export function findNextPlace(rows: RowInfo[], { row, position }: Origin, [right, down]: number[]): Place | undefined {
  const { panels } = rows[row];
  if (right) return panels[position + right] && { row, position: position + (right > 0 ? 2 : -1) };
  if (panels.length > 1) return { row: row + Number(down > 0), position: null };
  const neighbour = rows[row + down];
  if (!neighbour) return undefined;
  return hasRoom(neighbour) ? { row: row + down, position: neighbour.panels.length } : { row: row + (down > 0 ? 2 : -1), position: null };
}

/** Moves the edge between a tile and the next one. */
export function resizeTile(rows: RowInfo[], { row, position }: Origin, twelfths: number): RowInfo[] {
  const widths = listWidths(rows[row]);
  const step = Math.max(WIDTH_MIN - widths[position], Math.min(widths[position + 1] - WIDTH_MIN, twelfths));
  if (step === 0) return rows;
  widths[position] += step;
  widths[position + 1] -= step;
  return changePanels(rows, row, (panels) => panels.map((panel, n) => ({ ...panel, width: widths[n] })));
}

export function resizeRow(rows: RowInfo[], index: number, pixels: number): RowInfo[] {
  const height = Math.max(HEIGHT_MIN, Math.min(HEIGHT_MAX, (rows[index].height ?? DEFAULT_HEIGHT) + pixels));
  return pixels === 0 ? rows : rows.with(index, { ...rows[index], height });
}
