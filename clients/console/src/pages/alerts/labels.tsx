// The labels and values of an instance. They are read as JSON text, because a key can have more digits than a number holds.

import type { JSX } from "preact";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { formatNumber } from "../../i18n/format.ts";

/** No text in the database contains it. */
const NUMBER_MARK = "\0";

interface Label {
  name: string;
  text: string;
  kind: "number" | "text" | "keyword";
}

function parseLabels(json: string | null): Label[] {
  const marked = (json ?? "{}").replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) => (token[0] === '"' ? token : JSON.stringify(NUMBER_MARK + token)));
  return Object.entries(JSON.parse(marked) ?? {}).map(([name, value]): Label => {
    if (typeof value === "string") return value[0] === NUMBER_MARK ? { name, text: value.slice(1), kind: "number" } : { name, text: value, kind: "text" };
    const text = JSON.stringify(value).replace(/"\\u0000([^"]*)"/g, "$1");
    return { name, text, kind: value !== null && typeof value === "object" ? "text" : "keyword" };
  });
}

/** The condition that matches the instance with these labels. */
export function writeMatcher(json: string): string {
  const compare = ({ text, kind }: Label): string => (kind === "text" ? `= ${quoteLiteral(text)}` : text === "null" ? "IS NULL" : `= ${text}`);
  return parseLabels(json).map((label) => `${quoteIdentifier(label.name)} ${compare(label)}`).join(" AND ");
}

/** With `rounds`, fractions are shortened. */
export function Labels({ json, rounds }: { json: string | null; rounds?: boolean }): JSX.Element {
  const show = ({ text, kind }: Label): string => (rounds && kind === "number" ? formatNumber(text, Math.abs(Number(text)) < 1 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 2 }) : text);
  return (
    <span class="auto-chips">
      {parseLabels(json).map((label) => <span key={label.name} class="auto-chip" title={label.text}><span class="muted">{label.name}</span>{show(label)}</span>)}
    </span>
  );
}
