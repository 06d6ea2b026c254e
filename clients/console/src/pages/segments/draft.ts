// A rule while it is edited, and its conversion from and to the JSON that the server compiles.

import { type Comparison, LIST_OPERATORS, hasAmount, isComplete } from "../../comparison/model.ts";

export type Rule = Record<string, unknown>;

interface Part {
  id: number;
  negated: boolean;
}

export interface Group extends Part {
  type: "group";
  mode: "all" | "any";
  items: Condition[];
}

export interface Attribute extends Part, Comparison {
  type: "attribute";
  column: string;
}

export interface Behaviour extends Part, Comparison {
  type: "behaviour";
  table: string;
  via?: string[];
  time?: string;
  within?: string;
  since?: string;
  until?: string;
  filter: Group;
  /** The server's measure, or `exists` or `sequence`. */
  measure: string;
  of: string;
  steps: Group[];
  window: string;
}

export interface Membership extends Part {
  type: "segment";
  segment: string;
}

export type Condition = Group | Attribute | Behaviour | Membership;

export const COLUMN_MEASURES = ["sum", "avg", "min", "max", "count_distinct"];

let lastId = 0;

function createPart(): Part {
  return { id: ++lastId, negated: false };
}

export function createGroup(mode: Group["mode"], items: Condition[] = []): Group {
  return { ...createPart(), type: "group", mode, items };
}

export function createAttribute(column = "", op = "", values: string[] = []): Attribute {
  return { ...createPart(), type: "attribute", column, op, values };
}

export function createBehaviour(fields: Partial<Behaviour> & { table: string }): Behaviour {
  const defaults = { filter: createGroup("all"), measure: "exists", of: "", op: ">=", values: [], steps: [], window: "1 day" };
  return { ...createPart(), type: "behaviour", ...defaults, ...fields };
}

export function createMembership(segment = ""): Membership {
  return { ...createPart(), type: "segment", segment };
}

export function copyCondition<C extends Condition>(condition: C): C {
  return JSON.parse(JSON.stringify(condition), (key, value: unknown) => (key === "id" ? ++lastId : value));
}

export function hasComparison({ measure }: Behaviour): boolean {
  return measure === "count" || COLUMN_MEASURES.includes(measure);
}

function toList(value: unknown): string[] {
  return value === undefined ? [] : [value].flat().map(String);
}

function toGroup(condition: Condition): Group {
  return condition.type === "group" ? condition : createGroup("all", [condition]);
}

function readCondition(rule: Rule): Condition {
  if ("not" in rule) {
    const inner = readCondition(rule.not as Rule);
    return { ...inner, negated: !inner.negated };
  }
  const mode = "all" in rule ? "all" : "any";
  if (mode in rule) return createGroup(mode, (rule[mode] as Rule[]).map(readCondition));
  const readText = (key: string): string | undefined => toList(rule[key])[0];
  if ("column" in rule) return createAttribute(readText("column"), readText("op"), toList(rule.value));
  if ("segment" in rule) return createMembership(readText("segment"));
  return createBehaviour({
    table: readText("did") ?? "", via: rule.via === undefined ? undefined : toList(rule.via),
    time: readText("time"), within: readText("within"), since: readText("since"), until: readText("until"),
    filter: rule.where ? toGroup(readCondition(rule.where as Rule)) : createGroup("all"),
    measure: readText("measure") ?? (rule.sequence ? "sequence" : rule.op ? "count" : "exists"),
    of: readText("of") ?? "", op: readText("op") ?? ">=", values: toList(rule.value),
    steps: ((rule.sequence ?? []) as Rule[]).map((step) => toGroup(readCondition(step))), window: readText("window") ?? "1 day",
  });
}

/** Null if the text is not a rule. */
export function parseDraft(text: string): Group | null {
  // Numbers are quoted first, because JavaScript would round a large one.
  const exact = text.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) => (token.startsWith('"') ? token : `"${token}"`));
  try {
    return toGroup(readCondition(JSON.parse(exact)));
  } catch {
    return null;
  }
}

/** Null while a value is missing. */
function writeComparison({ op, values }: Comparison): Rule | null {
  if (!isComplete({ op, values })) return null;
  if (op === "is_set" || op === "is_not_set") return { op };
  return { op, value: LIST_OPERATORS.includes(op) ? values : op === "between" ? values.slice(0, 2) : values[0] };
}

export interface Written {
  /** Without the conditions that are incomplete. */
  rule: Rule;
  /** The JSON path of each written condition, by its id. */
  paths: Map<number, string>;
  isComplete: boolean;
}

export function writeDraft(root: Group): Written {
  const paths = new Map<number, string>();
  let isComplete = true;

  function writeGroup({ mode, items }: Group, path: string): Rule | null {
    const rules: Rule[] = [];
    for (const item of items) {
      const rule = write(item, `${path}.${mode}[${rules.length}]`);
      if (rule) rules.push(rule);
    }
    return items.length > 0 && rules.length === 0 ? null : { [mode]: rules };
  }

  function writeBehaviour(behaviour: Behaviour, path: string): Rule | null {
    const { table, via, time, within, since, until, filter, measure, of, steps, window } = behaviour;
    const hasPeriod = within !== undefined || Boolean(since || until);
    const needsPeriod = measure === "first" || measure === "last" || since !== undefined || until !== undefined;
    if (!table || (needsPeriod && !hasPeriod) || (within !== undefined && !hasAmount(within))) return null;
    const where = filter.items.length > 0 || filter.negated || filter.mode === "any" ? write(filter, `${path}.where`) : null;
    const rule = {
      did: table, via: via?.length === 1 ? via[0] : via, time: hasPeriod || measure === "sequence" ? time : undefined,
      within, since: since || undefined, until: until || undefined, where: where ?? undefined,
    };
    if (measure === "exists") return rule;
    if (measure === "sequence") {
      const sequence = steps.map((step, n) => write(step, `${path}.sequence[${n}]`));
      return sequence.includes(null) || !hasAmount(window) ? null : { ...rule, sequence, window };
    }
    if (!hasComparison(behaviour)) return { ...rule, measure };
    const comparison = writeComparison(behaviour);
    return comparison && (measure === "count" || of) ? { ...rule, measure, of: measure === "count" ? undefined : of, ...comparison } : null;
  }

  function writePositive(condition: Condition, path: string): Rule | null {
    if (condition.type === "group") return writeGroup(condition, path);
    if (condition.type === "behaviour") return writeBehaviour(condition, path);
    if (condition.type === "segment") return condition.segment ? { segment: condition.segment } : null;
    const comparison = writeComparison(condition);
    return condition.column && comparison ? { column: condition.column, ...comparison } : null;
  }

  function write(condition: Condition, path: string): Rule | null {
    const before = new Set(paths.keys());
    const rule = writePositive(condition, condition.negated ? `${path}.not` : path);
    if (rule) {
      paths.set(condition.id, path);
      return condition.negated ? { not: rule } : rule;
    }
    // The next condition takes this path.
    for (const id of paths.keys()) if (!before.has(id)) paths.delete(id);
    isComplete = false;
    return null;
  }

  const rule = write(root, "$") ?? { all: [] };
  return { rule, paths, isComplete };
}

/** The innermost condition at the place that an error of the server names. */
export function findFailedCondition(message: string, paths: Map<number, string>): number | undefined {
  const place = /^invalid rule at (\S+):/.exec(message)?.[1];
  const around = [...paths].filter(([, path]) => `${place}.`.startsWith(`${path}.`));
  return around.sort(([, a], [, b]) => b.length - a.length)[0]?.[0];
}
