// A table of any length that puts only its visible rows in the page.

import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Column } from "../../api/sql.ts";
import { formatCell, isNumericType } from "../../i18n/format.ts";
import { CopyButton, Dialog } from "../../ui/index.ts";
import { t } from "./messages.ts";

const ROW_HEIGHT = 30;
const SPARE_ROWS = 12;
const SHOWN_ROWS_MAX = 190;
const CELL_CHARACTERS_MAX = 200;

/** As in psql, a space separates the date from the time. */
export function formatValue(value: unknown, { type }: Column): string {
  return type.startsWith("timestamp") && typeof value === "string" ? value.replace("T", " ") : formatCell(value);
}

/** In digits; a Chinese character is about as wide as two. */
function measureText(text: string): number {
  return text.length + (text.match(/[\u2e80-\uffef]/g)?.length ?? 0);
}

function measureColumn(column: Column, index: number, rows: unknown[][]): number {
  const sample = [...rows.slice(0, 100), ...rows.slice(-20)].map((row) => formatValue(row[index], column).slice(0, 60));
  const longest = Math.max(measureText(column.name), column.type.length * 0.75, ...sample.map(measureText));
  return Math.ceil(Math.min(Math.max(longest, 6), 56) * 8 + 28);
}

export function Grid({ columns, rows }: { columns: Column[]; rows: unknown[][] }): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const [top, setTop] = useState(0);
  const [height, setHeight] = useState(600);
  const [opened, setOpened] = useState<{ title: string; text: string }>();
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => setHeight(frame.current!.clientHeight));
    observer.observe(frame.current!);
    return () => observer.disconnect();
  }, []);
  const widths = useMemo(() => [String(rows.length).length * 8 + 26, ...columns.map((column, n) => measureColumn(column, n, rows))], [rows]);
  const first = Math.max(0, Math.floor(top / ROW_HEIGHT) - SPARE_ROWS);
  const shown = rows.slice(first, first + Math.min(Math.ceil(height / ROW_HEIGHT) + 2 * SPARE_ROWS, SHOWN_ROWS_MAX));
  const classes = columns.map(({ type }) => (isNumericType(type) ? "numeric" : undefined));
  const padding = { paddingTop: `${first * ROW_HEIGHT}px`, paddingBottom: `${(rows.length - first - shown.length) * ROW_HEIGHT}px` };
  const renderCell = (value: unknown, n: number): JSX.Element => {
    const text = formatValue(value, columns[n]);
    const open = (): void => setOpened({ title: columns[n].name, text: value && typeof value === "object" ? JSON.stringify(value, null, 2) : text });
    return <div role="cell" class={classes[n]} onDblClick={open}>{value === null ? <span class="null">NULL</span> : text.slice(0, CELL_CHARACTERS_MAX)}</div>;
  };
  return (
    <>
      <div class="sql-grid" ref={frame} role="table" aria-label={t.result} aria-rowcount={rows.length + 1} tabIndex={0}
        style={{ "--columns": widths.map((width) => `${width}px`).join(" ") }} onScroll={(event) => setTop(event.currentTarget.scrollTop)}>
        <div role="row" class="sql-grid-head" aria-rowindex={1}>
          <div role="columnheader">#</div>
          {columns.map(({ name, type }, n) => <div role="columnheader" class={classes[n]} title={name}>{name}<small>{type}</small></div>)}
        </div>
        <div role="rowgroup" style={padding}>
          {shown.map((row, n) => (
            <div key={first + n} role="row" aria-rowindex={first + n + 2}><div role="rowheader">{first + n + 1}</div>{row.map(renderCell)}</div>
          ))}
        </div>
        {rows.length === 0 && <div role="row" class="sql-grid-none"><div role="cell">{t.noRows}</div></div>}
      </div>
      {opened && (
        <Dialog title={opened.title} isWide onClose={() => setOpened(undefined)}>
          <div class="sql-code"><pre>{opened.text}</pre><CopyButton text={opened.text} /></div>
        </Dialog>
      )}
    </>
  );
}
