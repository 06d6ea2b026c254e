// The SQL editor, at /console/sql/{tab}. `?sql=…` opens a text in a tab, `?saved=…` a saved query, and `?new` an empty tab.

import "./sql.css";

import type { EditorView } from "@codemirror/view";
import type { JSX, RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useLoad } from "../../api/hooks.ts";
import { usePreferences } from "../../api/preferences.ts";
import { type SavedQuery, loadSavedQueries } from "../../api/savedQueries.ts";
import { formatDuration } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import type { PageProps } from "../../registry.ts";
import { buildHref, navigate } from "../../router.ts";
import { useStore } from "../../store.ts";
import { Badge, Button, Dialog, EmptyState, Form, MODIFIER_KEY, Notice, Spinner, TextField, useTitle } from "../../ui/index.ts";
import { type Catalog, loadCatalog } from "./catalog.ts";
import { CodeEditor, editorStates, insertText, runText } from "./CodeEditor.tsx";
import { t } from "./messages.ts";
import { Results } from "./Results.tsx";
import { SaveButton, SavedQueryDialog, differs } from "./saved.tsx";
import { closeSession, getSession, isBusy } from "./session.ts";
import { SidePanel } from "./SidePanel.tsx";
import { type Draft, addDraft, drafts, isStorageFull, removeDraft, updateDraft } from "./storage.ts";

let lastOpenedId: string | undefined;

function findOrAddDraft(sql: string): Draft {
  return drafts.value.find((draft) => draft.sql === sql) ?? addDraft(sql);
}

/** A tab with an older version may hold edits, so the newer one opens beside it. */
function findOrAddSaved({ id, name, sql, version }: SavedQuery): Draft {
  return drafts.value.find((draft) => draft.savedId === id && draft.savedVersion === version) ?? addDraft(sql, { name, savedId: id, savedVersion: version });
}

function openDraft({ id }: Draft): void {
  navigate(buildHref(["sql", id]));
}

function Progress({ since }: { since: number }): JSX.Element {
  const [now, setNow] = useState(since);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 100);
    return () => clearInterval(timer);
  }, []);
  return <div class="loading" aria-busy="true"><span class="spinner" />{t.running} {now - since >= 1000 && formatDuration(now - since)}</div>;
}

function RenameDialog({ draft, onClose }: { draft: Draft; onClose: () => void }): JSX.Element {
  const [name, setName] = useState(draft.name ?? "");
  return (
    <Dialog title={t.rename} onClose={onClose}>
      <Form onSubmit={() => { updateDraft(draft.id, { name: name.trim() }); onClose(); }}>
        <TextField label={common.name} placeholder={t.untitled(draft.number)} value={name} onChange={setName} />
        <div class="form-actions"><Button type="submit" variant="primary">{common.save}</Button></div>
      </Form>
    </Dialog>
  );
}

function DraftTabs({ current, queries }: { current: Draft; queries: SavedQuery[] }): JSX.Element {
  const [closing, setClosing] = useState<Draft>();
  const [isRenaming, setRenaming] = useState(false);
  const findSaved = ({ savedId }: Draft): SavedQuery | undefined => queries.find(({ id }) => id === savedId);
  const nameDraft = (draft: Draft): string => findSaved(draft)?.name || draft.name || t.untitled(draft.number);
  const saved = findSaved(current);
  const close = ({ id }: Draft): void => {
    setClosing(undefined);
    closeSession(id);
    editorStates.delete(id);
    removeDraft(id);
  };
  return (
    <nav class="sql-tabs" aria-label={t.queries}>
      {useStore(drafts).map((draft) => (
        <div key={draft.id} class={draft.id === current.id ? "current" : undefined}>
          <a href={buildHref(["sql", draft.id])} title={draft.sql.slice(0, 200)} aria-current={draft.id === current.id ? "page" : undefined}>{nameDraft(draft)}</a>
          {queries.some((each) => each.id === draft.savedId && differs(draft, each)) && <span class="sql-differs" role="img" aria-label={t.differs} title={t.differs} />}
          {draft.id === current.id && <Button variant="quiet" isSmall icon="edit" label={t.rename} onClick={() => setRenaming(true)} />}
          <Button variant="quiet" isSmall icon="close" label={t.closeTab(nameDraft(draft))}
            onClick={() => (isBusy(getSession(draft.id).state.value) ? setClosing(draft) : close(draft))} />
        </div>
      ))}
      <Button variant="quiet" isSmall icon="plus" label={t.newTab} onClick={() => openDraft(addDraft(""))} />
      {isRenaming && (saved
        ? <SavedQueryDialog saved={saved} queries={queries} onClose={() => setRenaming(false)} />
        : <RenameDialog draft={current} onClose={() => setRenaming(false)} />)}
      {closing && (
        <Dialog title={t.closeTitle} onClose={() => setClosing(undefined)}>
          <p>{t.closeText}</p>
          <div class="form-actions">
            <Button onClick={() => setClosing(undefined)}>{common.cancel}</Button>
            <Button variant="danger" onClick={() => close(closing)}>{t.rollBack}</Button>
          </div>
        </Dialog>
      )}
    </nav>
  );
}

interface WorkbenchProps {
  draft: Draft;
  catalog?: Catalog;
  queries: SavedQuery[];
  view: RefObject<EditorView | null>;
  onBrowse: () => void;
}

function Workbench({ draft, catalog, queries, view, onBrowse }: WorkbenchProps): JSX.Element {
  const session = getSession(draft.id);
  const { outcomes, run, startedAt, transaction, lost } = useStore(session.state);
  const warnings = [lost && (lost === "session" ? t.sessionLost : t.transactionLost), useStore(isStorageFull) && t.notStored].filter(Boolean);
  const isRunning = startedAt !== undefined;
  const end = (text: string): void => void session.run([{ text, start: 0 }]);
  return (
    <>
      <CodeEditor draft={draft} catalog={catalog} outcome={outcomes.at(-1)} view={view} />
      <div class="row sql-toolbar">
        <Button variant="primary" icon="play" isBusy={isRunning} onClick={() => runText(view.current!, draft.id, false)}>{common.run}</Button>
        <Button disabled={isRunning} onClick={() => runText(view.current!, draft.id, true)}>{t.runAll}</Button>
        {isRunning && <Button icon="stop" onClick={() => session.cancel()}>{t.stop}</Button>}
        <SaveButton draft={draft} queries={queries} />
        <span class="sql-browse"><Button icon="tables" onClick={onBrowse}>{t.catalog}</Button></span>
        {transaction !== "idle" && (
          <div class="row sql-transaction">
            <Badge tone={transaction === "open" ? "warning" : "danger"}>{transaction === "open" ? t.inTransaction : t.failedTransaction}</Badge>
            {transaction === "open" && <Button isSmall disabled={isRunning} onClick={() => end("COMMIT")}>{t.commit}</Button>}
            <Button isSmall disabled={isRunning} onClick={() => end("ROLLBACK")}>{t.rollBack}</Button>
          </div>
        )}
      </div>
      {warnings.map((text) => <div class="sql-pane sql-messages" role="status"><Notice tone="warning">{text}</Notice></div>)}
      {isRunning ? <Progress since={startedAt} />
        : outcomes.length > 0 ? <Results key={run} session={session} outcomes={outcomes} />
        : <EmptyState icon="sql" title={t.noResult} text={t.runHint(MODIFIER_KEY)} />}
    </>
  );
}

export default function SqlEditor({ route: { path, query } }: PageProps): JSX.Element {
  useTitle(common.pages.sql);
  const draft = useStore(drafts).find(({ id }) => id === path[0]);
  const catalog = useLoad(loadCatalog, []);
  const saved = usePreferences(loadSavedQueries);
  const queries = saved.data ?? [];
  const view = useRef<EditorView | null>(null);
  const [isBrowsing, setBrowsing] = useState(false);
  useLayoutEffect(() => {
    if (draft) {
      lastOpenedId = draft.id;
      return;
    }
    if (query.has("saved") && saved.isLoading) return;
    const wanted = queries.find(({ id }) => id === query.get("saved"));
    const sql = query.get("sql") ?? (query.has("new") ? "" : null);
    const known = drafts.value.find(({ id }) => id === lastOpenedId) ?? drafts.value.at(-1);
    const { id } = wanted ? findOrAddSaved(wanted) : sql === null && known ? known : findOrAddDraft(sql ?? "");
    navigate(buildHref(["sql", id], { view: query.get("view") }), { replace: true });
  }, [draft?.id, query, saved.isLoading]);
  if (!draft) return <Spinner />;
  const panel = (): JSX.Element => (
    <SidePanel catalog={catalog} onOpen={(sql) => { setBrowsing(false); openDraft(findOrAddDraft(sql)); }}
      saved={saved} onOpenSaved={(each) => { setBrowsing(false); openDraft(findOrAddSaved(each)); }}
      onInsert={(text) => { setBrowsing(false); insertText(view.current!, text); }} />
  );
  return (
    <div class="sql-page">
      <h1 class="visually-hidden">{common.pages.sql}</h1>
      <aside>{panel()}</aside>
      <div class="sql-main">
        <DraftTabs current={draft} queries={queries} />
        <Workbench key={draft.id} draft={draft} catalog={catalog.data} queries={queries} view={view} onBrowse={() => setBrowsing(true)} />
      </div>
      {isBrowsing && <Dialog title={common.pages.sql} onClose={() => setBrowsing(false)}>{panel()}</Dialog>}
    </div>
  );
}
