// Pages through the rows of a table, with a filter and an order.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { type Query, changeHref, navigate, useRoute } from "../../router.ts";
import { Loaded, Pager, ResultTable, SearchField, SelectField, parsePage } from "../../ui/index.ts";
import { t } from "./messages.ts";

const PAGE_ROWS = 50;

/** A role may have been granted only some columns. */
export const READABLE_COLUMNS = `
SELECT attname AS name FROM pg_attribute
WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped AND has_column_privilege(attrelid, attnum, 'SELECT') ORDER BY attnum`;

export function writeSelect(table: QualifiedName, columns: string[]): string {
  return `SELECT ${columns.map(quoteIdentifier).join(", ") || "*"} FROM ${quoteName(table)}`;
}

export function Rows({ table, columns }: { table: QualifiedName; columns: string[] }): JSX.Element {
  const { query } = useRoute();
  const [column, text, sort] = [query.get("column") ?? columns[0] ?? "", query.get("q") ?? "", query.get("sort") ?? ""];
  const page = parsePage(query.get("page"));
  const change = (changes: Query): void => navigate(changeHref({ page: null, ...changes }), { replace: true });
  const clauses = [
    writeSelect(table, columns),
    text && `WHERE strpos(lower(${quoteIdentifier(column)}::text), lower($1)) > 0`,
    sort && `ORDER BY ${quoteIdentifier(sort.slice(1))} ${sort.startsWith("-") ? "DESC NULLS LAST" : "ASC"}`,
    `LIMIT ${PAGE_ROWS + 1} OFFSET ${(page - 1) * PAGE_ROWS}`,
  ];
  const state = useQuery(clauses.join(" "), text ? [text] : [], { debounceMs: text ? 250 : 0 });
  const orders = columns.flatMap((name) => [[`+${name}`, t.ascending(name)] as const, [`-${name}`, t.descending(name)] as const]);
  return (
    <>
      <div class="row spread">
        <div class="row tables-filter">
          <SelectField label={t.filterColumn} isLabelHidden value={column} onChange={(name) => change({ column: name })} options={columns} />
          <SearchField label={t.contains} value={text} onChange={(q) => change({ q })} />
          <SelectField label={t.sortBy} isLabelHidden value={sort} onChange={(order) => change({ sort: order })} options={[["", t.unsorted], ...orders]} />
        </div>
        <Pager page={page} size={PAGE_ROWS} count={state.data?.rows.length ?? 0} onChange={(next) => change({ page: String(next) })} />
      </div>
      <div aria-busy={state.isLoading}>
        <Loaded state={state}>
          {(result) => <ResultTable label={t.rows} result={{ ...result, rows: result.rows.slice(0, PAGE_ROWS) }} empty={text ? <p class="table-empty">{common.noMatches}</p> : undefined} />}
        </Loaded>
      </div>
    </>
  );
}
