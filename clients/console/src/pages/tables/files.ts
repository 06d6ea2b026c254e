// Sends a file to the upload route, to look at it or to load it.

import { type ErrorFields, SqlError } from "../../api/error.ts";
import { buildApiPath, request } from "../../api/http.ts";
import { type QualifiedName, formatName } from "../../api/quote.ts";
import type { Column, Row } from "../../api/sql.ts";

export type Format = "csv" | "json" | "parquet" | "avro" | "xlsx";

/** Those with an empty value are not sent. */
export type Options = Record<string, string>;

export interface Report {
  columns: Column[];
  rows: Row[];
  rowCount: number;
  /** The first rows that were skipped, each with the row as its detail. */
  rejected: ErrorFields[];
  rejectedCount: number;
  warnings: ErrorFields[];
}

/** More than the server samples, and more than its first batch of rows. */
const PREVIEW_BYTES = 16 << 20;
const COMPRESSION = /\.(gz|zst)$/i;

export function detectFormat({ name }: File): Format {
  const extension = name.replace(COMPRESSION, "").split(".").at(-1)!.toLowerCase();
  if (extension === "parquet" || extension === "avro" || extension === "xlsx") return extension;
  return ["json", "jsonl", "ndjson"].includes(extension) ? "json" : "csv";
}

export function proposeTableName({ name }: File): string {
  const stem = name.replace(COMPRESSION, "").replace(/\.[^.]*$/, "").toLowerCase();
  const characters = [...stem.replace(/[^\p{L}\d]+/gu, "_").replace(/^_|_$/g, "")];
  while (new Blob(characters).size > 63) characters.pop();
  return characters.join("") || "upload";
}

async function send(body: Blob, table: QualifiedName, options: Options, signal?: AbortSignal): Promise<Report> {
  const query = new URLSearchParams(Object.entries(options).filter(([, value]) => value));
  const response = await request(`${buildApiPath("tables", formatName(table), "upload")}?${query}`, { method: "POST", body, signal });
  const { success, error, columns, data, row_count, notices = [] } = await response.json();
  if (!success) throw new SqlError(error);
  const isRejection = ({ message }: ErrorFields): boolean => message.startsWith("skipped ");
  const findCount = ({ message }: ErrorFields): number => Number(/^(\d+) rows? (was|were) skipped/.exec(message)?.[1] ?? 0);
  const all: ErrorFields[] = notices;
  return {
    columns,
    rows: data,
    rowCount: row_count,
    rejected: all.filter(isRejection),
    rejectedCount: Math.max(0, ...all.map(findCount)),
    warnings: all.filter((notice) => !isRejection(notice) && !findCount(notice)),
  };
}

export function previewFile(file: File, options: Options, signal: AbortSignal): Promise<Report> {
  const format = detectFormat(file);
  const canBeCut = (format === "csv" || format === "json") && !COMPRESSION.test(file.name);
  const all = { ...options, format, preview: "true", on_error: "ignore" };
  return send(canBeCut ? file.slice(0, PREVIEW_BYTES) : file, { schema: "public", name: "preview" }, all, signal);
}

export function loadFile(file: File, table: QualifiedName, options: Options, signal: AbortSignal): Promise<Report> {
  return send(file, table, { ...options, format: detectFormat(file) }, signal);
}
