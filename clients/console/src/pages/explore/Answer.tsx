// Fetches an answer, and explains an empty one.

import type { ComponentChildren, JSX } from "preact";
import { useLoad } from "../../api/hooks.ts";
import { type Result, type Row, query } from "../../api/sql.ts";
import { formatNumber } from "../../i18n/format.ts";
import { Button, EmptyState, Loaded } from "../../ui/index.ts";
import type { PlanProps } from "./form.tsx";
import { t } from "./messages.ts";
import type { Plan, Point } from "./plan.ts";
import { writeRemainingCounts } from "./queries.ts";

export interface ViewProps extends PlanProps {
  debounceMs: number;
  onOpen: (point: Point) => void;
}

interface AnswerProps<R> extends Omit<ViewProps, "onOpen"> {
  /** Null while it is not known. */
  sql: string | null;
  isEmpty: (rows: R[]) => boolean;
  /** While the next answer is fetched, it gets the last one with the plan of that. */
  children: (result: Result<R>, plan: Plan, isStale: boolean) => ComponentChildren;
}

/** `counts` has the rows before each condition, and after the last. */
function NoRows({ plan, counts, onChange }: PlanProps & { counts: string[] }): JSX.Element {
  const position = counts.indexOf("0") - 1;
  const condition = plan.conditions[position];
  if (!condition) return <EmptyState icon="tables" title={t.noRows} />;
  return (
    <EmptyState icon="filter" title={t.emptiedBy(condition.description)} text={t.rowsBefore(formatNumber(counts[position]))}>
      <Button onClick={() => onChange(condition.removal)}>{t.removeFilter}</Button>
    </EmptyState>
  );
}

export function Answer<R = Row>({ plan, sql, isEmpty, debounceMs, onChange, children }: AnswerProps<R>): JSX.Element {
  const load = async (signal: AbortSignal): Promise<Result<R> & { asked: Plan; counts?: string[] }> => {
    const result = await query<R>(sql!, [], signal);
    // Without groups there is always one row, and a funnel always has its steps.
    const isOneFunnel = plan.journey?.kind === "funnel" && !plan.journey.breakdown;
    const mayBeEmpty = isOneFunnel || (plan.keys.length > 0 ? isEmpty(result.rows) : plan.conditions.length > 0);
    const counts = mayBeEmpty ? (await query<{ counts: string[] }>(writeRemainingCounts(plan), [], signal)).rows[0].counts : undefined;
    return { ...result, asked: plan, counts };
  };
  const state = useLoad(sql === null ? null : load, [sql], { debounceMs });
  return (
    <div class="explore-answer stack" aria-busy={state.isLoading}>
      <Loaded state={state}>
        {({ asked, counts, ...result }) => (counts?.includes("0")
          ? <NoRows plan={state.isLoading ? asked : plan} counts={counts} onChange={onChange} />
          : children(result, asked, state.isLoading))}
      </Loaded>
    </div>
  );
}
