// The members of a segment: who is in it, who entered and exited, and who was added or removed manually.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction, useQuery } from "../../api/hooks.ts";
import { buildApiPath, download } from "../../api/http.ts";
import { quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import type { Column, Row } from "../../api/sql.ts";
import { formatCell, formatNumber, formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { changeHref, navigate, useQueryParam } from "../../router.ts";
import {
  Badge, Button, DataTable, EmptyState, ErrorBox, Loaded, RelativeTime, SearchField, SelectField, Spinner, StatementDialog, type TableColumn,
  TextAreaField,
} from "../../ui/index.ts";
import { type Fields, type Segment, getLabel, isStatic, useFields } from "./catalog.ts";
import { t } from "./messages.ts";

const PAGE_ROWS = 50;
const ENTITY_COLUMNS_MAX = 5;

type Action = "include" | "exclude" | "reset";

function writeChange(segment: Segment, action: Action, keys: string[][]): string {
  const [name, columns] = [quoteName(segment), `(${segment.key.map(quoteIdentifier).join(", ")})`];
  const rows = keys.map((key) => `(${key.map(quoteLiteral).join(", ")})`).join(", ");
  if (!isStatic(segment)) return `ALTER SEGMENT ${name} ${action.toUpperCase()} VALUES ${rows}`;
  return action === "include" ? `INSERT INTO ${name} ${columns} VALUES ${rows} ON CONFLICT DO NOTHING` : `DELETE FROM ${name} WHERE ${columns} IN (${rows})`;
}

interface Change {
  action: Action;
  /** Without it, the dialog asks for keys. */
  key?: string[];
}

function ChangeDialog({ segment, change: { action, key }, onClose }: { segment: Segment; change: Change; onClose: () => void }): JSX.Element {
  const [text, setText] = useState("");
  const lines = [...new Set(text.split("\n").map((line) => line.trim()).filter(Boolean))];
  const keys = key ? [key] : lines.map((line) => (segment.key.length > 1 ? line.split(/[,，\t]/).map((part) => part.trim()) : [line]));
  const isValid = keys.length > 0 && keys.every((parts) => parts.length === segment.key.length);
  return (
    <StatementDialog title={t.actions[action]} submitLabel={t.actions[action]} statement={isValid ? writeChange(segment, action, keys) : null} onClose={onClose}>
      {!isStatic(segment) && <p>{t.actionTexts[action]}</p>}
      {!key && <TextAreaField label={t.keys} hint={t.keysHint(segment.key.join(", "))} value={text} onChange={setText} />}
    </StatementDialog>
  );
}

function renderCell(value: unknown, type: string): JSX.Element {
  const text = value === null ? "–" : type === "timestamp with time zone" ? formatTime(String(value)) : formatCell(value);
  return <span class="cell" title={text}>{typeof value === "boolean" ? (value ? common.yes : common.no) : text}</span>;
}

/** A relation `s` that has the key, beside some columns of its entity. */
interface Listing {
  list: string;
  join: string;
  /** The expressions that a search looks at. */
  searched: string[];
  describe: (columns: Column[]) => TableColumn<Row>[];
}

function planListing({ key }: Segment, fields?: Fields): Listing {
  const keys = key.map((name) => `s.${quoteIdentifier(name)}`);
  const entity = fields?.key.length === key.length ? fields : undefined;
  const shown = (entity?.columns ?? []).filter(({ name, kind }) => kind !== "other" && !entity!.key.includes(name) && !key.includes(name));
  const names = shown.slice(0, ENTITY_COLUMNS_MAX).map(({ name }) => name);
  const searched = [...keys, ...names.map((name) => `e.${quoteIdentifier(name)}`)];
  return {
    list: searched.map((sql, n) => `${sql} AS "#${n}"`).join(", "),
    join: entity ? `LEFT JOIN ${entity.table} e ON ${entity.key.map((name, n) => `e.${quoteIdentifier(name)} = ${keys[n]}`).join(" AND ")}` : "",
    searched,
    describe: (columns) => [...key, ...names].map((name, n) => (
      { title: getLabel(entity, name), isOptional: n > key.length, render: (row) => renderCell(row[`#${n}`], columns[n]?.type) }
    )),
  };
}

function usePage(): [number, string] {
  const page = Math.max(0, Math.trunc(Number(useQueryParam("page")[0])) || 0);
  // One more row tells whether there is a next page.
  return [page, `LIMIT ${PAGE_ROWS + 1} OFFSET ${page * PAGE_ROWS}`];
}

function Pager({ page, rows }: { page: number; rows: unknown[] }): JSX.Element | null {
  if (page === 0 && rows.length <= PAGE_ROWS) return null;
  const go = (next: number) => (): void => navigate(changeHref({ page: next ? String(next) : null }), { replace: true });
  return (
    <div class="form-actions">
      <Button icon="left" disabled={page === 0} onClick={go(page - 1)}>{t.previous}</Button>
      <Button icon="right" disabled={rows.length <= PAGE_ROWS} onClick={go(page + 1)}>{t.next}</Button>
    </div>
  );
}

function setFilter(name: string): (value: string) => void {
  return (value) => navigate(changeHref({ [name]: value, page: null }), { replace: true });
}

function MemberList({ segment, listing }: { segment: Segment; listing: Listing }): JSX.Element {
  const [[search], [page, limit]] = [useQueryParam("q"), usePage()];
  const [change, setChange] = useState<Change>();
  const saving = useAction();
  const filter = search ? `WHERE strpos(lower(concat_ws(' ', ${listing.searched.join(", ")})), lower(${quoteLiteral(search)})) > 0` : "";
  const from = `FROM ${quoteName(segment)} s ${listing.join} ${filter} ORDER BY ${listing.searched.slice(0, segment.key.length).join(", ")}`;
  const state = useQuery(`SELECT ${listing.list}, s.* ${from} ${limit} -- version ${segment.version}`, [], { debounceMs: search ? 250 : 0 });
  const save = (): Promise<void> => {
    const sql = `SELECT s.*${listing.searched.slice(segment.key.length).map((column) => `, ${column}`).join("")} ${from}`;
    return download(`${buildApiPath("query")}?format=csv`, `${segment.name}.csv`, { json: { sql } });
  };
  const listColumns = (columns: Column[]): TableColumn<Row>[] => {
    const traits = columns.slice(listing.searched.length + segment.key.length, -2);
    const remove = (row: Row): void => setChange({ action: "exclude", key: segment.key.map((_, n) => String(row[`#${n}`])) });
    return [
      ...listing.describe(columns),
      ...traits.map(({ name, type }) => ({ title: name, isOptional: true, render: (row: Row) => renderCell(row[name], type) })),
      { title: t.enteredAt, isOptional: true, render: (row) => <RelativeTime time={row.entered_at as string} /> },
      ...(segment.isOwner ? [{ title: "", render: (row: Row) => <Button variant="quiet" isSmall onClick={() => remove(row)}>{t.actions.exclude}</Button> }] : []),
    ];
  };
  return (
    <>
      <div class="row spread">
        <SearchField label={t.searchMembers} value={search} onChange={setFilter("q")} />
        <div class="row">
          {segment.isOwner && <Button icon="plus" onClick={() => setChange({ action: "include" })}>{t.actions.include}</Button>}
          <Button icon="download" isBusy={saving.isBusy} onClick={() => void saving.run(save)}>{t.downloadCsv}</Button>
        </div>
      </div>
      <ErrorBox error={saving.error} />
      <Loaded state={state}>
        {({ columns, rows }) => (
          <>
            <DataTable label={t.members} columns={listColumns(columns)} rows={rows.slice(0, PAGE_ROWS)}
              empty={<p class="table-empty">{search ? common.noMatches : t.nobody}</p>} />
            <Pager page={page} rows={rows} />
          </>
        )}
      </Loaded>
      {change && <ChangeDialog segment={segment} change={change} onClose={() => setChange(undefined)} />}
    </>
  );
}

function ChangeList({ segment, listing }: { segment: Segment; listing: Listing }): JSX.Element {
  const [[direction], [page, limit]] = [useQueryParam("change"), usePage()];
  const changes = `segment_changes(${quoteLiteral(quoteName(segment))}, ${segment.oldestVersion}, ${segment.version}, raw => true)`;
  const state = useQuery(`
    SELECT ${listing.list}, s.change, s.changed_at, s.reason FROM ${changes} s ${listing.join}
    WHERE s.change ${direction ? `= ${quoteLiteral(direction)}` : "<> 'updated'"} ORDER BY s.version DESC, 1 ${limit}`);
  const listColumns = (columns: Column[]): TableColumn<Row>[] => [
    { title: t.change, render: ({ change }) => <Badge tone={change === "entered" ? "success" : "danger"}>{translateValue(t.changes, String(change))}</Badge> },
    ...listing.describe(columns).slice(0, segment.key.length + 2),
    { title: t.reason, isOptional: true, render: ({ reason }) => translateValue(t.reasons, String(reason)) },
    { title: common.time, render: (row) => <RelativeTime time={row.changed_at as string} /> },
  ];
  return (
    <>
      <div class="row">
        <SelectField label={t.change} isLabelHidden value={direction} options={[["", t.enteredAndExited], ...Object.entries(t.changes)]} onChange={setFilter("change")} />
      </div>
      <Loaded state={state}>
        {({ columns, rows }) => (
          <><DataTable label={t.enteredAndExited} columns={listColumns(columns)} rows={rows.slice(0, PAGE_ROWS)} /><Pager page={page} rows={rows} /></>
        )}
      </Loaded>
    </>
  );
}

export function Members({ segment, showsChanges }: { segment: Segment; showsChanges?: boolean }): JSX.Element {
  // A role that may not read the entity still sees the keys.
  const { data, isLoading } = useFields(segment.entity);
  if (isLoading && !data) return <Spinner />;
  const List = showsChanges ? ChangeList : MemberList;
  return <List segment={segment} listing={planListing(segment, data)} />;
}

interface Override {
  key: string[];
  action: "include" | "exclude";
  author: string;
  created_at: string;
}

export function Overrides({ segment }: { segment: Segment }): JSX.Element {
  const [change, setChange] = useState<Change>();
  const [page, limit] = usePage();
  const key = segment.key.map((name) => `key ->> ${quoteLiteral(name)}`).join(", ");
  const state = useQuery<Override>(`
    SELECT ARRAY[${key}] AS key, action, author, created_at FROM sys.segment_overrides WHERE segment_id = $1
    ORDER BY created_at DESC, 1 ${limit}`, [segment.id]);
  const columns: TableColumn<Override>[] = [
    { title: t.key, render: (row) => row.key.join(", ") },
    { title: common.status, render: ({ action }) => <Badge tone={action === "include" ? "success" : "danger"}>{t.overridden[action]}</Badge> },
    { title: t.author, isOptional: true, render: (row) => row.author },
    { title: common.time, isOptional: true, render: (row) => <RelativeTime time={row.created_at} /> },
  ];
  if (segment.isOwner) {
    columns.push({ title: "", render: (row) => <Button variant="quiet" isSmall onClick={() => setChange({ action: "reset", key: row.key })}>{t.actions.reset}</Button> });
  }
  return (
    <>
      {segment.isOwner && (
        <div class="row">
          <Button icon="plus" onClick={() => setChange({ action: "include" })}>{t.actions.include}</Button>
          <Button icon="close" onClick={() => setChange({ action: "exclude" })}>{t.actions.exclude}</Button>
        </div>
      )}
      <Loaded state={state}>
        {({ rows }) => (
          <>
            <DataTable label={t.overrides} columns={columns} rows={rows.slice(0, PAGE_ROWS)}
              empty={<EmptyState icon="segments" title={t.noOverrides} text={t.overridesText} />} />
            <Pager page={page} rows={rows} />
          </>
        )}
      </Loaded>
      {change && <ChangeDialog segment={segment} change={change} onClose={() => setChange(undefined)} />}
    </>
  );
}

interface Version {
  version: string;
  committed_at: string;
  members: string;
  entered: string;
  exited: string;
  reason: string;
}

export function Versions({ id }: { id: number }): JSX.Element {
  const state = useQuery<Version>("SELECT * FROM sys.segment_history WHERE segment_id = $1 ORDER BY version DESC LIMIT 20", [id]);
  const columns: TableColumn<Version>[] = [
    { title: common.time, render: (row) => <RelativeTime time={row.committed_at} /> },
    { title: t.reason, isOptional: true, render: (row) => translateValue(t.reasons, row.reason) },
    { title: t.members, isNumeric: true, render: (row) => formatNumber(row.members) },
    { title: t.changes.entered, isNumeric: true, render: (row) => formatNumber(row.entered) },
    { title: t.changes.exited, isNumeric: true, render: (row) => formatNumber(row.exited) },
  ];
  return <Loaded state={state}>{({ rows }) => <DataTable label={common.history} columns={columns} rows={rows} />}</Loaded>;
}
