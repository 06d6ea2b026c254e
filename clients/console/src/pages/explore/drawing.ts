// Chooses the mark that fits a plan, and writes its call of chart().

import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { claimName } from "../../object/columns.ts";
import { nest } from "./clauses.ts";
import { isNumber } from "./condition.ts";
import { t } from "./messages.ts";
import type { Journey, Plan } from "./plan.ts";
import { listOrder, writeAnswer, writeFilledAnswer, writeSorted } from "./queries.ts";
import type { Grain } from "./time.ts";

export type Mark = keyof typeof t.marks;

const JOURNEY_MARKS: Record<Journey["kind"], Mark[]> = { funnel: ["funnel", "bar", "table"], retention: ["cohort", "table"], paths: ["sankey", "table"] };

/** The marks that can show the answer, the best first. Those that show parts of a whole need a measure that adds up. */
export function listMarks({ keys, values, journey }: Plan): Mark[] {
  if (journey) return JOURNEY_MARKS[journey.kind];
  if (keys.length === 0) return ["kpi", "table"];
  const [hasTime, { isAdditive }] = [keys[0].grain !== undefined, values[0].measure];
  const [isSplit, isSingle] = [keys.length > 1, keys.length === 1 && values.length === 1];
  const offers: [Mark, boolean][] = [
    ["line", hasTime && !(isSplit && isAdditive)], ["bar", true], ["line", hasTime || keys[0].field.kind === "number"],
    ["area", hasTime && (isSingle || (isSplit && isAdditive))], ["donut", !hasTime && isSingle && isAdditive],
    ["heatmap", isSplit], ["kpi", hasTime && isSingle], ["table", true], ["pivot", isSplit],
  ];
  return [...new Set(offers.filter(([, fits]) => fits).map(([mark]) => mark))];
}

export function chooseMark(plan: Plan): Mark {
  const marks = listMarks(plan);
  return marks.find((mark) => mark === plan.question.mark) ?? marks[0];
}

function isTable(mark: Mark): boolean {
  return mark === "table" || mark === "pivot";
}

export function takesGoal(mark: Mark): boolean {
  return mark === "line" || mark === "bar" || mark === "area";
}

/** Colours and lines cannot stand for times, so with a time only the marks with two axes of labels can. */
export function canSwap(plan: Plan): boolean {
  const [mark, { keys, journey }] = [chooseMark(plan), plan];
  return !journey && keys.length > 1 && (mark === "heatmap" || mark === "pivot" || (mark === "bar" && !keys[0].grain));
}

function isSwapped(plan: Plan): boolean {
  return plan.question.swaps && canSwap(plan);
}

/** The channel of each key. */
export function listChannels(plan: Plan): string[] {
  const mark = chooseMark(plan);
  if (mark === "cohort") return ["y", "x"];
  if (mark === "sankey") return ["source", "target"];
  if (plan.journey) return [mark === "bar" ? "color" : "facet", "x"].slice(-plan.keys.length);
  const axes = ["x", mark === "heatmap" ? "y" : "color"];
  return [...(isSwapped(plan) ? axes.reverse() : axes), "facet"].slice(0, plan.keys.length);
}

/** Whether the picture has room for only the first value: its colours stand for a group. */
export function omitsValues(plan: Plan): boolean {
  return !plan.journey && plan.keys.length > 1 && plan.values.length > 1 && !isTable(chooseMark(plan));
}

/** How many bars a top list asks for, or 0. By itself, chart() would sum all but the first dozen. */
export function countTopBars(plan: Plan): number {
  return plan.keys.length === 1 && chooseMark(plan) === "bar" ? plan.top : 0;
}

export function proposeTitle(plan: Plan): string {
  const { journey, question: { steps, anchor, grain } } = plan;
  if (journey?.kind === "funnel") return t.describe([t.funnelOf(steps[0], steps.at(-1)!)], journey.breakdown ? [journey.breakdown.label] : [], plan.top);
  if (journey?.kind === "retention") return t.describe([t.journeys.retention], [t.grains[grain as Grain]], 0);
  if (journey) return anchor ? (journey.isBackward ? t.pathsTo : t.pathsFrom)(anchor) : t.journeys.paths;
  const values = omitsValues(plan) ? plan.values.slice(0, 1) : plan.values;
  return t.describe([...new Set(values.map(({ measure }) => measure.label))], plan.keys.map(({ name }) => name), plan.top);
}

function writeMapping(channel: string, { name }: { name: string }): string {
  return `${channel} => ${quoteIdentifier(name)}`;
}

function listMappings(plan: Plan, mark: Mark): string[] {
  const { keys, values, compares } = plan;
  if (mark === "table") return [];
  const mappings = listChannels(plan).map((channel, n) => writeMapping(channel, keys[n]));
  if (plan.journey) return [...mappings, writeMapping("value", values[0]), ...(mark === "bar" ? ["position => 'dodge'"] : [])];
  if (keys.length === 0) return compares && values.length === 2 ? [writeMapping("y", values[0]), writeMapping("previous", values[1])] : [];
  // chart() makes a series of each value that is left over, but a bar with only x counts rows.
  if (keys.length === 1 && values.length > 1) return [mark === "bar" ? "position => 'dodge'" : writeMapping("x", keys[0])];
  return [...mappings, writeMapping(mark === "heatmap" ? "color" : "y", values[0])];
}

/** The columns of a chart that has a panel for each measure: its name, and its value in both periods. */
function listPairColumns({ keys }: Plan): string[] {
  const taken = new Set([keys[0].name]);
  return [t.alertMeasure, t.currentPeriod, t.previousPeriod].map((label) => quoteIdentifier(claimName(label, taken)));
}

/** Left to itself, chart() may give each column a panel and a scale, but the two periods of a measure need the same. */
function showsPairs({ keys, compares }: Plan, mark: Mark): boolean {
  return compares && keys.length === 1 && (mark === "line" || mark === "bar");
}

function writeChartRows(plan: Plan, mark: Mark): string {
  const { keys, values, journey } = plan;
  if (isTable(mark) || journey) return writeSorted(writeAnswer(plan), listOrder(plan));
  const isFilled = keys[0]?.grain && (mark === "line" || mark === "area" || (mark === "kpi" && values[0].measure.isTotal));
  const rows = (isFilled ? writeFilledAnswer : writeAnswer)(plan);
  if (!showsPairs(plan, mark) || values.length === 2) return rows;
  const [key, ...names] = [...keys, ...values].map(({ name }) => quoteIdentifier(name));
  const pairs = values.flatMap(({ name, isPrevious }, n) => (isPrevious ? [] : [`SELECT ${key}, ${quoteLiteral(name)}, ${names[n]}, ${names[n + 1]} FROM wide`]));
  return `WITH wide AS ${nest(rows)}\nSELECT * FROM ${nest(pairs.join("\nUNION ALL "))} pairs (${[key, ...listPairColumns(plan)].join(", ")})`;
}

function listLayers(plan: Plan, mark: Mark): string[] {
  const { keys, values } = plan;
  if (mark === "pivot") return [`mark => 'table', table_pivot => ${quoteLiteral(keys[isSwapped(plan) ? 0 : 1].name)}`];
  if (!showsPairs(plan, mark)) return [[`mark => '${mark}'`, ...listMappings(plan, mark)].join(", ")];
  const [facet, ...pair] = values.length > 2 ? listPairColumns(plan) : ["", ...values.map(({ name }) => quoteIdentifier(name))];
  return [...(facet ? ["free => 'y', y_label => ''"] : []), ...pair.map((value, n) => (
    `draw => '${mark}', ${writeMapping("x", keys[0])}, y => ${value}${facet && `, facet => ${facet}`}${mark === "bar" ? ", position => 'dodge'" : n ? ", linetype => 'dashed'" : ""}`
  ))];
}

/** The arguments of chart(). `display` has the options that a saved chart leaves to its reader. */
export function writeChartArguments(plan: Plan, display: Record<string, string | number> = {}): string {
  const { question, values } = plan;
  const mark = chooseMark(plan);
  const formats = new Set((omitsValues(plan) ? values.slice(0, 1) : values).map(({ measure }) => measure.format));
  const format = question.format || (formats.size === 1 && values[0].measure.format) || "";
  const options = { title: question.title || proposeTitle(plan), [mark === "heatmap" ? "color_format" : "y_format"]: format, top: countTopBars(plan), ...display };
  const lines = [
    Object.entries(options).filter(([, value]) => value).map(([name, value]) => `${name} => ${quoteLiteral(value)}`).join(", "),
    ...listLayers(plan, mark),
    ...(takesGoal(mark) && isNumber(question.goal) ? [`place => 'rule', y => ${question.goal}, label => ${quoteLiteral(t.goal)}`] : []),
  ];
  return `${nest(writeChartRows(plan, mark))}, ${lines.join(",\n  ")}`;
}
