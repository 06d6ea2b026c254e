// The charts of a draft with their current data, arranged as the dashboard will show them.

import type { JSX } from "preact";
import { fetchDescription } from "../../../../../server/api/src/dashboard/board.js";
import { useLoad } from "../../api/hooks.ts";
import { formatName } from "../../api/quote.ts";
import { ChartView, EmptyState, Spinner } from "../../ui/index.ts";
import { type ChartInfo, type PanelInfo, type Parameter, computeShares, isSameName } from "./catalog.ts";
import type { Draft } from "./draft.ts";
import { createHost } from "./host.ts";
import { t } from "./messages.ts";

const REFRESH_MS = 10_000;

function readLiteral(sql: string): string | undefined {
  return /^'((?:[^']|'')*)'$/.exec(sql.trim())?.[1].replaceAll("''", "'") ?? /^(-?[\d.]+|true|false)$/i.exec(sql.trim())?.[1];
}

export function Preview({ draft, saved, charts }: { draft: Draft; saved: Draft | null; charts?: ChartInfo[] }): JSX.Element {
  // Only the server evaluates a default, as the dashboard's owner: here it would run with the editor's privileges.
  const described = useLoad(saved && (() => fetchDescription(createHost("dashboard", saved), new URLSearchParams())), []);
  const findDefault = ({ name, default: sql }: Parameter): string | null | undefined => {
    const isSaved = saved?.parameters.some((parameter) => parameter.name === name && parameter.default === sql);
    return isSaved ? described.data?.controls.find((control) => control.name === name)?.default : readLiteral(sql);
  };
  const listOptions = ({ chart }: PanelInfo): Record<string, string> => {
    const own = charts?.find((other) => isSameName(other, chart))?.parameters ?? [];
    const values = draft.parameters.filter(({ name }) => own.some((parameter) => parameter.name === name)).map((parameter) => [parameter.name, findDefault(parameter)]);
    return { default_title: chart.name, ...Object.fromEntries(values.filter(([, value]) => value != null)) };
  };
  const isReady = charts && (described.data || !described.isLoading);
  return (
    <section class="dashboards-preview" aria-label={t.preview}>
      <h2 class="muted">{t.preview}</h2>
      {draft.rows.length === 0 && <EmptyState icon="dashboards" title={t.emptyPreview} />}
      {!isReady && draft.rows.length > 0 && <Spinner />}
      {isReady && draft.rows.map((row) => (
        <div class="board-row">
          {row.panels.map((panel, position) => (
            <div key={`${position} ${formatName(panel.chart)}`} class="board-card" style={{ flexGrow: Math.max(1, computeShares(row)[position] * 12) }}>
              <ChartView source={{ chart: panel.chart }} options={listOptions(panel)} height={row.height ?? 300} refreshMs={REFRESH_MS} />
            </div>
          ))}
        </div>
      ))}
    </section>
  );
}
