// The value of a column filter is one string. This reads it, writes it, and puts it into words.
import { word } from "../../../../functions/chart/src/write/page.js";

/** @import { Control } from "./address.js" */

/**
 * @typedef {object} Selection What a filter has chosen.
 * @property {(value: string) => boolean} includes
 * @property {string} sole The value, if it is the only one. A click on it clears the filter.
 */

const PERIOD = /^(?:last(?: (\d+))?|this) (day|week|month|quarter|year)s?$/;

/** @type {Record<string, [string, string, number, string]>} The Chinese for "this" and for a number of them, the length in months, and the Chinese for "last". */
const PERIOD_UNITS = {
  day: ["今天", "天", 0, "昨天"],
  week: ["本周", "周", 0, "上周"],
  month: ["本月", "个月", 1, "上月"],
  quarter: ["本季度", "个季度", 3, "上季度"],
  year: ["今年", "年", 12, "去年"],
};

/**
 * @param {string} text
 * @returns {(string | null)[]}
 */
export function readList(text) {
  try {
    const list = JSON.parse(text);
    if (Array.isArray(list) && list.every((value) => value === null || typeof value !== "object")) return list.map((value) => (value === null ? null : String(value)));
  } catch {
    // Any other text is a single value.
  }
  return text ? [text] : [];
}

/**
 * @param {(string | null)[]} list
 * @returns {string}
 */
export function writeList(list) {
  return list.length > 1 || list.some((value) => !value || /^\s*\[/.test(value)) ? JSON.stringify(list) : (list[0] ?? "");
}

/**
 * @param {Control} control
 * @param {string | null} value
 * @returns {string}
 */
export function findLabel(control, value) {
  const label = control.options?.find(([own]) => own === value)?.[1] ?? value;
  return label === null ? word("(null)", "（空）") : label || word("(empty)", "（空文本）");
}

/**
 * @param {string} timeZone
 * @returns {Date} Midnight in UTC of the day that it is in that zone.
 */
function findToday(timeZone) {
  try {
    return new Date(new Date().toLocaleDateString("sv", { timeZone }));
  } catch {
    // The server knows zones that a browser does not.
    return findToday("UTC");
  }
}

/**
 * The ends of a range, empty if open. The server filters by its own reading; this one serves fields and highlights.
 * @param {string} text
 * @param {string} timeZone
 * @returns {[string, string]}
 */
export function readRange(text, timeZone) {
  const words = text.trim().toLowerCase();
  const [period = "", count, unit] = PERIOD.exec(words.replace(/^today$/, "this day").replace(/^yesterday$/, "last day")) ?? [];
  if (!unit) {
    const [from = "", to = from] = text.split("..").map((end) => end.trim());
    return [from, to];
  }
  const [today, months] = [findToday(timeZone), PERIOD_UNITS[unit]?.[2]];
  const [year, month, day] = [today.getUTCFullYear(), today.getUTCMonth(), today.getUTCDate()];
  const findStart = (/** @type {number} */ n) =>
    months ? Date.UTC(year, month - (month % months) + n * months) : Date.UTC(year, month, unit === "day" ? day + n : day - ((today.getUTCDay() + 6) % 7) + 7 * n);
  const writeDay = (/** @type {number} */ time) => new Date(time).toJSON()?.slice(0, 10) ?? "";
  const end = !count && period.startsWith("last") ? 0 : 1;
  return [writeDay(findStart(end - Number(count ?? 1))), writeDay(findStart(end) - 1)];
}

/**
 * @param {string} text
 * @returns {string}
 */
export function describeRange(text) {
  const words = text.trim().toLowerCase();
  const [, count, unit = ""] = PERIOD.exec(words) ?? [];
  const names = PERIOD_UNITS[unit];
  const chinese = names ? (count ? `最近 ${count} ${names[1]}` : names[words.startsWith("last") ? 3 : 0]) : { today: "今天", yesterday: "昨天" }[words];
  if (chinese) return word(words.charAt(0).toUpperCase() + words.slice(1), chinese);
  const [from, to] = readRange(text, "UTC");
  if (from === to) return from;
  return from && to ? `${from} – ${to}` : from ? `≥ ${from}` : `≤ ${to}`;
}

/**
 * The whole value in words; empty if it chooses everything.
 * @param {Control} control
 * @param {string} text
 * @returns {string}
 */
export function describeValue(control, text) {
  if (control.binding === "values") return readList(text).map((value) => findLabel(control, value)).join(word(", ", "、"));
  return control.binding ? describeRange(text) : text;
}

/**
 * @param {Control} control
 * @param {string} text
 * @param {string} timeZone
 * @returns {Selection | undefined} None if it chooses everything.
 */
export function readSelection(control, text, timeZone) {
  if (!describeValue(control, text)) return undefined;
  if (control.binding === "range") {
    const [from, to] = readRange(text, timeZone);
    // A day includes its times.
    const convert = (/** @type {string} */ value, /** @type {string} */ end) => (control.type === "date" ? value.slice(0, end.length) : Number(value));
    return { sole: text, includes: (value) => (!from || convert(value, from) >= convert(from, from)) && (!to || convert(value, to) <= convert(to, to)) };
  }
  const list = control.binding ? readList(text) : [text];
  return { sole: list.length === 1 ? (list[0] ?? "") : "", includes: (value) => list.includes(value) };
}
