// Turns a query into a chart, view, alert or segment.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../../api/hooks.ts";
import { displayName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import type { Column } from "../../api/sql.ts";
import { type ChartDraft, ChartFields, writeParameters } from "../../automation/chart.tsx";
import { closeExpression, joinStatements, writeClause } from "../../automation/definition.ts";
import { ChannelsField } from "../../automation/pickers.tsx";
import { writeSettings } from "../../object/catalog.ts";
import { buildObjectHref, findPage } from "../../registry.ts";
import { navigate } from "../../router.ts";
import { common } from "../../i18n/index.ts";
import { NameField, SelectField, StatementDialog, TextField, proposeName, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";
import type { EditorSession } from "./session.ts";

export type SavedKind = keyof typeof t.saveTitles;

export interface SaveDialogProps {
  session: EditorSession;
  kind: SavedKind;
  sql: string;
  columns: Column[];
  onClose: () => void;
}

const SETTINGS = `
SELECT current_setting('TimeZone'), CASE WHEN setting <> reset_val THEN current_schemas(false)::text[] END FROM pg_settings WHERE name = 'search_path'`;

/** What the tab has SET must hold for the saved query too, or it could return other rows. */
async function readSettings(session: EditorSession): Promise<string> {
  const [timeZone, searchPath] = (await session.inspect(SETTINGS)).rows[0] as [string, string[] | null];
  return writeSettings({ timeZone, searchPath: searchPath ?? undefined }, "SET LOCAL");
}

export function SaveDialog({ session, kind, sql, columns, onClose }: SaveDialogProps): JSX.Element {
  const [name, setName] = useState(proposeName());
  const [every, setEvery] = useState(kind === "alert" ? "5 minutes" : "1 hour");
  const [key, setKey] = useState(kind === "segment" ? (columns[0]?.name ?? "") : "");
  const [condition, setCondition] = useState("");
  const [severity, setSeverity] = useState("WARNING");
  const [channels, setChannels] = useState<string[]>([]);
  const [chart, setChart] = useState<ChartDraft>({ parameters: "", query: sql });
  const settings = useLoad(() => readSettings(session), [], { ignoresWrites: true });
  const trigger = `EVERY ${quoteLiteral(every)}`;
  const clauses = {
    chart: [writeParameters(chart)],
    view: [],
    alert: [trigger, key && `KEYED BY (${quoteIdentifier(key)})`, `SEVERITY ${severity}`, condition.trim() && `WHEN ${closeExpression(condition)}`,
      writeClause("NOTIFY", channels.join(", "))],
    segment: [`KEY (${quoteIdentifier(key)})`, `REFRESH ${trigger}`],
  }[kind];
  const create = [`CREATE ${kind.toUpperCase()} ${quoteName(name)}`, ...clauses].filter(Boolean).join(" ") + ` AS\n${kind === "chart" ? chart.query : sql}`;
  // The trigger would first fire at the next multiple of its interval.
  const statement = (settings.data ?? "") + joinStatements([create, kind === "alert" ? `EXECUTE ALERT ${quoteName(name)}` : ""]);
  const finish = (): void => {
    showToast(t.saved(displayName(name)));
    if (findPage(kind)) navigate(buildObjectHref(kind, name));
  };
  const names = columns.map((column) => column.name);
  return (
    <StatementDialog title={t.saveTitles[kind]} submitLabel={common.create} statement={name.name ? statement : null} disabled={settings.isLoading}
      onClose={onClose} onDone={finish}>
      <NameField value={name} onChange={setName} />
      {kind === "chart" && <ChartFields value={chart} onChange={setChart} showsQuery={chart.parameters !== "" || chart.query !== sql} />}
      {(kind === "alert" || kind === "segment") && (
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
      {kind === "alert" && <ChannelsField value={channels} onChange={setChannels} />}
    </StatementDialog>
  );
}
