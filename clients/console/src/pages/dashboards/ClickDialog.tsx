// Edits the ON CLICK of a panel. A clause with several arguments or steps is edited as SQL.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { displayName, formatName, parseName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, Form, Notice, SelectField, SqlCode, TextAreaField, TextField } from "../../ui/index.ts";
import { type ChartInfo, IDENTIFIER, unquoteIdentifier, useDashboards } from "./catalog.ts";
import type { Draft } from "./draft.ts";
import { t } from "./messages.ts";

type Action = keyof typeof t.clickActions;

interface Click {
  action: Action;
  /** As `formatName` writes it. */
  target: string;
  parameter: string;
  source: string;
}

const SET_PATTERN = new RegExp(`^ON CLICK SET (${IDENTIFIER}) = (${IDENTIFIER})$`);
const TARGET_PATTERN = new RegExp(
  String.raw`^ON CLICK (REPLACE WITH|OPEN CHART|OPEN DASHBOARD) (${IDENTIFIER}\.${IDENTIFIER})(?: \((${IDENTIFIER}) => (${IDENTIFIER})\))?$`,
);

function parseClick(clause: string): Click {
  const [set, open] = [SET_PATTERN.exec(clause), TARGET_PATTERN.exec(clause)];
  if (set) return { action: "SET", target: "", parameter: unquoteIdentifier(set[1]), source: unquoteIdentifier(set[2]) };
  if (!open) return { action: clause ? "custom" : "none", target: "", parameter: "", source: "x" };
  const [, action, target, parameter = "", source = "x"] = open;
  return { action: action as Action, target: formatName(parseName(target)), parameter: unquoteIdentifier(parameter), source: unquoteIdentifier(source) };
}

/** Null while it is incomplete. */
function writeClick({ action, target, parameter, source }: Click): string | null {
  if (action === "none") return "";
  if (parameter && !source) return null;
  if (action === "SET") return parameter ? `ON CLICK SET ${quoteIdentifier(parameter)} = ${quoteIdentifier(source)}` : null;
  const argument = parameter && ` (${quoteIdentifier(parameter)} => ${quoteIdentifier(source)})`;
  return target ? `ON CLICK ${action} ${quoteName(parseName(target))}${argument}` : null;
}

/** Whether the clause does nothing but set this filter. */
export function setsOnly(clause: string, filter: string): boolean {
  const { action, parameter } = parseClick(clause);
  return action === "SET" && parameter === filter;
}

export function describeClick(clause: string): string {
  return t.clickActions[(/^ON CLICK (SET|REPLACE WITH|OPEN CHART|OPEN DASHBOARD)/.exec(clause)?.[1] as Action | undefined) ?? (clause ? "custom" : "none")];
}

interface ClickDialogProps {
  clause: string;
  draft: Draft;
  charts: ChartInfo[];
  onChange: (clause: string) => void;
  onClose: () => void;
}

export function ClickDialog({ clause, draft, charts, onChange, onClose }: ClickDialogProps): JSX.Element {
  const [click, setClick] = useState(() => parseClick(clause));
  const [text, setText] = useState(clause);
  const dashboards = useDashboards().data?.filter((other) => formatName(other) !== formatName(draft)) ?? [];
  const { action } = click;
  const hasTarget = action !== "none" && action !== "SET" && action !== "custom";
  const targets = action === "OPEN DASHBOARD" ? dashboards : charts;
  const listParameters = (target: string): string[] => targets.find((other) => formatName(other) === target)?.parameters.map(({ name }) => name) ?? [];
  const parameters = action === "SET" ? draft.parameters.map(({ name, label }) => [name, label || name] as const) : listParameters(click.target);
  const written = action === "custom" ? text.trim() : writeClick(click);
  const chooseAction = (chosen: Action): void => {
    setText(written ?? clause);
    setClick({ action: chosen, target: "", parameter: chosen === "SET" ? (draft.parameters[0]?.name ?? "") : "", source: click.source });
  };
  const submit = (): void => {
    if (written === null) return;
    onChange(written);
    onClose();
  };
  return (
    <Dialog title={t.onClick} onClose={onClose}>
      <Form onSubmit={submit}>
        <SelectField label={t.onClick} isLabelHidden value={action} options={Object.entries(t.clickActions) as [Action, string][]} onChange={chooseAction} />
        {action === "custom" && <TextAreaField label={t.clause} isCode value={text} onChange={setText} />}
        {hasTarget && (
          <SelectField label={t.target} value={click.target} options={[["", common.chooseOne], ...targets.map((target): [string, string] => [formatName(target), displayName(target)])]}
            onChange={(target) => setClick({ ...click, target, parameter: listParameters(target)[0] ?? "" })} />
        )}
        {action === "SET" && parameters.length === 0 && <Notice>{t.needsFilter}</Notice>}
        {(action === "SET" || hasTarget) && parameters.length > 0 && (
          <div class="field-row">
            <SelectField label={hasTarget ? t.parameter : t.filter} value={click.parameter} options={hasTarget ? [["", t.noParameter], ...parameters] : parameters}
              onChange={(parameter) => setClick({ ...click, parameter })} />
            <TextField label={t.source} hint={t.sourceHint} disabled={!click.parameter} suggestions={["x", "y", "color", "facet"]} value={click.source}
              onChange={(source) => setClick({ ...click, source })} />
          </div>
        )}
        {written && action !== "custom" && <SqlCode sql={written} />}
        <div class="form-actions">
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary" disabled={written === null}>{common.done}</Button>
        </div>
      </Form>
    </Dialog>
  );
}
