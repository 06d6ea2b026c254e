// The queries of a plan. Only the server aggregates, so a ratio or a distinct count is right at every grouping.

import { quoteIdentifier, quoteName } from "../../api/quote.ts";
import { nest, writeFrom, writeSelect } from "./clauses.ts";
import { writeJourney } from "./journey.ts";
import type { Key, Plan, Value } from "./plan.ts";
import type { Field, Source } from "./source.ts";
import { writeBucket, writeHasPrevious, writeStep } from "./time.ts";

/** Beyond this many points, chart() samples its rows and periods are too narrow to be seen. */
const FILLED_POINTS_MAX = 20_000;

function writeGrouped(plan: Plan, keys: Key[], values: Value[]): string {
  return `${writeSelect([...keys, ...values])}\n${writeFrom(plan)}${keys.length > 0 ? `\nGROUP BY ${keys.map((_, n) => n + 1).join(", ")}` : ""}`;
}

export function writeAnswer(plan: Plan): string {
  if (plan.journey) return writeJourney(plan);
  const { keys, values, top } = plan;
  const [all, ranking] = [writeGrouped(plan, keys, values), `\nORDER BY 2 DESC NULLS LAST, 1 LIMIT ${top}`];
  if (!top) return all;
  if (keys.length === 1) return all + ranking;
  // The leaders are measured over the whole range, not added up from its parts.
  const group = keys.find(({ grain }) => !grain)!;
  const [leaders, name] = [writeGrouped(plan, [group], [values[0]]) + ranking, quoteIdentifier(group.name)];
  return `SELECT answer.* FROM ${nest(all)} answer JOIN ${nest(leaders)} leaders ON answer.${name} IS NOT DISTINCT FROM leaders.${name}`;
}

/**
 * The answer with a row for each period of each group, so that a line does not run through those without rows: a total is 0 there,
 * and any other value NULL. The join is outside the SELECT that names the source, which is where a dashboard puts its filters.
 */
export function writeFilledAnswer(plan: Plan): string {
  const { keys, values, period } = plan;
  const [names, grain] = [keys.map(({ name }) => quoteIdentifier(name)), keys[0].grain!];
  const [time, step] = [names[0], writeStep(grain)];
  // The future is not 0 yet.
  const [first, last] = period?.start
    ? [writeBucket(period.start, grain), `greatest(max(${time}), least(now(), ${period.end} - interval '1 second'))`] : [`min(${time})`, `max(${time})`];
  const type = grain === "hour" ? keys[0].field.type : "timestamp";
  const series = `generate_series(${first}::${type}, least(${last}, ${first} + ${FILLED_POINTS_MAX} * ${step})::${type}, ${step})`;
  const periods = `SELECT ${series}${grain === "hour" ? "" : "::date"} AS ${time}\nFROM answer WHERE isfinite(${time}) HAVING count(*) > 0`;
  const groups = `SELECT DISTINCT ${names.slice(1).join(", ") || "true"} FROM answer`;
  const grid = `SELECT ${names.join(", ")} FROM answer
UNION SELECT ${names.join(", ")} FROM periods, groups WHERE (SELECT count(*) FROM periods) * (SELECT count(*) FROM groups) <= ${FILLED_POINTS_MAX}`;
  const hasPrevious = period && writeHasPrevious(period, `grid.${time}`, grain);
  const filled = values.map(({ name, measure, isPrevious }) => {
    const sql = measure.isTotal ? `coalesce(${quoteIdentifier(name)}, '0')` : quoteIdentifier(name);
    return { name, sql: isPrevious && hasPrevious ? `CASE WHEN ${hasPrevious} THEN ${sql} END` : sql };
  });
  return `WITH answer AS ${nest(writeAnswer(plan))}, periods AS ${nest(periods)}, groups AS (${groups})
${writeSelect([...keys.map(({ name }, n) => ({ name, sql: `grid.${names[n]}` })), ...filled])}
FROM ${nest(grid)} grid LEFT JOIN answer ON ${names.map((name) => `grid.${name} IS NOT DISTINCT FROM answer.${name}`).join(" AND ")}`;
}

/** Positions of columns, negative for descending: by time, and then the largest first. */
export function listOrder({ keys, journey }: Plan): number[] {
  if (journey) return journey.kind === "paths" ? [1, -3, 2] : keys.map((_, n) => n + 1);
  return [...(keys[0]?.grain ? [1] : []), -keys.length - 1, ...keys.map((_, n) => n + 1)];
}

export function writeSorted(sql: string, order: number[]): string {
  const terms = order.filter((position, n) => order.findIndex((other) => Math.abs(other) === Math.abs(position)) === n)
    .map((position) => (position < 0 ? `${-position} DESC NULLS LAST` : position));
  return `SELECT * FROM ${nest(sql)} sorted${terms.length > 0 ? ` ORDER BY ${terms.join(", ")}` : ""}`;
}

export function writeRows(plan: Plan): string {
  return `SELECT ${plan.source.columns.map(({ sql }) => sql).join(", ")}\n${writeFrom(plan)}`;
}

export function writeRowCount(plan: Plan): string {
  return `SELECT count(*) ${writeFrom(plan)}`;
}

/** The number of all rows, and of those that are left after each condition. */
export function writeRemainingCounts({ source, conditions }: Plan): string {
  const counts = conditions.map((_, n) => `, count(*) FILTER (WHERE ${conditions.slice(0, n + 1).map(({ sql }) => sql).join(" AND ")})`);
  return `SELECT ARRAY[count(*)${counts.join("")}]::text[] AS counts FROM ${quoteName(source)}`;
}

/** The events that the most people have. */
export function writeEventNames({ source, journey }: Plan): string {
  const { event, person } = journey!;
  return `SELECT ${event.sql}::text AS id FROM ${quoteName(source)} WHERE ${event.sql}::text <> '' GROUP BY 1 ORDER BY count(DISTINCT ${person.sql}) DESC, 1 LIMIT 500`;
}

/** The days from the first row to the last. */
export function writeSpan(plan: Plan): string {
  return `SELECT max(${plan.time!.sql})::date - min(${plan.time!.sql})::date AS days ${writeFrom(plan)}`;
}

/** The most frequent values that contain the text $1. */
export function writeSuggestions(source: Source, { sql }: Field): string {
  return `SELECT ARRAY(SELECT ${sql}::text FROM ${quoteName(source)} WHERE strpos(lower(${sql}::text), lower($1)) > 0
GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 50) AS found`;
}
