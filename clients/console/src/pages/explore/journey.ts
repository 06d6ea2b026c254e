// The queries of a funnel, of retention and of paths, and those of the people behind their marks.

import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { terms } from "../../comparison/messages.ts";
import { hasAmount } from "../../comparison/model.ts";
import { nest, writeFrom, writeSelect } from "./clauses.ts";
import { t } from "./messages.ts";
import type { Plan, Point } from "./plan.ts";

/** Some of the people behind a mark. */
export interface Audience {
  label: string;
  /** Returns the column `person`. */
  sql: string;
}

const SANKEY_NODES_MAX = 40;
/** window_funnel() has no way to leave out its window. */
const UNLIMITED = "100000 days";

function writeEvents(plan: Plan): string {
  const { person, event, breakdown } = plan.journey!;
  const columns = { person: person.sql, at: plan.time!.sql, event: event.sql + (event.type === "text" ? "" : "::text"), ...(breakdown && { breakdown: breakdown.sql }) };
  return `${writeSelect(Object.entries(columns).map(([name, sql]) => ({ name, sql })))}\n${writeFrom(plan)}`;
}

function writeIs(event: string): string {
  return `event = ${quoteLiteral(event)}`;
}

/** Each person's events from the first that starts a cohort. That one is active, so period 0 has the cohort's size. */
function writeCohortEvents(plan: Plan): string {
  const { anchor, comeback } = plan.question;
  const start = `min(at)${anchor && ` FILTER (WHERE ${writeIs(anchor)})`} OVER (PARTITION BY person)`;
  const active = comeback ? `at = ${start} OR ${writeIs(comeback)}` : "true";
  return `SELECT person, at, ${active} AS active\nFROM ${nest(writeEvents(plan))} events${anchor && `\nQUALIFY at >= ${start}`}`;
}

/** A path consists of links, so one more event before or after each person's keeps those who have no other. */
function writePathEvents(plan: Plan): string {
  const [time, name] = plan.journey!.isBackward ? ["min(at) -", t.pathStart] : ["max(at) +", t.pathEnd];
  return `WITH known AS (SELECT * FROM ${nest(writeEvents(plan))} events WHERE at IS NOT NULL AND event IS NOT NULL)
SELECT person, at, coalesce(nullif(event, ''), ${quoteLiteral(terms.emptyText)}) AS event FROM known
UNION ALL SELECT person, ${time} interval '1 day', ${quoteLiteral(name)} FROM known GROUP BY person`;
}

function writeCall(plan: Plan): string {
  const { question: { steps, within, grain, anchor }, journey } = plan;
  const { kind, breakdown, depth, isBackward } = journey!;
  const call = (name: string, rows: string, ...settings: (string | false | undefined)[]): string => (
    `${name}(${nest(rows)}, entity => person, time => at,\n  ${settings.filter(Boolean).join(", ")})`
  );
  if (kind === "retention") return `${call("cohorts", writeCohortEvents(plan), `period => ${quoteLiteral(grain)}`, "active => active")}\nWHERE period <= ${depth}`;
  if (kind === "paths") {
    // Each position also has a node for the other events.
    const top = Math.floor(SANKEY_NODES_MAX / (depth + 1)) - 1;
    return call("paths", writePathEvents(plan), "event => event", anchor && `${isBackward ? "finish" : "start"} => ${quoteLiteral(anchor)}`, `depth => ${depth}`, `top => ${top}`);
  }
  return call("funnel", writeEvents(plan), "event => event", `steps => ARRAY[${steps.map(quoteLiteral).join(", ")}]`,
    hasAmount(within) && `within => ${quoteLiteral(within)}`, breakdown && "by => breakdown");
}

export function writeJourney(plan: Plan): string {
  const { keys, values, top } = plan;
  const all = `${writeSelect([...keys, ...values])}\nFROM ${writeCall(plan)}`;
  if (!top) return all;
  const names = [...keys, ...values].map(({ name }) => quoteIdentifier(name));
  const sized = `SELECT *, max(${names[2]}) OVER (PARTITION BY ${names[0]}) AS "(size)" FROM ${nest(all)} funnels`;
  return `SELECT ${names.join(", ")} FROM ${nest(sized)} sized\nQUALIFY dense_rank() OVER (ORDER BY "(size)" DESC, ${names[0]}) <= ${top}`;
}

/** The position and the event in a name such as `2: cart`. */
function parseNode(name: string | null): [number, string] {
  const [, position = "0", event = ""] = /^(\d): ([^]*)$/.exec(name ?? "") ?? [];
  return [Number(position), event];
}

function writeHaving(rows: string, conditions: string[]): string {
  return `SELECT person FROM ${nest(rows)} events\nGROUP BY person\nHAVING ${conditions.join("\n   AND ")}`;
}

function listFunnelAudiences(plan: Plan, point: Point): Audience[] {
  const { steps, within } = plan.question;
  const [position] = parseNode(point.at(-1)!);
  const level = `window_funnel(${quoteLiteral(hasAmount(within) ? within : UNLIMITED)}, 'strict_once', at, ${steps.map(writeIs).join(", ")})`;
  const group = point.slice(0, -1).map((value) => `first(breakdown, at) FILTER (WHERE ${writeIs(steps[0])}) IS NOT DISTINCT FROM ${quoteLiteral(value)}`);
  const select = (label: string, op: string): Audience => ({ label, sql: writeHaving(writeEvents(plan), [`${level} ${op} ${position}`, ...group]) });
  return [select(t.reached, ">="), ...(position < steps.length ? [select(t.left, "=")] : [])];
}

function listCohortAudiences(plan: Plan, [cohort, period]: Point): Audience[] {
  const { grain } = plan.question;
  const [start, count] = [`date ${quoteLiteral(cohort ?? "")}`, Number.parseInt(period ?? "") || 0];
  const later = `${start} + interval '${grain === "quarter" ? `${count * 3} month` : `${count} ${grain}`}'`;
  const bucket = (time: string): string => `date_trunc('${grain}', ${time})::date`;
  const select = (label: string, test: string): Audience => (
    { label, sql: writeHaving(writeCohortEvents(plan), [`${bucket("min(at)")} = ${start}`, `bool_or(active AND ${bucket("at")} = ${later}) ${test}`]) }
  );
  return count ? [select(t.returned, "IS TRUE"), select(t.stayedAway, "IS NOT TRUE")] : [select(t.wholeCohort, "IS TRUE")];
}

/** A node is a point whose source and target are the same. */
function listPathAudiences(plan: Plan, point: Point): Audience[] {
  const [{ anchor }, { depth, isBackward }] = [plan.question, plan.journey!];
  const nodes = [...new Set(point)].map(parseNode);
  if (nodes.some(([, event]) => event === "(other)")) return [];
  const changes = `SELECT * FROM ${nest(writePathEvents(plan))} events\nQUALIFY event IS DISTINCT FROM lag(event) OVER (PARTITION BY person ORDER BY at, event)`;
  const paths = `SELECT person, array_agg(event ORDER BY at, event) AS path FROM ${nest(changes)} changes GROUP BY person`;
  const read = (offset: number): string => `path[${anchor ? `array_position(path, ${quoteLiteral(anchor)})` : 1} + ${offset}]`;
  const conditions = nodes.map(([position, event]) => `${read(position - 1 - (isBackward ? depth : 0))} = ${quoteLiteral(event)}`);
  return [{ label: t.passed, sql: `SELECT person FROM ${nest(paths)} paths\nWHERE ${conditions.join("\n  AND ")}` }];
}

/** The first has the people that the mark counts. Empty for a mark that stands for several events. */
export function listAudiences(plan: Plan, point: Point): Audience[] {
  return { funnel: listFunnelAudiences, retention: listCohortAudiences, paths: listPathAudiences }[plan.journey!.kind](plan, point);
}
