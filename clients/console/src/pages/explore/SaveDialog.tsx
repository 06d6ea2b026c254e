// Saves a question as a named chart, and adds it to a dashboard.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, parseName, quoteName } from "../../api/quote.ts";
import { PrintedDefinition, joinStatements, splitList, writeClause } from "../../automation/definition.ts";
import { common } from "../../i18n/index.ts";
import { type CatalogObject, findObject, writeSettings } from "../../object/catalog.ts";
import { cutName } from "../../object/columns.ts";
import { buildHref, changeHref, navigate } from "../../router.ts";
import { ErrorBox, NameField, Notice, SelectField, StatementDialog, proposeName, showToast } from "../../ui/index.ts";
import { proposeTitle } from "./drawing.ts";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import { readSavedQuestion, writeChartQuery } from "./saved.ts";

/** `isShown` says whether it has the chart $1.$2 already. */
const DASHBOARDS = `
SELECT schema_name AS schema, name, title, dashboard_id IN (SELECT dashboard_id FROM sys.dashboard_panels WHERE chart_schema = $1 AND chart = $2) AS "isShown"
FROM sys.dashboards WHERE pg_has_role(owner, 'USAGE') ORDER BY 1, 2`;

/** Replaces the dashboard by one that ends with a row for the chart, or whose first tab does. */
function writeAddition(dashboard: CatalogObject, chart: QualifiedName): string {
  const definition = dashboard.definition!;
  const [{ query: layout }, row] = [new PrintedDefinition(definition), `, ROW (${quoteName(chart)})`];
  const end = definition.lastIndexOf(layout) + (layout.startsWith("TAB") ? splitList(layout)[0].length - 1 : layout.length);
  return writeSettings(dashboard, "SET LOCAL") + definition.slice(0, end).replace("CREATE", "CREATE OR REPLACE") + row + definition.slice(end);
}

interface SaveDialogProps {
  plan: Plan;
  /** The chart that the question came from. Saving under its name replaces it. */
  chart?: QualifiedName;
  onClose: () => void;
}

export function SaveDialog({ plan, chart, onClose }: SaveDialogProps): JSX.Element {
  const [name, setName] = useState(chart ?? proposeName(cutName(plan.question.title || proposeTitle(plan), 63)));
  const [dashboard, setDashboard] = useState("");
  const dashboards = useQuery<QualifiedName & { title: string | null; isShown: boolean }>(DASHBOARDS, [name.schema, name.name]);
  const choices = dashboards.data?.rows ?? [];
  const isAdded = choices.some((each) => formatName(each) === dashboard && !each.isShown);
  const target = useLoad(isAdded ? (signal) => findObject("dashboard", parseName(dashboard), signal) : null, [dashboard, isAdded]);
  const addition = isAdded && target.data ? writeAddition(target.data, name) : "";
  const saved = useLoad(chart ? (signal) => findObject("chart", chart, signal) : null, [chart], { ignoresWrites: true });
  const old = saved.data && formatName(name) === formatName(saved.data) ? saved.data.definition : undefined;
  const head = [`CREATE ${old ? "OR REPLACE " : ""}CHART ${quoteName(name)}`, old && writeClause("WITH", new PrintedDefinition(old).find("WITH"))];
  const isWaiting = saved.isLoading || (dashboard !== "" && dashboards.isLoading) || (isAdded && (target.isLoading || !addition));
  const finish = (): void => {
    showToast(t.saved(displayName(name)));
    navigate(changeHref({ chart: formatName(name) }), { replace: true });
    if (dashboard) navigate(buildHref(["dashboards", dashboard], { add: dashboard === "new" ? formatName(name) : undefined }));
  };
  return (
    <StatementDialog title={t.saveTitle} submitLabel={common.save} disabled={isWaiting} onDone={finish} onClose={onClose}
      statement={name.name.trim() ? joinStatements([`${head.filter(Boolean).join(" ")}\nAS ${writeChartQuery(plan)}`, addition]) : null}>
      <NameField value={name} onChange={setName} />
      {old && (readSavedQuestion(old) ? <p class="muted">{t.replaces}</p> : <Notice tone="warning">{t.replacesEdited}</Notice>)}
      <SelectField label={t.addToDashboard} value={dashboard} onChange={setDashboard}
        options={[["", common.no], ["new", t.newDashboard], ...choices.map((each) => [formatName(each), each.title || displayName(each)] as const)]} />
      <ErrorBox error={target.error} onRetry={target.reload} />
    </StatementDialog>
  );
}
