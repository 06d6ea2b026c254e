// Durations are kept as SQL writes them, such as `5 minutes`.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { formatNumber } from "../i18n/format.ts";
import { Field, type FieldProps, TextField } from "../ui/index.ts";
import { words } from "./messages.ts";

type Unit = keyof typeof words.units;

function splitDuration(text: string): [string, Unit] | null {
  const match = /^([\d.]+) (second|minute|hour|day|week|month)s?$/.exec(text);
  return match && [match[1], match[2] as Unit];
}

const UNIT_SECONDS = { second: 1, minute: 60, hour: 3600, day: 86_400, week: 604_800, month: NaN };

/** 0 for an empty text, and NaN for a duration that is not a number of one fixed unit. */
export function countMilliseconds(text: string): number {
  const parts = splitDuration(text);
  return parts ? Number(parts[0]) * UNIT_SECONDS[parts[1]] * 1000 : text ? NaN : 0;
}

export function describeDuration(text: string): string {
  const parts = splitDuration(text);
  return parts ? formatNumber(parts[0], { style: "unit", unit: parts[1], unitDisplay: "long" }) : text;
}

interface DurationProps extends FieldProps<string> {
  defaultUnit?: Unit;
  /** Only a trigger counts in calendar months; other durations need a fixed length. */
  hasMonths?: boolean;
}

/** A number and a unit. The value is empty without a number. A duration such as `1 day 2 hours` is edited as text. */
export function DurationField({ value, onChange, defaultUnit = "minute", hasMonths, ...field }: DurationProps): JSX.Element {
  const [isText] = useState(value !== "" && !splitDuration(value));
  const [chosenUnit, setChosenUnit] = useState(defaultUnit);
  if (isText) return <TextField {...field} value={value} onChange={onChange} />;
  const [amount, unit] = splitDuration(value) ?? ["", chosenUnit];
  const change = (newAmount: string, newUnit: Unit): void => {
    setChosenUnit(newUnit);
    onChange(/^[\d.]+$/.test(newAmount) ? `${newAmount} ${newUnit}${newAmount === "1" ? "" : "s"}` : "");
  };
  return (
    <Field {...field}>
      {(control) => (
        <div class="auto-pair">
          <input {...control} type="number" min={0} step="any" value={amount} onInput={(event) => change(event.currentTarget.value, unit)} />
          <select aria-label={words.unitOf(field.label)} value={unit} onChange={(event) => change(amount, event.currentTarget.value as Unit)}>
            {Object.entries(words.units).filter(([key]) => key !== "month" || hasMonths || key === unit).map(([key, label]) => <option key={key} value={key}>{label}</option>)}
          </select>
        </div>
      )}
    </Field>
  );
}
