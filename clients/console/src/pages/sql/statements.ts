// Finds the statements in a text, and tells what kind each is.

import { type Token, tokenize } from "../../api/tokens.ts";

export interface Statement {
  /** Without the semicolon, and without the comments around it. */
  text: string;
  /** Its offset in the editor. */
  start: number;
}

export function listSignificant(sql: string): Token[] {
  return tokenize(sql).filter(({ kind }) => kind !== "space" && kind !== "comment");
}

function listWords(sql: string): string[] {
  return tokenize(sql).filter(({ kind }) => kind === "word").map(({ text }) => text.toLowerCase());
}

function groupTokens(sql: string): Token[][] {
  const groups: Token[][] = [[]];
  // The body of BEGIN ATOMIC has semicolons of its own.
  let blocks = 0;
  let previous = "";
  for (const token of listSignificant(sql)) {
    const word = token.text.toLowerCase();
    if ((word === "atomic" && previous === "begin") || (word === "case" && blocks > 0)) blocks++;
    else if (word === "end" && blocks > 0) blocks--;
    if (word === ";" && blocks === 0) groups.push([]);
    else groups[groups.length - 1].push(token);
    previous = word;
  }
  return groups.filter((tokens) => tokens.length > 0);
}

export function splitStatements(sql: string, offset = 0): Statement[] {
  return groupTokens(sql).map((tokens) => {
    const [first, last] = [tokens[0], tokens[tokens.length - 1]];
    return { text: sql.slice(first.start, last.start + last.text.length), start: offset + first.start };
  });
}

/** The statement that has the cursor, or else the one before it. */
export function findStatementAt(sql: string, cursor: number): Statement | undefined {
  const statements = splitStatements(sql);
  const index = Math.max(0, statements.findLastIndex(({ start }) => start <= cursor));
  const [found, next] = [statements[index], statements[index + 1]];
  // In the indentation of the next statement's line.
  const isBeforeNext = next && /\n[ \t]*$/.test(sql.slice(found.start, cursor)) && /^[ \t]*$/.test(sql.slice(cursor, next.start));
  return isBeforeNext ? next : found;
}

const QUERY_WORDS = ["select", "with", "table", "values", "from", "pivot", "unpivot", "visualise", "visualize"];
const WRITE_WORDS = ["insert", "update", "delete", "merge"];

/** Whether it has the form of a query. It may still call a function that acts: see `canRepeat`. */
export function isQuery(sql: string): boolean {
  const words = listWords(sql);
  return QUERY_WORDS.includes(words[0]) && !words.some((word) => WRITE_WORDS.includes(word) || word === "into");
}

export function hasPlan(sql: string): boolean {
  return [...QUERY_WORDS, ...WRITE_WORDS].includes(listWords(sql)[0]);
}

export function hasChartClause(sql: string): boolean {
  return isQuery(sql) && listWords(sql).some((word) => word === "visualise" || word === "visualize");
}

export function hasThemeClause(sql: string): boolean {
  const words = listWords(sql);
  return words.includes("theme", words.findIndex((word) => /^visuali[sz]e$/.test(word)));
}

const SECRET_NAME = /(password|secret|secret_key|access_key|api_key|routing_key|token|authorization|totp|headers)"?$/i;
const SECRET_TEXT = /:\/\/[^/\s]*:[^/\s]*@|password\s*[=']|(token|secret|[?&]key)=/i;

/** The text with each password and secret replaced by an empty string. */
export function removeSecrets(sql: string): string {
  const secrets = groupTokens(sql).flatMap((tokens) => {
    const head = tokens.slice(0, 4).map(({ text }) => text).join(" ");
    const definesSecret = /^(create( or replace)?|alter) secret\b/i.test(head);
    // The address of a webhook is often its only credential.
    const definesChannel = /^(create( or replace)?|alter) channel\b/i.test(head);
    const named = tokens.filter(({ text }) => !/^(=|>|to)$/i.test(text));
    return named.filter(({ kind, text }, n) => {
      const name = named[n - 1]?.text ?? "";
      return kind === "string" && (definesSecret || SECRET_NAME.test(name) || SECRET_TEXT.test(text) || (definesChannel && /url$/i.test(name)));
    });
  });
  return secrets.reduceRight((text, secret) => `${text.slice(0, secret.start)}''${text.slice(secret.start + secret.text.length)}`, sql);
}
