// The options of a server or source: their fields, and the secrets that they need.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, quoteLiteral } from "../../api/quote.ts";
import { writeName } from "../../automation/definition.ts";
import { SelectField, TextField } from "../../ui/index.ts";
import type { Options } from "./catalog.ts";
import { t } from "./messages.ts";

export interface OptionSpec {
  key: keyof typeof t.options;
  required?: boolean;
  isSecret?: boolean;
  placeholder?: string;
  choices?: string[];
}

export interface WrittenOptions {
  /** Names and values in SQL of the options that are filled in. */
  pairs: [string, string][];
  /** The statements that create their secrets. */
  secrets: string[];
  /** The same statements without the values. */
  shownSecrets: string[];
}

/** Names each secret after the object. An existing secret is never replaced, because others may use it. */
export function useOptionWriter(owner: QualifiedName): (specs: OptionSpec[], values: Options) => WrittenOptions {
  const taken = useQuery<{ name: string }>("SELECT name FROM sys.secrets WHERE schema_name = $1", [owner.schema]).data?.rows.map((row) => row.name);
  const nameSecret = (key: string): string => {
    const base = `${[...owner.name].slice(0, 14).join("")}_${key}`;
    let name = base;
    for (let n = 2; taken?.includes(name); n++) name = `${base}_${n}`;
    return writeName({ schema: owner.schema, name });
  };
  return (specs, values) => {
    const filled = specs.filter(({ key }) => values[key]);
    const writeSecrets = (hides: boolean): string[] => filled.filter(({ isSecret }) => isSecret)
      .map(({ key }) => `CREATE SECRET ${nameSecret(key)} AS ${quoteLiteral(hides ? "********" : values[key])}`);
    return {
      pairs: filled.map(({ key, isSecret }) => [key, isSecret ? `SECRET ${nameSecret(key)}` : quoteLiteral(values[key])]),
      secrets: writeSecrets(false),
      shownSecrets: writeSecrets(true),
    };
  };
}

export function hasRequiredOptions(specs: OptionSpec[], values: Options): boolean {
  return specs.every(({ key, required }) => !required || values[key]);
}

export interface OptionFieldsProps {
  specs: OptionSpec[];
  value: Options;
  onChange: (value: Options) => void;
  secretHint?: string;
}

export function OptionFields({ specs, value, onChange, secretHint = t.secretHint }: OptionFieldsProps): JSX.Element {
  return (
    <div class="field-row">
      {specs.map(({ key, required, isSecret, placeholder, choices }) => {
        const field = { label: t.options[key], required, value: value[key] ?? "", onChange: (text: string) => onChange({ ...value, [key]: text }) };
        if (choices) return <SelectField key={key} {...field} options={[["", t.byDefault], ...choices]} />;
        if (isSecret) return <TextField key={key} {...field} type="password" autocomplete="new-password" hint={secretHint} />;
        return <TextField key={key} {...field} placeholder={placeholder} />;
      })}
    </div>
  );
}
