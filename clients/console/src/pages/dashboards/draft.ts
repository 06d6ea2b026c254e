// A dashboard while it is edited, and the statement that saves it.

import { quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { getTimeZone } from "../../preferences.ts";
import { proposeName } from "../../ui/index.ts";
import { type DashboardInfo, type Parameter, type RowInfo, nameRelation } from "./catalog.ts";
import { findEmptyTab, listRows } from "./tabs.ts";

export type Draft = DashboardInfo;

export function createDraft(): Draft {
  const settings = { refresh: "on change", options: {}, timeZone: getTimeZone(), searchPath: [] };
  return { ...proposeName(), ...settings, title: "", comment: null, isOwner: true, parameters: [], tabs: [], rows: [] };
}

/** Replaces the filter of the same name, or else appends it. */
export function putFilter({ parameters }: Draft, filter: Parameter): Parameter[] {
  const index = parameters.findIndex(({ name }) => name === filter.name);
  return index < 0 ? [...parameters, filter] : parameters.with(index, filter);
}

/** The value of SQL text that is a constant. */
export function readLiteral(sql: string): string | undefined {
  return /^'((?:[^']|'')*)'$/.exec(sql.trim())?.[1].replaceAll("''", "'") ?? /^(-?[\d.]+|true|false)$/i.exec(sql.trim())?.[1];
}

/** A line comment at the end of SQL text would swallow what follows it. */
function closeComment(sql: string): string {
  return sql.includes("--") ? `${sql}\n` : sql;
}

function writeParameter({ name, type, default: fallback, options, label, binding, columns }: Parameter): string {
  const bound = columns?.map((each) => `${quoteName(nameRelation(each))}.${quoteIdentifier(each.column)}`).join(", ");
  const clauses = [fallback && `DEFAULT ${closeComment(fallback)}`, options && `OPTIONS (${closeComment(options)})`, label && `LABEL ${quoteLiteral(label)}`];
  return [quoteIdentifier(name), binding ? `${binding.toUpperCase()} OF (${bound})` : closeComment(type), ...clauses].filter(Boolean).join(" ");
}

function writeRow({ height, panels }: RowInfo): string {
  const written = panels.map(({ chart, text, width, onClick }) => (
    [chart ? quoteName(chart) : `TEXT ${quoteLiteral(text!)}`, width && `WIDTH ${width}`, closeComment(onClick)].filter(Boolean).join(" ")
  ));
  return `ROW (${written.join(", ")})${height ? ` HEIGHT ${height}` : ""}`;
}

function writeLayout(draft: Draft): string {
  if (draft.tabs.length === 0) return draft.rows.map(writeRow).join(",\n");
  return draft.tabs.map((tab) => `TAB ${quoteLiteral(tab)} (\n  ${listRows(draft, tab).map(writeRow).join(",\n  ")}\n)`).join(",\n");
}

/** Null while the draft is incomplete. */
export function writeStatement(draft: Draft, isNew: boolean): string | null {
  if (!draft.name.trim() || draft.rows.length === 0 || findEmptyTab(draft)) return null;
  const options = Object.entries({ ...draft.options, title: draft.title }).filter(([, value]) => value);
  const parameters = draft.parameters.length > 0 ? ` (\n  ${draft.parameters.map(writeParameter).join(",\n  ")}\n)` : "";
  const lines = [
    // CREATE stores the session's time zone and search path, so replacing a dashboard must restore them.
    `SET LOCAL TIME ZONE ${quoteLiteral(draft.timeZone)};`,
    draft.searchPath.length > 0 && `SET LOCAL search_path = ${draft.searchPath.map(quoteIdentifier).join(", ")};`,
    `CREATE ${isNew ? "" : "OR REPLACE "}DASHBOARD ${quoteName(draft)}${parameters}`,
    draft.refresh && (draft.refresh === "on change" ? "REFRESH ON CHANGE" : `REFRESH EVERY ${quoteLiteral(draft.refresh)}`),
    options.length > 0 && `WITH (${options.map(([name, value]) => `${quoteIdentifier(name)} = ${quoteLiteral(value)}`).join(", ")})`,
    `AS\n${writeLayout(draft)}`,
  ];
  return lines.filter(Boolean).join("\n");
}
