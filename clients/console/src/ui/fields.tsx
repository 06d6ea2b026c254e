// Form controls, each with its label.

import type { ComponentChildren, JSX } from "preact";
import { useId } from "preact/hooks";
import { getCaller } from "../api/login.ts";
import type { QualifiedName } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { Icon } from "./Icon.tsx";

export interface FieldProps<T> {
  label: string;
  value: T;
  onChange: (value: T) => void;
  hint?: string;
  /** The label is only read by screen readers. */
  isLabelHidden?: boolean;
  required?: boolean;
  disabled?: boolean;
}

interface ControlAttributes {
  id: string;
  "aria-describedby"?: string;
  required?: boolean;
  disabled?: boolean;
}

type FrameProps = Omit<FieldProps<unknown>, "value" | "onChange"> & { children: (control: ControlAttributes) => ComponentChildren };

/** The label and hint around a control of your own. */
export function Field({ label, hint, isLabelHidden, required, disabled, children }: FrameProps): JSX.Element {
  const id = useId();
  return (
    <div class="field">
      <label for={id} class={isLabelHidden ? "visually-hidden" : undefined}>{label}</label>
      {children({ id, "aria-describedby": hint && `${id}-hint`, required, disabled })}
      {hint && <p class="field-hint" id={`${id}-hint`}>{hint}</p>}
    </div>
  );
}

export interface TextFieldProps extends FieldProps<string> {
  type?: "text" | "password" | "number" | "date" | "time" | "datetime-local" | "email" | "url";
  placeholder?: string;
  autocomplete?: string;
  suggestions?: string[];
}

export function TextField({ value, onChange, type = "text", placeholder, autocomplete = "off", suggestions, ...field }: TextFieldProps): JSX.Element {
  return (
    <Field {...field}>
      {(control) => (
        <>
          <input {...control} type={type as "text"} value={value} placeholder={placeholder} autocomplete={autocomplete} autocapitalize="off"
            spellcheck={false} step={type === "number" ? "any" : undefined} list={suggestions && `${control.id}-list`}
            onInput={(event) => onChange(event.currentTarget.value)} />
          {suggestions && <datalist id={`${control.id}-list`}>{suggestions.map((text) => <option key={text} value={text} />)}</datalist>}
        </>
      )}
    </Field>
  );
}

export interface TextAreaFieldProps extends FieldProps<string> {
  rows?: number;
  placeholder?: string;
  /** Uses the font of code. */
  isCode?: boolean;
}

export function TextAreaField({ value, onChange, rows = 4, placeholder, isCode, ...field }: TextAreaFieldProps): JSX.Element {
  return (
    <Field {...field}>
      {(control) => (
        <textarea {...control} class={isCode ? "mono" : undefined} rows={rows} value={value} placeholder={placeholder}
          spellcheck={!isCode} onInput={(event) => onChange(event.currentTarget.value)} />
      )}
    </Field>
  );
}

export interface SelectFieldProps<T extends string> extends FieldProps<T> {
  /** Values, or pairs of a value and its label. */
  options: readonly (T | readonly [T, string])[];
}

export function SelectField<T extends string>({ value, onChange, options, ...field }: SelectFieldProps<T>): JSX.Element {
  const pairs = options.map((option) => (typeof option === "string" ? [option, option] : option));
  return (
    <Field {...field}>
      {(control) => (
        <select {...control} value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
          {pairs.map(([key, label]) => <option key={key} value={key}>{label}</option>)}
        </select>
      )}
    </Field>
  );
}

export function CheckboxField({ label, value, onChange, disabled }: FieldProps<boolean>): JSX.Element {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={value} disabled={disabled} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

export function SearchField({ label, value, onChange }: FieldProps<string>): JSX.Element {
  return (
    <div class="search-field">
      <Icon name="search" />
      <input type="search" aria-label={label} placeholder={label} value={value} onInput={(event) => onChange(event.currentTarget.value)} />
    </div>
  );
}

/** The initial value of a `NameField`. */
export function proposeName(name = ""): QualifiedName {
  const schemas = getCaller().writableSchemas;
  return { schema: schemas.includes("public") ? "public" : (schemas[0] ?? "public"), name };
}

/** The schema and name of a new object. */
export function NameField({ value, onChange }: Pick<FieldProps<QualifiedName>, "value" | "onChange">): JSX.Element {
  const schemas = [...new Set([...getCaller().writableSchemas, value.schema])];
  return (
    <div class="field-row">
      <TextField label={common.name} required value={value.name} onChange={(name) => onChange({ ...value, name })} />
      {schemas.length > 1 && <SelectField label={common.schema} options={schemas} value={value.schema} onChange={(schema) => onChange({ ...value, schema })} />}
    </div>
  );
}
