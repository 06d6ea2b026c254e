// Writes the charts and the dashboard that a survey suggests. Explore can reopen each chart but the table of rows.

import { SqlError } from "../../api/error.ts";
import { getCaller } from "../../api/login.ts";
import { type QualifiedName, formatName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { execute, query } from "../../api/sql.ts";
import { appendQuestion } from "../../automation/question.ts";
import { formatNumber } from "../../i18n/format.ts";
import { type RelationColumn, claimFilterName, claimName, cutName } from "../../object/columns.ts";
import { proposeName } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { type Measure, type Survey, surveySource } from "./survey.ts";

const KPIS_MAX = 4;
const BREAKDOWNS_MAX = 3;
const LIST_FILTERS_MAX = 2;
const BARS_MAX = 10;
const TABLE_COLUMNS = 8;
const TABLE_ROWS = 1000;
const ATTEMPTS_MAX = 50;

const TAKEN_NAMES = `
SELECT name FROM sys.objects WHERE schema_name = $1 AND kind IN ('chart', 'dashboard')
UNION SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE nspname = $1`;

interface Tile {
  title: string;
  query: string;
  /** The column whose filter a click sets. */
  clicked?: RelationColumn;
}

interface Grouping {
  label: string;
  sql: string;
  mark: string;
  /** The keys of Explore's question. */
  question: object;
  top?: number;
}

function createChart(source: QualifiedName, measure: Measure, grouping?: Grouping): Tile {
  const title = grouping ? t.measureBy(measure.label, grouping.label, grouping.top) : measure.label;
  const taken = new Set<string>();
  const [y, x] = [measure.label, grouping?.label ?? ""].map((label) => quoteIdentifier(claimName(label, taken)));
  const { top, mark = "kpi" } = grouping ?? {};
  const select = `SELECT ${grouping ? `${grouping.sql} AS ${x}, ` : ""}${measure.sql} AS ${y}\n  FROM ${quoteName(source)}`;
  const clauses = [grouping && "GROUP BY 1", top && `ORDER BY 2 DESC NULLS LAST, 1 LIMIT ${top}`];
  const options = Object.entries({ title, mark, top, y_format: measure.format }).flatMap(([name, value]) => (value ? `${name} => ${quoteLiteral(value)}` : []));
  const call = `SELECT * FROM chart((\n  ${[select, ...clauses].filter(Boolean).join(" ")}\n), ${options.join(", ")}${grouping ? `, x => ${x}, y => ${y}` : ""}`;
  return { title, query: appendQuestion(call, formatName(source), { measures: [measure.id], ...grouping?.question }) };
}

function createTable(source: QualifiedName, { columns, time, groups, measures, isMetrics }: Survey): Tile[] {
  const shown = measures.slice(0, KPIS_MAX);
  const isUsed = (column: RelationColumn): boolean => (
    column === time || groups.slice(0, BREAKDOWNS_MAX).some((group) => group === column) || shown.some(({ id }) => id.endsWith(`:${column.name}`))
  );
  // The first columns usually name the row.
  const chosen = [...new Set([...columns.slice(0, 1), ...columns.filter(isUsed), ...columns])].slice(0, TABLE_COLUMNS - (isMetrics ? shown.length : 0));
  const items = [
    ...columns.filter((column) => chosen.includes(column)).map(({ name, label }) => ({ label, sql: quoteIdentifier(name) })), ...(isMetrics ? shown : []),
  ];
  if (chosen.length === 0) return [];
  const taken = new Set<string>();
  const list = items.map(({ sql, label }) => [...new Set([sql, quoteIdentifier(claimName(label, taken))])].join(" AS "));
  const position = items.findIndex(({ sql }) => time && sql === quoteIdentifier(time.name)) + 1;
  const clauses = [isMetrics && `GROUP BY ${chosen.map((_, n) => n + 1).join(", ")}`, position && `ORDER BY ${position} DESC NULLS LAST`, `LIMIT ${TABLE_ROWS}`];
  const title = (position ? t.latestRows : t.firstRows)(formatNumber(TABLE_ROWS));
  const select = `SELECT ${list.join(", ")}\n  FROM ${quoteName(source)} ${clauses.filter(Boolean).join(" ")}`;
  return [{ title, query: `SELECT * FROM chart((\n  ${select}\n), title => ${quoteLiteral(title)}, mark => 'table')` }];
}

/** Each row with its height. */
function arrangeTiles(source: QualifiedName, survey: Survey): [Tile[], number][] {
  const { time, grain, groups, measures, main, trends } = survey;
  const overTime = time && {
    label: t.grains[grain], sql: `date_trunc('${grain}', ${quoteIdentifier(time.name)})${grain === "hour" ? "" : "::date"}`, mark: "line",
    question: { time: time.name, grain },
  };
  const breakdowns = groups.slice(0, BREAKDOWNS_MAX).map((column): Tile => {
    const top = column.distinct > BARS_MAX ? BARS_MAX : undefined;
    const question = { groups: [column.name], top: top && String(top) };
    return { ...createChart(source, main, { label: column.label, sql: quoteIdentifier(column.name), mark: "bar", question, top }), clicked: column };
  });
  const rows: [Tile[], number][] = [
    [measures.slice(0, KPIS_MAX).map((measure) => createChart(source, measure)), 120],
    [overTime ? trends.map((measure) => createChart(source, measure, overTime)) : [], 280],
    [breakdowns, 320],
    [createTable(source, survey), 400],
  ];
  return rows.filter(([tiles]) => tiles.length > 0);
}

function writeStatements(source: QualifiedName, survey: Survey, dashboard: QualifiedName, takenNames: Set<string>): string {
  const takenColumns = new Set(survey.names);
  const lists = survey.groups.filter(({ isFilterable }) => isFilterable).slice(0, LIST_FILTERS_MAX);
  const filtered = survey.time?.isFilterable ? [survey.time, ...lists] : lists;
  const names = new Map(filtered.map((column) => [column, quoteIdentifier(claimFilterName(column.name, takenColumns))]));
  const filters = [...names].map(([column, name]) => (
    `${name} ${column.kind === "time" ? "RANGE" : "VALUES"} OF (${quoteName(source)}.${quoteIdentifier(column.name)}) LABEL ${quoteLiteral(column.label)}`
  ));
  const charts: string[] = [];
  const placeTile = ({ title, query: sql, clicked }: Tile): string => {
    const chart = quoteName({ ...dashboard, name: claimName(`${cutName(source.name, 20)} - ${title}`, takenNames) });
    charts.push(`CREATE CHART ${chart} AS ${sql};\n`);
    return clicked && names.has(clicked) ? `${chart} ON CLICK SET ${names.get(clicked)} = x` : chart;
  };
  const rows = arrangeTiles(source, survey).map(([tiles, height]) => `ROW (${tiles.map(placeTile).join(", ")}) HEIGHT ${height}`);
  return `${charts.join("")}CREATE DASHBOARD ${quoteName(dashboard)}${filters.length > 0 ? ` (${filters.join(", ")})` : ""}
REFRESH ON CHANGE AS ${rows.join(",\n")}`;
}

/** Creates everything in one transaction, beside the source if the role may. */
export async function createFirstDashboard(source: QualifiedName): Promise<QualifiedName> {
  const schema = getCaller().writableSchemas.includes(source.schema) ? source.schema : proposeName().schema;
  const survey = await surveySource(source);
  const taken = new Set((await query<{ name: string }>(TAKEN_NAMES, [schema])).rows.map(({ name }) => name));
  for (let attempt = 1; ; attempt++) {
    const dashboard = { schema, name: claimName(t.overviewOf(cutName(source.name, 48)), taken) };
    try {
      await execute(writeStatements(source, survey, dashboard, taken));
      return dashboard;
    } catch (error) {
      // The role does not see the objects of others. `taken` now has the names just tried.
      if (attempt === ATTEMPTS_MAX || !(error instanceof SqlError && error.code === "42710")) throw error;
    }
  }
}
