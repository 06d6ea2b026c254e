// Which charts of a draft its filters reach.

import { parseName } from "../../api/quote.ts";
import { tokenize } from "../../api/tokens.ts";
import { type ChartInfo, IDENTIFIER, type Parameter, isSameName, isSameRelation, unquoteIdentifier } from "./catalog.ts";
import type { Draft } from "./draft.ts";

const DRILL_TARGET = new RegExp(String.raw`(?:REPLACE\s+WITH|OPEN\s+CHART)\s+(${IDENTIFIER}(?:\.${IDENTIFIER})?)`, "gi");

/** In the order of their tiles. */
export function listPlaced({ rows }: Draft, charts: ChartInfo[]): ChartInfo[] {
  return [...new Set(rows.flatMap(({ panels }) => panels).flatMap((panel) => charts.filter((chart) => isSameName(panel.chart, chart))))];
}

export function reaches({ name, columns }: Parameter, { reads, relations }: ChartInfo): boolean {
  return reads.includes(name) || relations.some((relation) => columns?.some((column) => isSameRelation(column, relation)));
}

/** Whether anything reads a filter: a panel, the target of a click, or a list of choices. What cannot be looked into counts as a reader. */
export function isRead(parameter: Parameter, draft: Draft, charts: ChartInfo[]): boolean {
  const panels = draft.rows.flatMap((row) => row.panels);
  const clicks = panels.map(({ onClick }) => onClick).join("\n");
  const shown = [...panels.flatMap(({ chart }) => chart ?? []), ...[...clicks.matchAll(DRILL_TARGET)].map(([, target]) => parseName(target))];
  const isNamed = ({ text }: { text: string }): boolean => (text.startsWith('"') ? unquoteIdentifier(text) : text.toLowerCase()) === parameter.name;
  return shown.map((wanted) => charts.find((chart) => isSameName(chart, wanted))).some((chart) => !chart || reaches(parameter, chart))
    || /OPEN\s+DASHBOARD/i.test(clicks)
    || draft.parameters.some(({ options }) => tokenize(options).some(isNamed));
}

/** The parameters that the placed charts read and that no filter sets. */
export function listUnfilteredParameters(draft: Draft, charts: ChartInfo[]): Parameter[] {
  const read = listPlaced(draft, charts).flatMap((chart) => chart.parameters.filter(({ name }) => chart.reads.includes(name)));
  return read.filter(({ name }, n) => ![...draft.parameters, ...read.slice(0, n)].some((other) => other.name === name));
}
