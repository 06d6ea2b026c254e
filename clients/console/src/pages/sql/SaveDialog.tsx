// Turns a query into a chart, view, alert or segment.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { displayName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import type { Column } from "../../api/sql.ts";
import { buildObjectHref, findPage } from "../../registry.ts";
import { navigate } from "../../router.ts";
import { common } from "../../i18n/index.ts";
import { NameField, SelectField, StatementDialog, TextField, proposeName, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";

export type SavedKind = keyof typeof t.saveTitles;

export interface SaveDialogProps {
  kind: SavedKind;
  sql: string;
  columns: Column[];
  onClose: () => void;
}

export function SaveDialog({ kind, sql, columns, onClose }: SaveDialogProps): JSX.Element {
  const [name, setName] = useState(proposeName());
  const [every, setEvery] = useState(kind === "alert" ? "5 minutes" : "1 hour");
  const [key, setKey] = useState(kind === "segment" ? (columns[0]?.name ?? "") : "");
  const [condition, setCondition] = useState("");
  const [severity, setSeverity] = useState("WARNING");
  const trigger = `EVERY ${quoteLiteral(every)}`;
  const clauses = {
    chart: [],
    view: [],
    alert: [trigger, key && `KEYED BY (${quoteIdentifier(key)})`, `SEVERITY ${severity}`, condition.trim() && `WHEN ${condition.trim()}`],
    segment: [`KEY (${quoteIdentifier(key)})`, `REFRESH ${trigger}`],
  }[kind];
  const statement = [`CREATE ${kind.toUpperCase()} ${quoteName(name)}`, ...clauses].filter(Boolean).join(" ") + ` AS\n${sql}`;
  const finish = (): void => {
    showToast(t.saved(displayName(name)));
    if (findPage(kind)) navigate(buildObjectHref(kind, name));
  };
  const names = columns.map((column) => column.name);
  return (
    <StatementDialog title={t.saveTitles[kind]} submitLabel={common.create} statement={name.name ? statement : null} onClose={onClose} onDone={finish}>
      <NameField value={name} onChange={setName} />
      {clauses.length > 0 && (
        <div class="field-row">
          <SelectField label={t.key} value={key} onChange={setKey} options={kind === "alert" ? [["", t.noKey], ...names] : names} />
          <SelectField label={t.every} value={every} onChange={setEvery} options={Object.entries(t.intervals)} />
        </div>
      )}
      {kind === "alert" && (
        <div class="field-row">
          <TextField label={t.condition} hint={t.conditionHint} value={condition} onChange={setCondition} />
          <SelectField label={t.severity} value={severity} onChange={setSeverity} options={Object.entries(t.severities)} />
        </div>
      )}
    </StatementDialog>
  );
}
