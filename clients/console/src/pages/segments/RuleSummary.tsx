// A rule in words.

import type { JSX } from "preact";
import { describeOperator, parseInterval } from "../../comparison/controls.tsx";
import { terms } from "../../comparison/messages.ts";
import { type Comparison, type FieldKind, INTERVAL_OPERATORS } from "../../comparison/model.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { type FieldTable, type Fields, findField, findRelated, getLabel, getTableLabel, showSqlName } from "./catalog.ts";
import { type Behaviour, COLUMN_MEASURES, type Condition, type Group, hasComparison } from "./draft.ts";
import { t } from "./messages.ts";

function describeInterval(text: string): string {
  const parsed = parseInterval(text);
  return parsed ? `${parsed[0]} ${terms.units[parsed[1]](parsed[0])}` : text;
}

function ComparisonText({ kind, comparison: { op, values } }: { kind: FieldKind; comparison: Comparison }): JSX.Element {
  const describe = (value: string): string => {
    if (INTERVAL_OPERATORS.includes(op)) return describeInterval(value);
    return kind === "boolean" ? translateValue({ true: common.yes, false: common.no }, value) : value;
  };
  const texts = op === "between" ? [values.join(` ${terms.rangeTo} `)] : values.map(describe);
  return <><span>{describeOperator(kind, op)}</span>{texts.map((text) => <span class="comparison-chip">{text}</span>)}</>;
}

function BehaviourText({ fields, behaviour }: { fields?: Fields; behaviour: Behaviour }): JSX.Element {
  const { within, since, until, measure, filter } = behaviour;
  const table = fields && findRelated(fields, behaviour.table, behaviour.via);
  return (
    <>
      <div class="segments-words">
        <span>{behaviour.negated ? t.hasNot : t.has}</span>
        <strong>{table ? getTableLabel(fields, table) : showSqlName(behaviour.table)}</strong>
        {within && <><span>{t.periods.within}</span><span class="comparison-chip">{describeInterval(within)}</span></>}
        {since && <><span>{t.since}</span><span class="comparison-chip">{since}</span></>}
        {until && <><span>{t.until}</span><span class="comparison-chip">{until}</span></>}
        {measure !== "exists" && <span>{translateValue(t.measures, measure)}</span>}
        {COLUMN_MEASURES.includes(measure) && <strong>{getLabel(table, behaviour.of)}</strong>}
        {hasComparison(behaviour) && <ComparisonText kind="number" comparison={behaviour} />}
        {measure === "sequence" && <span class="comparison-chip">{describeInterval(behaviour.window)}</span>}
      </div>
      {filter.items.length > 0 && <GroupText table={table} title={t.where} group={filter} />}
      {measure === "sequence" && behaviour.steps.map((step, n) => <GroupText table={table} title={t.step(n + 1)} group={step} />)}
    </>
  );
}

interface Scope {
  fields?: Fields;
  table?: FieldTable;
}

function ConditionText({ condition, ...scope }: Scope & { condition: Condition }): JSX.Element {
  if (condition.type === "group") return <GroupText {...scope} group={condition} />;
  if (condition.type === "behaviour") return <BehaviourText fields={scope.fields} behaviour={condition} />;
  if (condition.type === "segment") {
    return <div class="segments-words"><span>{condition.negated ? t.isNotIn : t.isIn}</span><strong>{showSqlName(condition.segment)}</strong></div>;
  }
  const field = scope.table && findField(scope.table, condition.column);
  return (
    <div class="segments-words">
      {condition.negated && <span class="segments-title">{t.not}</span>}
      <strong>{field?.label ?? condition.column}</strong>
      <ComparisonText kind={field?.kind ?? "text"} comparison={condition} />
    </div>
  );
}

function GroupText({ group, title, ...scope }: Scope & { group: Group; title?: string }): JSX.Element {
  const heading = title && <span class="segments-title">{title}</span>;
  if (group.items.length === 1 && !group.negated) {
    const text = <ConditionText {...scope} condition={group.items[0]} />;
    return title ? <div class="segments-words">{heading}{text}</div> : text;
  }
  return (
    <div>
      <div class="segments-words muted">{heading}{t.modes[group.negated ? (`not_${group.mode}` as const) : group.mode]}</div>
      <ul class="segments-summary">{group.items.map((item) => <li key={item.id}><ConditionText {...scope} condition={item} /></li>)}</ul>
    </div>
  );
}

export function RuleSummary({ fields, rule }: { fields?: Fields; rule: Group }): JSX.Element {
  const isEverybody = rule.items.length === 0 && (rule.mode === "all") !== rule.negated;
  return isEverybody ? <p>{t.everybody}</p> : <div class="stack tight"><GroupText fields={fields} table={fields} group={rule} /></div>;
}
