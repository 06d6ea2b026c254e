// A question beside its answer.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { displayName, parseName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { buildEditorHref, buildObjectHref } from "../../registry.ts";
import { changeHref, navigate, useQueryParam } from "../../router.ts";
import { Badge, Button, Card, ErrorBox, Menu, type MenuItem, PageLayout, SqlCode, Tabs, copyText, showToast } from "../../ui/index.ts";
import type { ViewProps } from "./Answer.tsx";
import { Controls } from "./Controls.tsx";
import { downloadAnswer } from "./export.ts";
import { t } from "./messages.ts";
import { Picture } from "./Picture.tsx";
import type { Plan } from "./plan.ts";
import { PointDialog } from "./PointDialog.tsx";
import { writeAnswer } from "./queries.ts";
import { formatQuestion } from "./question.ts";
import { SaveDialog } from "./SaveDialog.tsx";
import { Table } from "./Table.tsx";

const TYPING_DELAY_MS = 200;

function parsePoint(text: string, { keys }: Plan): (string | null)[] | null {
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
  const [isSaving, setSaving] = useState(false);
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
    <PageLayout title={displayName(plan.source)} parent="explore" isWide badges={plan.source.isMetrics && <Badge>{common.kinds.metrics}</Badge>}
      description={chart && <>{t.savedAs} <a href={buildObjectHref("chart", chart)}>{displayName(chart)}</a></>}
      actions={
        <>
          <Button icon="copy" label={t.copyLink} onClick={() => void copyText(location.href).then(() => showToast(common.copied))}><span class="optional">{t.copyLink}</span></Button>
          <Menu icon="download" isBusy={exporting.isBusy} items={downloads}>{common.download}</Menu>
          {canCreate && <Button variant="primary" icon="chart" onClick={() => setSaving(true)}>{t.saveTitle}</Button>}
        </>
      }>
      <ErrorBox error={exporting.error} />
      <div class="explore-workbench">
        <Controls plan={plan} onChange={view.onChange} />
        <Card>
          <Tabs tabs={[
            { id: "chart", label: common.chart, render: () => <Picture {...view} /> },
            { id: "table", label: t.marks.table, render: () => <Table {...view} /> },
            { id: "sql", label: common.sql, render: () => <><SqlCode sql={sql} /><div class="row"><Button icon="sql" href={buildEditorHref(`${sql};`)}>{common.openInEditor}</Button></div></> },
          ]} />
        </Card>
      </div>
      {point && <PointDialog plan={plan} point={point} onClose={() => setAt("")} />}
      {isSaving && <SaveDialog plan={plan} chart={chart} onClose={() => setSaving(false)} />}
    </PageLayout>
  );
}
