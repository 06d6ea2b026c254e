// Changes of a draft's tabs. The rows stay in the order of their tabs.

import type { DashboardInfo, RowInfo } from "./catalog.ts";
import { type Origin, removeTile } from "./tiles.ts";

export const TABS_MAX = 20;
export const TAB_LENGTH_MAX = 100;

export type Tabbed = Pick<DashboardInfo, "tabs" | "rows">;
/** Undefined stands for the whole of a dashboard without tabs. */
type Tab = string | undefined;

export function listRows({ rows }: Tabbed, tab: Tab): RowInfo[] {
  return rows.filter((row) => (row.tab ?? undefined) === tab);
}

export function findEmptyTab(draft: Tabbed): Tab {
  return draft.tabs.find((tab) => listRows(draft, tab).length === 0);
}

function arrange(tabs: string[], getRows: (tab: Tab) => RowInfo[]): Tabbed {
  return { tabs, rows: (tabs.length > 0 ? tabs : [undefined]).flatMap((tab) => getRows(tab).map((row) => ({ ...row, tab }))) };
}

export function putRows(draft: Tabbed, tab: Tab, rows: RowInfo[]): Tabbed {
  return arrange(draft.tabs, (each) => (each === tab ? rows : listRows(draft, each)));
}

/** Also gives a dashboard without tabs its first one. */
export function renameTab(draft: Tabbed, tab: Tab, name: string): Tabbed {
  return arrange(tab === undefined ? [name] : draft.tabs.with(draft.tabs.indexOf(tab), name), (each) => listRows(draft, each === name ? tab : each));
}

export function moveTab(draft: Tabbed, tab: string, step: number): Tabbed {
  const index = draft.tabs.indexOf(tab);
  return arrange(draft.tabs.toSpliced(index, 1).toSpliced(index + step, 0, tab), (each) => listRows(draft, each));
}

/** The tab that takes the place of a removed one. */
export function findNeighbour({ tabs }: Tabbed, tab: string): Tab {
  return tabs[tabs.indexOf(tab) - 1] ?? tabs[1];
}

export function removeTab(draft: Tabbed, tab: string, keepsTiles: boolean): Tabbed {
  const kept = keepsTiles ? listRows(draft, tab) : [];
  return arrange(draft.tabs.filter((each) => each !== tab), (each) => [...listRows(draft, each), ...(each === findNeighbour(draft, tab) ? kept : [])]);
}

/** The tile gets a new last row, as high as the one that it leaves. */
export function sendTile(draft: Tabbed, tab: Tab, origin: Origin, target: string): Tabbed {
  const rows = listRows(draft, tab);
  const { height, panels } = rows[origin.row];
  const added = { height, panels: [{ ...panels[origin.position], width: null }] };
  return putRows(putRows(draft, tab, removeTile(rows, origin)), target, [...listRows(draft, target), added]);
}
