import type { JSX } from "preact";
import { displayName } from "../../api/quote.ts";
import { writeName } from "../../automation/definition.ts";
import { bindDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { type Choice, ChoiceField } from "../../automation/pickers.tsx";
import { isNumericType } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { type FieldProps, SelectField, TextField } from "../../ui/index.ts";
import { type EntityColumn, useEventColumns } from "./columns.ts";
import { type Comparison, type Condition, NO_COMPARISON, takesValue, writeCondition } from "./condition.ts";
import { t } from "./messages.ts";

type Props<T> = FieldProps<T> & { columns: EntityColumn[] };

function listChoices(columns: EntityColumn[]): Choice[] {
  return columns.map(({ name, label }) => [name, label]);
}

function isTime({ type }: EntityColumn): boolean {
  return type.startsWith("timestamp") || type === "date";
}

function ComparisonFields({ label, required, columns, value, onChange }: Props<Comparison>): JSX.Element {
  const { bind } = bindDraft(value, (changes) => onChange({ ...value, ...changes }));
  const findType = (column: string): string => columns.find(({ name }) => name === column)?.type ?? "text";
  const type = findType(value.column);
  const choose = (column: string): void => onChange({ ...value, column, value: "", isBare: isNumericType(findType(column)) || findType(column) === "boolean" });
  return (
    <div class="campaigns-condition">
      <ChoiceField label={label} required={required} choices={listChoices(columns)} value={value.column} onChange={choose} />
      {value.column && <SelectField label={t.comparison} options={Object.entries(t.operators)} {...bind("operator")} />}
      {value.column && takesValue(value.operator) && (type === "boolean"
        ? <ChoiceField label={t.value} required choices={[["true", common.yes], ["false", common.no]]} {...bind("value")} />
        : <TextField label={t.value} required type={isNumericType(type) ? "number" : "text"} placeholder={/^(date|time)/.test(type) ? "2030-01-31" : undefined} {...bind("value")} />)}
    </div>
  );
}

function ActivityFields({ value, onChange }: Pick<Props<Condition>, "value" | "onChange">): JSX.Element {
  const { bind } = bindDraft(value, (changes) => onChange({ ...value, ...changes }));
  const all = useEventColumns();
  const listColumns = (table: string): EntityColumn[] => all.filter((column) => writeName(column.table) === table);
  const columns = listColumns(value.table);
  const choose = (table: string): void => {
    const found = listColumns(table);
    const key = found.find(({ name }) => /(customer|user|member|account|person)_?id$/i.test(name))?.name ?? "";
    onChange({ ...value, table, key, time: found.find(isTime)?.name ?? "", comparison: NO_COMPARISON });
  };
  return (
    <>
      <div class="campaigns-condition">
        <ChoiceField label={t.table} required value={value.table} onChange={choose} choices={[...new Map(all.map(({ table }) => [writeName(table), displayName(table)]))]} />
        {value.table && <ChoiceField label={t.keyColumn} required choices={listChoices(columns.filter((column) => !isTime(column)))} {...bind("key")} />}
        {value.table && <ChoiceField label={t.timeColumn} required choices={listChoices(columns.filter(isTime))} {...bind("time")} />}
      </div>
      {value.table && <ComparisonFields label={t.rowFilter} columns={columns} {...bind("comparison")} />}
    </>
  );
}

export function ConditionField({ label, required, columns, value, onChange }: Props<Condition>): JSX.Element {
  const { bind } = bindDraft(value, (changes) => onChange({ ...value, ...changes }));
  const choose = (kind: string): void => onChange({ ...value, kind: kind as Condition["kind"], sql: writeCondition(value), comparison: NO_COMPARISON });
  return (
    <>
      <SelectField label={label} value={value.kind as string} onChange={choose} options={[...(required ? [] : [["", words.none] as const]), ...Object.entries(t.conditionKinds)]} />
      {value.kind === "attribute" && <ComparisonFields label={t.attribute} required columns={columns} {...bind("comparison")} />}
      {value.kind === "activity" && <ActivityFields value={value} onChange={onChange} />}
      {value.kind === "sql" && <TextField label={t.sqlCondition} required placeholder="spent > 1000 AND city = 'Oslo'" {...bind("sql")} />}
    </>
  );
}
