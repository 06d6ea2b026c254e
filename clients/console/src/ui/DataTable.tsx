import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import type { Result, Row } from "../api/sql.ts";
import { formatCell, formatNumber, formatTime, isNumericType } from "../i18n/format.ts";
import { common } from "../i18n/index.ts";
import { Button } from "./Button.tsx";
import { Icon } from "./Icon.tsx";

const PAGE_ROWS = 100;

export interface TableColumn<R> {
  /** Empty for a column of buttons. */
  title: string;
  render: (row: R) => ComponentChildren;
  /** Aligns it to the right. */
  isNumeric?: boolean;
  /** Hidden on a phone. */
  isOptional?: boolean;
  /** Makes the title a button. The caller sorts the rows. */
  onSort?: () => void;
  order?: "ascending" | "descending";
}

export interface DataTableProps<R> {
  /** The accessible name. */
  label: string;
  columns: TableColumn<R>[];
  rows: R[];
  /** Shown instead of a table without rows. */
  empty?: ComponentChildren;
}

function renderTitle<R>({ title, onSort, order }: TableColumn<R>): ComponentChildren {
  if (!onSort) return title || <span class="visually-hidden">{common.actions}</span>;
  return <button type="button" class="table-sort" onClick={onSort}>{title}{order && <Icon name={order === "ascending" ? "up" : "down"} />}</button>;
}

export function DataTable<R>({ label, columns, rows, empty }: DataTableProps<R>): JSX.Element {
  const [limit, setLimit] = useState(PAGE_ROWS);
  if (rows.length === 0) return <div class="table-frame">{empty ?? <p class="table-empty">{common.noRows}</p>}</div>;
  const classes = columns.map(({ title, isNumeric, isOptional }) => `${isNumeric || !title ? "numeric" : ""} ${isOptional ? "optional" : ""}`);
  return (
    <div class="table-frame" tabIndex={0}>
      <table class="table" aria-label={label}>
        <thead>
          <tr>{columns.map((column, n) => <th scope="col" class={classes[n]} aria-sort={column.order}>{renderTitle(column)}</th>)}</tr>
        </thead>
        <tbody>
          {rows.slice(0, limit).map((row) => <tr>{columns.map(({ render }, n) => <td class={classes[n]}>{render(row)}</td>)}</tr>)}
        </tbody>
      </table>
      {rows.length > limit && (
        <p class="table-more"><Button variant="quiet" onClick={() => setLimit(limit + PAGE_ROWS)}>{common.showMore(rows.length - limit)}</Button></p>
      )}
    </div>
  );
}

export interface PagerProps {
  /** From 1. */
  page: number;
  size: number;
  /** The rows that were fetched. One more than `size` tells that there is another page. */
  count: number;
  onChange: (page: number) => void;
}

export function Pager({ page, size, count, onChange }: PagerProps): JSX.Element {
  const skipped = (page - 1) * size;
  return (
    <div class="row">
      {count > 0 && <span class="muted">{common.rowRange(formatNumber(skipped + 1), formatNumber(skipped + Math.min(count, size)))}</span>}
      <Button icon="left" label={common.previousPage} disabled={page === 1} onClick={() => onChange(page - 1)} />
      <Button icon="right" label={common.nextPage} disabled={count <= size} onClick={() => onChange(page + 1)} />
    </div>
  );
}

/** The number of a page, from an address. */
export function parsePage(text: string | null): number {
  return Math.max(1, Math.min(Number.parseInt(text ?? "") || 1, 1_000_000));
}

export function renderValue(value: unknown, type: string): JSX.Element {
  if (value === null) return <span class="null">NULL</span>;
  const text = formatCell(value);
  return <span class="cell" title={text}>{type === "timestamp with time zone" ? formatTime(text) : text}</span>;
}

/** The rows of any query. */
export function ResultTable({ label, result, empty }: { label: string; result: Result; empty?: ComponentChildren }): JSX.Element {
  const columns = result.columns.map(({ name, type }): TableColumn<Row> => (
    { title: name, isNumeric: isNumericType(type), render: (row) => renderValue(row[name], type) }
  ));
  return <DataTable label={label} columns={columns} rows={result.rows} empty={empty} />;
}
