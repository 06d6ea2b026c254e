// The code of each page, which is loaded when the page is first opened.

import type { ComponentType } from "preact";
import type { PageId, PageProps } from "../registry.ts";

export const LOADERS: Record<PageId, () => Promise<{ default: ComponentType<PageProps> }>> = {
  admin: () => import("../pages/admin/index.tsx"),
  alerts: () => import("../pages/alerts/index.tsx"),
  campaigns: () => import("../pages/campaigns/index.tsx"),
  dashboards: () => import("../pages/dashboards/index.tsx"),
  explore: () => import("../pages/explore/index.tsx"),
  home: () => import("../pages/home/index.tsx"),
  models: () => import("../pages/models/index.tsx"),
  reports: () => import("../pages/reports/index.tsx"),
  schedules: () => import("../pages/schedules/index.tsx"),
  segments: () => import("../pages/segments/index.tsx"),
  sources: () => import("../pages/sources/index.tsx"),
  sql: () => import("../pages/sql/index.tsx"),
  tables: () => import("../pages/tables/index.tsx"),
};
