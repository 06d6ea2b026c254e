// One named chart, with a field for each of its parameters.

import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { fetchHtml } from "../../../../../server/api/src/dashboard/board.js";
import { Panel } from "../../../../../server/api/src/dashboard/panel.js";
import { useAction, useQuery } from "../../api/hooks.ts";
import { buildServerPath, download } from "../../api/http.ts";
import { type QualifiedName, displayName, formatName } from "../../api/quote.ts";
import { QUESTION_COMMENT } from "../../automation/chart.tsx";
import { common } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { preferences } from "../../preferences.ts";
import { buildObjectHref, listVisiblePages } from "../../registry.ts";
import { buildHref, useQueryParam, useRoute } from "../../router.ts";
import { useStore } from "../../store.ts";
import { Button, ErrorBox, Facts, type MenuItem, TextField, getChartOptions } from "../../ui/index.ts";
import { type Parameter, isSameName, useCharts, useDashboards } from "./catalog.ts";
import { createHost, readAddress } from "./host.ts";
import { t } from "./messages.ts";

const HEIGHT = 440;
const TYPING_DELAY_MS = 300;
const HAS_QUESTION = "SELECT 1 FROM sys.objects WHERE kind = 'chart' AND schema_name = $1 AND name = $2 AND strpos(definition, $3) > 0";

function ParameterField({ parameter }: { parameter: Parameter }): JSX.Element {
  const [value, setValue] = useQueryParam(parameter.name);
  return <TextField label={parameter.name} type={parameter.type === "date" ? "date" : "text"} placeholder={parameter.default} value={value} onChange={setValue} />;
}

/** The chart with the tooltips and the zoom of a dashboard's panel. */
function Picture({ name }: { name: QualifiedName }): JSX.Element {
  const root = useRef<HTMLDivElement>(null);
  const panel = useRef<Panel>(null);
  useStore(preferences);
  const address = String(useRoute().query);
  useEffect(() => {
    const host = createHost("chart", name);
    const writeRequest = ({ section, range }: Panel): URLSearchParams => {
      const size = { w: Math.max(100, section.clientWidth), h: HEIGHT, table_rows: 50, ...(range ? { x0: range[0], x1: range[1] } : {}) };
      return new URLSearchParams([...readAddress(), ...Object.entries({ ...host.options, ...size }).map((pair) => pair.map(String))]);
    };
    const ignore = (): void => {};
    const created = new Panel({ writeRequest, fetchPage: (request) => fetchHtml(host, request), handleClick: ignore, leaveDrill: ignore, handleLoad: ignore }, 0, HEIGHT);
    created.setState({ chart: name.name, click: null, selection: null, trail: [], skipped: [] });
    root.current!.replaceChildren(created.card);
    created.loadIfChanged();
    panel.current = created;
    return () => created.destroy();
  }, [JSON.stringify(getChartOptions())]);
  useEffect(() => {
    const timer = setTimeout(() => panel.current?.loadIfChanged(), TYPING_DELAY_MS);
    return () => clearTimeout(timer);
  }, [address]);
  return <div ref={root} class="board" />;
}

function ChartOverview({ name }: { name: QualifiedName }): JSX.Element {
  const parameters = useCharts().data?.find((chart) => isSameName(chart, name))?.parameters ?? [];
  const users = useDashboards().data?.filter(({ rows }) => rows.some(({ panels }) => panels.some(({ chart }) => isSameName(chart, name)))) ?? [];
  const links = users.map((user) => <a key={formatName(user)} href={buildObjectHref("dashboard", user)}>{user.title || displayName(user)}</a>);
  return (
    <>
      {parameters.length > 0 && <div class="dashboards-parameters">{parameters.map((parameter) => <ParameterField key={parameter.name} parameter={parameter} />)}</div>}
      <Picture key="picture" name={name} />
      {links.length > 0 && <Facts items={[[t.usedBy, <div class="row">{links}</div>]]} />}
    </>
  );
}

export function ChartPage({ name }: { name: QualifiedName }): JSX.Element {
  const saving = useAction();
  const save = (extension: string): Promise<void> => {
    const search = new URLSearchParams([...readAddress(), ...Object.entries({ ...getChartOptions(), theme: "light", scale: "2" })]);
    return download(`${buildServerPath("chart", name, extension)}?${search}`, `${name.name}.${extension}`);
  };
  const menuItems = ["png", "svg", "pdf", "csv"].map((extension): MenuItem => (
    { label: t.downloadAs(extension.toUpperCase()), icon: "download", onSelect: () => void saving.run(() => save(extension)) }
  ));
  const isOwner = useCharts().data?.find((chart) => isSameName(chart, name))?.isOwner;
  const hasQuestion = useQuery(HAS_QUESTION, [name.schema, name.name, QUESTION_COMMENT]).data?.rows.length === 1;
  const canExplore = hasQuestion && listVisiblePages().some(({ id }) => id === "explore");
  return (
    <ObjectPage page="dashboards" kind="chart" name={name} menuItems={menuItems}
      actions={
        <>
          {isOwner && <Button icon="edit" href={buildHref(["dashboards", "chart", formatName(name), "edit"])}>{common.edit}</Button>}
          {canExplore && <Button variant="primary" icon="explore" href={buildHref(["explore", "chart", formatName(name)])}>{common.pages.explore}</Button>}
        </>
      }
      overview={() => <><ErrorBox error={saving.error} /><ChartOverview name={name} /></>} />
  );
}
