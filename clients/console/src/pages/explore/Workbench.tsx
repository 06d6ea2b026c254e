// A question beside its answer.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { displayName, parseName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { buildEditorHref, buildObjectHref } from "../../registry.ts";
import { changeHref, navigate, useQueryParam } from "../../router.ts";
import { Badge, Button, Card, ErrorBox, Menu, type MenuItem, PageLayout, Spinner, SqlCode, Tabs, copyText, showToast } from "../../ui/index.ts";
import { AlertDialog } from "./AlertDialog.tsx";
import type { ViewProps } from "./Answer.tsx";
import { Controls } from "./Controls.tsx";
import { downloadAnswer } from "./export.ts";
import { listAudiences } from "./journey.ts";
import { t } from "./messages.ts";
import { Picture } from "./Picture.tsx";
import type { Plan, Point } from "./plan.ts";
import { PointDialog } from "./PointDialog.tsx";
import { writeAnswer } from "./queries.ts";
import { formatQuestion } from "./question.ts";
import { SaveDialog } from "./SaveDialog.tsx";
import { SegmentDialog } from "./SegmentDialog.tsx";
import { Table, describePoint } from "./Table.tsx";

const TYPING_DELAY_MS = 200;

function parsePoint(text: string, { keys }: Plan): Point | null {
  try {
    const point: unknown[] = JSON.parse(text);
    return point.length === keys.length && point.every((value) => value === null || typeof value === "string") ? point : null;
  } catch {
    return null;
  }
}

export function Workbench({ plan }: { plan: Plan }): JSX.Element {
  const [[chartName], [at, setAt]] = [useQueryParam("chart"), useQueryParam("at")];
  const [debounceMs, setDebounce] = useState(0);
  const [dialog, setDialog] = useState<"save" | "alert">();
  const { source, journey } = plan;
  const exporting = useAction();
  const [chart, point] = [chartName ? parseName(chartName) : undefined, parsePoint(at, plan)];
  const canCreate = getCaller().writableSchemas.length > 0;
  const view: ViewProps = {
    plan,
    debounceMs,
    onChange: (changes, isTyped) => {
      setDebounce(isTyped ? TYPING_DELAY_MS : 0);
      const movesColumns = ["measures", "groups", "grain", "compares"].some((key) => key in changes);
      navigate(changeHref({ q: formatQuestion({ ...plan.question, ...changes }), page: null, ...(movesColumns && { sort: null }) }), { replace: true });
    },
    onOpen: (values) => setAt(JSON.stringify(values)),
  };
  const downloads: MenuItem[] = [
    { label: "Excel", onSelect: () => void exporting.run(() => downloadAnswer(plan, "xlsx")) },
    { label: "CSV", onSelect: () => void exporting.run(() => downloadAnswer(plan, "csv")) },
  ];
  const sql = writeAnswer(plan);
  return (
    <PageLayout title={displayName(source)} parent="explore" isWide badges={source.isMetrics && <Badge>{common.kinds.metrics}</Badge>}
      description={chart && <>{t.savedAs} <a href={buildObjectHref("chart", chart)}>{displayName(chart)}</a></>}
      actions={!journey?.isPending && (
        <>
          <Button icon="copy" label={t.copyLink} onClick={() => void copyText(location.href).then(() => showToast(common.copied))}><span class="optional">{t.copyLink}</span></Button>
          <Menu icon="download" isBusy={exporting.isBusy} items={downloads}>{common.download}</Menu>
          {canCreate && !journey && <Button icon="alerts" label={t.createAlert} onClick={() => setDialog("alert")}><span class="optional">{t.createAlert}</span></Button>}
          {canCreate && <Button variant="primary" icon="chart" onClick={() => setDialog("save")}>{t.saveTitle}</Button>}
        </>
      )}>
      <ErrorBox error={exporting.error} />
      <div class="explore-workbench">
        <Controls plan={plan} onChange={view.onChange} />
        <Card>
          {journey?.isPending ? <Spinner /> : <Tabs tabs={[
            { id: "chart", label: common.chart, render: () => <Picture {...view} /> },
            { id: "table", label: t.marks.table, render: () => <Table {...view} /> },
            { id: "sql", label: common.sql, render: () => <><SqlCode sql={sql} /><div class="row"><Button icon="sql" href={buildEditorHref(`${sql};`)}>{common.openInEditor}</Button></div></> },
          ]} />}
        </Card>
      </div>
      {point && !journey && <PointDialog plan={plan} point={point} onClose={() => setAt("")} />}
      {point && journey && !journey.isPending && (
        <SegmentDialog source={source} title={describePoint(plan, point)} person={journey.person} listAudiences={() => listAudiences(plan, point)} onClose={() => setAt("")} />
      )}
      {dialog === "save" && <SaveDialog plan={plan} chart={chart} onClose={() => setDialog(undefined)} />}
      {dialog === "alert" && <AlertDialog plan={plan} onClose={() => setDialog(undefined)} />}
    </PageLayout>
  );
}
