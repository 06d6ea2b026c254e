// A table that the server sorts and pages, so that it can be of any length.

import type { JSX } from "preact";
import type { Row } from "../../api/sql.ts";
import { DataTable, Pager, type TableColumn } from "../../ui/index.ts";
import { writeSorted } from "./queries.ts";

const PAGE_ROWS = 25;

export interface Paging {
  /** The position of a column from 1, negative for descending, or 0 for the table's own order. */
  sort: number;
  page: number;
}

/** `order` breaks ties, so that no row is on two pages. */
export function writePage(sql: string, order: number[], { sort, page }: Paging): string {
  return `${writeSorted(sql, sort ? [sort, ...order] : order)} LIMIT ${PAGE_ROWS + 1} OFFSET ${(page - 1) * PAGE_ROWS}`;
}

interface PagedTableProps {
  label: string;
  columns: (TableColumn<Row> & { isSortable?: boolean })[];
  rows: Row[];
  order: number[];
  paging: Paging;
  onChange: (paging: Paging) => void;
}

export function PagedTable({ label, columns, rows, order, paging, onChange }: PagedTableProps): JSX.Element {
  const sort = paging.sort || order[0];
  const sortable = columns.map((column, n): TableColumn<Row> => {
    const isSorted = Math.abs(sort) === n + 1;
    const onSort = (): void => onChange({ page: 1, sort: isSorted ? -sort : column.isNumeric ? -n - 1 : n + 1 });
    return column.isSortable ? { ...column, onSort, order: isSorted ? (sort < 0 ? "descending" : "ascending") : undefined } : column;
  });
  return (
    <>
      <DataTable label={label} columns={sortable} rows={rows.slice(0, PAGE_ROWS)} />
      <div class="form-actions"><Pager page={paging.page} size={PAGE_ROWS} count={rows.length} onChange={(page) => onChange({ ...paging, page })} /></div>
    </>
  );
}
