// Numbers and times in the user's language and time zone. A missing value is a dash.

import { getLanguage, getTimeZone } from "../preferences.ts";

type Numeric = number | string | null | undefined;
type Time = string | number | null | undefined;

const MISSING = "–";

function getLocale(): string {
  return getLanguage() === "zh" ? "zh-CN" : "en-US";
}

/** A string keeps all its digits. */
export function formatNumber(value: Numeric, options?: Intl.NumberFormatOptions): string {
  return value == null ? MISSING : new Intl.NumberFormat(getLocale(), options).format(value as number);
}

/** 0.123 is 12.3%. */
export function formatPercent(share: Numeric): string {
  return formatNumber(share, { style: "percent", maximumFractionDigits: 1 });
}

export function formatBytes(bytes: Numeric): string {
  if (bytes == null) return MISSING;
  const power = Math.min(Math.floor(Math.log2(Math.max(Number(bytes), 1)) / 10), 4);
  return `${formatNumber(Number(bytes) / 1024 ** power, { maximumFractionDigits: 1 })} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

const UNITS: [Intl.RelativeTimeFormatUnit, number][] = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1000],
];

export function formatDuration(milliseconds: number | null | undefined): string {
  if (milliseconds == null) return MISSING;
  const [unit, size] = UNITS.find(([, size]) => milliseconds >= size) ?? ["millisecond", 1];
  return formatNumber(milliseconds / size, { style: "unit", unit, maximumFractionDigits: size > 1 ? 1 : 0 });
}

export function formatTime(time: Time): string {
  if (time == null) return MISSING;
  const date = new Date(time);
  if (Number.isNaN(date.getTime())) return String(time);
  return date.toLocaleString(getLocale(), { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23", timeZone: getTimeZone() });
}

/** Such as "5 minutes ago". */
export function formatRelativeTime(time: Time): string {
  const distance = time == null ? NaN : new Date(time).getTime() - Date.now();
  if (Number.isNaN(distance)) return formatTime(time);
  const [unit, size] = UNITS.find(([, size]) => Math.abs(distance) >= size) ?? ["second", 1000];
  // "Tomorrow" and "yesterday" name calendar days, which a distance does not determine.
  const [numeric, count] = unit === "day" ? (["always", Math.round(distance / size)] as const) : (["auto", Math.trunc(distance / size)] as const);
  return new Intl.RelativeTimeFormat(getLocale(), { numeric }).format(count, unit);
}

export function isNumericType(type: string): boolean {
  return /^(smallint|integer|bigint|real|double precision|numeric(\(.*\))?|oid)$/.test(type);
}

/** The exact text of a value from a result. */
export function formatCell(value: unknown): string {
  return typeof value === "object" && value !== null ? JSON.stringify(value) : String(value ?? "NULL");
}
