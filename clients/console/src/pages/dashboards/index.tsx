// Addresses: /dashboards, /dashboards/new, /dashboards/{name}, /dashboards/{name}/edit, /dashboards/chart/{name} and its /edit.

import type { JSX } from "preact";
import { parseName } from "../../api/quote.ts";
import type { PageProps } from "../../registry.ts";
import { ChartEditPage } from "./ChartForm.tsx";
import { ChartPage } from "./ChartPage.tsx";
import { DashboardPage } from "./DashboardPage.tsx";
import { EditPage } from "./Editor.tsx";
import { Overview } from "./Overview.tsx";
import "../../../../../server/api/src/dashboard/board.css";
import "./dashboards.css";

export default function Dashboards({ route }: PageProps): JSX.Element {
  const [first, second, third] = route.path;
  if (first === undefined) return <Overview />;
  if (first === "new") return <EditPage key={first} name={null} />;
  if (first === "chart" && third === "edit") return <ChartEditPage key={second} name={parseName(second)} />;
  if (first === "chart" && second) return <ChartPage key={second} name={parseName(second)} />;
  if (second === "edit") return <EditPage key={first} name={parseName(first)} />;
  return <DashboardPage key={first} name={parseName(first)} />;
}
