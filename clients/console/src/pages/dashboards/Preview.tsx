// What a tile of a draft shows: its text, or its chart with current data.

import type { JSX } from "preact";
import { fetchDescription } from "../../../../../server/api/src/dashboard/board.js";
import { useLoad } from "../../api/hooks.ts";
import { ChartView, Spinner } from "../../ui/index.ts";
import { type ChartInfo, type PanelInfo, type Parameter, isSameName } from "./catalog.ts";
import { type Draft, readLiteral } from "./draft.ts";
import { createHost } from "./host.ts";
import { TextPreview } from "./Text.tsx";

const REFRESH_MS = 10_000;

export function usePreview(draft: Draft, saved: Draft | null, charts?: ChartInfo[]): (tile: PanelInfo, height: number) => JSX.Element {
  // Only the server evaluates a default, as the dashboard's owner: here it would run with the editor's privileges.
  const described = useLoad(saved && (() => fetchDescription(createHost("dashboard", saved), new URLSearchParams())), []);
  const findDefault = ({ name, default: sql }: Parameter): string | null | undefined => {
    const isSaved = saved?.parameters.some((parameter) => parameter.name === name && parameter.default === sql);
    return isSaved ? described.data?.controls.find((control) => control.name === name)?.default : readLiteral(sql);
  };
  return ({ chart, text }, height) => {
    if (!chart) return <TextPreview text={text!} />;
    if (!charts || (described.isLoading && !described.data)) return <Spinner />;
    const own = charts.find((other) => isSameName(other, chart))?.parameters ?? [];
    const values = draft.parameters.filter(({ name }) => own.some((parameter) => parameter.name === name)).map((parameter) => [parameter.name, findDefault(parameter)]);
    const options = { default_title: chart.name, ...Object.fromEntries(values.filter(([, value]) => value != null)) };
    return <ChartView source={{ chart }} options={options} height={height} refreshMs={REFRESH_MS} />;
  };
}
