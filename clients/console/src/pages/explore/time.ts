// Grains and ranges of time. SQL evaluates them in the session's time zone.

import { quoteLiteral } from "../../api/quote.ts";
import type { Comparison } from "../../comparison/model.ts";
import type { Question } from "./question.ts";
import type { Field } from "./source.ts";

const DAY_MS = 86_400_000;

/** The length of each grain in months, days and hours. */
const GRAINS = { hour: [0, 0, 1], day: [0, 1, 0], week: [0, 7, 0], month: [1, 0, 0], quarter: [3, 0, 0], year: [12, 0, 0] };

export type Grain = keyof typeof GRAINS;

/** A unit, how many of them, whether they end before the current one, and the grain that fits. */
export const RANGES: Record<string, [Grain, number, boolean, Grain]> = {
  today: ["day", 1, false, "hour"], yesterday: ["day", 1, true, "hour"],
  days7: ["day", 7, false, "day"], days30: ["day", 30, false, "day"], days90: ["day", 90, false, "day"],
  month: ["month", 1, false, "day"], lastMonth: ["month", 1, true, "day"], months12: ["month", 12, false, "month"],
  year: ["year", 1, false, "month"], lastYear: ["year", 1, true, "month"],
};

export const COHORT_GRAINS: Grain[] = ["day", "week", "month", "quarter", "year"];

export function listGrains({ type }: Field): Grain[] {
  return (Object.keys(GRAINS) as Grain[]).slice(type === "date" ? 1 : 0);
}

/** The grain that gives a readable number of points between two times. */
export function chooseGrain(field: Field, first: string, last: string): Grain {
  const days = (Date.parse(last) - Date.parse(first)) / DAY_MS;
  return days <= 3 ? listGrains(field)[0] : days <= 120 ? "day" : days <= 500 ? "week" : days <= 5500 ? "month" : "year";
}

/** The grain that gives a readable number of cohorts in so many days. */
export function chooseCohortGrain(days: number): Grain {
  return days <= 21 ? "day" : days <= 150 ? "week" : days <= 750 ? "month" : days <= 2200 ? "quarter" : "year";
}

export function isDate(text: string): boolean {
  return /^\d{4}-\d\d-\d\d$/.test(text);
}

export interface Period {
  /** Conditions on the time. */
  current: string;
  /** This and the following are absent if the range is open. */
  previous?: string;
  /** The time, with that of the previous period moved onto the current one. */
  aligned?: string;
  start?: string;
  /** Exclusive. */
  end?: string;
  /** The interval between the two periods, if some buckets of one may have no match in the other. */
  unevenLength?: string;
}

function writeInterval(count: number, unit: string): string {
  return `interval '${count} ${unit}${count === 1 ? "" : "s"}'`;
}

export function writeStep(grain: Grain): string {
  return grain === "quarter" ? writeInterval(3, "month") : writeInterval(1, grain);
}

/** Adding an interval moves a day that a month lacks, or an hour that the clock skips, onto another one. Such a time does not come back. */
function writeHasMatch(time: string, length: string, isPrevious = false): string {
  const [there, back] = isPrevious ? "+-" : "-+";
  return `${time} ${there} ${length} ${back} ${length} = ${time}`;
}

/** The condition that the previous period has a match for a bucket of the current one. Undefined if it has one for all. */
export function writeHasPrevious({ unevenLength, end }: Period, bucket: string, grain: Grain): string | undefined {
  // At most three days in a row lack a match, so a week has one unless the range cuts it short.
  return unevenLength && writeHasMatch(bucket, unevenLength) + (grain === "week" ? ` OR ${bucket} + 3 < ${end}` : "");
}

function writeBounded(time: string, grain: string, start: string, end: string, length: string, previousEnd = start): Period {
  const isUneven = grain === "hour" || ((grain === "day" || grain === "week") && !length.includes("day"));
  const moved = grain === "hour" ? time : `${time}::date`;
  return {
    current: `${time} >= ${start} AND ${time} < ${end}`,
    previous: `${time} >= ${start} - ${length} AND ${time} < ${previousEnd}${isUneven ? ` AND ${writeHasMatch(moved, length, true)}` : ""}`,
    aligned: `CASE WHEN ${time} < ${start} THEN ${moved} + ${length} ELSE ${moved} END`,
    start, end, unevenLength: isUneven ? length : undefined,
  };
}

function writeCustom(time: string, { from, to, grain }: Question): Period | undefined {
  const [start, end] = [`date ${quoteLiteral(from)}`, `date ${quoteLiteral(to)} + 1`];
  if (!isDate(to)) return isDate(from) ? { current: `${time} >= ${start}` } : undefined;
  if (!isDate(from)) return { current: `${time} < ${end}` };
  const [first, after] = [new Date(from), new Date(Date.parse(to) + DAY_MS)];
  const months = (after.getUTCFullYear() - first.getUTCFullYear()) * 12 + after.getUTCMonth() - first.getUTCMonth();
  const isWholeMonths = first.getUTCDate() === 1 && after.getUTCDate() === 1;
  return writeBounded(time, grain, start, end, isWholeMonths ? writeInterval(months, "month") : writeInterval((+after - +first) / DAY_MS, "day"));
}

export function writePeriod({ sql: time }: Field, question: Question): Period | undefined {
  const { range, grain } = question;
  if (range === "custom") return writeCustom(time, question);
  if (!Object.hasOwn(RANGES, range)) return undefined;
  const [unit, count, isPast] = RANGES[range];
  const move = (steps: number): string => `date_trunc('${unit}', now())${steps ? ` ${steps < 0 ? "-" : "+"} ${writeInterval(Math.abs(steps), unit)}` : ""}`;
  const length = writeInterval(count, unit);
  if (isPast) return writeBounded(time, grain, move(-count), move(0), length);
  // A period that is under way is compared with as much of the previous one. On March 30, that is all of February.
  const then = `now() - ${length}`;
  const previousEnd = unit === "day" ? then : `CASE WHEN ${writeHasMatch("current_date", length)} THEN ${then} ELSE (${then})::date + 1 END`;
  return writeBounded(time, grain, move(1 - count), move(1), length, previousEnd);
}

export function writeBucket(time: string, grain: Grain): string {
  return `date_trunc('${grain}', ${time})${grain === "hour" ? "" : "::date"}`;
}

/** The comparisons that select the bucket which starts at a time. */
export function selectBucket(start: string, grain: Grain): Comparison[] {
  const [, day, clock = "00:00:00", zone] = /^(\d{4}-\d\d-\d\d)(?:[T ]([\d:]{8})(?:\.\d+)?)?(.*)$/.exec(start) ?? [];
  if (!day) return [{ op: "=", values: [start] }];
  const [months, days, hours] = GRAINS[grain];
  const end = new Date(`${day}T${clock}Z`);
  end.setUTCMonth(end.getUTCMonth() + months, end.getUTCDate() + days - (hours ? 0 : 1));
  end.setUTCHours(end.getUTCHours() + hours);
  if (hours) return [{ op: ">=", values: [`${day}T${clock}${zone}`] }, { op: "<", values: [end.toISOString().slice(0, 19) + zone] }];
  return [grain === "day" ? { op: "=", values: [day] } : { op: "between", values: [day, end.toISOString().slice(0, 10)] }];
}
