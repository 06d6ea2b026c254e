// A row of sys.reports, and the addresses of its files.

import { request, saveFile } from "../../api/http.ts";
import type { QualifiedName } from "../../api/quote.ts";
import type { Route } from "../../router.ts";

export interface Parameter {
  name: string;
  type: string;
  default: string | null;
  label: string | null;
}

export interface Report extends QualifiedName {
  id: string;
  title: string;
  parameters: Parameter[];
  formats: string[];
  path: string;
  owner: string;
  isOwner: boolean;
  comment: string | null;
  folder: string | null;
}

export type Arguments = Record<string, string>;

export const REPORTS = `
SELECT report_id::int8 AS id, schema_name AS schema, name, title, parameter_list AS parameters, formats, path, owner, comment, folder,
       pg_has_role(owner, 'USAGE') AS "isOwner"
FROM sys.reports`;

export function labelParameter({ name, label }: Parameter): string {
  return label ?? name.replace(/^p_/, "");
}

/** The key of a parameter in the console's address, which has two keys of its own. */
export function buildQueryKey({ name }: Parameter): string {
  return name === "tab" || name === "tenant" ? `_${name}` : name;
}

/** The parameters that are filled in. */
export function readArguments(report: Report, route: Route): Arguments {
  const pairs = report.parameters.map((parameter) => [parameter.name, route.query.get(buildQueryKey(parameter)) ?? ""]);
  return Object.fromEntries(pairs.filter(([, value]) => value !== ""));
}

export function isComplete(report: Report, values: Arguments): boolean {
  return report.parameters.every((parameter) => parameter.default !== null || parameter.name in values);
}

export function appendQuery(path: string, values: Arguments): string {
  const query = new URLSearchParams(values).toString();
  return query ? `${path}?${query}` : path;
}

/** Saves a file of the report, and returns the server's warnings about it. */
export async function downloadReport(report: Report, format: string, values: Arguments): Promise<string[]> {
  const response = await request(appendQuery(`${report.path}.${format}`, values));
  saveFile(await response.blob(), `${report.name}.${format}`);
  return JSON.parse(decodeURIComponent(response.headers.get("X-Sightline-Warnings") ?? "[]"));
}
