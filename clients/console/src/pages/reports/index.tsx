// /console/reports, and below it {name}, new and edit/{name}.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, parseName, quoteName } from "../../api/quote.ts";
import { SubscribeButton } from "../../automation/deliveries/Subscribe.tsx";
import { DefinitionLoader, buildEditHref } from "../../automation/Editor.tsx";
import { canCreate } from "../../automation/parts.tsx";
import { common } from "../../i18n/index.ts";
import { FolderBrowser } from "../../object/folders.tsx";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { type PageProps, buildObjectHref } from "../../registry.ts";
import { type Route, buildHref } from "../../router.ts";
import { Button, DataTable, EmptyState, Loaded, PageLayout } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { Preview } from "./Preview.tsx";
import { REPORTS, type Report, isComplete, labelParameter, readArguments } from "./report.ts";
import { ReportForm } from "./ReportForm.tsx";
import "./reports.css";
import { Runs } from "./Runs.tsx";
import { ScheduleDialog } from "./ScheduleDialog.tsx";

export default function Reports({ route }: PageProps): JSX.Element {
  if (route.path.length === 0) return <ReportList />;
  if (route.path[0] === "new") return <ReportForm />;
  const name = parseName(route.path.at(-1)!);
  if (route.path[0] === "edit") {
    return (
      <DefinitionLoader key={quoteName(name)} kind="report" name={name}>
        {(printed, { searchPath }) => <ReportForm existing={[name, printed]} searchPath={searchPath} />}
      </DefinitionLoader>
    );
  }
  return <ReportPage key={quoteName(name)} name={name} route={route} />;
}

function ReportList(): JSX.Element {
  const state = useQuery<Report>(`${REPORTS} ORDER BY title, 2, 3`);
  return (
    <PageLayout title={common.pages.reports} description={t.description}
      actions={canCreate() && <Button variant="primary" icon="plus" href={buildHref(["reports", "new"])}>{t.newReport}</Button>}>
      <Loaded state={state}>
        {({ rows }) => (
          <FolderBrowser items={rows}>
            {(reports) => (
              <DataTable label={common.pages.reports} rows={reports} empty={<EmptyState icon="reports" title={t.none} text={t.noneText} />}
                columns={[
                  { title: t.title, render: (report) => <a href={buildObjectHref("report", report)}>{report.title}</a> },
                  { title: common.name, render: displayName },
                  { title: t.parameters, isOptional: true, render: (report) => report.parameters.map(labelParameter).join(", ") },
                  { title: common.owner, isOptional: true, render: (report) => report.owner },
                  { title: common.comment, isOptional: true, render: (report) => report.comment },
                ]} />
            )}
          </FolderBrowser>
        )}
      </Loaded>
    </PageLayout>
  );
}

function ReportPage({ name, route }: { name: QualifiedName; route: Route }): JSX.Element {
  const state = useQuery<Report>(`${REPORTS} WHERE schema_name = $1 AND name = $2`, [name.schema, name.name]);
  const [isScheduling, setScheduling] = useState(false);
  const report = state.data?.rows[0];
  const values = report ? readArguments(report, route) : {};
  const maySchedule = report && canCreate();
  return (
    <>
      <ObjectPage page="reports" kind="report" name={name} title={report?.title}
        actions={report && (
          <>
            {isComplete(report, values) && <SubscribeButton kind="report" name={name} filters={String(new URLSearchParams(values))} />}
            {maySchedule && <Button icon="schedules" disabled={!isComplete(report, values)} onClick={() => setScheduling(true)}>{t.schedule}</Button>}
            {report.isOwner && <Button icon="edit" href={buildEditHref("reports", name)}>{common.edit}</Button>}
          </>
        )}
        overview={() => <Loaded state={state}>{() => report && <Preview report={report} values={values} />}</Loaded>}
        tabs={[{ id: "runs", label: t.runs, render: () => report && <Runs report={report} /> }]} />
      {isScheduling && report && <ScheduleDialog report={report} values={values} onClose={() => setScheduling(false)} />}
    </>
  );
}
