// Completes names and keywords. It reads the text instead of CodeMirror's syntax tree, which lags behind on a busy machine.

import type { Completion, CompletionContext, CompletionResult } from "@codemirror/autocomplete";
import { RESERVED_WORDS, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { type Token, tokenize } from "../../api/tokens.ts";
import type { Catalog, Relation } from "./catalog.ts";
import { findStatementAt, listSignificant } from "./statements.ts";
import { KEYWORDS } from "./syntax.ts";

const TYPES = `bigint bigserial bit bool boolean box bytea char character cidr circle clob date decimal double float float4 float8 inet
int int2 int4 int8 integer json jsonb large line lseg macaddr macaddr8 money national nchar nclob numeric object pg_lsn point polygon
precision real serial serial2 serial4 serial8 smallint smallserial text time timestamp timestamptz timetz tsquery tsvector
txid_snapshot uuid varbit varchar varying xml`.split(/\s+/);

const WORDS = [...KEYWORDS, ...TYPES].map((word): Completion => ({ label: word.toUpperCase(), type: "keyword", boost: -1 }));

/** The text of a name is its label, so that it matches with and without quotes. */
function completeName(label: string, detail?: string): Completion {
  return { label, apply: quoteIdentifier(label), detail, boost: 2 };
}

function readName({ kind, text }: Token): string {
  return kind === "identifier" ? text.slice(1, -1).replaceAll('""', '"') : text.toLowerCase();
}

/** The tokens between the bracket at `open` and its partner, without those in further brackets. */
function listEnclosed(tokens: Token[], open: number): Token[] {
  const enclosed: Token[] = [];
  let depth = 0;
  for (const token of tokens.slice(open)) {
    if (token.text === ")" && --depth === 0) break;
    if (depth === 1) enclosed.push(token);
    if (token.text === "(") depth++;
  }
  return enclosed;
}

/** The last name of each item of a list, or of a query's select list. */
function listOutputs(tokens: Token[]): string[] {
  const end = tokens.findIndex(({ text }) => /^from$/i.test(text));
  const list = end < 0 ? tokens : tokens.slice(0, end);
  const isName = ({ kind, text }: Token): boolean => kind === "identifier" || (kind === "word" && !RESERVED_WORDS.has(text.toLowerCase()));
  return list.filter((token, n) => isName(token) && (list[n + 1]?.text ?? ",") === ",").map(readName);
}

/** The queries of WITH, as if they were tables. The columns behind a `*` are offered anyway, since the statement names their table. */
function findWithQueries(tokens: Token[]): Relation[] {
  const words = tokens.map(readName);
  return words.flatMap((name, n) => {
    const as = words[n + 1] === "(" ? words.indexOf(")", n) + 1 : n + 1;
    if (!["with", "recursive", ","].includes(words[n - 1]) || words[as] !== "as" || !["(", "materialized", "not"].includes(words[as + 1])) return [];
    const columns = listOutputs(listEnclosed(tokens, words.indexOf("(", n))).map((column) => ({ name: column, type: name }));
    return { schema: "public", name, columns };
  });
}

/** The relations that a statement names, each with the word after it, which may be its alias. */
function findRelations(relations: Relation[], names: string[]): [Relation, string][] {
  const named = relations.filter(({ name }) => names.includes(name));
  return names.flatMap((name, n) => {
    const schema = names[n - 1] === "." ? names[n - 2] : "public";
    const relation = named.find((each) => each.schema === schema && each.name === name);
    return relation ? [[relation, names[names[n + 1] === "as" ? n + 2 : n + 1]]] : [];
  });
}

export function complete(catalog: Catalog, { state, pos, explicit }: CompletionContext): CompletionResult | null {
  const text = state.doc.toString();
  const before = tokenize(text.slice(0, pos));
  const last = before.at(-1);
  // The quotes inside a name come in pairs.
  const isQuoted = last?.kind === "identifier" && last.text.split('"').length % 2 === 0;
  if (!isQuoted && ["string", "comment", "identifier", "number"].includes(last?.kind ?? "")) return null;
  const from = isQuoted || last?.kind === "word" ? before.pop()!.start : pos;
  const qualifier = before.at(-1)?.text === "." && before.length > 1 ? readName(before.at(-2)!) : undefined;
  if (from === pos && !explicit && qualifier === undefined) return null;

  // An open quote would swallow the rest of the statement.
  const closed = isQuoted && !/^[^"\n]*"(?![\p{L}_])/u.test(text.slice(pos)) ? `${text.slice(0, pos)}"${text.slice(pos)}` : text;
  const tokens = listSignificant(findStatementAt(closed, pos)?.text ?? "");
  const relations = [...findWithQueries(tokens), ...catalog.relations];
  const used = findRelations(relations, tokens.map(readName));
  const listColumns = (found: [Relation, string][]): Completion[] => (
    [...new Map(found.flatMap(([{ columns }]) => columns.map(({ name, type }) => [name, completeName(name, type)] as const))).values()]
  );
  const listRelations = (schema: string): Completion[] => relations.filter((each) => each.schema === schema).map(({ name }) => completeName(name));
  const wantsRelation = /^(from|join|into|update|table)$/i.test(before.findLast(({ kind }) => kind !== "space")?.text ?? "");
  const names = qualifier === undefined
    ? [
      // FROM also occurs in extract(… FROM column).
      ...listColumns(used).map((column) => ({ ...column, boost: wantsRelation ? -1 : 2 })),
      ...listRelations("public"),
      ...relations.filter(({ schema }) => wantsRelation && schema !== "public")
        .map((each): Completion => ({ label: each.name, displayLabel: `${each.schema}.${each.name}`, apply: quoteName(each), boost: each.schema === "sys" ? 0 : 1 })),
      ...[...new Set(relations.map(({ schema }) => schema))].map((schema) => completeName(schema)),
    ]
    : [...listRelations(qualifier), ...listColumns(used.filter(([{ name }, alias]) => name === qualifier || alias === qualifier))];
  if (isQuoted) return { from: from + 1, options: names.map(replaceQuotes), validFor: /^[^"]*$/ };
  const functions = catalog.functions.map((label): Completion => ({ label, boost: -2 }));
  return { from, options: qualifier === undefined ? [...names, ...WORDS, ...functions] : names, validFor: /^[\p{L}\d_]*$/u };
}

/** A name brings its own quotes, so it replaces the one that was typed and the one that the editor has added. */
function replaceQuotes(completion: Completion): Completion {
  const insert = String(completion.apply);
  return {
    ...completion,
    apply: (view, _, from, to) => view.dispatch({
      changes: { from: from - 1, to: to + Number(view.state.sliceDoc(to, to + 1) === '"'), insert },
      selection: { anchor: from - 1 + insert.length },
      userEvent: "input.complete",
    }),
  };
}
