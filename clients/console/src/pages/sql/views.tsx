// The chart and the plan of a statement. They are made in the tab's own session, so they see what the statement saw.

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { useLoad } from "../../api/hooks.ts";
import { quoteLiteral } from "../../api/quote.ts";
import { formatCell } from "../../i18n/format.ts";
import { CheckboxField, Loaded, Notice, getChartOptions, useWidth } from "../../ui/index.ts";
import { t } from "./messages.ts";
import type { EditorSession, Outcome } from "./session.ts";
import { hasChartClause, hasThemeClause, isQuery } from "./statements.ts";

interface ViewProps {
  session: EditorSession;
  sql: string;
}

/** A query that returns the picture, its description and its warnings. */
function writeDrawing(sql: string, mark: string, { theme, ...options }: Record<string, string | number>): string {
  const list = Object.entries(options).map(([name, value]) => `${name} => ${quoteLiteral(value)}`).join(", ");
  // chart() would draw the row that VISUALISE returns, so such a query takes its options in a clause.
  const source = hasChartClause(sql)
    ? `(${sql}\n${hasThemeClause(sql) ? "" : `THEME ${theme} SETTING ${list}`}) drawn`
    : `chart((${sql}\n), theme => ${quoteLiteral(theme)}, ${list}${mark === "auto" ? "" : `, mark => ${quoteLiteral(mark)}`})`;
  return `SELECT svg, alt_text, warnings FROM ${source}`;
}

export function ChartPane({ session, sql, mark }: ViewProps & { mark: string }): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const options = { ...getChartOptions(), width: Math.min(Math.max(width, 200), 1600) };
  const draw = (signal: AbortSignal): Promise<Outcome> => {
    const height = Math.max((frame.current?.parentElement?.clientHeight ?? 0) - 32, 260);
    return session.inspect(writeDrawing(sql, mark, { ...options, height }), signal);
  };
  const state = useLoad(width ? draw : null, [sql, mark, options], { ignoresWrites: true });
  return (
    <div ref={frame} class="stack tight sql-chart" aria-busy={state.isLoading}>
      <Loaded state={state}>
        {({ rows: [[svg, description, warnings]] }) => (
          <>
            {/* As an image it can run nothing, even if a user's function or query has replaced the result. */}
            <img src={`data:image/svg+xml,${encodeURIComponent(String(svg))}`} alt={String(description)} />
            {(warnings as string[]).map((text) => <Notice>{text}</Notice>)}
          </>
        )}
      </Loaded>
    </div>
  );
}

export function PlanPane({ session, sql }: ViewProps): JSX.Element {
  const [analyzes, setAnalyzes] = useState(false);
  const explain = `EXPLAIN ${analyzes && isQuery(sql) ? "ANALYZE " : ""}${sql}`;
  const state = useLoad((signal) => session.inspect(explain, signal), [explain], { ignoresWrites: true });
  return (
    <div class="stack" aria-busy={state.isLoading}>
      {isQuery(sql) && <CheckboxField label={t.analyze} value={analyzes} onChange={setAnalyzes} />}
      <Loaded state={state}>{({ rows }) => <pre class="sql-plan">{rows.map((row) => row.map(formatCell).join("\n")).join("\n")}</pre>}</Loaded>
    </div>
  );
}
