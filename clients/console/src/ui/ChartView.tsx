// Charts are drawn by the server. Its SVG is the only markup that the console inserts.

import type { JSX, RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useLoad } from "../api/hooks.ts";
import { buildApiPath, buildServerPath, request } from "../api/http.ts";
import type { QualifiedName } from "../api/quote.ts";
import { getLanguage, getTheme, getTimeZone } from "../preferences.ts";
import { ErrorBox, Spinner } from "./feedback.tsx";

/** The options that make a chart match the console. */
export function getChartOptions(): Record<string, string> {
  return { theme: getTheme(), locale: getLanguage(), timezone: getTimeZone() };
}

/** The element's width in pixels, or 0 before it is known. It follows a resize after a short pause. */
export function useWidth(element: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = (): void => setWidth(element.current?.clientWidth ?? 0);
    let timer: number | undefined;
    const observer = new ResizeObserver(() => {
      clearTimeout(timer);
      timer = setTimeout(measure, 150);
    });
    measure();
    observer.observe(element.current!);
    return () => {
      clearTimeout(timer);
      observer.disconnect();
    };
  }, []);
  return width;
}

/** Pass only SVG that the server has drawn. */
export function ServerSvg({ svg }: { svg: string }): JSX.Element {
  return <div class="chart-svg" dangerouslySetInnerHTML={{ __html: svg }} />;
}

export interface ChartViewProps {
  /** A query, which may end in VISUALISE, or a named chart. */
  source: { sql: string; params?: unknown[] } | { chart: QualifiedName };
  /** Options of the chart, and parameters of a named one. */
  options?: Record<string, string>;
  height?: number;
  refreshMs?: number;
}

export function ChartView({ source, options, height = 300, refreshMs }: ChartViewProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const all = { ...getChartOptions(), width: String(Math.max(width, 200)), height: String(height), ...options };
  const draw = async (signal: AbortSignal): Promise<string> => {
    if ("sql" in source) return (await request(buildApiPath("charts"), { json: { ...source, format: "svg", options: all }, signal })).text();
    return (await request(`${buildServerPath("chart", source.chart, "svg")}?${new URLSearchParams(all)}`, { signal })).text();
  };
  const { data, error, isLoading, reload } = useLoad(width ? draw : null, [source, all], { refreshMs });
  return (
    <div ref={frame} class="chart" style={{ minHeight: error ? undefined : `${height}px` }} aria-busy={isLoading}>
      {error ? <ErrorBox error={error} onRetry={reload} /> : data ? <ServerSvg svg={data} /> : <Spinner />}
    </div>
  );
}
