// Guesses which fields of a table of events say who did what.

import type { Question } from "./question.ts";
import { type Field, type Source, listGroupFields } from "./source.ts";

/** The surest pattern comes first. */
const PEOPLE = [/(user|customer|person|member|visitor|account|client|distinct).?id$|^uid$|(用户|客户|会员).?(id|编号)/i, /user|customer|person|member|visitor|mail|用户|客户|会员/i, /.id$/i];
const EVENTS = [/event.?(name|type)?$|事件/i, /action|kind|行为|动作/i, /type|status|page|name|类型|状态/i];

function guessField(fields: Field[], patterns: RegExp[]): Field | undefined {
  return patterns.flatMap((pattern) => fields.filter(({ id }) => pattern.test(id)))[0] ?? fields[0];
}

export function guessPerson(source: Source): Field | undefined {
  return guessField(listGroupFields(source), PEOPLE);
}

/** Their values are listed, so personal ones are left out. */
export function listEventFields(source: Source): Field[] {
  return listGroupFields(source).filter(({ isPersonal }) => !isPersonal);
}

/** Null if people cannot be followed in this source. Metrics have no rows to follow them by. */
export function guessEventColumns(source: Source): Pick<Question, "person" | "event" | "time"> | null {
  const [person, time] = [guessPerson(source), source.fields.find(({ kind }) => kind === "time")];
  const others = listEventFields(source).filter((field) => field !== person);
  const event = guessField(others.filter(({ kind }) => kind !== "number"), EVENTS) ?? others[0] ?? person;
  return person && event && time && !source.isMetrics ? { person: person.id, event: event.id, time: time.id } : null;
}
