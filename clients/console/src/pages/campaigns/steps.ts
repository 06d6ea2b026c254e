// The tree of a campaign's steps, and its SQL.

import { quoteBody, quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { closeExpression, splitList, splitOutside, unquote, writeClause } from "../../automation/definition.ts";
import { describeDuration } from "../../automation/duration.tsx";
import { displayWrittenName } from "../../automation/pickers.tsx";
import { type Condition, NO_CONDITION, describeCondition, isIncomplete, readCondition, writeCondition } from "./condition.ts";
import { t } from "./messages.ts";

export type StepKind = keyof typeof t.kinds;

export interface Branch {
  /** The percentage of a split. */
  share: string;
  steps: Step[];
}

export interface Step {
  /** Identifies it in the form while it is renamed or moved. */
  id: number;
  name: string;
  kind: StepKind;
  /** The template or the segment. */
  target: string;
  channel: string;
  address: string;
  duration: string;
  script: string;
  condition: Condition;
  /** The step's own WHEN. */
  guard: Condition;
  /** As written after WITH. */
  options: string;
  branches: Branch[];
}

let lastId = 0;

export function createStep(kind: StepKind, name: string): Step {
  const branches = ["if", "split", "parallel"].includes(kind) ? [{ share: "50", steps: [] }, { share: "50", steps: [] }] : [];
  const condition: Condition = { ...NO_CONDITION, kind: "attribute" };
  const duration = kind === "wait" ? "1 day" : kind === "until" ? "7 days" : "";
  return { id: ++lastId, name, kind, target: "", channel: "", address: "", duration, script: "", condition, guard: NO_CONDITION, options: "", branches };
}

export function flattenSteps(steps: Step[]): Step[] {
  return steps.flatMap((step) => [step, ...step.branches.flatMap((branch) => flattenSteps(branch.steps))]);
}

/** Splits at the last occurrence, as the expression before it may contain the word too. */
function cut(sql: string, word: string, next = " "): [string, string] {
  const parts = splitOutside(sql, (text, rest) => text === word && rest.startsWith(next));
  return parts.length < 2 ? [sql, ""] : [parts.slice(0, -1).join(` ${word} `), parts.at(-1)!];
}

function readAction(sql: string): [StepKind, Partial<Step>] {
  const [keywords = ""] = /^(SEND TEMPLATE|WAIT UNTIL|ADD TO SEGMENT|REMOVE FROM SEGMENT|\w+)/.exec(sql) ?? [];
  const rest = sql.slice(keywords.length).trim();
  const readBranch = (list: string, share = ""): Branch => ({ share, steps: readSteps(list) });
  switch (keywords) {
    case "SEND TEMPLATE": {
      const [target, route] = cut(rest, "VIA");
      const [channel, ...address] = splitOutside(route, (text) => text === "TO");
      return ["send", { target, channel, address: address.join(" TO ") }];
    }
    case "WAIT UNTIL": {
      const [condition, limit] = cut(rest, "FOR", " '");
      return ["until", { condition: readCondition(condition), duration: unquote(limit) }];
    }
    case "IF": {
      const [head, otherwise] = cut(rest, "ELSE");
      const [condition, then] = cut(head, "THEN");
      return ["if", { condition: readCondition(condition), branches: [readBranch(then), readBranch(otherwise)] }];
    }
    case "SPLIT": return ["split", { branches: splitList(rest.slice(1, -1)).map((arm) => readBranch(arm.slice(arm.indexOf("(")), arm.split(" ")[0])) }];
    case "PARALLEL": return ["parallel", { branches: splitList(rest.slice(1, -1)).map((list) => readBranch(list)) }];
    case "WAIT": return ["wait", { duration: unquote(rest) }];
    case "RUN": return ["run", { script: unquote(rest).trim() }];
    case "ADD TO SEGMENT": return ["add", { target: rest }];
    case "REMOVE FROM SEGMENT": return ["remove", { target: rest }];
    default: return ["exit", {}];
  }
}

/** Reads a list in parentheses, as the server prints it. */
export function readSteps(list: string): Step[] {
  return splitList(list.slice(1, -1)).map((sql) => {
    const [, name, rest] = /^STEP ("(?:[^"]|"")+"|\S+) ([^]*)$/.exec(sql)!;
    const [guarded, options] = cut(rest, "WITH", " (");
    const [action, guard] = cut(guarded, "WHEN");
    const [kind, fields] = readAction(action);
    return { ...createStep(kind, unquote(name)), ...fields, guard: readCondition(guard), options };
  });
}

export function sumShares({ branches }: Step): number {
  return Number(branches.reduce((sum, { share }) => sum + Number(share), 0).toFixed(6));
}

export function isComplete(step: Step): boolean {
  const { kind, target, channel, duration, script, condition } = step;
  const needs: Partial<Record<StepKind, unknown>> = {
    send: target && channel, wait: duration, until: writeCondition(condition), if: writeCondition(condition), run: script.trim(),
    add: target, remove: target, split: sumShares(step) === 100,
  };
  return step.name !== "" && !isIncomplete(step.guard) && Boolean(needs[kind] ?? true);
}

function writeAction({ kind, target, channel, address, duration, script, condition, branches }: Step, depth: number): string {
  const lists = branches.map(({ steps }) => writeSteps(steps, depth + 1));
  switch (kind) {
    case "send": return `SEND TEMPLATE ${target} VIA ${channel}${address.trim() && ` TO ${closeExpression(address)}`}`;
    case "wait": return `WAIT ${quoteLiteral(duration)}`;
    case "until": return `WAIT UNTIL ${writeCondition(condition)}${duration && ` FOR ${quoteLiteral(duration)}`}`;
    case "if": return `IF ${writeCondition(condition)} THEN ${lists[0]}${branches[1].steps.length > 0 ? ` ELSE ${lists[1]}` : ""}`;
    case "split": return `SPLIT (${lists.map((list, n) => `${branches[n].share || 0} ${list}`).join(", ")})`;
    case "parallel": return `PARALLEL (${lists.join(", ")})`;
    case "add": return `ADD TO SEGMENT ${target}`;
    case "remove": return `REMOVE FROM SEGMENT ${target}`;
    case "run": return `RUN ${quoteBody(` ${closeExpression(script)} `)}`;
    case "exit": return "EXIT";
  }
}

export function writeSteps(steps: Step[], depth = 1): string {
  const lines = steps.map((step) => {
    const parts = [`STEP ${quoteIdentifier(step.name)}`, writeAction(step, depth), writeClause("WHEN", writeCondition(step.guard)), writeClause("WITH", step.options)];
    return `\n${"  ".repeat(depth)}${parts.filter(Boolean).join(" ")}`;
  });
  return `(${lines.join(",")})`;
}

export function describeStep({ kind, target, channel, duration, condition }: Step): string {
  switch (kind) {
    case "send": return t.sendVia(displayWrittenName(target), displayWrittenName(channel));
    case "wait": return t.waitDuration(describeDuration(duration));
    case "until": return t.waitUntil(describeCondition(condition));
    case "if": return t.ifCondition(describeCondition(condition));
    case "add": return t.addTo(displayWrittenName(target));
    case "remove": return t.removeFrom(displayWrittenName(target));
    default: return t.kinds[kind];
  }
}

/** A, B, C and so on. */
export function nameVariant(index: number): string {
  return index < 26 ? String.fromCharCode(65 + index) : String(index + 1);
}

export function describeBranch({ kind, branches }: Step, index: number): string {
  if (kind === "if") return index === 0 ? t.yes : t.no;
  return kind === "split" ? `${t.variant(nameVariant(index))} · ${branches[index].share}%` : t.branch(index + 1);
}
