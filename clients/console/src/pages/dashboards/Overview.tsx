// The lists of dashboards and of named charts.

import type { JSX } from "preact";
import { getCaller } from "../../api/login.ts";
import { displayName, formatName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { type Filed, FolderBrowser } from "../../object/folders.tsx";
import { buildEditorHref, buildObjectHref } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Badge, Button, DataTable, EmptyState, Loaded, PageLayout, SearchField, Tabs } from "../../ui/index.ts";
import { type ChartInfo, type DashboardInfo, computeShares, useCharts, useDashboards } from "./catalog.ts";
import { t } from "./messages.ts";
import { ThemeButton } from "./ThemeDialog.tsx";

const CHART_EXAMPLE = "CREATE CHART squares AS\nSELECT n, n * n AS square FROM generate_series(1, 12) n VISUALISE DRAW bar;";
const SKETCHED_ROWS = 4;

function matches(search: string, ...texts: (string | null | undefined)[]): boolean {
  return texts.some((text) => text?.toLowerCase().includes(search.trim().toLowerCase()));
}

/** A search looks through all folders. */
function browse<T extends Filed>(items: T[], search: string, render: (items: T[]) => JSX.Element): JSX.Element {
  return search.trim() ? render(items) : <FolderBrowser items={items}>{render}</FolderBrowser>;
}

/** The arrangement of a dashboard, which costs no query of its charts. */
function Sketch({ dashboard }: { dashboard: DashboardInfo }): JSX.Element {
  return (
    <div class="dashboards-sketch" aria-hidden="true">
      {dashboard.rows.slice(0, SKETCHED_ROWS).map((row) => (
        <div style={{ flexGrow: row.height ?? 300 }}>{computeShares(row).map((share) => <i style={{ flexGrow: share * 12 }} />)}</div>
      ))}
    </div>
  );
}

function DashboardCard({ dashboard }: { dashboard: DashboardInfo }): JSX.Element {
  const count = dashboard.rows.flatMap(({ panels }) => panels).filter(({ chart }) => chart).length;
  return (
    <a class="card dashboards-card" href={buildObjectHref("dashboard", dashboard)}>
      <Sketch dashboard={dashboard} />
      <div class="dashboards-card-title">
        <strong class="truncate">{dashboard.title || displayName(dashboard)}</strong>
        {dashboard.refresh === "on change" && <Badge tone="success">{t.live}</Badge>}
      </div>
      <p class="muted truncate">{[dashboard.title && displayName(dashboard), t.countCharts(count)].filter(Boolean).join(" · ")}</p>
      {dashboard.comment && <p class="muted truncate" title={dashboard.comment}>{dashboard.comment}</p>}
    </a>
  );
}

function DashboardList({ search, canCreate }: { search: string; canCreate: boolean }): JSX.Element {
  const render = (dashboards: DashboardInfo[]): JSX.Element => {
    const found = dashboards.filter((dashboard) => matches(search, dashboard.title, displayName(dashboard), dashboard.comment, dashboard.folder));
    if (found.length > 0) return <div class="grid">{found.map((dashboard) => <DashboardCard key={formatName(dashboard)} dashboard={dashboard} />)}</div>;
    if (dashboards.length > 0) return <EmptyState icon="search" title={common.noMatches} />;
    const statement = canCreate ? `${CHART_EXAMPLE}\n\nCREATE DASHBOARD overview REFRESH ON CHANGE AS ROW (squares);` : undefined;
    return <EmptyState icon="dashboards" title={t.noDashboards} text={t.noDashboardsText} statement={statement} />;
  };
  return <Loaded state={useDashboards()}>{(dashboards) => browse(dashboards, search, render)}</Loaded>;
}

export function NoCharts(): JSX.Element {
  return <EmptyState icon="chart" title={t.noCharts} text={t.noChartsText} statement={CHART_EXAMPLE} />;
}

function ChartList({ search }: { search: string }): JSX.Element {
  const render = (charts: ChartInfo[]): JSX.Element => (
    <DataTable label={t.charts} rows={charts.filter((chart) => matches(search, displayName(chart), chart.comment, chart.folder))}
      empty={charts.length > 0 ? <EmptyState icon="search" title={common.noMatches} /> : <NoCharts />}
      columns={[
        { title: common.name, render: (chart) => <a href={buildObjectHref("chart", chart)}>{displayName(chart)}</a> },
        { title: common.comment, render: (chart) => chart.comment },
        { title: t.parameters, isOptional: true, render: (chart) => <code>{chart.parameters.map(({ name }) => name).join(", ")}</code> },
        { title: common.owner, isOptional: true, render: (chart) => chart.owner },
      ]} />
  );
  return <Loaded state={useCharts()}>{(charts) => browse(charts, search, render)}</Loaded>;
}

export function Overview(): JSX.Element {
  const [search, setSearch] = useQueryParam("q");
  const [tab] = useQueryParam("tab");
  const canCreate = getCaller().writableSchemas.length > 0;
  const create = tab === "charts"
    ? <Button variant="primary" icon="plus" href={buildEditorHref(CHART_EXAMPLE)}>{t.newChart}</Button>
    : <Button variant="primary" icon="plus" href={buildHref(["dashboards", "new"])}>{t.newDashboard}</Button>;
  return (
    <PageLayout title={common.pages.dashboards} description={t.description}
      actions={<><SearchField label={common.search} value={search} onChange={setSearch} /><ThemeButton />{canCreate && create}</>}>
      <Tabs tabs={[
        { id: "dashboards", label: common.pages.dashboards, render: () => <DashboardList search={search} canCreate={canCreate} /> },
        { id: "charts", label: t.charts, render: () => <ChartList search={search} /> },
      ]} />
    </PageLayout>
  );
}
