// Reads the definitions that the server prints, and writes the statements that create or change them.

import { type QualifiedName, quoteIdentifier, quoteName } from "../api/quote.ts";
import { tokenize } from "../api/tokens.ts";
import { getTimeZone } from "../preferences.ts";

/** A definition as a form holds it. */
export interface Definition {
  /** Whole clauses in written order, by the keywords that RESET takes. An empty text is an absent clause. */
  clauses: Record<string, string>;
  /** Values in SQL. An empty text is an absent option. */
  options?: Record<string, string>;
  /** `AS …` or `DO …`, which must come last. */
  body?: string;
}

/** Splits at the separator where it is outside of quotes, comments, brackets and CASE. */
export function splitOutside(sql: string, isSeparator: (text: string, rest: string) => boolean): string[] {
  const parts = [""];
  // CASE and END can also be names, as in `AS end`, so neither reaches beyond its brackets.
  const open: string[] = [];
  for (const { kind, text, start } of tokenize(sql)) {
    const word = text.toLowerCase();
    if (/^([([]|case)$/.test(word)) open.push(word);
    else if (/^[)\]]$/.test(word)) open.splice(open.findLastIndex((each) => each !== "case"));
    else if (word === "end" && open.at(-1) === "case") open.pop();
    if (open.length === 0 && kind !== "string" && isSeparator(text, sql.slice(start + text.length))) parts.push("");
    else parts[parts.length - 1] += text;
  }
  return parts.map((part) => part.trim()).filter(Boolean);
}

export function splitList(sql: string): string[] {
  return splitOutside(sql, (text) => text === ",");
}

/** The content of a string literal, a quoted identifier or a dollar-quoted text. Other text is returned as it is. */
export function unquote(sql: string): string {
  const tag = /^\$[^$]*\$/.exec(sql)?.[0];
  if (tag) return sql.slice(tag.length, -tag.length);
  return /^['"]/.test(sql) ? sql.slice(1, -1).replaceAll(sql[0] + sql[0], sql[0]) : sql;
}

/** The server leaves out the schema of an object in `public`. */
export function readName(sql: string): QualifiedName {
  const parts = splitOutside(sql, (text) => text === ".").map(unquote);
  return { schema: parts.length > 1 ? parts[0] : "public", name: parts.at(-1) ?? "" };
}

export function writeName(name: QualifiedName): string {
  return name.schema === "public" ? quoteIdentifier(name.name) : quoteName(name);
}

/** Reads `(name = 'value', …)`. */
export function readPairs(sql: string): Record<string, string> {
  const pairs = splitList(sql.slice(1, -1)).map((pair) => splitOutside(pair, (text) => text === "="));
  return Object.fromEntries(pairs.map(([key, value = ""]) => [unquote(key), unquote(value)]));
}

const CLAUSE = /^(EVERY|CRON|AT|AFTER|ON|MANUAL|TYPE|REFRESH|KEYED|WHEN|SEVERITY|FOR|KEEP|LABELS|ANNOTATIONS|NOTIFY|CHART|REPEAT|GROUP|INHIBITED|WITH|COMMENT|REENTRY|EXCLUDE|EXIT|RATE|CAP|SEND|GOAL)\b/;

/** The server starts each clause on an indented line, and DO and AS on lines without indentation. */
export class PrintedDefinition {
  private readonly lines: string[];
  readonly query: string;
  readonly command: string;
  readonly options: Record<string, string>;

  /** `timeZone` is the object's own, which applies wherever the text names none. */
  constructor(sql: string, readonly timeZone = getTimeZone()) {
    const [head, ...tail] = splitOutside(sql, (text, rest) => text.endsWith("\n") && /^(AS\s|DO )/.test(rest));
    const queryAt = tail.findIndex((part) => /^AS\s/.test(part));
    this.query = queryAt < 0 ? "" : tail.splice(queryAt).join("\n").slice(3);
    this.command = tail.join("\n").slice(3);
    this.lines = splitOutside(head ?? "", (text, rest) => text.endsWith("\n  ") && CLAUSE.test(rest)).slice(1);
    this.options = readPairs(this.find("WITH"));
  }

  /** What follows the keywords in each clause that starts with them. */
  findAll(keywords: string): string[] {
    return this.lines.filter((line) => line.startsWith(`${keywords} `)).map((line) => line.slice(keywords.length + 1));
  }

  find(keywords: string): string {
    return this.findAll(keywords)[0] ?? "";
  }

  get trigger(): string {
    return this.lines.find((line) => /^(EVERY|CRON|AT|AFTER|ON CHANGE|MANUAL)\b/.test(line)) ?? this.find("REFRESH");
  }
}

/** Ends a trailing comment, which would swallow what follows on its line. */
export function closeExpression(sql: string): string {
  const text = sql.trim();
  return tokenize(text).at(-1)?.text.startsWith("--") ? `${text}\n` : text;
}

/** Empty texts are left out. */
export function joinStatements(statements: string[]): string {
  return statements.filter(Boolean).map(closeExpression).join(";\n");
}

export function trimQuery(sql: string): string {
  return sql.trim().replace(/;+$/, "");
}

/** A clause, or nothing without a value. */
export function writeClause(keywords: string, value: string): string {
  return value ? `${keywords} ${value}` : "";
}

function writeParts(clauses: string[], options: [string, string][], body?: string): string {
  const list = options.filter(([, value]) => value).map(([key, value]) => `${key} = ${value}`).join(", ");
  const lines = [...clauses, list && `WITH (${list})`].filter(Boolean).map((line) => `\n  ${line}`);
  return lines.join("") + (body ? `\n${body}` : "");
}

export function writeCreate(kind: string, name: QualifiedName, { clauses, options = {}, body }: Definition): string {
  return `CREATE ${kind.toUpperCase()} ${writeName(name)}${writeParts(Object.values(clauses), Object.entries(options), body)}`;
}

/** Names only what has changed, so clauses that the form does not know stay as they are. Empty if nothing has. */
export function writeAlter(kind: string, name: QualifiedName, old: Definition, { clauses, options = {}, body }: Definition): string {
  const target = `${kind.toUpperCase()} ${writeName(name)}`;
  const changed = Object.entries(clauses).filter(([key, text]) => text !== old.clauses[key]);
  const changedOptions = Object.entries(options).filter(([key, value]) => value !== (old.options?.[key] ?? ""));
  const resetOptions = changedOptions.filter(([, value]) => !value).map(([key]) => key);
  const settings = writeParts(changed.map(([, text]) => text), changedOptions, body === old.body ? undefined : body);
  // A later clause can need an earlier one, as ON NO DATA needs WHEN.
  const resets = changed.filter(([, text]) => !text).reverse()
    .map(([key]) => (key === "COMMENT" ? `COMMENT ON ${target} IS NULL` : `ALTER ${target} RESET ${key}`));
  const optionReset = resetOptions.length > 0 ? `ALTER ${target} RESET (${resetOptions.join(", ")})` : "";
  return joinStatements([...resets, settings && `ALTER ${target} SET${settings}`, optionReset]);
}
