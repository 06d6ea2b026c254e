// Creates or edits a dashboard: its settings and filters, above its tiles.

import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { useLiveQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, parseName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { buildObjectHref, buildPageHref } from "../../registry.ts";
import { navigate, useQueryParam } from "../../router.ts";
import { EmptyState, Loaded, NameField, Notice, PageLayout, SelectField, StatementForm, TextField, showToast } from "../../ui/index.ts";
import { useUnsaved } from "../../ui/unsaved.tsx";
import { isSameName, useCharts, useDashboards } from "./catalog.ts";
import { type Draft, createDraft, writeStatement } from "./draft.ts";
import { FilterList } from "./FilterList.tsx";
import { Layout } from "./Layout.tsx";
import { t } from "./messages.ts";
import { isRead } from "./reach.ts";
import { appendTile } from "./tiles.ts";

function Settings({ draft, isNew, onChange }: { draft: Draft; isNew: boolean; onChange: (changes: Partial<Draft>) => void }): JSX.Element {
  const refresh = draft.refresh ?? "10 seconds";
  const refreshes = Object.entries({ ...t.refreshes, ...(refresh in t.refreshes ? {} : { [refresh]: refresh }) });
  return (
    <div class="dashboards-settings">
      {isNew && <NameField value={draft} onChange={({ schema, name }) => onChange({ schema, name })} />}
      <TextField label={t.title} value={draft.title} onChange={(title) => onChange({ title })} />
      <SelectField label={t.updates} value={refresh} options={refreshes} onChange={(refresh) => onChange({ refresh })} />
    </div>
  );
}

function Editor({ saved }: { saved: Draft | null }): JSX.Element {
  const { draft, update: change, forget, notice } = useUnsaved(`dashboard ${saved ? formatName(saved) : ""}`, saved, createDraft);
  const charts = useCharts().data;
  // Explore names a chart to append.
  const [added, setAdded] = useQueryParam("add");
  useEffect(() => {
    if (!added) return;
    const chart = parseName(added);
    const isShown = draft.rows.some(({ panels }) => panels.some((panel) => isSameName(panel.chart, chart)));
    if (!isShown) change({ rows: appendTile(draft.rows, draft.rows.length, { chart }) });
    setAdded("");
  }, [added]);
  const hasUnread = draft.rows.length > 0 && draft.parameters.some((parameter) => !isRead(parameter, draft, charts ?? []));
  const leave = (target: QualifiedName | null): void => {
    forget();
    navigate(target ? buildObjectHref("dashboard", target) : buildPageHref("dashboards"));
  };
  const finish = (): void => {
    showToast(t.saved);
    leave(draft);
  };
  return (
    <>
      {notice}
      <Settings draft={draft} isNew={!saved} onChange={change} />
      <FilterList draft={draft} charts={charts ?? []} onChange={change} />
      <Layout draft={draft} saved={saved} charts={charts} onChange={(rows) => change({ rows })} />
      <div class="dashboards-save">
        <StatementForm statement={writeStatement(draft, !saved)} submitLabel={common.save} disabled={hasUnread} onDone={finish} onCancel={() => leave(saved)}>
          {hasUnread && <Notice tone="danger">{t.cannotSaveUnread}</Notice>}
        </StatementForm>
      </div>
    </>
  );
}

const DEFINITION = "SELECT definition FROM sys.objects WHERE kind = 'dashboard' AND schema_name = $1 AND name = $2";

function SavedEditor({ name }: { name: QualifiedName }): JSX.Element {
  const state = useDashboards(name);
  const definition = useLiveQuery<{ definition: string }>(DEFINITION, [name.schema, name.name]).data?.rows[0]?.definition;
  useEffect(() => {
    if (definition !== undefined) state.reload();
  }, [definition]);
  const missing = <EmptyState icon="search" title={common.objectNotFound(displayName(name))} text={common.objectNotFoundText} />;
  return <Loaded state={state}>{([saved]) => (saved ? <Editor saved={saved} /> : missing)}</Loaded>;
}

/** Without a name it creates a dashboard. */
export function EditPage({ name }: { name: QualifiedName | null }): JSX.Element {
  return (
    <PageLayout title={name ? t.editTitle(displayName(name)) : t.newDashboard} parent="dashboards" isWide>
      {name ? <SavedEditor name={name} /> : <Editor saved={null} />}
    </PageLayout>
  );
}
