// Who a rule selects, while it is edited.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type Loading, useLoad } from "../../api/hooks.ts";
import { displayName, quoteLiteral, quoteName } from "../../api/quote.ts";
import { query } from "../../api/sql.ts";
import { formatNumber, formatPercent } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { listDependents } from "../../object/catalog.ts";
import { buildObjectHref } from "../../registry.ts";
import { Badge, Card, DataTable, ErrorBox, Spinner, TabList, type TableColumn } from "../../ui/index.ts";
import { type Fields, type Segment, findField, getLabel, writeInZone } from "./catalog.ts";
import type { Written } from "./draft.ts";
import { t } from "./messages.ts";

const DEBOUNCE_MS = 300;

type Sample = "members" | "entering" | "leaving";

interface Counts {
  total: number;
  members: number;
  entering?: number;
  leaving?: number;
  conditions: Record<string, number>;
  columns: string[];
  samples: Partial<Record<Sample, (string | null)[][]>>;
}

export interface Preview extends Counts {
  /** By the id of a condition, so that an old count stays with its row while the rule changes. */
  counts: Map<number, number>;
}

export function usePreview(entity: string, { rule, paths }: Written, timeZone: string, saved?: Segment): Loading<Preview> {
  const texts = [entity, JSON.stringify(rule), ...(saved ? [quoteName(saved)] : [])];
  const sql = writeInZone(timeZone, `SELECT sys.segment_preview(${texts.map(quoteLiteral).join(", ")}) AS preview`);
  const load = async (signal: AbortSignal): Promise<Preview> => {
    const { preview } = (await query<{ preview: Counts }>(sql, [], signal)).rows[0];
    const counted = [...paths].filter(([, path]) => path in preview.conditions);
    return { ...preview, counts: new Map(counted.map(([id, path]) => [id, preview.conditions[path]])) };
  };
  return useLoad(load, [sql, [...paths]], { debounceMs: DEBOUNCE_MS });
}

export function Movement({ preview }: { preview: Preview }): JSX.Element {
  return (
    <div class="row">
      <Badge tone={preview.entering ? "success" : "neutral"}>{t.wouldEnter(formatNumber(preview.entering))}</Badge>
      <Badge tone={preview.leaving ? "danger" : "neutral"}>{t.wouldLeave(formatNumber(preview.leaving))}</Badge>
    </div>
  );
}

export function PreviewCount({ state, isComplete }: { state: Loading<Preview>; isComplete: boolean }): JSX.Element {
  const { data, isLoading } = state;
  const share = data?.total ? data.members / data.total : 0;
  return (
    <section class={`card segments-total ${isLoading ? "stale" : ""}`} aria-label={t.preview} aria-busy={isLoading}>
      <div class="row spread"><h2>{t.preview}</h2>{isLoading && <span class="spinner" />}</div>
      <p role="status">
        <strong>{formatNumber(data?.members)}</strong>{" "}
        <span class="muted">{data ? t.shareOf(formatPercent(share), formatNumber(data.total)) : state.error && t.noCount}</span>
      </p>
      <div class="segments-bar"><div style={{ width: `${share * 100}%` }} /></div>
      {data?.entering !== undefined && <Movement preview={data} />}
      {!isComplete && <p class="field-hint">{t.incompleteHint}</p>}
    </section>
  );
}

export function SampleTable({ fields, state, showsError }: { fields: Fields; state: Loading<Preview>; showsError: boolean }): JSX.Element | null {
  const [selected, setSelected] = useState<Sample>("members");
  const { data } = state;
  if (!data) return showsError ? <ErrorBox error={state.error} onRetry={state.reload} /> : null;
  const columns = data.columns.map((name, n): TableColumn<(string | null)[]> => ({
    title: getLabel(fields, name),
    isOptional: n > 2,
    render: ({ [n]: text }) => <span class="cell" title={text ?? undefined}>{describeCell(text, findField(fields, name)?.kind)}</span>,
  }));
  const tabs = (["members", "entering", "leaving"] as const).map((id) => ({ id, label: t.samples[id] }));
  return (
    <Card title={t.sample} isFlush actions={<span class="muted">{t.sampleHint}</span>}>
      {data.entering !== undefined && <div class="segments-tabs"><TabList tabs={tabs} selected={selected} onSelect={(id) => setSelected(id as Sample)} /></div>}
      <DataTable label={t.samples[selected]} columns={columns} rows={data.samples[selected] ?? []} empty={<p class="table-empty">{t.nobody}</p>} />
    </Card>
  );
}

function describeCell(text: string | null, kind?: string): string {
  if (text === null) return "–";
  if (kind === "boolean") return text.startsWith("t") ? common.yes : common.no;
  // The preview runs in the segment's time zone, so minutes without an offset are enough.
  return kind === "time" ? text.replace(/( \d\d:\d\d):.*$/, "$1") : text;
}

/** The campaigns and other objects that read a segment, directly or through others. */
export function Readers({ segment, note }: { segment: Segment; note?: string }): JSX.Element | null {
  const { data, error, reload } = useLoad((signal) => listDependents(Number(segment.id), signal), [segment.id]);
  if (error) return <ErrorBox error={error} onRetry={reload} />;
  if (!data) return <Spinner />;
  if (data.length === 0) return null;
  return (
    <Card title={t.usedBy}>
      {note && <p class="muted">{note}</p>}
      <ul class="plain-list segments-readers">
        {data.map((reader) => (
          <li key={reader.id} class="row spread">
            <a href={buildObjectHref(reader.kind, reader)}>{displayName(reader)}</a>
            <Badge tone={reader.kind === "campaign" ? "warning" : "neutral"}>{translateValue(common.kinds, reader.kind)}</Badge>
          </li>
        ))}
      </ul>
    </Card>
  );
}
