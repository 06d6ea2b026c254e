// A campaign as the form holds it, and its definition.

import { quoteLiteral } from "../../api/quote.ts";
import { type Definition, type PrintedDefinition, splitList, splitOutside, unquote, writeClause } from "../../automation/definition.ts";
import { type Trigger, readTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { type Condition, isIncomplete, readCondition, writeCondition } from "./condition.ts";
import type { t } from "./messages.ts";
import { type Step, flattenSteps, isComplete, readSteps, writeSteps } from "./steps.ts";

export interface CampaignDraft {
  segment: string;
  entry: keyof typeof t.entries;
  trigger: Trigger;
  includesExisting: boolean;
  cancelsOnExit: boolean;
  reentry: string;
  reentryAfter: string;
  excluded: string[];
  stop: Condition;
  steps: Step[];
  goal: Condition;
  within: string;
  /** In percent. */
  holdout: string;
  consent: string;
  purpose: string;
  countsClicks: boolean;
  /** The form does not offer it, but a test of unsaved changes needs it. */
  footer: string;
  from: string;
  to: string;
  zone: string;
  cap: string;
  capPeriod: string;
  rate: string;
  ratePeriod: string;
  comment: string;
}

function shiftDecimal(value: string, factor: number): string {
  return Number(value) ? String(Number((Number(value) * factor).toPrecision(12))) : "";
}

export function readDraft(printed: PrintedDefinition): CampaignDraft {
  const { options } = printed;
  const [, segment = printed.find("FOR SEGMENT"), entry = segment ? "ALL" : "ENTER"] = /^(.*) (ENTER|EXIT)$/s.exec(printed.find("ON SEGMENT")) ?? [];
  const [, reentry = "NEVER", after = "30 days"] = /^(\w+)(?: '(.*)')?$/.exec(printed.find("REENTRY")) ?? [];
  const [goal = "", within = ""] = splitOutside(printed.find("GOAL"), (text, rest) => text === "WITHIN" && rest.startsWith(" '"));
  const [, from = "", to = "", zone = printed.timeZone] = /^'(.*?)' TO '(.*?)'(?: TIME ZONE '(.*)')?$/.exec(printed.find("SEND WINDOW")) ?? [];
  const [, cap = "", capPeriod = "7 days"] = /^(\d+) PER '(.*)'$/.exec(printed.find("CAP")) ?? [];
  const [, rate = "", ratePeriod = "1 minute"] = /^(\d+) PER '(.*)'$/.exec(printed.find("RATE LIMIT")) ?? [];
  return {
    segment, entry: entry as CampaignDraft["entry"], trigger: readTrigger(printed.trigger), reentry, reentryAfter: after,
    includesExisting: ["true", "on"].includes(options.include_existing), cancelsOnExit: options.on_exit === "cancel",
    excluded: splitList(printed.find("EXCLUDE SEGMENT")), stop: readCondition(printed.find("EXIT WHEN")), steps: readSteps(printed.command),
    goal: readCondition(goal), within: unquote(within) || "30 days", holdout: shiftDecimal(options.holdout, 100),
    consent: options.consent ?? "opt_in", purpose: options.purpose ?? "", from: from && from.padStart(5, "0"), to: to && to.padStart(5, "0"), zone,
    countsClicks: ["true", "on"].includes(options.count_clicks), footer: options.unsubscribe_footer ?? "",
    cap, capPeriod, rate, ratePeriod, comment: unquote(printed.find("COMMENT")),
  };
}

export function isDraftComplete(draft: CampaignDraft): boolean {
  const { segment, steps, entry, reentry } = draft;
  return [
    segment, steps.length > 0, flattenSteps(steps).every(isComplete), entry !== "ALL" || writeTrigger(draft.trigger),
    reentry !== "AFTER" || draft.reentryAfter, !isIncomplete(draft.goal), !isIncomplete(draft.stop), !draft.from === !draft.to,
    !draft.cap || draft.capPeriod, !draft.rate || draft.ratePeriod,
  ].every(Boolean);
}

export function define(draft: CampaignDraft): Definition {
  const { segment, entry, reentry, from, to, within } = draft;
  const goal = writeCondition(draft.goal);
  return {
    clauses: {
      entry: entry === "ALL" ? `FOR SEGMENT ${segment}` : `ON SEGMENT ${segment} ${entry}`,
      trigger: entry === "ALL" ? writeTrigger(draft.trigger) : "",
      REENTRY: reentry === "NEVER" ? "" : `REENTRY ${reentry}${reentry === "AFTER" ? ` ${quoteLiteral(draft.reentryAfter)}` : ""}`,
      "EXCLUDE SEGMENT": writeClause("EXCLUDE SEGMENT", draft.excluded.join(", ")),
      "EXIT WHEN": writeClause("EXIT WHEN", writeCondition(draft.stop)),
      "RATE LIMIT": draft.rate && `RATE LIMIT ${draft.rate} PER ${quoteLiteral(draft.ratePeriod)}`,
      CAP: draft.cap && `CAP ${draft.cap} PER ${quoteLiteral(draft.capPeriod)}`,
      "SEND WINDOW": from && `SEND WINDOW ${quoteLiteral(from)} TO ${quoteLiteral(to)} TIME ZONE ${quoteLiteral(draft.zone)}`,
      GOAL: goal && `GOAL ${goal}${within && ` WITHIN ${quoteLiteral(within)}`}`,
      COMMENT: draft.comment && `COMMENT ${quoteLiteral(draft.comment)}`,
    },
    options: {
      holdout: shiftDecimal(draft.holdout, 0.01),
      include_existing: entry === "ENTER" && draft.includesExisting ? "true" : "",
      on_exit: draft.cancelsOnExit ? "'cancel'" : "",
      consent: draft.consent === "opt_in" ? "" : quoteLiteral(draft.consent),
      purpose: draft.purpose && quoteLiteral(draft.purpose),
      count_clicks: draft.countsClicks ? "true" : "",
      unsubscribe_footer: draft.footer && quoteLiteral(draft.footer),
    },
    body: `DO ${writeSteps(draft.steps)}`,
  };
}
