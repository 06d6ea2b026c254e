// These pages are loaded together, because one file compresses far better than many.

export { default as account } from "../pages/account/index.tsx";
export { default as admin } from "../pages/admin/index.tsx";
export { default as alerts } from "../pages/alerts/index.tsx";
export { default as campaigns } from "../pages/campaigns/index.tsx";
export { default as dashboards } from "../pages/dashboards/index.tsx";
export { default as explore } from "../pages/explore/index.tsx";
export { default as models } from "../pages/models/index.tsx";
export { default as reports } from "../pages/reports/index.tsx";
export { default as schedules } from "../pages/schedules/index.tsx";
export { default as segments } from "../pages/segments/index.tsx";
export { default as sources } from "../pages/sources/index.tsx";
export { default as tables } from "../pages/tables/index.tsx";
