// Addresses: /console/{page}/{segment…}?{query}. Plain links to them are followed without a reload.

import { Store, useStore } from "./store.ts";

const BASE = "/console/";
export const DEFAULT_TENANT = "sightline";

export interface Route {
  /** The first segment; empty for Home. */
  page: string;
  /** The decoded segments after the page. */
  path: string[];
  query: URLSearchParams;
}

/** A null, undefined or empty value removes its parameter. */
export type Query = Record<string, string | null | undefined>;

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

function readRoute(): Route {
  const [page = "", ...path] = location.pathname.slice(BASE.length).split("/").filter(Boolean).map(decodeSegment);
  return { page, path, query: new URLSearchParams(location.search) };
}

export const route = new Store<Route>(readRoute());

export function useRoute(): Route {
  return useStore(route);
}

function writeQuery(base: URLSearchParams, changes: Query): string {
  for (const [name, value] of Object.entries(changes)) {
    if (value) base.set(name, value);
    else base.delete(name);
  }
  return base.toString() ? `?${base}` : "";
}

/** The address of a view in the current tenant, as in `buildHref(["alerts", "shop.low"], { tab: "history" })`. */
export function buildHref(segments: string[], query: Query = {}): string {
  const path = segments.filter(Boolean).map(encodeURIComponent).join("/");
  return BASE + path + writeQuery(new URLSearchParams(), { tenant: route.value.query.get("tenant"), ...query });
}

/** The current address with other query parameters. */
export function changeHref(changes: Query): string {
  return location.pathname + writeQuery(new URLSearchParams(location.search), changes);
}

export function navigate(href: string, { replace = false } = {}): void {
  const { pathname, search } = location;
  if (replace || href === pathname + search) history.replaceState(null, "", href);
  else history.pushState(null, "", href);
  route.set(readRoute());
  if (location.pathname !== pathname) scrollTo(0, 0);
}

/** State in the address, such as a filter. Setting it adds no entry to the browser's history. */
export function useQueryParam(name: string, fallback = ""): [string, (value: string) => void] {
  const value = useRoute().query.get(name) ?? fallback;
  return [value, (next) => navigate(changeHref({ [name]: next === fallback ? null : next }), { replace: true })];
}

addEventListener("popstate", () => route.set(readRoute()));
addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  const isModified = event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!(link instanceof HTMLAnchorElement) || isModified || event.defaultPrevented) return;
  if (link.target || link.hash || link.hasAttribute("download")) return;
  if (link.origin !== location.origin || !link.pathname.startsWith(BASE)) return;
  event.preventDefault();
  navigate(link.pathname + link.search);
});
