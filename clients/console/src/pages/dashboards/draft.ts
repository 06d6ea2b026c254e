// A dashboard while it is edited: changes of its layout, and the statement that saves it.

import { quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { getTimeZone } from "../../preferences.ts";
import { proposeName } from "../../ui/index.ts";
import { type DashboardInfo, type PanelInfo, type Parameter, type RowInfo, computeShares } from "./catalog.ts";

export type Draft = DashboardInfo;

export function createDraft(): Draft {
  const settings = { refresh: "on change", options: {}, timeZone: getTimeZone(), searchPath: [] };
  return { ...proposeName(), ...settings, title: "", comment: null, isOwner: true, parameters: [], rows: [] };
}

/** Whether the server accepts the widths of a row. */
export function hasValidWidths(row: RowInfo): boolean {
  return row.panels.reduce((sum, { width }) => sum + (width ?? 0), 0) <= 12 && computeShares(row).every((share) => share >= 0.1);
}

/** Replaces the panels of a row, and drops widths that no longer fit. An empty row disappears. */
export function replacePanels(rows: RowInfo[], index: number, panels: PanelInfo[]): RowInfo[] {
  const row = { height: rows[index]?.height ?? null, panels };
  const fitted = hasValidWidths(row) ? row : { ...row, panels: panels.map((panel) => ({ ...panel, width: null })) };
  return rows.toSpliced(index, 1, ...(panels.length > 0 ? [fitted] : []));
}

export function swapItems<T>(items: T[], a: number, b: number): T[] {
  return items.with(a, items[b]).with(b, items[a]);
}

/** Moves a panel by one place. From the edge of its row it joins the neighbouring row, or starts a new one. */
export function movePanel(rows: RowInfo[], index: number, position: number, step: 1 | -1): RowInfo[] {
  const { panels, height } = rows[index];
  if (panels[position + step]) return replacePanels(rows, index, swapItems(panels, position, position + step));
  const [panel, rest, neighbour] = [panels[position], panels.toSpliced(position, 1), rows[index + step]];
  if (neighbour) {
    const joined = step === 1 ? [panel, ...neighbour.panels] : [...neighbour.panels, panel];
    return replacePanels(replacePanels(rows, index + step, joined), index, rest);
  }
  const [others, own] = [replacePanels(rows, index, rest), { height, panels: [{ ...panel, width: null }] }];
  return step === 1 ? [...others, own] : [own, ...others];
}

/** A line comment at the end of SQL text would swallow what follows it. */
function closeComment(sql: string): string {
  return sql.includes("--") ? `${sql}\n` : sql;
}

function writeParameter({ name, type, default: fallback, options, label }: Parameter): string {
  const clauses = [fallback && `DEFAULT ${closeComment(fallback)}`, options && `OPTIONS (${closeComment(options)})`, label && `LABEL ${quoteLiteral(label)}`];
  return [quoteIdentifier(name), closeComment(type), ...clauses].filter(Boolean).join(" ");
}

function writeRow({ height, panels }: RowInfo): string {
  const written = panels.map(({ chart, width, onClick }) => [quoteName(chart), width && `WIDTH ${width}`, closeComment(onClick)].filter(Boolean).join(" "));
  return `ROW (${written.join(", ")})${height ? ` HEIGHT ${height}` : ""}`;
}

/** Null while the draft is incomplete. */
export function writeStatement(draft: Draft, isNew: boolean): string | null {
  if (!draft.name.trim() || draft.rows.length === 0 || !draft.rows.every(hasValidWidths)) return null;
  const options = Object.entries({ ...draft.options, title: draft.title }).filter(([, value]) => value);
  const parameters = draft.parameters.length > 0 ? ` (\n  ${draft.parameters.map(writeParameter).join(",\n  ")}\n)` : "";
  const lines = [
    // CREATE stores the session's time zone and search path, so replacing a dashboard must restore them.
    `SET LOCAL TIME ZONE ${quoteLiteral(draft.timeZone)};`,
    draft.searchPath.length > 0 && `SET LOCAL search_path = ${draft.searchPath.map(quoteIdentifier).join(", ")};`,
    `CREATE ${isNew ? "" : "OR REPLACE "}DASHBOARD ${quoteName(draft)}${parameters}`,
    draft.refresh && (draft.refresh === "on change" ? "REFRESH ON CHANGE" : `REFRESH EVERY ${quoteLiteral(draft.refresh)}`),
    options.length > 0 && `WITH (${options.map(([name, value]) => `${quoteIdentifier(name)} = ${quoteLiteral(value)}`).join(", ")})`,
    `AS\n${draft.rows.map(writeRow).join(",\n")}`,
  ];
  return lines.filter(Boolean).join("\n");
}
