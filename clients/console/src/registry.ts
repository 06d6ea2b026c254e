// The pages. Each is loaded when it is first opened.

import type { ComponentType } from "preact";
import { type Caller, getCaller } from "./api/login.ts";
import { type QualifiedName, formatName, quoteName } from "./api/quote.ts";
import type { en } from "./i18n/en.ts";
import { type Route, buildHref } from "./router.ts";

export type PageId = keyof typeof en.pages;

export interface PageProps {
  route: Route;
}

export interface Page {
  /** Its address, its title in i18n/ and its icon. */
  id: PageId;
  /** The kinds of object that it shows. The first is at `/console/{id}/{name}`, others at `/console/{id}/{kind}/{name}`. */
  kinds?: string[];
  /** By default, a page with `kinds` is listed for a role that sees such an object or may create one. */
  isVisible?: (caller: Caller) => boolean;
  load: () => Promise<{ default: ComponentType<PageProps> }>;
}

function canQuery({ canReadTables, writableSchemas, isAdmin }: Caller): boolean {
  return canReadTables || writableSchemas.length > 0 || isAdmin;
}

export const PAGES: Page[] = [
  { id: "home", load: () => import("./pages/home/index.tsx") },
  { id: "sql", isVisible: canQuery, load: () => import("./pages/sql/index.tsx") },
  { id: "tables", kinds: ["table", "view", "materialized view"], isVisible: canQuery, load: () => import("./pages/tables/index.tsx") },
  { id: "sources", kinds: ["pipeline", "subscription"], load: () => import("./pages/sources/index.tsx") },
  { id: "dashboards", kinds: ["dashboard", "chart"], load: () => import("./pages/dashboards/index.tsx") },
  { id: "models", kinds: ["model"], load: () => import("./pages/models/index.tsx") },
  { id: "campaigns", kinds: ["campaign"], load: () => import("./pages/campaigns/index.tsx") },
  { id: "alerts", kinds: ["alert", "channel"], load: () => import("./pages/alerts/index.tsx") },
  { id: "schedules", kinds: ["schedule"], load: () => import("./pages/schedules/index.tsx") },
  { id: "admin", isVisible: ({ isAdmin }) => isAdmin, load: () => import("./pages/admin/index.tsx") },
  { id: "segments", kinds: ["segment", "entity"], load: () => import("./pages/segments/index.tsx") },
  { id: "reports", kinds: ["report"], load: () => import("./pages/reports/index.tsx") },
];

/** The order of the navigation. */
export const SECTIONS: [keyof typeof en.sections | null, PageId[]][] = [
  [null, ["home"]],
  ["data", ["sql", "tables", "sources"]],
  ["analyse", ["dashboards", "reports", "models"]],
  ["engage", ["segments", "campaigns"]],
  ["operate", ["alerts", "schedules", "admin"]],
];

export function listVisiblePages(): Page[] {
  const caller = getCaller();
  const canUse = (kinds: string[]): boolean => caller.writableSchemas.length > 0 || kinds.some((kind) => caller.kinds.includes(kind));
  return PAGES.filter(({ isVisible, kinds }) => (isVisible ? isVisible(caller) : !kinds || canUse(kinds)));
}

export function buildPageHref(id: PageId): string {
  return buildHref(id === "home" ? [] : [id]);
}

/** Opens a new tab of the SQL editor with this text. It does not run. */
export function buildEditorHref(sql: string): string {
  return buildHref(["sql"], { sql });
}

export function findPage(kind: string): Page | undefined {
  return PAGES.find((page) => page.kinds?.includes(kind));
}

/** The address of an object. A kind without a page opens in the SQL editor. */
export function buildObjectHref(kind: string, name: QualifiedName): string {
  const page = findPage(kind);
  if (!page) return buildEditorHref(`SHOW CREATE ${kind.toUpperCase()} ${quoteName(name)};`);
  return buildHref([page.id, page.kinds?.[0] === kind ? "" : kind, formatName(name)]);
}
