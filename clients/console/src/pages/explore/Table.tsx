// The answer as a table.

import type { JSX } from "preact";
import type { Row } from "../../api/sql.ts";
import { describeValue } from "../../comparison/controls.tsx";
import { formatBytes, formatCell, formatDuration, formatNumber, formatPercent, formatTime } from "../../i18n/format.ts";
import { getTimeZone } from "../../preferences.ts";
import { changeHref, navigate, useRoute } from "../../router.ts";
import { Button, parsePage } from "../../ui/index.ts";
import { Answer, type ViewProps } from "./Answer.tsx";
import { isNumber } from "./condition.ts";
import { t } from "./messages.ts";
import { PagedTable, writePage } from "./paging.tsx";
import type { Key, Plan, Point } from "./plan.ts";
import { listOrder, writeAnswer } from "./queries.ts";

const HOUR_MS = 3_600_000;

/** When the clocks go back, only their offsets tell two hours apart. */
function describeHour(value: string): string {
  const [text, time] = [formatTime(value), Date.parse(value)];
  if (!time || [time - HOUR_MS, time + HOUR_MS].every((other) => formatTime(other) !== text)) return text;
  return `${text} ${new Intl.DateTimeFormat("en", { timeZone: getTimeZone(), timeZoneName: "shortOffset" }).formatToParts(time).at(-1)!.value}`;
}

export function describeKey({ grain, field }: Key, value: string | null): string {
  if (!value) return describeValue(value);
  if (grain === "hour") return field.type.includes("with time zone") ? describeHour(value) : value.replace("T", " ");
  if (grain === "year" || grain === "month") return value.replace(grain === "year" ? /-01-01$/ : /-01$/, "");
  return grain === "quarter" ? value.replace(/-(\d\d)-01$/, (_, month) => ` Q${Math.ceil(month / 3)}`) : value;
}

export function describePoint({ keys, journey }: Plan, point: Point): string {
  const names = keys.map((key, n) => (journey?.kind === "retention" && n ? `${key.name}: ${point[n]}` : describeKey(key, point[n])));
  return journey?.kind === "paths" ? [...new Set(names)].join(" → ") : names.join(" · ") || t.allRows;
}

function formatMeasure(value: unknown, format?: string | null): string {
  if (value === null) return formatNumber(null);
  const text = formatCell(value);
  if (!isNumber(text) || format === "plain") return text;
  if (format === "percent") return formatPercent(text);
  if (format === "bytes") return formatBytes(text);
  if (format === "duration") return formatDuration(Number(text) * 1000);
  if (format && /^(usd|cny|eur|gbp)$/.test(format)) return formatNumber(text, { style: "currency", currency: format, currencyDisplay: "narrowSymbol" });
  return formatNumber(text, Math.abs(Number(text)) < 1 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 2 });
}

function readPoint({ keys }: Plan, row: Row): Point {
  return keys.map(({ name }) => (row[name] === null ? null : formatCell(row[name])));
}

export function Table({ onOpen, ...view }: ViewProps): JSX.Element {
  const [{ query }, { plan }] = [useRoute(), view];
  const sort = Number.parseInt(query.get("sort") ?? "");
  const paging = { sort: Math.abs(sort) <= plan.keys.length + plan.values.length ? sort : 0, page: parsePage(query.get("page")) };
  return (
    <Answer {...view} sql={writePage(writeAnswer(plan), listOrder(plan), paging)} isEmpty={(rows) => rows.length === 0}>
      {({ rows }, asked, isStale) => (
        <PagedTable label={t.answer} rows={rows} order={listOrder(asked)} paging={paging}
          onChange={({ sort, page }) => navigate(changeHref({ sort: sort ? String(sort) : null, page: String(page) }), { replace: true })}
          columns={[
            ...asked.keys.map((key, n) => ({ title: key.name, isSortable: true, render: (row: Row) => (
              <span class={(row[key.name] ?? "") === "" ? "null" : "cell"}>{describeKey(key, readPoint(asked, row)[n])}</span>
            ) })),
            ...asked.values.map(({ name, measure }) => (
              { title: name, isSortable: true, isNumeric: true, render: (row: Row) => formatMeasure(row[name], plan.question.format || measure.format) }
            )),
            { title: "", render: (row) => <Button variant="quiet" isSmall icon="search" label={plan.journey ? t.showPeople : t.showRows} onClick={() => isStale || onOpen(readPoint(asked, row))} /> },
          ]} />
      )}
    </Answer>
  );
}
