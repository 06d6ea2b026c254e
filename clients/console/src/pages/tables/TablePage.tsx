import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, formatName, quoteName } from "../../api/quote.ts";
import { formatBytes, formatNumber, formatPercent } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { buildEditorHref } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Badge, Button, DataTable, Loaded, RelativeTime, type Tab } from "../../ui/index.ts";
import { Columns } from "./Columns.tsx";
import { DashboardButton } from "./DashboardButton.tsx";
import { t } from "./messages.ts";
import { READABLE_COLUMNS, Rows, writeSelect } from "./Rows.tsx";

const PROFILED_ROWS = 100_000;

type Figures = Record<"column_name" | "count" | "nulls" | "distinct_count", string> & Record<"min" | "max" | "median" | "mean", string | null>;

function Profile({ table, columns }: { table: QualifiedName; columns: string[] }): JSX.Element {
  const [all, setAll] = useQueryParam("all");
  const state = useQuery<Figures>(`SELECT * FROM describe((${writeSelect(table, columns)}${all ? "" : ` LIMIT ${PROFILED_ROWS}`}))`);
  const countRows = ({ count, nulls }: Figures): number => Number(count) + Number(nulls);
  const renderText = (text: string | null): JSX.Element => <span class="cell tables-extreme" title={text ?? undefined}>{text ?? "–"}</span>;
  return (
    <Loaded state={state}>
      {({ rows }) => (
        <>
          {(!all || state.isLoading) && rows[0] && countRows(rows[0]) === PROFILED_ROWS && (
            <div class="row"><span class="muted">{t.sampled(formatNumber(PROFILED_ROWS))}</span><Button isSmall isBusy={state.isLoading} onClick={() => setAll("1")}>{t.profileAll}</Button></div>
          )}
          <DataTable label={t.profile} rows={rows} columns={[
            { title: t.column, render: (row) => <strong class="cell">{row.column_name}</strong> },
            { title: t.nulls, isNumeric: true, render: (row) => formatPercent(countRows(row) ? Number(row.nulls) / countRows(row) : null) },
            { title: t.distinct, isNumeric: true, render: (row) => formatNumber(row.distinct_count) },
            { title: t.minimum, isNumeric: true, render: (row) => renderText(row.min) },
            { title: t.median, isNumeric: true, render: (row) => formatNumber(row.median) },
            { title: t.mean, isNumeric: true, render: (row) => formatNumber(row.mean) },
            { title: t.maximum, isNumeric: true, render: (row) => renderText(row.max) },
          ]} />
        </>
      )}
    </Loaded>
  );
}

type Part = Record<"tier" | "rows" | "deleted_rows" | "bytes", string> & Record<"partition" | "created_at", string | null>;

function Parts({ table }: { table: QualifiedName }): JSX.Element {
  const state = useQuery<Part>("SELECT * FROM sys.parts WHERE schema_name = $1 AND table_name = $2 ORDER BY created_at DESC", [table.schema, table.name]);
  return (
    <Loaded state={state}>
      {({ rows }) => (
        <DataTable label={t.parts} rows={rows} columns={[
          { title: t.tier, render: ({ tier }) => <Badge tone={tier === "hot" ? "info" : "neutral"}>{translateValue(t.tiers, tier)}</Badge> },
          { title: t.partition, render: ({ partition }) => partition || "–" },
          { title: t.rowCount, isNumeric: true, render: (part) => formatNumber(part.rows) },
          { title: t.deleted, isNumeric: true, isOptional: true, render: (part) => formatNumber(part.deleted_rows) },
          { title: t.size, isNumeric: true, render: ({ bytes }) => formatBytes(bytes) },
          { title: t.created, isNumeric: true, isOptional: true, render: (part) => <RelativeTime time={part.created_at} /> },
        ]} />
      )}
    </Loaded>
  );
}

/** Renders a tab once the columns that the role may read are known. */
function WithColumns({ table, Content }: { table: QualifiedName; Content: typeof Rows }): JSX.Element {
  const state = useQuery<{ name: string }>(READABLE_COLUMNS, [quoteName(table)]);
  return <Loaded state={state}>{({ rows }) => <Content table={table} columns={rows.map(({ name }) => name)} />}</Loaded>;
}

const CAN_INSERT = `
SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE n.nspname = $1 AND c.relname = $2 AND c.relkind IN ('r', 'p') AND has_table_privilege(c.oid, 'INSERT')`;

export function TablePage({ name, hasParts }: { name: QualifiedName; hasParts: boolean }): JSX.Element {
  const canInsert = useQuery(CAN_INSERT, [name.schema, name.name]).data?.rows.length === 1;
  const tabs: Tab[] = [
    { id: "rows", label: t.rows, render: () => <WithColumns table={name} Content={Rows} /> },
    { id: "profile", label: t.profile, render: () => <WithColumns table={name} Content={Profile} /> },
    ...(hasParts ? [{ id: "parts", label: t.parts, render: () => <Parts table={name} /> }] : []),
  ];
  return (
    <ObjectPage page="tables" kind="table" name={name} overview={(table) => <Columns table={table} />} tabs={tabs} actions={
      <>
        {canInsert && <Button icon="upload" href={buildHref(["tables", "upload"], { table: formatName(name) })}>{t.addRows}</Button>}
        <Button icon="sql" href={buildEditorHref(`SELECT * FROM ${quoteName(name)} LIMIT 100;`)}>{t.query}</Button>
        <DashboardButton source={name} />
        <Button variant="primary" icon="explore" href={buildHref(["explore", formatName(name)])}>{common.pages.explore}</Button>
      </>
    } />
  );
}
