// Saves a question as a named chart, and hands it on to a dashboard's editor.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, quoteName } from "../../api/quote.ts";
import { PrintedDefinition, writeClause } from "../../automation/definition.ts";
import { common } from "../../i18n/index.ts";
import { findObject } from "../../object/catalog.ts";
import { cutName } from "../../object/columns.ts";
import { buildHref, changeHref, navigate } from "../../router.ts";
import { NameField, Notice, SelectField, StatementDialog, proposeName, showToast } from "../../ui/index.ts";
import { proposeTitle } from "./drawing.ts";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import { readSavedQuestion, writeChartQuery } from "./saved.ts";

const DASHBOARDS = "SELECT schema_name AS schema, name, title FROM sys.dashboards WHERE pg_has_role(owner, 'USAGE') ORDER BY 1, 2";

interface SaveDialogProps {
  plan: Plan;
  /** The chart that the question came from. Saving under its name replaces it. */
  chart?: QualifiedName;
  onClose: () => void;
}

export function SaveDialog({ plan, chart, onClose }: SaveDialogProps): JSX.Element {
  const [name, setName] = useState(chart ?? proposeName(cutName(plan.question.title || proposeTitle(plan), 63)));
  const [dashboard, setDashboard] = useState("");
  const dashboards = useQuery<QualifiedName & { title: string | null }>(DASHBOARDS).data?.rows ?? [];
  const saved = useLoad(chart ? (signal) => findObject("chart", chart, signal) : null, [chart], { ignoresWrites: true });
  const old = saved.data && formatName(name) === formatName(saved.data) ? saved.data.definition : undefined;
  const head = [`CREATE ${old ? "OR REPLACE " : ""}CHART ${quoteName(name)}`, old && writeClause("WITH", new PrintedDefinition(old).find("WITH"))];
  const finish = (): void => {
    showToast(t.saved(displayName(name)));
    navigate(changeHref({ chart: formatName(name) }), { replace: true });
    if (dashboard) navigate(buildHref(["dashboards", dashboard, dashboard === "new" ? "" : "edit"], { add: formatName(name) }));
  };
  return (
    <StatementDialog title={t.saveTitle} submitLabel={common.save} disabled={saved.isLoading} onDone={finish} onClose={onClose}
      statement={name.name.trim() ? `${head.filter(Boolean).join(" ")}\nAS ${writeChartQuery(plan)}` : null}>
      <NameField value={name} onChange={setName} />
      {old && (readSavedQuestion(old) ? <p class="muted">{t.replaces}</p> : <Notice tone="warning">{t.replacesEdited}</Notice>)}
      <SelectField label={t.addToDashboard} value={dashboard} onChange={setDashboard}
        options={[["", common.no], ["new", t.newDashboard], ...dashboards.map((each) => [formatName(each), each.title || displayName(each)] as const)]} />
    </StatementDialog>
  );
}
