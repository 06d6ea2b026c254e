// What is behind one mark: its rows, the ways to break it down, and a segment of its people.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import type { Row } from "../../api/sql.ts";
import { describeValue } from "../../comparison/controls.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { navigate } from "../../router.ts";
import { Button, Dialog, Loaded, renderValue } from "../../ui/index.ts";
import { writeFrom } from "./clauses.ts";
import { Adder } from "./form.tsx";
import { guessPerson } from "./guesses.ts";
import { t } from "./messages.ts";
import { PagedTable, writePage } from "./paging.tsx";
import { type Key, type Plan, type Point, createPlan } from "./plan.ts";
import { writeRowCount, writeRows } from "./queries.ts";
import { type Filter, type Question, buildQuestionHref } from "./question.ts";
import { SegmentDialog } from "./SegmentDialog.tsx";
import { listGroupFields } from "./source.ts";
import { describePoint } from "./Table.tsx";
import { listGrains, selectBucket } from "./time.ts";

function selectValue({ field, grain }: Key, value: string | null): Filter[] {
  const op = value === null ? "is_not_set" : field.kind === "number" || field.kind === "boolean" ? "=" : "in";
  const comparisons = value !== null && grain ? selectBucket(value, grain) : [{ op, values: value === null ? [] : [value] }];
  return comparisons.map((comparison) => ({ field: field.id, ...comparison }));
}

/** The question for this point alone. A list of values that it narrows is replaced. */
function narrowQuestion({ question, keys }: Plan, point: Point): Question {
  const added = keys.flatMap((key, n) => selectValue(key, point[n]));
  const kept = question.filters.filter(({ field, op }) => op !== "in" || !added.some((filter) => filter.field === field));
  return { ...question, filters: [...kept, ...added], groups: [], grain: "", compares: false, top: "", mark: "", title: "", goal: "" };
}

function renderCell(value: unknown, type: string): JSX.Element {
  return value === null || value === "" ? <span class="null">{describeValue(value)}</span> : renderValue(value, type);
}

export function PointDialog({ plan, point, onClose }: { plan: Plan; point: Point; onClose: () => void }): JSX.Element {
  const { source, keys, time } = plan;
  const [paging, setPaging] = useState({ sort: 0, page: 1 });
  const [isSegmenting, setSegmenting] = useState(false);
  const title = describePoint(plan, point);
  const narrowed = createPlan(source, narrowQuestion(plan, point));
  const order = source.columns.flatMap(({ kind }, n) => (kind === "other" ? [] : [n + 1]));
  const count = useQuery<{ count: string }>(writeRowCount(narrowed)).data?.rows[0].count;
  const state = useQuery(writePage(writeRows(narrowed), order, paging));
  const grains = time ? listGrains(time) : [];
  const finer = grains.slice(0, keys[0]?.grain && grains.indexOf(keys[0].grain));
  const ways = [
    ...listGroupFields(source).filter(({ id }) => !plan.question.groups.includes(id)).map(({ id, label }) => ({ label, changes: { groups: [id] } })),
    ...finer.map((grain) => ({ label: t.grains[grain], changes: { grain } })),
  ];
  const breakDown = (n: string): void => {
    // Back then returns to the chart, not to this dialog.
    onClose();
    navigate(buildQuestionHref(source, { ...narrowed.question, ...ways[Number(n)].changes }));
  };
  if (isSegmenting) {
    return <SegmentDialog source={source} title={title} onClose={onClose} listAudiences={({ sql }) => [{ label: "", sql: `SELECT ${sql} AS person ${writeFrom(narrowed)}` }]} />;
  }
  return (
    <Dialog title={title} isWide onClose={onClose}>
      <div class="row spread">
        <div class="row">
          <Adder label={t.breakDown} items={ways.map(({ label }, n) => ({ id: String(n), label }))} onAdd={breakDown} />
          {getCaller().writableSchemas.length > 0 && guessPerson(source) && <Button icon="segments" onClick={() => setSegmenting(true)}>{t.makeSegment}</Button>}
        </div>
        {count && <span class="muted">{(plan.compares ? t.currentRows : t.rows)(formatNumber(count))}</span>}
      </div>
      <div class="stack" aria-busy={state.isLoading}>
        <Loaded state={state}>
          {({ rows }) => (
            <PagedTable label={t.rowsBehind} rows={rows} order={order} paging={paging} onChange={setPaging} columns={source.columns.map(({ id, label, kind, type }) => (
              { title: label, isSortable: kind !== "other", isNumeric: kind === "number", render: (row: Row) => renderCell(row[id], type) }
            ))} />
          )}
        </Loaded>
      </div>
    </Dialog>
  );
}
