// /console/tables, /console/tables/upload, and /console/tables/[{kind}/]{name}.

import "./tables.css";

import type { JSX } from "preact";
import { parseName } from "../../api/quote.ts";
import type { PageProps } from "../../registry.ts";
import { TableList } from "./TableList.tsx";
import { TablePage } from "./TablePage.tsx";
import { Upload } from "./Upload.tsx";

export default function Tables({ route: { path, query } }: PageProps): JSX.Element {
  if (path.length === 0) return <TableList />;
  if (path[0] === "upload") return <Upload table={query.get("table")} />;
  return <TablePage name={parseName(path[path.length - 1])} hasParts={path[0] !== "view"} />;
}
