// A question as the address and a saved chart hold it. It names fields and choices, and contains no SQL.

import { type QualifiedName, formatName } from "../../api/quote.ts";
import type { Comparison } from "../../comparison/model.ts";
import { buildHref } from "../../router.ts";

export interface Filter extends Comparison {
  field: string;
}

/** An empty text is an absent choice. */
export interface Question {
  measures: string[];
  groups: string[];
  filters: Filter[];
  /** The field that `grain` and `range` apply to. */
  time: string;
  grain: string;
  /** A key of `RANGES`, or `custom` for `from` and `to`. */
  range: string;
  from: string;
  to: string;
  compares: boolean;
  top: string;
  mark: string;
  title: string;
  format: string;
  goal: string;
  /** Exchanges the places of two groupings in the chart. */
  swaps: boolean;
  /** `funnel`, `retention` or `paths`, which follow people and ignore `measures`. A funnel's breakdown is the first of `groups`. */
  follow: string;
  /** The fields that say who did what. */
  person: string;
  event: string;
  steps: string[];
  /** The longest time from a funnel's first step to its last. */
  within: string;
  /** The event that starts a cohort or a path, or ends a path that `isBackward`. */
  anchor: string;
  isBackward: boolean;
  /** The event that counts as a return. */
  comeback: string;
  /** The periods of retention, or the steps of a path. */
  depth: string;
}

export const GROUPS_MAX = 2;
/** Positions have one digit, so that names such as `2: cart` sort as text. */
export const STEPS_MAX = 9;

export const BLANK: Question = {
  measures: [], groups: [], filters: [], time: "", grain: "", range: "", from: "", to: "", compares: false,
  top: "", mark: "", title: "", format: "", goal: "", swaps: false,
  follow: "", person: "", event: "", steps: [], within: "", anchor: "", isBackward: false, comeback: "", depth: "",
};

export function formatQuestion(question: Question): string {
  return JSON.stringify(Object.fromEntries(Object.entries(question).filter(([, value]) => value === true || value.length > 0)));
}

function isTextList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}

/** Null if the text is not a question, as after a link was cut off. */
export function parseQuestion(text: string): Question | null {
  try {
    const question: Question = { ...BLANK, ...JSON.parse(text) };
    const { measures, groups, steps, filters } = question;
    const isValid = Object.entries(question).every(([key, value]) => typeof value === typeof BLANK[key as keyof Question])
      && [measures, groups, steps, ...filters.flatMap(({ field, op, values }) => [[field, op], values])].every(isTextList);
    return isValid && measures.length > 0 && groups.length <= GROUPS_MAX && steps.length <= STEPS_MAX ? question : null;
  } catch {
    return null;
  }
}

/** `chart` is the saved chart that the question came from. */
export function buildQuestionHref(source: QualifiedName, question: Question, chart?: QualifiedName): string {
  return buildHref(["explore", formatName(source)], { q: formatQuestion(question), chart: chart && formatName(chart) });
}
