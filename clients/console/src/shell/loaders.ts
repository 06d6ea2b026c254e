// The code of the pages. Home comes with the shell; the SQL editor and the other pages are loaded when first opened.

import type { ComponentType } from "preact";
import Home from "../pages/home/index.tsx";
import type { PageId, PageProps } from "../registry.ts";

export async function loadPage(id: PageId): Promise<ComponentType<PageProps>> {
  if (id === "home") return Home;
  return id === "sql" ? (await import("../pages/sql/index.tsx")).default : (await import("./pages.ts"))[id];
}
