// SQL for CodeMirror: colours and completion.

import type { Completion, CompletionContext, CompletionResult } from "@codemirror/autocomplete";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import type { Extension } from "@codemirror/state";
import { tags } from "@lezer/highlight";
import { quoteIdentifier } from "../../api/quote.ts";
import { type Token, tokenize } from "../../api/tokens.ts";
import type { Catalog, Relation } from "./catalog.ts";
import { findStatementAt } from "./statements.ts";
import { KEYWORDS, SQL } from "./syntax.ts";

const TYPES = `bigint bigserial bit bool boolean box bytea char character cidr circle clob date decimal double float float4 float8 inet
int int2 int4 int8 integer json jsonb large line lseg macaddr macaddr8 money national nchar nclob numeric object pg_lsn point polygon
precision real serial serial2 serial4 serial8 smallint smallserial text time timestamp timestamptz timetz tsquery tsvector
txid_snapshot uuid varbit varchar varying xml`.split(/\s+/);

const WORDS = [...KEYWORDS, ...TYPES].map((word): Completion => ({ label: word.toUpperCase(), type: "keyword", boost: -1 }));

const COLOURS = HighlightStyle.define([
  { tag: tags.keyword, class: "sql-keyword" },
  { tag: tags.string, class: "sql-string" },
  { tag: tags.number, class: "sql-number" },
  { tag: tags.comment, class: "sql-comment" },
]);

function completeName(label: string, type: string, detail?: string): Completion {
  return { label, apply: quoteIdentifier(label), type, detail, boost: 2 };
}

function completeColumns({ columns }: Relation): Completion[] {
  return columns.map(({ name, type }) => completeName(name, "property", type));
}

function readName({ kind, text }: Token): string {
  return kind === "identifier" ? text.slice(1, -1).replaceAll('""', '"') : text.toLowerCase();
}

function completeRelations(relations: Relation[], schema: string): Completion[] {
  return relations.filter((relation) => relation.schema === schema).map(({ name }) => completeName(name, "class"));
}

/** The relations that a statement names, each with the word after it, which may be its alias. */
function findRelations(relations: Relation[], sql: string): [Relation, string][] {
  const names = tokenize(sql).filter(({ kind }) => kind !== "space" && kind !== "comment").map(readName);
  const named = relations.filter(({ name }) => names.includes(name));
  return names.flatMap((name, n) => {
    const schema = names[n - 1] === "." ? names[n - 2] : "public";
    const relation = named.find((each) => each.schema === schema && each.name === name);
    return relation ? [[relation, names[names[n + 1] === "as" ? n + 2 : n + 1]]] : [];
  });
}

/** It reads the text instead of CodeMirror's syntax tree, which lags behind on a busy machine. */
function completeNames({ relations, functions }: Catalog, { state, pos, explicit }: CompletionContext): CompletionResult | null {
  const text = state.doc.toString();
  const before = tokenize(text.slice(0, pos));
  if (["string", "comment", "identifier", "number"].includes(before.at(-1)?.kind ?? "")) return null;
  const from = before.at(-1)?.kind === "word" ? before.pop()!.start : pos;
  const qualifier = before.at(-1)?.text === "." && before.length > 1 ? readName(before.at(-2)!) : undefined;
  if (from === pos && !explicit && qualifier === undefined) return null;
  const used = findRelations(relations, findStatementAt(text, pos)?.text ?? "");
  const listColumns = (found: [Relation, string][]): Completion[] => [...new Set(found.map(([relation]) => relation))].flatMap(completeColumns);
  const options = qualifier === undefined
    ? [
      ...listColumns(used),
      ...completeRelations(relations, "public"),
      ...[...new Set(relations.map(({ schema }) => schema))].map((schema) => completeName(schema, "namespace")),
      ...WORDS,
      ...functions.map((label): Completion => ({ label, type: "function", boost: -2 })),
    ]
    : [...completeRelations(relations, qualifier), ...listColumns(used.filter(([{ name }, alias]) => name === qualifier || alias === qualifier))];
  return { from, options, validFor: /^[\p{L}\d_]*$/u };
}

export function createLanguage(catalog: Catalog = { relations: [], functions: [] }): Extension {
  return [
    SQL,
    SQL.data.of({ autocomplete: (context: CompletionContext) => completeNames(catalog, context) }),
    syntaxHighlighting(COLOURS),
  ];
}
