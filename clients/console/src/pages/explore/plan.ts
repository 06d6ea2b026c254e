// A question resolved against its source: the columns of its answer, and the conditions on its rows.

import { describeOperator, describeValue } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { type Comparison, isComplete } from "../../comparison/model.ts";
import { translateValue } from "../../i18n/index.ts";
import { claimName } from "../../object/columns.ts";
import { findNonNumber, writeCondition } from "./condition.ts";
import { t } from "./messages.ts";
import type { Question } from "./question.ts";
import { type Field, type Measure, type Source, findField, listMeasures } from "./source.ts";
import { COHORT_GRAINS, type Grain, type Period, listGrains, writeBucket, writeHasPrevious, writePeriod } from "./time.ts";

/** A column of the answer that is grouped by. */
export interface Key {
  name: string;
  sql: string;
  field: Field;
  grain?: Grain;
}

/** A column of the answer that is measured. */
export interface Value {
  name: string;
  sql: string;
  measure: Measure;
  isPrevious?: boolean;
}

export interface Condition {
  sql: string;
  description: string;
  /** The change of the question that removes it. */
  removal: Partial<Question>;
}

/** The values of the keys at a mark or in a row. */
export type Point = (string | null)[];

/** How a question follows people. */
export interface Journey {
  kind: keyof typeof t.journeys;
  person: Field;
  event: Field;
  breakdown?: Field;
  depth: number;
  isBackward: boolean;
  /** A funnel has no steps yet, or retention no grain. The form proposes them. */
  isPending: boolean;
}

export interface Plan {
  source: Source;
  question: Question;
  time?: Field;
  period?: Period;
  compares: boolean;
  /** The time comes first. */
  keys: Key[];
  /** With `compares`, each is followed by its previous value. */
  values: Value[];
  conditions: Condition[];
  /** How many values of the first group are kept; 0 for all. */
  top: number;
  /** With it, the SQL of keys and values reads the result of funnel(), cohorts() or paths(). */
  journey?: Journey;
}

/** The choices of `depth`, and its default. */
export const DEPTHS = { funnel: [[], 0], retention: [[6, 12, 24, 36], 12], paths: [[1, 2, 3, 4, 5, 6, 7, 8], 3] } satisfies Record<string, [number[], number]>;

/** The question names something that its source does not have. */
export class MissingError extends Error {}

function demand<T>(found: T | undefined, id: string): T {
  if (found === undefined) throw new MissingError(id);
  return found;
}

function createNamer(): (label: string) => string {
  const taken = new Set<string>();
  return (label) => claimName(label, taken);
}

function describeComparison({ label, kind }: Field, { op, values }: Comparison): string {
  return [label, describeOperator(kind, op), values.map(describeValue).join(op === "between" ? ` ${terms.rangeTo} ` : ", ")].join(" ").trim();
}

function describeRange(time: Field, { range, from, to }: Question): string {
  if (range !== "custom") return `${time.label}: ${translateValue(t.ranges, range)}`;
  return describeComparison(time, { op: !from ? "<=" : to ? "between" : ">=", values: [from, to].filter(Boolean) });
}

function listFilterConditions(source: Source, { filters }: Question): Condition[] {
  return filters.flatMap((filter, n) => {
    const field = demand(findField(source, filter.field), filter.field);
    if (!isComplete(filter) || findNonNumber(field, filter) !== undefined) return [];
    const description = describeComparison(field, filter);
    return [{ sql: demand(writeCondition(field, filter), filter.op), description, removal: { filters: filters.toSpliced(n, 1) } }];
  });
}

function createMeasurePlan(source: Source, question: Question): Plan {
  const [createName, measures] = [createNamer(), listMeasures(source)];
  const time = question.time ? demand(findField(source, question.time), question.time) : undefined;
  const period = time && writePeriod(time, question);
  const compares = question.compares && period?.previous !== undefined;
  const keys: Key[] = [];
  if (time && question.grain) {
    const grain = demand(listGrains(time).find((other) => other === question.grain), question.grain);
    keys.push({ name: createName(t.grains[grain]), sql: writeBucket(compares ? period.aligned! : time.sql, grain), field: time, grain });
  }
  for (const id of question.groups) {
    const field = demand(findField(source, id), id);
    keys.push({ name: createName(field.label), sql: field.sql, field });
  }
  const hasPrevious = compares && keys[0]?.grain && writeHasPrevious(period, keys[0].sql, keys[0].grain);
  const values = question.measures.flatMap((id): Value[] => {
    const measure = demand(measures.find((other) => other.id === id), id.replace(/^\w+:/, ""));
    const { label, sql } = measure;
    if (!compares) return [{ name: createName(label), sql, measure }];
    const [current, previous] = [period.current, period.previous].map((when) => `${sql} FILTER (WHERE ${when})`);
    return [
      { name: createName(label), sql: current, measure },
      // February 30 has no count, rather than one of 0.
      { name: createName(t.previousOf(label)), sql: hasPrevious ? `CASE WHEN ${hasPrevious} THEN ${previous} END` : previous, measure, isPrevious: true },
    ];
  });
  const conditions = listFilterConditions(source, question);
  if (period) {
    const sql = compares ? `(${period.current}\n    OR ${period.previous})` : period.current;
    conditions.unshift({ sql, description: describeRange(time, question), removal: { range: "", from: "", to: "" } });
  }
  const top = question.groups.length > 0 && /^\d{1,6}$/.test(question.top) ? Number(question.top) : 0;
  return { source, question, time, period, compares, keys, values, conditions, top };
}

function listJourneyColumns({ question: { steps, grain }, time }: Plan, { kind, event, breakdown }: Journey): Pick<Plan, "keys" | "values"> {
  const createName = createNamer();
  const key = (label: string, sql: string, field = event): Key => ({ name: createName(label), sql, field });
  const value = (label: string, sql: string, format?: string): Value => ({ name: createName(label), sql, measure: { id: sql, label, sql, format, isAdditive: false } });
  const people = value(t.people, "entities");
  if (kind === "paths") return { keys: [key(t.source, "source"), key(t.target, "target")], values: [people] };
  if (kind === "retention") {
    const cohort = { ...key(t.cohort, "cohort", time), grain: grain as Grain };
    return { keys: [cohort, key(t.later(t.grains[cohort.grain] ?? ""), "period")], values: [people, value(t.retained, "rate", "percent")] };
  }
  // A step's number tells it from a repeat of the same event.
  const step = key(t.step, `((row_number() OVER () - 1) % ${steps.length} + 1) || ': ' || step`);
  const shares = [value(t.ofPrevious, "of_previous", "percent"), value(t.ofFirst, "of_first", "percent")];
  return { keys: breakdown ? [key(breakdown.label, "breakdown", breakdown), step] : [step], values: [people, ...shares, value(t.medianTime, "extract(epoch FROM median_time)", "duration")] };
}

function createJourneyPlan(source: Source, question: Question): Plan {
  const { follow, groups, steps, grain } = question;
  const kind = demand(Object.keys(t.journeys).find((other) => other === follow), follow) as Journey["kind"];
  const find = (id: string): Field => demand(findField(source, id), id);
  const plan = { ...createMeasurePlan(source, { ...question, measures: [], grain: "", compares: false }), question, time: find(question.time) };
  const [depths, usual] = DEPTHS[kind];
  const journey = {
    kind, person: find(question.person), event: find(question.event), breakdown: kind === "funnel" && groups[0] ? find(groups[0]) : undefined,
    depth: depths.find((depth) => String(depth) === question.depth) ?? usual, isBackward: question.isBackward && question.anchor !== "",
    isPending: kind === "funnel" ? steps.length === 0 : kind === "retention" && !COHORT_GRAINS.includes(grain as Grain),
  };
  return { ...plan, ...listJourneyColumns(plan, journey), top: journey.breakdown ? plan.top : 0, journey };
}

export function createPlan(source: Source, question: Question): Plan {
  return (question.follow ? createJourneyPlan : createMeasurePlan)(source, question);
}
