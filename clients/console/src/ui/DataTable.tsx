import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import type { Result, Row } from "../api/sql.ts";
import { formatCell, formatTime, isNumericType } from "../i18n/format.ts";
import { common } from "../i18n/index.ts";
import { Button } from "./Button.tsx";

const PAGE_ROWS = 100;

export interface TableColumn<R> {
  /** Empty for a column of buttons. */
  title: string;
  render: (row: R) => ComponentChildren;
  /** Aligns it to the right. */
  isNumeric?: boolean;
  /** Hidden on a phone. */
  isOptional?: boolean;
}

export interface DataTableProps<R> {
  /** The accessible name. */
  label: string;
  columns: TableColumn<R>[];
  rows: R[];
  /** Shown instead of a table without rows. */
  empty?: ComponentChildren;
}

export function DataTable<R>({ label, columns, rows, empty }: DataTableProps<R>): JSX.Element {
  const [limit, setLimit] = useState(PAGE_ROWS);
  if (rows.length === 0) return <div class="table-frame">{empty ?? <p class="table-empty">{common.noRows}</p>}</div>;
  const classes = columns.map(({ title, isNumeric, isOptional }) => `${isNumeric || !title ? "numeric" : ""} ${isOptional ? "optional" : ""}`);
  return (
    <div class="table-frame" tabIndex={0}>
      <table class="table" aria-label={label}>
        <thead>
          <tr>{columns.map(({ title }, n) => <th scope="col" class={classes[n]}>{title || <span class="visually-hidden">{common.actions}</span>}</th>)}</tr>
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

function renderValue(value: unknown, type: string): JSX.Element {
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
