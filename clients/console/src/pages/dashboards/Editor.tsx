// Creates or edits a dashboard: its settings, filters and rows beside a preview.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { buildCallerKey } from "../../api/login.ts";
import { type QualifiedName, displayName, formatName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { buildObjectHref, buildPageHref } from "../../registry.ts";
import { navigate } from "../../router.ts";
import { loadStored, saveStored } from "../../store.ts";
import { Button, Card, EmptyState, Loaded, NameField, Notice, PageLayout, SelectField, StatementForm, TextField, showToast } from "../../ui/index.ts";
import { useCharts, useDashboards } from "./catalog.ts";
import { type Draft, createDraft, writeStatement } from "./draft.ts";
import { FilterList } from "./FilterList.tsx";
import { Layout } from "./Layout.tsx";
import { t } from "./messages.ts";
import { Preview } from "./Preview.tsx";

/** An unsaved draft, with the definition that it started from. It is dropped if that has changed meanwhile. */
interface StoredDraft {
  base: string;
  draft: Draft;
}

function Settings({ draft, isNew, onChange }: { draft: Draft; isNew: boolean; onChange: (changes: Partial<Draft>) => void }): JSX.Element {
  const refresh = draft.refresh ?? "10 seconds";
  const refreshes = Object.entries({ ...t.refreshes, ...(refresh in t.refreshes ? {} : { [refresh]: refresh }) });
  return (
    <Card title={t.settings}>
      {isNew && <NameField value={draft} onChange={({ schema, name }) => onChange({ schema, name })} />}
      <TextField label={t.title} value={draft.title} onChange={(title) => onChange({ title })} />
      <SelectField label={t.updates} value={refresh} options={refreshes} onChange={(refresh) => onChange({ refresh })} />
    </Card>
  );
}

function Editor({ saved }: { saved: Draft | null }): JSX.Element {
  const [key, base] = [buildCallerKey(`dashboard ${saved ? formatName(saved) : ""}`), JSON.stringify(saved)];
  const [restored, setRestored] = useState(() => {
    const stored = loadStored<StoredDraft | null>(key, null);
    return stored?.base === base ? stored.draft : null;
  });
  const [draft, setDraft] = useState(() => restored ?? saved ?? createDraft());
  const charts = useCharts().data;
  const change = (changes: Partial<Draft>): void => {
    setDraft({ ...draft, ...changes });
    saveStored(key, { base, draft: { ...draft, ...changes } });
  };
  const discard = (): void => {
    saveStored(key, null);
    setRestored(null);
    setDraft(saved ?? createDraft());
  };
  const leave = (target: QualifiedName | null): void => {
    saveStored(key, null);
    navigate(target ? buildObjectHref("dashboard", target) : buildPageHref("dashboards"));
  };
  const finish = (): void => {
    showToast(t.saved);
    leave(draft);
  };
  return (
    <>
      {restored && <Notice><div class="row spread">{t.restored}<Button isSmall onClick={discard}>{t.discard}</Button></div></Notice>}
      <div class="dashboards-editor">
        <div class="stack">
          <Settings draft={draft} isNew={!saved} onChange={change} />
          <Layout draft={draft} charts={charts} onChange={(rows) => change({ rows })} />
          <FilterList draft={draft} charts={charts ?? []} onChange={(parameters) => change({ parameters })} />
        </div>
        <div class="stack">
          <Preview draft={draft} saved={saved} charts={charts} />
          <div class="dashboards-save">
            <StatementForm statement={writeStatement(draft, !saved)} submitLabel={common.save} onDone={finish} onCancel={() => leave(saved)} />
          </div>
        </div>
      </div>
    </>
  );
}

function SavedEditor({ name }: { name: QualifiedName }): JSX.Element {
  const missing = <EmptyState icon="search" title={common.objectNotFound(displayName(name))} text={common.objectNotFoundText} />;
  return <Loaded state={useDashboards(name)}>{([saved]) => (saved ? <Editor saved={saved} /> : missing)}</Loaded>;
}

/** Without a name it creates a dashboard. */
export function EditPage({ name }: { name: QualifiedName | null }): JSX.Element {
  return (
    <PageLayout title={name ? t.editTitle(displayName(name)) : t.newDashboard} parent="dashboards" isWide>
      {name ? <SavedEditor name={name} /> : <Editor saved={null} />}
    </PageLayout>
  );
}
