// The only place that turns names and values into SQL text. Prefer parameters; statements such as CREATE take none.

export interface QualifiedName {
  schema: string;
  name: string;
}

/** PostgreSQL's reserved words, and words that start a clause of Sightline's own statements. */
export const RESERVED_WORDS: ReadonlySet<string> = new Set(
  `all analyse analyze and any array as asc asymmetric authorization between binary both case cast check cluster collate
  collation column concurrently constraint create cross current_catalog current_date current_role current_schema
  current_time current_timestamp current_user default deferrable desc distinct do else end except exists false fetch for
  foreign freeze from full grant group having if ilike in initially inner intersect interval into is isnull join lateral
  leading left like limit localtime localtimestamp natural not notnull null offset on only or order outer overlaps
  partition placing primary qualify references returning right select session_user set similar some symmetric table
  tablesample then to top trailing true union unique user using values variadic verbose visualise visualize when where
  window with`.split(/\s+/),
);

export function quoteIdentifier(name: string): string {
  const isPlain = /^[a-z_\p{Script=Han}][a-z0-9_\p{Script=Han}]*$/u.test(name) && !RESERVED_WORDS.has(name);
  return isPlain ? name : `"${name.replaceAll('"', '""')}"`;
}

export function quoteName({ schema, name }: QualifiedName): string {
  return `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;
}

export function quoteLiteral(value: string | number | boolean | null): string {
  if (value === null) return "NULL";
  if (typeof value === "boolean" || (typeof value === "number" && Number.isFinite(value))) return String(value);
  return `'${String(value).replaceAll("'", "''")}'`;
}

/** Dollar quotes with a tag that the text does not contain, for the body of a statement. */
export function quoteBody(text: string): string {
  let tag = "$$";
  for (let n = 1; (text + tag).indexOf(tag) < text.length; n++) tag = `$q${n}$`;
  return tag + text + tag;
}

/** A name as addresses have it, in the console and in the HTTP API: case-sensitive, and quoted only around separators. */
export function formatName({ schema, name }: QualifiedName): string {
  return [schema, name].map((part) => (/^[^\s.,:?"]+$/.test(part) ? part : `"${part.replaceAll('"', '""')}"`)).join(".");
}

/** The inverse of `formatName`. A name without a schema is in `public`. */
export function parseName(text: string): QualifiedName {
  const parts = [...text.matchAll(/"((?:[^"]|"")*)"|[^.]+/g)].map((part) => part[1]?.replaceAll('""', '"') ?? part[0]);
  return parts.length > 1 ? { schema: parts[0], name: parts.slice(1).join(".") } : { schema: "public", name: parts[0] ?? "" };
}

/** A name for people: the schema `public` is left out. */
export function displayName({ schema, name }: QualifiedName): string {
  return schema === "public" ? name : `${schema}.${name}`;
}
