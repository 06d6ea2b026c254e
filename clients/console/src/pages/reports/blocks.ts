// The blocks of a report as its editor holds them. What the editor has no field for stays in `rest`, and is written back unchanged.

import { type QualifiedName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { tokenize } from "../../api/tokens.ts";
import { splitList, splitOutside, unquote } from "../../automation/definition.ts";

/** Names are held as SQL writes them. */
export interface Block {
  /** Its first word. */
  kind: string;
  /** The template of a text, or the title of a table. */
  text: string;
  /** Each with its width, if it has one. */
  charts: string[];
  source: string;
  /** None stands for all. */
  columns: string[];
  groups: string[];
  totals: string[];
  /** The order within a group. A column may be followed by DESC. */
  order: string[];
  limit: string;
  rest: string;
}

export function createBlock(kind: string): Block {
  return { kind, text: "", charts: [], source: "", columns: [], groups: [], totals: [], order: [], limit: "", rest: "" };
}

/** A name without a schema is looked up in the report's own search path. */
export function findSource(source: string, sources: QualifiedName[], searchPath: string[]): QualifiedName | undefined {
  const candidates = [source, ...searchPath.map((schema) => `${quoteIdentifier(schema)}.${source}`)];
  return candidates.map((name) => sources.find((each) => quoteName(each) === name)).find(Boolean);
}

function writeList(before: string, items: string[], after = ""): string {
  return items.length > 0 ? before + items.join(", ") + after : "";
}

function writeTable({ source, columns, groups, totals, order, limit }: Block): string {
  // The server needs the grouped and summed columns in the result, and the rows of a group next to each other.
  const selected = columns.length > 0 ? [...new Set([...groups.filter((name) => !columns.includes(name)), ...columns, ...totals])] : ["*"];
  const query = `SELECT ${selected.join(", ")} FROM ${source}${writeList(" ORDER BY ", [...groups, ...order])}${limit && ` LIMIT ${Number(limit)}`}`;
  return `(${query})${writeList(" GROUP BY (", groups, ")")}${writeList(" TOTAL (", totals, ")")}`;
}

/** Empty while the block is incomplete. */
export function writeBlock(block: Block): string {
  const { kind, text, charts, source, rest } = block;
  const join = (...parts: string[]): string => [kind, ...parts].filter(Boolean).join(" ");
  if (kind === "TEXT") return join(quoteLiteral(text), rest);
  if (kind === "ROW") return charts.length > 0 ? join(writeList("(", charts, ")"), rest) : "";
  if (kind === "TABLE") return (rest || source) && join(text && quoteLiteral(text), rest || writeTable(block));
  return join(kind === "PAGE" ? "BREAK" : rest);
}

/** Quotes the names as the console does, since the server quotes more words. */
function normalize(sql: string): string {
  return tokenize(sql).map(({ kind, text }) => (kind === "identifier" ? quoteIdentifier(unquote(text)) : text)).join("");
}

const NAME = String.raw`(?:"(?:[^"]|"")+"|[\p{L}_][\p{L}\d_]*)`;
const NAMES = `(${NAME}(?: DESC)?(?:, ${NAME}(?: DESC)?)*)`;
const SIMPLE_TABLE = new RegExp(
  String.raw`^\(SELECT (?:\*|${NAMES}) FROM (${NAME}(?:\.${NAME})?)(?: ORDER BY ${NAMES})?(?: LIMIT (\d+))?\)(?: GROUP BY \(${NAMES}\))?(?: TOTAL \(${NAMES}\))?$`, "u",
);

/** A table gets fields only if they give the same SQL again. */
function readTable(block: Block): Block {
  const sql = normalize(block.rest);
  const [, selected = "", source = "", sorted = "", limit = "", grouped = "", summed = ""] = SIMPLE_TABLE.exec(sql) ?? [];
  const [columns, order, groups, totals] = [selected, sorted, grouped, summed].map(splitList);
  const table = { ...block, source, columns, groups, totals, order: order.slice(groups.length), limit, rest: "" };
  return writeTable(table) === sql ? table : block;
}

function readBlock(sql: string): Block {
  const [kind, ...parts] = splitOutside(sql, (text) => text === " ");
  const first = kind === "ROW" || parts[0]?.startsWith("'") ? parts.shift()! : "";
  const block = { ...createBlock(kind), rest: parts.join(" ") };
  if (kind === "ROW") return { ...block, charts: splitList(first.slice(1, -1)) };
  if (kind === "TEXT") return { ...block, text: unquote(first) };
  if (kind === "TABLE") return readTable({ ...block, text: unquote(first) });
  return { ...block, rest: kind === "PAGE" ? "" : sql.slice(kind.length + 1) };
}

export function readBlocks(sql: string): Block[] {
  return splitList(sql).map(readBlock);
}
