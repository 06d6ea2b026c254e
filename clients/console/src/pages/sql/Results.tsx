// What the last run returned.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { formatDuration } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { useQueryParam } from "../../router.ts";
import { Button, ErrorBox, Menu, type MenuItem, Notice, SelectField, ServerNotices, TabList, copyText, showToast } from "../../ui/index.ts";
import { FORMATS, downloadRows, formatForClipboard } from "./export.ts";
import { Grid } from "./Grid.tsx";
import { t } from "./messages.ts";
import { SaveDialog, type SavedKind } from "./SaveDialog.tsx";
import type { EditorSession, Outcome } from "./session.ts";
import { hasChartClause, hasPlan, isQuery } from "./statements.ts";
import { ChartPane, PlanPane } from "./views.tsx";

function Messages({ outcome: { notices, error, columns, tag } }: { outcome: Outcome }): JSX.Element | null {
  if (columns && !error && notices.length === 0) return null;
  return (
    <div class={columns && !error ? "stack tight sql-pane sql-messages" : "stack tight sql-pane"} tabIndex={0}>
      <ServerNotices notices={notices} />
      <ErrorBox error={error} />
      {!columns && !error && <Notice tone="success"><code>{tag}</code></Notice>}
    </div>
  );
}

function summarize({ columns, rows, isCut, error, milliseconds }: Outcome): string {
  const count = columns && !error && (isCut ? t.firstRows(rows.length) : t.rowCount(rows.length));
  return [count, formatDuration(milliseconds)].filter(Boolean).join(" · ");
}

export function Results({ session, outcomes }: { session: EditorSession; outcomes: Outcome[] }): JSX.Element {
  const [index, setIndex] = useState(outcomes.length - 1);
  const outcome = outcomes[index];
  const { statement: { text }, columns, rows, error } = outcome;
  const isChart = hasChartClause(text);
  const [chosenView, setView] = useQueryParam("view", isChart ? "chart" : "table");
  const [chosenMark, setMark] = useQueryParam("mark", "auto");
  const [saved, setSaved] = useState<SavedKind>();
  const exporting = useAction();

  const isRead = !error && isQuery(text);
  const views = [
    { id: "table", label: columns && !error ? t.table : t.result },
    ...(isRead ? [{ id: "chart", label: common.chart }] : []),
    ...(!error && hasPlan(text) ? [{ id: "plan", label: t.plan }] : []),
  ];
  const view = views.some(({ id }) => id === chosenView) ? chosenView : "table";
  // It comes from the address, and goes into a statement.
  const mark = Object.hasOwn(t.marks, chosenMark) ? chosenMark : "auto";
  const chartSql = isChart || mark === "auto" ? text : `${text}\nVISUALISE DRAW ${mark}`;
  const canSave = isRead && getCaller().writableSchemas.length > 0;
  const saveItems = Object.entries(t.saveTitles).map(([kind, label]): MenuItem => ({ label, onSelect: () => setSaved(kind as SavedKind) }));
  // Another session would not see the changes of an open transaction.
  const formats = isRead && session.state.value.transaction === "idle" ? Object.entries(FORMATS) : [];
  const exportItems: MenuItem[] = [
    ...formats.map(([format, name]): MenuItem => (
      { label: t.downloadAs(name), icon: "download", onSelect: () => void exporting.run(() => downloadRows(session, text, format)) }
    )),
    { label: t.copyRows, icon: "copy", onSelect: () => void exporting.run(() => copyText(formatForClipboard(columns ?? [], rows)).then(() => showToast(common.copied))) },
  ];
  return (
    <>
      <div class="sql-result-bar">
        <TabList tabs={views} selected={view} onSelect={setView} />
        {outcomes.length > 1 && (
          <SelectField label={common.statement} isLabelHidden value={String(index)} onChange={(value) => setIndex(Number(value))}
            options={outcomes.map((each, n) => [String(n), t.statementNumber(n + 1, each.error?.code ?? each.tag ?? "SELECT")] as const)} />
        )}
        <p class="muted" role="status">{summarize(outcome)}</p>
        <div class="row">
          {view === "chart" && !isChart && <SelectField label={t.chartType} isLabelHidden value={mark} onChange={setMark} options={Object.entries(t.marks)} />}
          {view !== "chart" && columns && !error && <Menu isSmall icon="download" isBusy={exporting.isBusy} items={exportItems}>{common.download}</Menu>}
          {canSave && (view === "chart" || isChart
            ? <Button isSmall icon="chart" onClick={() => setSaved("chart")}>{t.saveTitles.chart}</Button>
            : <Menu isSmall icon="plus" items={saveItems}>{t.saveAs}</Menu>)}
        </div>
      </div>
      {exporting.error && <div class="sql-pane sql-messages"><ErrorBox error={exporting.error} /></div>}
      <div key={`${index} ${view}`} class="sql-result" role="tabpanel">
        {view === "table" && <><Messages outcome={outcome} />{columns && !error && <Grid columns={columns} rows={rows} />}</>}
        {view === "chart" && (
          <div class="stack tight sql-pane" tabIndex={0}><ServerNotices notices={outcome.notices} /><ChartPane session={session} outcome={outcome} mark={mark} /></div>
        )}
        {view === "plan" && <div class="sql-pane" tabIndex={0}><PlanPane session={session} sql={text} /></div>}
      </div>
      {saved && <SaveDialog session={session} kind={saved} sql={saved === "chart" ? chartSql : text} columns={columns ?? []} onClose={() => setSaved(undefined)} />}
    </>
  );
}
