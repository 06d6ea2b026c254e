// Controls that choose objects. Their values are names as SQL writes them.

import { type JSX, createPortal } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks.ts";
import { type QualifiedName, displayName } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { Button, Field, type FieldProps, Icon, Notice, SelectField } from "../ui/index.ts";
import { ChannelDialog } from "./ChannelDialog.tsx";
import { readName, writeName } from "./definition.ts";
import { words } from "./messages.ts";

export type Choice = readonly [value: string, label: string];

/** The query returns `schema` and `name`. */
export function useNameChoices(sql: string, params: unknown[] = []): Choice[] {
  return useQuery<QualifiedName>(sql, params).data?.rows.map((row) => [writeName(row), displayName(row)]) ?? [];
}

export function useObjectChoices(...kinds: string[]): Choice[] {
  return useNameChoices("SELECT schema_name AS schema, name FROM sys.objects WHERE kind = ANY($1::text[]) ORDER BY 1, 2", [kinds]);
}

export function displayWrittenName(sql: string): string {
  return displayName(readName(sql));
}

/** A value that is not among the choices, such as an object that the role cannot see, stays selected. */
export function ChoiceField({ choices, ...field }: FieldProps<string> & { choices: Choice[] }): JSX.Element {
  const isListed = !field.value || choices.some(([value]) => value === field.value);
  const first: Choice = ["", field.required ? common.chooseOne : words.none];
  return <SelectField {...field} options={[first, ...choices, ...(isListed ? [] : [field.value])]} />;
}

export function ObjectField({ kinds, ...field }: FieldProps<string> & { kinds: string[] }): JSX.Element {
  return <ChoiceField {...field} choices={useObjectChoices(...kinds)} />;
}

export function Chip({ text, removeLabel, onRemove }: { text: string; removeLabel?: string; onRemove?: () => void }): JSX.Element {
  const label = removeLabel ?? words.removeItem(text);
  return <span class="auto-chip">{text}{onRemove && <button type="button" aria-label={label} title={label} onClick={onRemove}><Icon name="close" /></button>}</span>;
}

/** Several of the choices. */
export function ListField({ choices, value, onChange, ...field }: FieldProps<string[]> & { choices: Choice[] }): JSX.Element {
  const add = (select: HTMLSelectElement): void => {
    if (select.value) onChange([...value, select.value]);
    select.value = "";
  };
  return (
    <Field {...field}>
      {(control) => (
        <>
          <select {...control} onChange={(event) => add(event.currentTarget)}>
            <option value="">{words.add}</option>
            {choices.filter(([key]) => !value.includes(key)).map(([key, label]) => <option key={key} value={key}>{label}</option>)}
          </select>
          {value.length > 0 && (
            <div class="auto-chips">
              {value.map((item) => (
                <Chip key={item} text={choices.find(([key]) => key === item)?.[1] ?? item} onRemove={() => onChange(value.filter((other) => other !== item))} />
              ))}
            </div>
          )}
        </>
      )}
    </Field>
  );
}

/** The channels that an alert notifies. It warns while there is none. */
export function ChannelsField(field: Pick<FieldProps<string[]>, "value" | "onChange">): JSX.Element {
  const choices = useObjectChoices("channel");
  const [isCreating, setCreating] = useState(false);
  const dialog = <ChannelDialog onClose={() => setCreating(false)} onSaved={(name) => field.onChange([...field.value, writeName(name)])} />;
  return (
    <div class="stack tight">
      <ListField label={words.channels} choices={choices} {...field} />
      {field.value.length === 0 && <Notice tone="warning">{words.notifiesNobody}</Notice>}
      <div class="row"><Button isSmall icon="plus" onClick={() => setCreating(true)}>{words.createChannel}</Button></div>
      {/* Inside the surrounding form, submitting the dialog would submit that too. */}
      {isCreating && createPortal(dialog, document.body)}
    </div>
  );
}
