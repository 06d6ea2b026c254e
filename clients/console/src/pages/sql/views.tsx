// The chart and the plan of a statement. They are made in the tab's own session, so they see what the statement saw.

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { useLoad } from "../../api/hooks.ts";
import { quoteLiteral } from "../../api/quote.ts";
import { formatCell } from "../../i18n/format.ts";
import { Badge, CheckboxField, Loaded, Notice, getChartOptions } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { canRepeat, writeValues } from "./repeat.ts";
import type { EditorSession, Outcome } from "./session.ts";
import { hasChartClause, hasThemeClause, isQuery } from "./statements.ts";

/** A query that returns the picture, its description and its warnings. */
function writeDrawing(sql: string, mark: string, { theme, ...options }: Record<string, string | number>): string {
  const list = Object.entries(options).map(([name, value]) => `${name} => ${quoteLiteral(value)}`).join(", ");
  // chart() would draw the row that VISUALISE returns, so such a query takes its options in a clause.
  const source = hasChartClause(sql)
    ? `(${sql}\n${hasThemeClause(sql) ? "" : `THEME ${theme} SETTING ${list}`}) drawn`
    : `chart((${sql}\n), theme => ${quoteLiteral(theme)}, ${list}${mark === "auto" ? "" : `, mark => ${quoteLiteral(mark)}`})`;
  return `SELECT svg, alt_text, warnings FROM ${source}`;
}

interface Drawing {
  svg: unknown;
  description: unknown;
  warnings: string[];
}

function readDrawing({ columns = [], rows: [row] }: Outcome): Drawing | null {
  const [svg, description, warnings] = ["svg", "alt_text", "warnings"].map((wanted) => row?.[columns.findIndex(({ name }) => name === wanted)]);
  return svg ? { svg, description, warnings: (warnings as string[] | undefined) ?? [] } : null;
}

/** A query that acts is drawn from the rows of its only run. Any other runs again, since a chart needs all rows and their origins. */
export function ChartPane({ session, outcome, mark }: { session: EditorSession; outcome: Outcome; mark: string }): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const [sql, options] = [outcome.statement.text, getChartOptions()];
  // The size is no input: a resize scales the picture, and runs nothing.
  const draw = async (signal: AbortSignal): Promise<Drawing | null> => {
    const width = Math.min(Math.max(frame.current?.clientWidth ?? 0, 200), 1600);
    const height = Math.max((frame.current?.parentElement?.clientHeight ?? 0) - 32, 260);
    const drawQuery = (text: string): Promise<Drawing | null> => session.inspect(writeDrawing(text, mark, { ...options, width, height }), signal).then(readDrawing);
    if (await canRepeat(session, sql, signal)) return drawQuery(sql);
    if (hasChartClause(sql)) return readDrawing(outcome);
    return outcome.isCut ? null : drawQuery(writeValues(outcome));
  };
  const state = useLoad(draw, [sql, mark, options], { ignoresWrites: true });
  return (
    <div ref={frame} class="stack tight sql-chart" aria-busy={state.isLoading}>
      <Loaded state={state}>
        {(drawing) => !drawing ? <Notice>{t.notRepeated}</Notice> : (
          <>
            {/* As an image it can run nothing, even if a user's function or query has replaced the result. */}
            <img src={`data:image/svg+xml,${encodeURIComponent(String(drawing.svg))}`} alt={String(drawing.description)} />
            {drawing.warnings.map((text) => <Notice>{text}</Notice>)}
          </>
        )}
      </Loaded>
    </div>
  );
}

/** A line of EXPLAIN: its operator, indented by its depth, beside its rows and time, and above its details. */
function PlanStep({ line }: { line: string }): JSX.Element {
  const [, indent, name, details] = /^( *)(\w+(?: [a-z]+(?=:))?|)[:,]? *(.*)/is.exec(line)!;
  const [rows, time] = [/metrics=\[.*?output_rows=([^,\]]+)/, /metrics=\[.*?elapsed_compute=([^,\]]+)/].map((pattern) => pattern.exec(details)?.[1]);
  return (
    <div class="sql-plan" role="listitem" style={{ paddingLeft: `min(${indent.length * 6}px, 30%)` }}>
      <strong>{name}</strong>
      <span class="row">{rows && <Badge>{t.planRows(rows)}</Badge>}{time && <Badge tone="info">{time}</Badge>}</span>
      <code>{details}</code>
    </div>
  );
}

export function PlanPane({ session, sql }: { session: EditorSession; sql: string }): JSX.Element {
  const [analyzes, setAnalyzes] = useState(false);
  const explain = `EXPLAIN ${analyzes && isQuery(sql) ? "ANALYZE " : ""}${sql}`;
  const state = useLoad((signal) => session.inspect(explain, signal), [explain], { ignoresWrites: true });
  return (
    <div class="stack" aria-busy={state.isLoading}>
      {isQuery(sql) && <CheckboxField label={t.analyze} value={analyzes} onChange={setAnalyzes} />}
      <Loaded state={state}>{({ rows }) => <div role="list">{rows.flat().flatMap((cell) => formatCell(cell).split("\n")).map((line) => <PlanStep line={line} />)}</div>}</Loaded>
    </div>
  );
}
