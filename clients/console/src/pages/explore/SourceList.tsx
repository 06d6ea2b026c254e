// The metrics and tables that the role can explore.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { displayName, formatName } from "../../api/quote.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ALL_OBJECTS, type ListedObject } from "../../object/catalog.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Badge, Button, DataTable, EmptyState, Loaded, PageLayout, SearchField } from "../../ui/index.ts";
import { t } from "./messages.ts";

const SOURCES = `
SELECT * FROM (${ALL_OBJECTS}) objects WHERE kind IN ('metrics', 'table', 'view', 'materialized view') ORDER BY kind <> 'metrics', schema, name`;

export function SourceList(): JSX.Element {
  const [text, setText] = useQueryParam("find");
  const matches = (source: ListedObject): boolean => `${displayName(source)} ${source.comment ?? ""}`.toLowerCase().includes(text.toLowerCase());
  const none = <EmptyState icon="explore" title={t.noSources}><Button icon="upload" href={buildHref(["tables", "upload"])}>{t.upload}</Button></EmptyState>;
  return (
    <PageLayout title={common.pages.explore} description={t.description} actions={<SearchField label={common.search} value={text} onChange={setText} />}>
      <Loaded state={useQuery<ListedObject>(SOURCES)}>
        {({ rows }) => (
          <DataTable label={common.pages.explore} rows={rows.filter(matches)} empty={rows.length > 0 ? <p class="table-empty">{common.noMatches}</p> : none} columns={[
            { title: common.name, render: (source) => <a href={buildHref(["explore", formatName(source)])}>{displayName(source)}</a> },
            { title: common.type, render: ({ kind }) => <Badge tone={kind === "metrics" ? "info" : "neutral"}>{translateValue(common.kinds, kind)}</Badge> },
            { title: common.comment, isOptional: true, render: ({ comment }) => comment },
          ]} />
        )}
      </Loaded>
    </PageLayout>
  );
}
