// The answer as a chart, with the fields for its looks.

import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Panel } from "../../../../../server/api/src/dashboard/panel.js";
import { query } from "../../api/sql.ts";
import { CheckboxField, SelectField, TextField, getChartOptions, useWidth } from "../../ui/index.ts";
import { Answer, type ViewProps } from "./Answer.tsx";
import { canSwap, chooseMark, countTopBars, listChannels, listMarks, omitsValues, proposeTitle, takesGoal, writeChartArguments } from "./drawing.ts";
import type { PlanProps } from "./form.tsx";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import "../../../../../server/api/src/dashboard/board.css";

interface Drawing {
  html: string;
  rows: string;
  warnings: string[];
}

interface FigureProps {
  html: string;
  plan: Plan;
  width: number;
  onOpen?: ViewProps["onOpen"];
}

/** A dashboard's panel, for its tooltips, keys and clicks. It fetches only the other pages and orders of a pivot table. */
function Figure({ html, plan, width, onOpen }: FigureProps): JSX.Element {
  const root = useRef<HTMLDivElement>(null);
  const panel = useRef<Panel>(null);
  useLayoutEffect(() => {
    const ignore = (): void => {};
    const owner = { writeRequest: () => new URLSearchParams(), fetchPage: async () => "", handleClick: ignore, leaveDrill: ignore, handleLoad: ignore };
    const created = (panel.current = Object.assign(new Panel(owner, 0, 0), { served: false, takesBlanks: true }));
    root.current!.append(created.card);
    return () => created.destroy();
  }, []);
  useLayoutEffect(() => {
    panel.current!.owner.handleClick = (_, point) => onOpen?.(point);
    panel.current!.owner.fetchPage = async (request) => (await query<Drawing>(writeDrawing(plan, width, Object.fromEntries(request)))).rows[0].html;
  });
  useLayoutEffect(() => {
    const mark = chooseMark(plan);
    // A sankey's nodes can be clicked, and its links cannot.
    const sources = mark === "table" ? plan.keys.map(({ name }) => name) : mark === "sankey" ? ["x", "x"] : listChannels(plan);
    panel.current!.setState({ chart: "", click: { action: "OPEN CHART", arguments: sources.map((name) => [name, name]) }, selection: null, trail: [], skipped: [] });
    // A page that is still on its way belongs to the previous answer.
    Object.assign(panel.current!, { served: mark === "pivot", requested: "", asked: panel.current!.asked + 1 });
    panel.current!.section.ariaBusy = "false";
    panel.current!.table.options.clear();
    panel.current!.hidden.clear();
    panel.current!.clear();
    panel.current!.showPicture(html);
  }, [html, plan]);
  return <div ref={root} class="board" />;
}

function Looks({ plan, onChange }: PlanProps): JSX.Element {
  const [{ title, format, goal, swaps }, mark] = [plan.question, chooseMark(plan)];
  return (
    <div class="explore-looks">
      <SelectField label={t.mark} value={mark} options={listMarks(plan).map((name) => [name, t.marks[name]] as const)} onChange={(mark) => onChange({ mark })} />
      {!plan.journey && <SelectField label={t.format} value={format} options={Object.entries(t.formats)} onChange={(format) => onChange({ format })} />}
      <TextField label={t.title} placeholder={proposeTitle(plan)} value={title} onChange={(title) => onChange({ title }, true)} />
      {takesGoal(mark) && <TextField label={t.goalLine} type="number" value={goal} onChange={(goal) => onChange({ goal }, true)} />}
      {canSwap(plan) && <CheckboxField label={t.swap} value={swaps} onChange={(swaps) => onChange({ swaps })} />}
    </div>
  );
}

function chooseLayout(plan: Plan, width: number): Record<string, number> {
  const [mark, usual] = [chooseMark(plan), width < 600 ? 360 : 460];
  if (mark === "kpi") return { height: 240 };
  // With a page size, the server also describes the table, so that the panel can show it as HTML.
  if (mark === "pivot") return { height: usual, table_rows: 50 };
  if (mark !== "funnel" || plan.keys.length === 1) return { height: Math.max(usual, 120 + Math.min(countTopBars(plan), 100) * 22) };
  const ncol = width < 600 ? 1 : width < 1000 ? 2 : 3;
  return { ncol, height: Math.max(usual, Math.ceil(Math.min(plan.top || 12, 24) / ncol) * (60 + plan.question.steps.length * 40)) };
}

function writeDrawing(plan: Plan, width: number, paging: Record<string, string> = {}): string {
  const display = { ...getChartOptions(), format: "html", width: Math.max(width, 200), ...chooseLayout(plan, width), ...paging };
  return `SELECT convert_from(image, 'UTF8') AS html, rows, warnings FROM chart(${writeChartArguments(plan, display)})`;
}

export function Picture({ onOpen, ...view }: ViewProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const { plan, onChange } = view;
  return (
    <div ref={frame} class="stack">
      <Answer<Drawing> {...view} sql={width ? writeDrawing(plan, width) : null} isEmpty={([{ rows }]) => Number(rows) === 0}>
        {({ rows: [{ html, warnings }] }, asked, isStale) => (
          <>
            <Figure html={html} plan={asked} width={width} onOpen={isStale ? undefined : onOpen} />
            {warnings.length > 0 && <details class="muted"><summary>{t.notes(warnings.length)}</summary><p lang="en" class="server-text">{warnings.join("\n")}</p></details>}
          </>
        )}
      </Answer>
      {omitsValues(plan) && <p class="muted">{t.onlyFirst(plan.values[0].name)}</p>}
      <Looks plan={plan} onChange={onChange} />
    </div>
  );
}
