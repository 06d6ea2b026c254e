// /console/segments, and below it: NAME, new, edit/NAME and entity/NAME.

import "./segments.css";

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { displayName, parseName } from "../../api/quote.ts";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { type PageProps, buildObjectHref } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Button, DataTable, EmptyState, Loaded, PageLayout, RelativeTime, SearchField, type TableColumn, Tabs } from "../../ui/index.ts";
import { EditSegment, NewSegment } from "./Builder.tsx";
import { SEGMENTS, type Segment, showSqlName } from "./catalog.ts";
import { EntityDialog, EntityList, EntityPage } from "./Entities.tsx";
import { t } from "./messages.ts";
import { Health, SegmentPage, describeRefresh } from "./SegmentPage.tsx";

function SegmentList({ create }: { create: JSX.Element | false }): JSX.Element {
  const state = useQuery<Segment>(`${SEGMENTS} ORDER BY 2, 3`, [], { refreshMs: 30_000 });
  const [search, setSearch] = useQueryParam("q");
  const columns: TableColumn<Segment>[] = [
    { title: common.name, render: (row) => <><a href={buildObjectHref("segment", row)}>{displayName(row)}</a><p class="field-hint">{row.comment}</p></> },
    { title: common.kinds.entity, isOptional: true, render: (row) => row.entity && showSqlName(row.entity) },
    { title: t.refresh, isOptional: true, render: describeRefresh },
    { title: t.refreshed, isOptional: true, render: (row) => <RelativeTime time={row.refreshedAt} /> },
    { title: common.status, render: (row) => <Health segment={row} /> },
    { title: t.members, isNumeric: true, render: (row) => formatNumber(row.members) },
  ];
  const isFound = (row: Segment): boolean => `${displayName(row)} ${row.comment ?? ""}`.toLowerCase().includes(search.toLowerCase());
  return (
    <Loaded state={state}>
      {({ rows }) => rows.length === 0 ? (
        <div class="table-frame"><EmptyState icon="segments" title={t.noSegments} text={t.segmentText}>{create}</EmptyState></div>
      ) : (
        <>
          <div class="row"><SearchField label={t.searchSegments} value={search} onChange={setSearch} /></div>
          <DataTable label={common.pages.segments} columns={columns} rows={rows.filter(isFound)} empty={<p class="table-empty">{common.noMatches}</p>} />
        </>
      )}
    </Loaded>
  );
}

function Lists(): JSX.Element {
  const [isCreating, setCreating] = useState(false);
  const canCreate = getCaller().writableSchemas.length > 0;
  const create = canCreate && <Button variant="primary" icon="plus" href={buildHref(["segments", "new"])}>{t.newSegment}</Button>;
  return (
    <PageLayout title={common.pages.segments} actions={canCreate && <><Button onClick={() => setCreating(true)}>{t.newEntity}</Button>{create}</>}>
      <Tabs tabs={[
        { id: "segments", label: common.pages.segments, render: () => <SegmentList create={create} /> },
        { id: "entities", label: t.entities, render: () => <EntityList onCreate={canCreate ? () => setCreating(true) : undefined} /> },
      ]} />
      {isCreating && <EntityDialog onClose={() => setCreating(false)} />}
    </PageLayout>
  );
}

export default function Segments({ route: { path } }: PageProps): JSX.Element {
  if (path.length === 0) return <Lists />;
  if (path[0] === "new") return <NewSegment />;
  const [name, key] = [parseName(path.at(-1)!), path.join("/")];
  if (path.length === 1) return <SegmentPage key={key} name={name} />;
  return path[0] === "entity" ? <EntityPage key={key} name={name} /> : <EditSegment key={key} name={name} />;
}
