// A cheap look at a table, a view or metrics, which tells what is worth showing of it.

import { type QualifiedName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { query } from "../../api/sql.ts";
import { type RelationColumn, loadColumns } from "../../object/columns.ts";
import { t } from "./messages.ts";

export interface Measure {
  /** As in a question of Explore. */
  id: string;
  label: string;
  sql: string;
  format?: string | null;
}

export interface Survey {
  /** All names that a filter must not have. */
  names: string[];
  /** Without personal data. */
  columns: RelationColumn[];
  time?: RelationColumn;
  grain: "hour" | "day" | "week" | "month" | "year";
  /** The columns to break down by, the best first. */
  groups: Profile[];
  /** The best first. */
  measures: Measure[];
  /** What to break down and to follow over time. */
  main: Measure;
  trends: Measure[];
  isMetrics: boolean;
}

type Profile = RelationColumn & { count: number; distinct: number; min: string; max: string };

const SAMPLED_CELLS = 1_000_000;
/** Of each kind. Planning the query takes longer with every column. */
const SAMPLED_COLUMNS = 25;
/** A number with more values is a quantity, not a category. */
const NUMERIC_CATEGORIES_MAX = 12;
const DAY_MS = 86_400_000;

// These match a name in lower case, with spaces between its words.
const IDENTIFIER = /\b(u?u?id|no|nr|key|code|sku|zip|zipcode|postcode|lat|lon|lng|latitude|longitude)\b|\b(number|year|month|hour|version)$|[号码]$|[经纬]度|^年$|[年月]份/;
const PERSONAL = /\b(e?mail|phone|mobile|ssn|passport|password|birth(day| ?date)?|(first|last|full) name)( address| number| no| hash)?$|邮箱|电话|手机号|身份证|姓名|密码|生日/;
const AMOUNT = /\b(amount|revenue|sales|total|costs?|profit|spend|qty|quantity|count|units|clicks|views|visits)\b|额|数量|销量|收入|营收|成本|利润|费用|[次人]数/;
const STATISTIC = /\b(avg|average|mean|median|rate|ratio|per|percent|unit)\b|[率均比]/;

const MEASURES = `
SELECT 'measure:' || name AS id, coalesce(label, name::text) AS label, format, 'MEASURE(' || quote_ident(name) || ')' AS sql
FROM sys.measures WHERE schema_name = $1 AND metrics_name = $2 ORDER BY position`;

const IS_TABLE = "SELECT 1 FROM pg_class WHERE oid = $1::text::regclass AND relkind IN ('r', 'p')";

function isNamed({ name }: RelationColumn, pattern: RegExp): boolean {
  return pattern.test(name.replace(/([a-z])([A-Z])/g, "$1 $2").replaceAll("_", " ").toLowerCase());
}

/** The highest score first; equals keep their order. */
function rank<T>(items: T[], score: (item: T) => number): T[] {
  return items.toSorted((a, b) => score(b) - score(a));
}

/** Columns that hold personal data without saying so. The server looks only into tables. */
async function detectPersonal(source: QualifiedName): Promise<string[]> {
  if ((await query(IS_TABLE, [quoteName(source)])).rows.length === 0) return [];
  const { rows } = await query<{ name: string }>(`SELECT column_name AS name FROM sys.detect_pii(${quoteLiteral(quoteName(source))})`);
  return rows.map(({ name }) => name);
}

function pickSampled(columns: RelationColumn[]): RelationColumn[] {
  const ranked = rank(columns, (each) => Number(each.isPreferred || isNamed(each, AMOUNT)));
  return columns.filter((column) => ranked.filter(({ kind }) => kind === column.kind).indexOf(column) < SAMPLED_COLUMNS);
}

async function loadProfiles(source: QualifiedName, columns: RelationColumn[]): Promise<Profile[]> {
  if (columns.length === 0) return [];
  const sample = `SELECT ${columns.map(({ name }) => quoteIdentifier(name)).join(", ")} FROM ${quoteName(source)} LIMIT ${Math.ceil(SAMPLED_CELLS / columns.length)}`;
  const figures = columns.map(({ name, kind }) => {
    const column = quoteIdentifier(name);
    return `count(${column})::text, count(DISTINCT ${column})::text, ${kind === "number" ? `min(${column})::text, max(${column})::text` : "'', ''"}`;
  });
  const [{ found }] = (await query<{ found: string[] }>(`SELECT ARRAY[${figures.join(", ")}] AS found FROM (${sample}) sample`)).rows;
  return columns.map((column, n) => {
    const [count, distinct, min, max] = found.slice(n * 4);
    return { ...column, count: Number(count), distinct: Number(distinct), min: min ?? "", max: max ?? "" };
  });
}

/** By its name, or because its whole numbers count up or all have the same many digits. */
function isIdentifier(profile: Profile): boolean {
  const { type, count, distinct, min, max } = profile;
  const isSerial = count > 20 && distinct === count && Number(max) - Number(min) < count * 1.2;
  const looksLikeOne = /int/.test(type) && (isSerial || (min.length >= 8 && min.length === max.length));
  return isNamed(profile, IDENTIFIER) || (looksLikeOne && !isNamed(profile, AMOUNT));
}

/** A sum only where the name promises one: an average is never nonsense. */
function implyMeasure(column: RelationColumn): Measure {
  const name = isNamed(column, AMOUNT) && !isNamed(column, STATISTIC) ? "sum" : "avg";
  return { id: `${name}:${column.name}`, label: t.functions[name](column.label), sql: `${name}(${quoteIdentifier(column.name)})` };
}

function implyMeasures(profiles: Profile[]): Measure[] {
  const measures = profiles.filter((each) => each.kind === "number" && !isIdentifier(each)).map(implyMeasure);
  return rank(measures, ({ id }) => (id.startsWith("sum:") ? 1 + Number(/total|revenue|amount|额/i.test(id)) : 0));
}

function chooseGroups(profiles: Profile[], isMetrics: boolean): Profile[] {
  const isCategory = (each: Profile): boolean => {
    const { kind, count, distinct } = each;
    if (kind === "time") return false;
    if (isMetrics) return true;
    if (count === 0) return kind === "text" && !isIdentifier(each);
    if (kind === "number") return /int/.test(each.type) && !isNamed(each, AMOUNT) && distinct > 1 && distinct <= Math.min(NUMERIC_CATEGORIES_MAX, count / 3);
    return distinct > 1 && distinct <= Math.max(NUMERIC_CATEGORIES_MAX, count / 2);
  };
  // About eight bars read best.
  return rank(profiles.filter(isCategory), ({ kind, distinct }) => -Math.abs(Math.log((distinct || 1) / 8)) - (kind === "number" ? 3 : 0));
}

/** From all rows, because the first ones often cover only a few days. */
async function chooseGrain(source: QualifiedName, time: RelationColumn): Promise<Survey["grain"]> {
  const column = quoteIdentifier(time.name);
  const [{ first, last }] = (await query<Record<"first" | "last", string>>(`SELECT min(${column}) AS first, max(${column}) AS last FROM ${quoteName(source)}`)).rows;
  const days = (Date.parse(last) - Date.parse(first)) / DAY_MS;
  return days <= 3 && time.type !== "date" ? "hour" : days > 5500 ? "year" : days > 500 ? "month" : days > 120 ? "week" : "day";
}

export async function surveySource(source: QualifiedName): Promise<Survey> {
  const [all, personal, { rows: declared }] = await Promise.all([loadColumns(source), detectPersonal(source), query<Measure>(MEASURES, [source.schema, source.name])]);
  const harmless = all.filter((each) => each.kind !== "other" && !each.isSensitive && !personal.includes(each.name) && !isNamed(each, PERSONAL));
  const sampled = await loadProfiles(source, pickSampled(harmless));
  // In an empty table, only names and types can tell.
  const profiles = sampled.some(({ count }) => count > 0) ? sampled.filter(({ count }) => count > 0) : sampled;
  const [time] = rank(profiles.filter(({ kind }) => kind === "time"), ({ isPreferred, count, distinct }) => (isPreferred ? 1e9 : distinct > 1 ? count : 0));
  const isMetrics = declared.length > 0;
  const count = { id: "count", label: t.rowCountMeasure, sql: "count(*)" };
  const measures = isMetrics ? declared : [count, ...implyMeasures(profiles)];
  const main = (isMetrics ? undefined : measures.find(({ id }) => id.startsWith("sum:"))) ?? measures[0];
  // With one row for each day, their number is a flat line.
  const isSeries = !isMetrics && time?.type === "date" && time.count > 0 && time.distinct === time.count && measures.length > 1;
  return {
    names: [...all.map(({ name }) => name), ...declared.map(({ id }) => id.replace("measure:", ""))],
    columns: profiles, time, grain: time ? await chooseGrain(source, time) : "day", groups: chooseGroups(profiles, isMetrics),
    measures, main, trends: measures.slice(Number(isSeries)).slice(0, 2), isMetrics,
  };
}
