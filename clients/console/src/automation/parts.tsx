// Small parts of lists and overviews.

import "./automation.css";

import type { ComponentChildren, JSX } from "preact";
import type { Loading } from "../api/hooks.ts";
import { getCaller } from "../api/login.ts";
import { type QualifiedName, displayName } from "../api/quote.ts";
import type { Result } from "../api/sql.ts";
import { common, translateValue } from "../i18n/index.ts";
import { buildObjectHref } from "../registry.ts";
import { useQueryParam } from "../router.ts";
import { Badge, DataTable, type DataTableProps, Loaded, Notice, SearchField, SelectField, type Tone } from "../ui/index.ts";
import { words } from "./messages.ts";
import type { Choice } from "./pickers.tsx";

/** How often a page reloads what changes by itself. */
export const POLL = { refreshMs: 3000 };
/** For queries that scan a history. */
export const SLOW_POLL = { refreshMs: 30_000 };

const TONES: [Tone, string[]][] = [
  ["success", ["ok", "resolved", "active", "succeeded", "delivered", "converted", "sent", "done"]],
  ["info", ["info", "running", "queued", "sending", "recovering", "copying"]],
  ["warning", ["warning", "pending", "nodata", "missed", "retrying", "pending_confirmation", "untrained"]],
  ["danger", ["critical", "p0", "firing", "error", "failing", "failed", "timed_out", "lost", "dead"]],
];

export function findTone(status: string): Tone {
  return TONES.find(([, statuses]) => statuses.includes(status.toLowerCase()))?.[0] ?? "neutral";
}

export function describeStatus(status: string): string {
  return translateValue(words.statuses, status.toLowerCase());
}

export function Status({ value }: { value: string | null | undefined }): JSX.Element | null {
  return value ? <Badge tone={findTone(value)}>{describeStatus(value)}</Badge> : null;
}

export function canCreate(): boolean {
  return getCaller().writableSchemas.length > 0;
}

export function ObjectName({ kind, object, note }: { kind: string; object: QualifiedName; note?: ComponentChildren }): JSX.Element {
  return <span class="auto-name"><a href={buildObjectHref(kind, object)}>{displayName(object)}</a>{note && <span class="muted">{note}</span>}</span>;
}

export function ServerMessage({ text }: { text: string | null | undefined }): JSX.Element | null {
  return text ? <span class="auto-message" lang="en">{text}</span> : null;
}

export function LastError({ text }: { text: string | null | undefined }): JSX.Element | null {
  return text ? <Notice tone="danger"><strong>{words.lastError}</strong><p class="server-text" lang="en">{text}</p></Notice> : null;
}

/** A bar for a share that is also written beside it. */
export function Meter({ share, tone = "info" }: { share: number; tone?: Tone }): JSX.Element {
  return <div class={`auto-meter tone-${tone}`} aria-hidden="true"><div style={{ width: `${Math.min(Math.max(share || 0, 0), 1) * 100}%` }} /></div>;
}

/** A select whose value is the query parameter `param`. Its first option, which shows everything, names it. */
export function FilterField({ param, label, choices }: { param: string; label: string; choices: Choice[] }): JSX.Element {
  const [value, setValue] = useQueryParam(param);
  return <SelectField label={label} isLabelHidden value={value} onChange={setValue} options={[["", words.confirm(label, common.all)], ...choices]} />;
}

export function listStatuses(...statuses: string[]): Choice[] {
  return statuses.map((status) => [status, describeStatus(status)]);
}

export interface FilteredTableProps<R> extends Omit<DataTableProps<R>, "rows"> {
  state: Loading<Result<R>>;
  /** The texts in which the query parameter `q` is searched. */
  searchIn: (row: R) => unknown[];
  /** Another filter, and its controls. */
  matches?: (row: R) => boolean;
  filters?: ComponentChildren;
  actions?: ComponentChildren;
}

export function FilteredTable<R>({ state, searchIn, matches, filters, actions, empty, ...table }: FilteredTableProps<R>): JSX.Element {
  const [search, setSearch] = useQueryParam("q");
  const isShown = (row: R): boolean => searchIn(row).join("\n").toLowerCase().includes(search.trim().toLowerCase()) && (matches?.(row) ?? true);
  return (
    <Loaded state={state}>
      {({ rows }) => rows.length === 0 ? <DataTable {...table} rows={rows} empty={empty} /> : (
        <>
          <div class="row spread">
            <div class="row auto-filters"><SearchField label={common.filter} value={search} onChange={setSearch} />{filters}</div>
            {actions && <div class="row">{actions}</div>}
          </div>
          <DataTable {...table} rows={rows.filter(isShown)} empty={<p class="table-empty">{common.noMatches}</p>} />
        </>
      )}
    </Loaded>
  );
}

export function MoreOptions({ children }: { children: ComponentChildren }): JSX.Element {
  return (
    <details class="auto-details" onInvalidCapture={(event) => { event.currentTarget.open = true; }}>
      <summary>{words.advanced}</summary>
      <div class="stack">{children}</div>
    </details>
  );
}
