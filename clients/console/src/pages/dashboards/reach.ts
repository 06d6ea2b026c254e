// Which charts of a draft its filters reach.

import { parseName } from "../../api/quote.ts";
import { tokenize } from "../../api/tokens.ts";
import { type ChartInfo, IDENTIFIER, isSameName, unquoteIdentifier } from "./catalog.ts";
import type { Draft } from "./draft.ts";

const DRILL_TARGET = new RegExp(String.raw`(?:REPLACE\s+WITH|OPEN\s+CHART)\s+(${IDENTIFIER}(?:\.${IDENTIFIER})?)`, "gi");

export function listPlaced({ rows }: Draft, charts: ChartInfo[]): ChartInfo[] {
  return charts.filter((chart) => rows.some(({ panels }) => panels.some((panel) => isSameName(panel.chart, chart))));
}

/** Whether anything reads a filter: a panel, the target of a click, or a list of choices. What cannot be looked into counts as a reader. */
export function isRead(name: string, draft: Draft, charts: ChartInfo[]): boolean {
  const panels = draft.rows.flatMap((row) => row.panels);
  const clicks = panels.map(({ onClick }) => onClick).join("\n");
  const shown = [...panels.map(({ chart }) => chart), ...[...clicks.matchAll(DRILL_TARGET)].map(([, target]) => parseName(target))];
  const isNamed = ({ text }: { text: string }): boolean => (text.startsWith('"') ? unquoteIdentifier(text) : text.toLowerCase()) === name;
  return shown.some((wanted) => charts.find((chart) => isSameName(chart, wanted))?.reads.includes(name) ?? true)
    || /OPEN\s+DASHBOARD/i.test(clicks)
    || draft.parameters.some(({ options }) => tokenize(options).some(isNamed));
}
