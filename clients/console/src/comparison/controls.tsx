// The compact controls of a condition. They read as a sentence, so their labels are only for screen readers.

import type { JSX } from "preact";
import { useId, useRef, useState } from "preact/hooks";
import { useQuery } from "../api/hooks.ts";
import { common } from "../i18n/index.ts";
import { Icon, isComposing } from "../ui/index.ts";
import { terms } from "./messages.ts";
import { type Comparison, type FieldKind, INTERVAL_OPERATORS, LIST_OPERATORS } from "./model.ts";
import "./comparison.css";

interface ControlProps<T> {
  label: string;
  value: T;
  onChange: (value: T) => void;
}

/** A value that is not among the options is shown as it is, so that opening a rule never changes it. */
export function Choice({ label, value, options, onChange }: ControlProps<string> & { options: [string, string][] }): JSX.Element {
  return (
    <select aria-label={label} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      {options.every(([key]) => key !== value) && <option value={value} disabled>{value || common.chooseOne}</option>}
      {options.map(([key, text]) => <option key={key} value={key}>{text}</option>)}
    </select>
  );
}

function Input({ label, value, onChange, kind }: ControlProps<string> & { kind: FieldKind }): JSX.Element {
  const isDate = kind === "time" && /^(\d{4}-\d\d-\d\d)?$/.test(value);
  return (
    <input aria-label={label} class={`comparison-input-${kind}`} type={(isDate ? "date" : "text") as "text"} max={isDate ? "9999-12-31" : undefined}
      inputMode={kind === "number" ? "decimal" : undefined} placeholder={label} value={value} autocomplete="off"
      onInput={(event) => onChange(kind === "number" ? event.currentTarget.value.normalize("NFKC").trim() : event.currentTarget.value)} />
  );
}

export function DateRange({ value: [from, to], onChange }: Omit<ControlProps<string[]>, "label">): JSX.Element {
  return (
    <>
      <Input label={terms.from} kind="time" value={from} onChange={(text) => onChange([text, to])} />
      <span class="muted">{terms.rangeTo}</span>
      <Input label={terms.to} kind="time" value={to} onChange={(text) => onChange([from, text])} />
    </>
  );
}

type Unit = keyof typeof terms.units;

/** The amount and unit of an interval such as "30 days"; null for other forms. */
export function parseInterval(text: string): [string, Unit] | null {
  const match = /^(\d*) ?(minute|hour|day|week|month|year)s?$/.exec(text);
  return match && [match[1], match[2] as Unit];
}

export function IntervalInput({ label, value, onChange, isExact }: ControlProps<string> & { isExact?: boolean }): JSX.Element {
  const parsed = parseInterval(value);
  if (!parsed) return <Input label={label} kind="text" value={value} onChange={onChange} />;
  const [amount, unit] = parsed;
  const units: Unit[] = isExact ? ["minute", "hour", "day", "week"] : ["minute", "hour", "day", "week", "month", "year"];
  return (
    <span class="comparison-interval">
      <input aria-label={label} inputMode="numeric" maxLength={5} value={amount} autocomplete="off"
        onInput={(event) => onChange(`${event.currentTarget.value.normalize("NFKC").replace(/\D/g, "")} ${unit}s`)} />
      <Choice label={terms.unit} value={unit} options={units.map((key) => [key, terms.units[key](amount)])} onChange={(next) => onChange(`${amount} ${next}s`)} />
    </span>
  );
}

/** NULL and the empty text have the names that charts give them. */
export function describeValue(value: string | null): string {
  return value === null ? terms.nullValue : value || terms.emptyText;
}

/** A query for the values to suggest, as the array `found`. The typed text follows its parameters. */
export interface Source {
  sql: string;
  params: string[];
}

/** Several values as chips. Text becomes a value with Enter or when the focus leaves, and pasted lines become one value each. */
export function ValuePicker({ label, value: values, onChange, source }: ControlProps<string[]> & { source?: Source }): JSX.Element {
  const [id, input] = [useId(), useRef<HTMLInputElement>(null)];
  const [text, setText] = useState("");
  const [isOpen, setOpen] = useState(false);
  const [active, setActive] = useState(-1);
  const sql = source && isOpen ? source.sql : null;
  const found = useQuery<{ found: string[] }>(sql, [...(source?.params ?? []), text.trim()], { debounceMs: text ? 200 : 0 }).data?.rows[0].found ?? [];
  const matches = found.filter((value) => !values.includes(value) && value.toLowerCase().includes(text.trim().toLowerCase()));
  const options = isOpen ? matches : [];
  const add = (added: string[]): void => {
    if (added.length > 0) onChange([...new Set([...values, ...added])]);
    setText("");
    setActive(-1);
  };
  // The empty text is a value only when it is picked from the list.
  const addTyped = (lines: string[]): void => add(lines.map((line) => line.trim()).filter(Boolean));
  const handleKey = (event: KeyboardEvent): void => {
    if (isComposing(event)) return;
    if (event.key === "Enter" && active in options) add([options[active]]);
    else if (event.key === "Enter") addTyped([text]);
    else if (event.key === "Backspace" && !text) onChange(values.slice(0, -1));
    else if (event.key === "Escape" && options.length > 0) setOpen(false);
    else if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      const next = Math.max(-1, Math.min(options.length - 1, active + (event.key === "ArrowDown" ? 1 : -1)));
      setOpen(true);
      setActive(next);
      document.getElementById(`${id}-${next}`)?.scrollIntoView({ block: "nearest" });
    } else return;
    event.preventDefault();
  };
  const handlePaste = (event: ClipboardEvent): void => {
    const lines = (event.clipboardData?.getData("text") ?? "").split(/[\r\n\t]+/);
    if (lines.length < 2) return;
    event.preventDefault();
    addTyped(lines);
  };
  return (
    <div class="comparison-picker">
      <div class="comparison-chips" onClick={() => input.current!.focus()}>
        {values.map((value) => (
          <span key={value} class="comparison-chip">
            <span class="truncate">{describeValue(value)}</span>
            <button type="button" aria-label={terms.removeValue(describeValue(value))}
              onClick={(event) => { event.stopPropagation(); onChange(values.filter((other) => other !== value)); }}><Icon name="close" /></button>
          </span>
        ))}
        <input ref={input} role="combobox" aria-label={label} aria-expanded={options.length > 0} aria-controls={id} aria-autocomplete="list"
          aria-activedescendant={active in options ? `${id}-${active}` : undefined} autocomplete="off" autocapitalize="off" enterkeyhint="done"
          placeholder={values.length > 0 ? "" : source ? terms.chooseOrType : terms.typeValues} value={text}
          onInput={(event) => { setText(event.currentTarget.value); setActive(-1); setOpen(true); }}
          onFocus={() => setOpen(true)} onClick={() => setOpen(true)} onBlur={() => { addTyped([text]); setOpen(false); }}
          onKeyDown={handleKey} onPaste={handlePaste} />
      </div>
      <div id={id} class="comparison-options" role="listbox" aria-label={terms.suggestions} tabIndex={-1} hidden={options.length === 0}
        onMouseDown={(event) => event.preventDefault()}>
        {options.map((value, n) => (
          <div key={value} id={`${id}-${n}`} class="truncate" role="option" aria-selected={n === active} onClick={() => add([value])}>{describeValue(value)}</div>
        ))}
      </div>
    </div>
  );
}

const OPERATORS: Record<FieldKind, string[]> = {
  text: ["in", "not_in", "contains", "not_contains", "starts_with", "ends_with"],
  label: ["in", "not_in"],
  number: [">=", ">", "<=", "<", "=", "!=", "between", "in", "not_in"],
  boolean: ["=", "!="],
  time: ["within", "older_than", "within_next", "=", "!=", "<", "<=", ">", ">=", "between"],
  list: ["has_any", "has_all", "has_none"],
  other: [],
};

export function describeOperator(kind: FieldKind, op: string): string {
  const special: Record<string, string> = kind === "time" ? terms.timeOperators : kind === "number" ? terms.numberOperators : {};
  return special[op] ?? (terms.operators as Record<string, string>)[op] ?? op;
}

export function createComparison(kind: FieldKind): Comparison {
  return { op: OPERATORS[kind][0] ?? "is_set", values: kind === "time" ? ["30 days"] : kind === "boolean" ? ["true"] : [] };
}

export interface ComparisonProps extends Omit<ControlProps<Comparison>, "label"> {
  kind: FieldKind;
  source?: Source;
  /** For a count or sum, which always has a value. */
  isNeverNull?: boolean;
}

/** An operator and its values. */
export function ComparisonInput({ kind, source, isNeverNull, value: comparison, onChange }: ComparisonProps): JSX.Element {
  const { values } = comparison;
  // For these kinds, "is" with one value is a list of one.
  const asList: Record<string, string> = kind === "text" || kind === "label" ? { "=": "in", "!=": "not_in" } : {};
  const op = asList[comparison.op] ?? comparison.op;
  const setValues = (next: string[]): void => onChange({ op, values: next });
  const setOne = (text: string): void => setValues(text ? [text] : []);
  const setOperator = (next: string): void => {
    const [wasInterval, isInterval] = [op, next].map((name) => INTERVAL_OPERATORS.includes(name));
    const [wasList, isList] = [op, next].map((name) => LIST_OPERATORS.includes(name));
    const kept = wasList && isList ? values : values.filter(Boolean).slice(0, isList ? undefined : 1);
    onChange({ op: next, values: wasInterval === isInterval ? kept : isInterval ? ["30 days"] : [] });
  };
  const renderValues = (): JSX.Element | null => {
    const [first = "", second = ""] = values;
    if (op === "is_set" || op === "is_not_set") return null;
    if (LIST_OPERATORS.includes(op)) return <ValuePicker label={terms.value} value={values} source={source} onChange={setValues} />;
    if (INTERVAL_OPERATORS.includes(op)) return <IntervalInput label={terms.amount} value={first || " days"} onChange={setOne} />;
    if (kind === "boolean") return <Choice label={terms.value} value={first} options={[["true", common.yes], ["false", common.no]]} onChange={setOne} />;
    if (op !== "between") return <Input label={terms.value} kind={kind} value={first} onChange={setOne} />;
    if (kind === "time") return <DateRange value={[first, second]} onChange={setValues} />;
    return (
      <>
        <Input label={terms.from} kind={kind} value={first} onChange={(text) => setValues([text, second])} />
        <span class="muted">{terms.rangeTo}</span>
        <Input label={terms.to} kind={kind} value={second} onChange={(text) => setValues([first, text])} />
      </>
    );
  };
  const operators = [...OPERATORS[kind], ...(isNeverNull ? [] : ["is_set", "is_not_set"])];
  return (
    <>
      <Choice label={terms.operator} value={op} options={operators.map((name) => [name, describeOperator(kind, name)])} onChange={setOperator} />
      {renderValues()}
    </>
  );
}
