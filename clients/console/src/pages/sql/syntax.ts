// The console's tokens as a language of CodeMirror, whose own SQL parser would add a tenth to the editor's weight.

import { StreamLanguage, type StringStream } from "@codemirror/language";
import type { EditorView } from "@codemirror/view";
import { RESERVED_WORDS } from "../../api/quote.ts";
import { type Token, tokenize } from "../../api/tokens.ts";
import { findStatementAt } from "./statements.ts";

/** Fewer than PostgreSQL has, so that columns such as `name` and `value` keep their colour and come first in the list. */
export const KEYWORDS: ReadonlySet<string> = new Set([
  ...RESERVED_WORDS,
  ...`acknowledge add alert alter asof begin by call campaign cascade channel chart comment commit conflict copy cron
  dashboard delete describe draw drop entity every execute explain facet filter first function index insert key keyed label last
  mapping matched materialized merge model notify nothing nulls over pivot policy probe recursive refresh rename replace report
  reset revoke role rollback row rows savepoint schedule schema secret segment setting severity show temporary tenant truncate
  unknown unpivot update view`.split(/\s+/),
]);

interface Reader {
  /** The rest of the line, from its end. */
  tokens: Token[];
  /** Reopens the quote or comment that continues on the next line. */
  opener: string;
  /** For the statement and each open bracket, the columns of its further lines and of its closing bracket. */
  indents: [number, number][];
}

const OPENING = /^[([{]/;
const CLOSING = /^[)\]}]/;

function findOpener({ kind, text }: Token): string {
  if (kind !== "comment") return /^([eE]?'|"|\$[^$]*\$)/.exec(text)?.[0] ?? "";
  return "/*".repeat(text.match(/\/\*|\*\//g)!.reduce((depth, mark) => depth + (mark === "/*" ? 1 : -1), 0));
}

function readToken(stream: StringStream, reader: Reader): string | null {
  const { opener, indents } = reader;
  if (stream.sol()) {
    reader.tokens = tokenize(`${opener}${stream.string}\n`).reverse();
    reader.opener = findOpener(reader.tokens[0]);
    stream.pos -= opener.length;
  }
  const { kind, text } = reader.tokens.pop()!;
  stream.pos = Math.min(stream.pos + text.length, stream.string.length);
  if (kind === "space") return null;
  if (kind === "comment") return kind;
  const block = (): [number, number] => [stream.indentation() + stream.indentUnit, stream.indentation()];
  if (indents.length === 0) indents.push(block());
  if (text === ";") indents.length = 0;
  else if (OPENING.test(text)) indents.push(stream.match(/\s*($|--|[)\]}])/, false) ? block() : [stream.column() + 1, stream.column()]);
  else if (CLOSING.test(text) && indents.length > 1) indents.pop();
  if (kind === "word") return KEYWORDS.has(text.toLowerCase()) ? "keyword" : "name";
  return kind === "symbol" ? null : kind === "number" ? kind : "string";
}

export const SQL = StreamLanguage.define<Reader>({
  startState: () => ({ tokens: [], opener: "", indents: [] }),
  token: readToken,
  indent: ({ opener, indents }, after) => (opener ? null : indents.at(-1)?.[Number(CLOSING.test(after))] ?? 0),
  languageData: { commentTokens: { line: "--", block: { open: "/*", close: "*/" } } },
});

/** Widens the selection to the token, the brackets or the statement around it. */
export function widenSelection({ state, dispatch }: EditorView): boolean {
  const { from, to } = state.selection.main;
  const { text, start } = findStatementAt(state.doc.toString(), from) ?? { text: "", start: 0 };
  const opened: number[] = [];
  const spans = tokenize(text).filter(({ kind }) => kind !== "space").map((token) => {
    if (OPENING.test(token.text)) opened.push(token.start);
    return [(CLOSING.test(token.text) ? opened.pop() : undefined) ?? token.start, token.start + token.text.length];
  });
  const span = [...spans, [0, text.length]].find(([a, b]) => start + a <= from && start + b >= to && b - a > to - from);
  if (span) dispatch({ selection: { anchor: start + span[0], head: start + span[1] } });
  return true;
}
