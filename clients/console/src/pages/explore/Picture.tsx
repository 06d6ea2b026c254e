// The answer as a chart, with the fields for its looks.

import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Panel } from "../../../../../server/api/src/dashboard/panel.js";
import { SelectField, TextField, getChartOptions, useWidth } from "../../ui/index.ts";
import { Answer, type ViewProps } from "./Answer.tsx";
import type { PlanProps } from "./form.tsx";
import { chooseMark, countTopBars, listChannels, listMarks, omitsValues, proposeTitle, takesGoal, writeChartArguments } from "./drawing.ts";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import "../../../../../server/api/src/dashboard/board.css";

interface Drawing {
  html: string;
  rows: string;
  warnings: string[];
}

/** A dashboard's panel, for its tooltips, keys and clicks. It fetches nothing itself. */
function Figure({ html, plan, onOpen }: { html: string; plan: Plan; onOpen?: ViewProps["onOpen"] }): JSX.Element {
  const root = useRef<HTMLDivElement>(null);
  const panel = useRef<Panel>(null);
  useLayoutEffect(() => {
    const ignore = (): void => {};
    const owner = { writeRequest: () => new URLSearchParams(), fetchPage: async () => "", handleClick: ignore, leaveDrill: ignore, handleLoad: ignore };
    const created = (panel.current = Object.assign(new Panel(owner, 0, 0), { served: false }));
    root.current!.append(created.card);
    return () => created.destroy();
  }, []);
  useLayoutEffect(() => {
    panel.current!.owner.handleClick = (_, point) => onOpen?.(point);
  });
  useLayoutEffect(() => {
    const mark = chooseMark(plan);
    // A sankey's nodes can be clicked, and its links cannot.
    const sources = mark === "table" ? plan.keys.map(({ name }) => name) : mark === "sankey" ? ["x", "x"] : listChannels(plan);
    panel.current!.setState({ chart: "", click: { action: "OPEN CHART", arguments: sources.map((name) => [name, name]) }, selection: null, trail: [], skipped: [] });
    panel.current!.hidden.clear();
    panel.current!.clear();
    panel.current!.showPicture(html);
  }, [html, plan]);
  return <div ref={root} class="board" />;
}

function Looks({ plan, onChange }: PlanProps): JSX.Element {
  const [{ title, format, goal }, mark] = [plan.question, chooseMark(plan)];
  return (
    <div class="explore-looks">
      <SelectField label={t.mark} value={mark} options={listMarks(plan).map((name) => [name, t.marks[name]] as const)} onChange={(mark) => onChange({ mark })} />
      {!plan.journey && <SelectField label={t.format} value={format} options={Object.entries(t.formats)} onChange={(format) => onChange({ format })} />}
      <TextField label={t.title} placeholder={proposeTitle(plan)} value={title} onChange={(title) => onChange({ title }, true)} />
      {takesGoal(mark) && <TextField label={t.goalLine} type="number" value={goal} onChange={(goal) => onChange({ goal }, true)} />}
    </div>
  );
}

function chooseLayout(plan: Plan, width: number): { height: number; ncol?: number } {
  const [mark, usual] = [chooseMark(plan), width < 600 ? 360 : 460];
  if (mark === "kpi") return { height: 240 };
  if (mark !== "funnel" || plan.keys.length === 1) return { height: Math.max(usual, 120 + Math.min(countTopBars(plan), 100) * 22) };
  const ncol = width < 600 ? 1 : width < 1000 ? 2 : 3;
  return { ncol, height: Math.max(usual, Math.ceil(Math.min(plan.top || 12, 24) / ncol) * (60 + plan.question.steps.length * 40)) };
}

export function Picture({ onOpen, ...view }: ViewProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const { plan, onChange } = view;
  const display = { ...getChartOptions(), format: "html", width: Math.max(width, 200), ...chooseLayout(plan, width) };
  const sql = width ? `SELECT convert_from(image, 'UTF8') AS html, rows, warnings FROM chart(${writeChartArguments(plan, display)})` : null;
  return (
    <div ref={frame} class="stack">
      <Answer<Drawing> {...view} sql={sql} isEmpty={([{ rows }]) => Number(rows) === 0}>
        {({ rows: [{ html, warnings }] }, asked, isStale) => (
          <>
            <Figure html={html} plan={asked} onOpen={isStale ? undefined : onOpen} />
            {warnings.length > 0 && <details class="muted"><summary>{t.notes(warnings.length)}</summary><p lang="en" class="server-text">{warnings.join("\n")}</p></details>}
          </>
        )}
      </Answer>
      {omitsValues(plan) && <p class="muted">{t.onlyFirst(plan.values[0].name)}</p>}
      <Looks plan={plan} onChange={onChange} />
    </div>
  );
}
