// Adds a column to a table, or changes the attributes of one.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { CheckboxField, SelectField, StatementDialog, TextField } from "../../ui/index.ts";
import { attributeWords as t } from "./messages.ts";

/** An absent text is empty. */
export interface Attribute {
  name: string;
  type: string;
  comment: string;
  display_name: string;
  pii: string;
  class: string;
  filterable: boolean;
}

const BLANK: Attribute = { name: "", type: "text", comment: "", display_name: "", pii: "", class: "internal", filterable: true };
const OPTIONS = ["display_name", "pii", "class", "filterable"] as const;

/** The statements run in one transaction, so a new column never exists without its class. */
function writeStatements(table: string, old: Attribute, next: Attribute): string {
  const column = quoteIdentifier(old.name || next.name.trim());
  const changed = OPTIONS.filter((key) => next[key] !== old[key]);
  const alter = (verb: string, items: string[]): string | false => items.length > 0 && `ALTER TABLE ${table} ALTER COLUMN ${column} ${verb} (${items.join(", ")})`;
  return [
    !old.name && `ALTER TABLE ${table} ADD COLUMN ${column} ${next.type}`,
    alter("SET", changed.filter((key) => next[key] !== "").map((key) => `${key} = ${quoteLiteral(next[key])}`)),
    alter("RESET", changed.filter((key) => next[key] === "")),
    next.comment !== old.comment && `COMMENT ON COLUMN ${table}.${column} IS ${quoteLiteral(next.comment || null)}`,
  ].filter(Boolean).join(";\n");
}

/** `table` is a name as SQL writes it. Without `column`, it adds one. */
export function AttributeDialog({ table, column, onClose }: { table: string; column?: Attribute; onClose: () => void }): JSX.Element {
  const [draft, setDraft] = useState(column ?? BLANK);
  const bind = <K extends keyof Attribute>(key: K) => ({ value: draft[key], onChange: (value: Attribute[K]) => setDraft({ ...draft, [key]: value }) });
  const effect = draft.class === "confidential" || draft.class === "secret" ? (draft.pii ? t.masked : t.refused)(`sl_read_${draft.class}`) : t.visible;
  return (
    <StatementDialog title={column ? t.editColumn(column.name) : t.newAttribute} submitLabel={column ? common.save : common.create} onClose={onClose}
      statement={(draft.name.trim() && writeStatements(table, column ?? BLANK, draft)) || null}>
      {!column && (
        <div class="field-row">
          <TextField label={common.name} required {...bind("name")} />
          <SelectField label={common.type} options={Object.entries(t.types)} {...bind("type")} />
        </div>
      )}
      <div class="field-row">
        <TextField label={t.displayName} {...bind("display_name")} />
        <TextField label={common.comment} {...bind("comment")} />
      </div>
      <div class="field-row">
        <SelectField label={t.personal} options={Object.entries(t.kinds)} {...bind("pii")} />
        <SelectField label={t.class} options={Object.entries(t.classes)} {...bind("class")} />
      </div>
      <p class="field-hint" role="status">{effect}</p>
      <CheckboxField label={t.filterable} {...bind("filterable")} />
    </StatementDialog>
  );
}
