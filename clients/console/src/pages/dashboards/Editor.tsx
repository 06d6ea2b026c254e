// Creates or edits a dashboard: its settings and filters, above its tiles.

import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { TAB_ARGUMENT } from "../../../../../server/api/src/dashboard/address.js";
import { useLiveQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, parseName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { buildPageHref } from "../../registry.ts";
import { buildHref, navigate, useQueryParam } from "../../router.ts";
import { EmptyState, Loaded, NameField, Notice, PageLayout, SelectField, StatementForm, TextField, showToast } from "../../ui/index.ts";
import { useUnsaved } from "../../ui/unsaved.tsx";
import { isSameName, useCharts, useDashboards } from "./catalog.ts";
import { type Draft, createDraft, writeStatement } from "./draft.ts";
import { FilterList } from "./FilterList.tsx";
import { Layout } from "./Layout.tsx";
import { t } from "./messages.ts";
import { isRead } from "./reach.ts";
import { TabEditor } from "./TabEditor.tsx";
import { type Tabbed, findEmptyTab, listRows, putRows } from "./tabs.ts";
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
  const { draft: stored, update: change, forget, notice } = useUnsaved(`dashboard ${saved ? formatName(saved) : ""}`, saved, createDraft);
  // The editor changes no option, so a move to another folder meanwhile stays. A draft from an earlier release has no `tabs`.
  const draft = { ...stored, options: saved?.options ?? {}, tabs: stored.tabs ?? [] };
  const charts = useCharts().data;
  const [wanted, select] = useQueryParam(TAB_ARGUMENT);
  const tab = draft.tabs.includes(wanted) ? wanted : draft.tabs.at(0);
  const changeTabs = (changed: Tabbed | null, shown = ""): void => {
    if (changed) change(changed);
    select(shown);
  };
  // Explore names a chart to append.
  const [added, setAdded] = useQueryParam("add");
  useEffect(() => {
    if (!added) return;
    const chart = parseName(added);
    const [rows, holder] = [listRows(draft, tab), draft.rows.find(({ panels }) => panels.some((panel) => isSameName(panel.chart, chart)))];
    if (holder) select(holder.tab ?? "");
    else change(putRows(draft, tab, appendTile(rows, rows.length, { chart })));
    setAdded("");
  }, [added]);
  const hasUnread = draft.rows.length > 0 && draft.parameters.some((parameter) => !isRead(parameter, draft, charts ?? []));
  const emptyTab = findEmptyTab(draft);
  const leave = (target: QualifiedName | null): void => {
    forget();
    navigate(target ? buildHref(["dashboards", formatName(target)], { [TAB_ARGUMENT]: tab }) : buildPageHref("dashboards"));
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
      <TabEditor draft={draft} tab={tab} onChange={changeTabs} />
      <Layout draft={draft} tab={tab} saved={saved} charts={charts} onChange={change} />
      <div class="dashboards-save">
        <StatementForm statement={writeStatement(draft, !saved)} submitLabel={common.save} disabled={hasUnread} onDone={finish} onCancel={() => leave(saved)}>
          {hasUnread && <Notice tone="danger">{t.cannotSaveUnread}</Notice>}
          {emptyTab && emptyTab !== tab && <Notice tone="warning">{t.cannotSaveEmpty(emptyTab)}</Notice>}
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
