// What the catalog reports about charts and dashboards.

import { listTabs } from "../../../../../server/api/src/dashboard/address.js";
import { type Loading, useLoad } from "../../api/hooks.ts";
import type { QualifiedName } from "../../api/quote.ts";
import { query } from "../../api/sql.ts";

export interface Relation {
  schema: string;
  relation: string;
}

export interface BoundColumn extends Relation {
  column: string;
}

export interface Parameter {
  name: string;
  type: string;
  /** SQL text; empty if there is none. */
  default: string;
  options: string;
  label: string;
  /** Only a column filter has these. */
  binding?: "values" | "range" | null;
  columns?: BoundColumn[] | null;
}

export interface ChartInfo extends QualifiedName {
  parameters: Parameter[];
  /** The list as SQL. */
  parameterText: string;
  /** The names of the parameters that its query uses. */
  reads: string[];
  /** Those that its query names, by which a column filter reaches it. */
  relations: Relation[];
  owner: string;
  isOwner: boolean;
  comment: string | null;
  folder: string | null;
}

/** A tile. */
export interface PanelInfo {
  /** Null for a text. */
  chart: QualifiedName | null;
  /** Markdown. */
  text?: string | null;
  /** In twelfths; null shares what is left. */
  width: number | null;
  /** The ON CLICK clauses as SQL; empty if there are none. */
  onClick: string;
}

export interface RowInfo {
  tab?: string | null;
  height: number | null;
  panels: PanelInfo[];
}

export interface DashboardInfo extends QualifiedName {
  title: string;
  comment: string | null;
  folder?: string | null;
  isOwner: boolean;
  /** `on change`, an interval, or null for the default. */
  refresh: string | null;
  /** Its WITH clause. */
  options: Record<string, string>;
  timeZone: string;
  searchPath: string[];
  parameters: Parameter[];
  /** Empty without tabs. Only in a draft can one have no rows. */
  tabs: string[];
  rows: RowInfo[];
}

const FILTER = "WHERE $1::text IS NULL OR schema_name = $1 AND name = $2";

const DASHBOARDS = `
SELECT dashboard_id AS id, schema_name AS schema, name, coalesce(title, '') AS title, comment, folder, pg_has_role(owner, 'USAGE') AS "isOwner",
       refresh, options, time_zone AS "timeZone", search_path AS "searchPath"
FROM sys.dashboards ${FILTER} ORDER BY 2, 3`;

const PARAMETERS = `
SELECT dashboard_id AS id, parameter AS name, type, coalesce(default_value, '') AS "default", coalesce(options, '') AS options,
       coalesce(label, '') AS label, binding, columns
FROM sys.dashboard_parameters ${FILTER} ORDER BY position`;

const PANELS = `
SELECT dashboard_id AS id, row_number AS number, tab, chart_schema AS schema, chart AS name, text, width, height, coalesce(on_click, '') AS "onClick"
FROM sys.dashboard_panels ${FILTER} ORDER BY row_number, position`;

type Keyed<T> = T & { id: number };
type PanelRow = QualifiedName & Omit<PanelInfo, "chart"> & Omit<RowInfo, "panels"> & { number: number };

function groupRows(panels: PanelRow[]): RowInfo[] {
  const rows: RowInfo[] = [];
  for (const { number, tab, height, schema, name, text, width, onClick } of panels) {
    (rows[number - 1] ??= { tab, height, panels: [] }).panels.push({ chart: text === null ? { schema, name } : null, text, width, onClick });
  }
  return rows;
}

/** All dashboards that the role sees, or only the one with this name. */
export function useDashboards(only?: QualifiedName): Loading<DashboardInfo[]> {
  const params = [only?.schema ?? null, only?.name ?? null];
  const load = async (signal: AbortSignal): Promise<DashboardInfo[]> => {
    const [dashboards, parameters, panels] = await Promise.all([
      query<Keyed<DashboardInfo>>(DASHBOARDS, params, signal),
      query<Keyed<Parameter>>(PARAMETERS, params, signal),
      query<Keyed<PanelRow>>(PANELS, params, signal),
    ]);
    return dashboards.rows.map((dashboard) => ({
      ...dashboard,
      parameters: parameters.rows.filter(({ id }) => id === dashboard.id),
      tabs: listTabs(panels.rows.filter(({ id }) => id === dashboard.id)),
      rows: groupRows(panels.rows.filter(({ id }) => id === dashboard.id)),
    }));
  };
  return useLoad(load, params);
}

/** The pattern of an identifier as the server writes it. */
export const IDENTIFIER = String.raw`(?:"(?:[^"]|"")+"|[^\s".,()=]+)`;

export function unquoteIdentifier(text: string): string {
  return text.startsWith('"') ? text.slice(1, -1).replaceAll('""', '"') : text;
}

/** Parses the column `parameters` of `sys.charts`, such as `p_day date DEFAULT NULL, p_price numeric(9, 2)`. */
function parseParameters(text: string): Parameter[] {
  const items = [""];
  let depth = 0;
  for (const [token] of text.matchAll(/'(?:[^']|'')*'|"(?:[^"]|"")*"|[^]/g)) {
    if (token === "(" || token === "[") depth++;
    if (token === ")" || token === "]") depth--;
    if (token === "," && depth === 0) items.push("");
    else items[items.length - 1] += token;
  }
  const pattern = new RegExp(`^(${IDENTIFIER}) (.*?)(?: DEFAULT (.*))?$`, "s");
  return items.flatMap((item) => {
    const [, name, type, fallback = ""] = pattern.exec(item.trim()) ?? [];
    return name ? [{ name: unquoteIdentifier(name), type, default: fallback, options: "", label: "" }] : [];
  });
}

const CHARTS = `
SELECT schema_name AS schema, name, parameters AS "parameterText", read_parameters AS reads, coalesce(relations, '[]') AS relations,
       owner, pg_has_role(owner, 'USAGE') AS "isOwner", comment, folder
FROM sys.charts ORDER BY 1, 2`;

export function useCharts(): Loading<ChartInfo[]> {
  const load = async (signal: AbortSignal): Promise<ChartInfo[]> => {
    const { rows } = await query<Omit<ChartInfo, "parameters">>(CHARTS, [], signal);
    return rows.map((chart) => ({ ...chart, parameters: parseParameters(chart.parameterText) }));
  };
  return useLoad(load, []);
}

export function isSameName(a: QualifiedName | null, b: QualifiedName): boolean {
  return a?.schema === b.schema && a.name === b.name;
}

export function isSameRelation(a: Relation, b: Relation): boolean {
  return a.schema === b.schema && a.relation === b.relation;
}

export function nameRelation({ schema, relation }: Relation): QualifiedName {
  return { schema, name: relation };
}

/** Each panel's share of its row, as the server computes it. */
export function computeShares({ panels }: RowInfo): number[] {
  const given = panels.reduce((sum, { width }) => sum + (width ?? 0), 0);
  const others = panels.filter(({ width }) => width === null).length;
  const whole = others > 0 ? 12 : Math.max(given, 1);
  return panels.map(({ width }) => (width ?? (whole - given) / others) / whole);
}
