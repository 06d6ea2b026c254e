// Requests to the server, with the credential of the login.

import { getTimeZone } from "../preferences.ts";
import { DEFAULT_TENANT, route } from "../router.ts";
import { Store } from "../store.ts";
import { SqlError, createConnectionError } from "./error.ts";
import { type QualifiedName, formatName } from "./quote.ts";

/** A session cookie needs its CSRF token. A browser refuses that cookie without https, so it then gets a bearer token. */
export const credential: { csrfToken?: string; accessToken?: string } = {};

/** Set when the server has refused the credential. */
export const isLoginNeeded = new Store(false);

export function getTenant(): string {
  return route.value.query.get("tenant") ?? DEFAULT_TENANT;
}

/** A path below /api/v1/tenants/{tenant}/. */
export function buildApiPath(...segments: string[]): string {
  return `/api/v1/tenants/${[getTenant(), ...segments].map(encodeURIComponent).join("/")}`;
}

/** The server's URL of a chart or dashboard. */
export function buildServerPath(kind: "chart" | "dashboard", name: QualifiedName, extension: string): string {
  return `/${kind}s/${[getTenant(), formatName(name)].map(encodeURIComponent).join("/")}.${extension}`;
}

export interface RequestOptions extends RequestInit {
  /** A body to POST. */
  json?: unknown;
}

/** Like `fetch`, but a status of 400 or more is thrown as an `SqlError`. */
export async function request(path: string, { json, ...init }: RequestOptions = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  // With this header, a 401 does not open the browser's own password dialog.
  headers.set("X-Requested-With", "sightline-console");
  headers.set("X-Sightline-Time-Zone", getTimeZone());
  if (credential.csrfToken) headers.set("X-CSRF-Token", credential.csrfToken);
  if (credential.accessToken) headers.set("Authorization", `Bearer ${credential.accessToken}`);
  if (json !== undefined) {
    headers.set("Content-Type", "application/json");
    init = { method: "POST", body: JSON.stringify(json), ...init };
  }
  const response = await fetch(path, { ...init, headers }).catch((error: unknown) => {
    throw init.signal?.aborted ? error : createConnectionError();
  });
  if (response.status < 400) return response;
  if (response.status === 401) isLoginNeeded.set(true);
  const body = await response.json().catch(() => null);
  throw new SqlError(body?.error ?? { code: "08000", message: `HTTP ${response.status}` });
}

export function saveFile(content: Blob, fileName: string): void {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(content), download: fileName });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Saves a response as a file. Unlike a plain link, it sends the credential and throws the server's error. */
export async function download(path: string, fileName: string, options?: RequestOptions): Promise<void> {
  const response = await request(path, options);
  saveFile(await response.blob().catch(() => Promise.reject(createConnectionError())), fileName);
}
