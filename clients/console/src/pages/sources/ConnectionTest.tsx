// Tests the connection of a server or source, also of one that is not saved yet.

import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useLoad } from "../../api/hooks.ts";
import { query } from "../../api/sql.ts";
import { type Rehearsal, rehearse } from "../../automation/rehearse.ts";
import { formatNumber } from "../../i18n/format.ts";
import { Button, Loaded, Notice } from "../../ui/index.ts";
import { t } from "./messages.ts";

export interface Target {
  kind: "SERVER" | "SOURCE";
  /** As in SQL. */
  name: string;
}

interface ServerReport {
  version: string;
  missing: string[];
}

interface SourceReport {
  rows: string;
  rejected: string;
  first_error: string | null;
}

function Report({ summary, problemTitle, problems }: { summary: string; problemTitle: string; problems: string[] }): JSX.Element {
  return (
    <Notice tone={problems.length > 0 ? "warning" : "success"}>
      <p><strong>{t.connected}</strong> {summary}</p>
      {problems.length > 0 && <p>{problemTitle}</p>}
      {problems.map((text) => <p key={text} class="server-text" lang="en">{text}</p>)}
    </Notice>
  );
}

function renderReport(row: ServerReport | SourceReport): JSX.Element {
  if ("version" in row) return <Report summary={row.version} problemTitle={t.missing} problems={row.missing} />;
  const summary = t.sampled(formatNumber(row.rows), formatNumber(row.rejected));
  return <Report summary={summary} problemTitle={t.firstError} problems={row.first_error ? [row.first_error] : []} />;
}

/** `statements` define the target, in a transaction that is rolled back. */
export function ConnectionTest({ kind, name, statements }: Target & { statements?: string }): JSX.Element {
  const sql = `EXECUTE ${kind} ${name}`;
  const test = (signal: AbortSignal): Promise<Rehearsal<ServerReport | SourceReport>> => (
    statements ? rehearse(statements, sql, signal) : query(sql, [], signal)
  );
  const state = useLoad(test, [sql, statements], { ignoresWrites: true });
  const frame = useRef<HTMLDivElement>(null);
  // The button of a long form stays in view, but this place may not.
  useLayoutEffect(() => void frame.current!.scrollIntoView({ block: "center" }), [state.isLoading]);
  return <div role="status" ref={frame}><Loaded state={state}>{({ rows: [row] }) => renderReport(row)}</Loaded></div>;
}

/** The button and the result for a form. Only a click connects, so that no password goes to a half-typed host. */
export function useConnectionTest(target: Target, statements: string | null): { button: JSX.Element; result: ComponentChildren } {
  const [trial, setTrial] = useState<{ statements: string | null; count: number }>();
  useLayoutEffect(() => setTrial(undefined), [statements]);
  const start = (): void => setTrial({ statements, count: (trial?.count ?? 0) + 1 });
  return {
    button: <Button icon="play" disabled={statements === null} onClick={start}>{t.test}</Button>,
    result: statements !== null && trial?.statements === statements && <ConnectionTest key={trial.count} {...target} statements={statements} />,
  };
}
