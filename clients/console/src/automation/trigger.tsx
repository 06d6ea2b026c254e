// The trigger of an object: its form control, and its description in words.

import type { JSX } from "preact";
import { displayName, quoteLiteral } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { getLanguage, getTimeZone } from "../preferences.ts";
import { SelectField, TextField } from "../ui/index.ts";
import { readName, splitList } from "./definition.ts";
import { DurationField, describeDuration } from "./duration.tsx";
import { words } from "./messages.ts";
import { ObjectField } from "./pickers.tsx";

type Kind = keyof typeof words.triggerKinds;

export interface Trigger {
  kind: Kind;
  interval: string;
  time: string;
  weekday: string;
  day: string;
  cron: string;
  zone: string;
  parent: string;
  sql: string;
}

const CRON_WORDS: Record<string, string> = { "@daily": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *" };

export function readTrigger(sql: string): Trigger {
  const base: Trigger = { kind: "custom", interval: "1 hour", time: "08:00", weekday: "1", day: "1", cron: "", zone: getTimeZone(), parent: "", sql };
  const [, keyword, text, zone = base.zone] = /^(EVERY|CRON) '([^']*)'(?: TIME ZONE '([^']*)')?$/.exec(sql) ?? [];
  if (keyword === "EVERY") return { ...base, kind: "every", interval: text, zone };
  if (keyword === "CRON") {
    const [, minute, hour, day, weekday] = /^(\d+) (\d+) (\*|\d+) \* (\*|[0-6])$/.exec(CRON_WORDS[text] ?? text) ?? [];
    const cron = { ...base, cron: text, zone };
    if (!minute || (day !== "*" && weekday !== "*")) return { ...cron, kind: "cron" };
    const timed = { ...cron, time: `${hour.padStart(2, "0")}:${minute.padStart(2, "0")}` };
    return day !== "*" ? { ...timed, kind: "monthly", day } : weekday !== "*" ? { ...timed, kind: "weekly", weekday } : { ...timed, kind: "daily" };
  }
  const parents = splitList(/^AFTER (.*) ON SUCCESS$/s.exec(sql)?.[1] ?? "");
  if (parents.length === 1) return { ...base, kind: "after", parent: parents[0] };
  return { ...base, kind: sql === "ON CHANGE" ? "change" : sql === "MANUAL" || !sql ? "manual" : "custom" };
}

/** Empty while it is incomplete. */
export function writeTrigger({ kind, interval, time, weekday, day, cron, zone, parent, sql }: Trigger): string {
  const inZone = (keyword: string, text: string): string => text && `${keyword} ${quoteLiteral(text)} TIME ZONE ${quoteLiteral(zone)}`;
  const atTime = (days: string): string => time && inZone("CRON", `${time.split(":").reverse().map(Number).join(" ")} ${days}`);
  switch (kind) {
    case "every": return inZone("EVERY", interval);
    case "daily": return atTime("* * *");
    case "weekly": return atTime(`* * ${weekday}`);
    case "monthly": return atTime(`${day} * *`);
    case "cron": return inZone("CRON", cron.trim());
    case "after": return parent && `AFTER ${parent} ON SUCCESS`;
    case "change": return "ON CHANGE";
    case "manual": return "MANUAL";
    case "custom": return sql.trim();
  }
}

function nameWeekday(weekday: string): string {
  // 1 January 2023 was a Sunday.
  return new Date(2023, 0, 1 + Number(weekday)).toLocaleDateString(getLanguage(), { weekday: "long" });
}

export function describeTrigger(sql: string): string {
  const { kind, interval, time, weekday, day, cron, zone, parent } = readTrigger(sql);
  const suffix = zone === getTimeZone() ? "" : ` (${zone})`;
  switch (kind) {
    case "every": return words.every(describeDuration(interval));
    case "daily": return words.daily(time) + suffix;
    case "weekly": return words.weekly(nameWeekday(weekday), time) + suffix;
    case "monthly": return words.monthly(day, time) + suffix;
    case "cron": return `cron ${cron}${suffix}`;
    case "after": return words.after(displayName(readName(parent)));
    case "custom": return sql;
    default: return words.triggerKinds[kind];
  }
}

export interface TriggerFieldProps {
  value: Trigger;
  onChange: (value: Trigger) => void;
  /** The kinds of object that AFTER may name. */
  parentKinds?: string[];
  /** ON CHANGE without tables needs a query. */
  hasQuery?: boolean;
}

export function TriggerField({ value, onChange, parentKinds = ["schedule"], hasQuery }: TriggerFieldProps): JSX.Element {
  const bind = (key: keyof Trigger): { value: string; onChange: (text: string) => void } => (
    { value: value[key], onChange: (text) => onChange({ ...value, [key]: text }) }
  );
  const { kind } = value;
  const hasTime = kind === "daily" || kind === "weekly" || kind === "monthly";
  const chooseKind = (chosen: string): void => onChange({ ...value, kind: chosen as Kind, sql: writeTrigger(value) });
  return (
    <div class="field-row">
      <SelectField label={words.trigger} value={kind as string} onChange={chooseKind}
        options={Object.entries(words.triggerKinds).filter(([key]) => hasQuery || key !== "change")} />
      {kind === "every" && <DurationField label={words.interval} required hasMonths {...bind("interval")} />}
      {kind === "weekly" && <SelectField label={words.weekday} options={[..."1234560"].map((day) => [day, nameWeekday(day)] as const)} {...bind("weekday")} />}
      {kind === "monthly" && <SelectField label={words.dayOfMonth} options={Array.from({ length: 31 }, (_, n) => String(n + 1))} {...bind("day")} />}
      {hasTime && <TextField label={words.timeOfDay} type="time" required {...bind("time")} />}
      {kind === "cron" && <TextField label={words.cron} hint={words.cronHint} placeholder="30 2 * * MON-FRI" required {...bind("cron")} />}
      {(hasTime || kind === "cron") && <TextField label={common.timeZone} required suggestions={Intl.supportedValuesOf("timeZone")} {...bind("zone")} />}
      {kind === "after" && <ObjectField label={words.parent} kinds={parentKinds} required {...bind("parent")} />}
      {kind === "custom" && <TextField label={words.triggerSql} required {...bind("sql")} />}
    </div>
  );
}
