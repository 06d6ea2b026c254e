// Splits SQL text into tokens, for highlighting and for finding the ends of statements.

export type TokenKind = "space" | "comment" | "string" | "identifier" | "number" | "word" | "symbol";

export interface Token {
  kind: TokenKind;
  text: string;
  start: number;
}

// An unterminated quote extends to the end of the text.
const PATTERNS: [TokenKind, RegExp][] = [
  ["space", /\s+/y],
  ["comment", /--[^\n]*/y],
  ["string", /[eE]'[^'\\]*(?:(?:\\[^]?|'')[^'\\]*)*'?|'[^']*(?:''[^']*)*'?/y],
  ["string", /(\$(?:[\p{L}_][\p{L}\d_]*)?\$)[^]*?(?:\1|$)/uy],
  ["identifier", /"[^"]*(?:""[^"]*)*"?/y],
  ["number", /\d+\.?\d*(?:[eE][+-]?\d+)?/y],
  ["word", /[\p{L}_][\p{L}\d_$]*/uy],
  ["symbol", /[^]/uy],
];

/** Block comments nest. */
function findCommentEnd(sql: string, start: number): number {
  const marks = /\/\*|\*\//g;
  marks.lastIndex = start;
  for (let depth = 0, mark; (mark = marks.exec(sql)); ) {
    depth += mark[0] === "/*" ? 1 : -1;
    if (depth === 0) return marks.lastIndex;
  }
  return sql.length;
}

function readToken(sql: string, start: number): Token {
  if (sql.startsWith("/*", start)) return { kind: "comment", text: sql.slice(start, findCommentEnd(sql, start)), start };
  for (const [kind, pattern] of PATTERNS) {
    pattern.lastIndex = start;
    const match = pattern.exec(sql);
    if (match) return { kind, text: match[0], start };
  }
  throw new Error("the last pattern matches any character");
}

export function tokenize(sql: string): Token[] {
  const tokens: Token[] = [];
  for (let start = 0; start < sql.length; start += tokens[tokens.length - 1].text.length) tokens.push(readToken(sql, start));
  return tokens;
}
