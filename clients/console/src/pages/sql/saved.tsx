// Saved queries: the button that saves a tab, and their list.

import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import { type SavedQuery, deleteQuery, findSavedQuery, storeQuery } from "../../api/savedQueries.ts";
import { common } from "../../i18n/index.ts";
import { FolderField, nameFolder, openFolder, tidyFolder } from "../../object/folders.tsx";
import { Button, Dialog, ErrorBox, Form, Icon, Menu, Notice, SqlCode, TextField, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { removeSecrets } from "./statements.ts";
import { type Draft, createId, drafts, updateDraft } from "./storage.ts";

type Place = Pick<SavedQuery, "name" | "folder">;

export function differs(draft: Draft, { sql }: SavedQuery): boolean {
  return draft.sql !== sql && removeSecrets(draft.sql) !== sql;
}

async function saveDraft(draft: Draft, id: string, { name, folder }: Place): Promise<void> {
  const [sql, version] = [removeSecrets(draft.sql), createId()];
  await storeQuery({ id, name, folder, sql, version });
  updateDraft(draft.id, { name, savedId: id, savedVersion: version });
  showToast(sql === draft.sql ? t.stored(name) : t.storedWithoutSecrets(name));
}

interface PlaceDialogProps {
  title: string;
  initial: Place;
  queries: SavedQuery[];
  warning?: string;
  onSave: (place: Place) => Promise<void>;
  /** A second button. */
  other?: [label: string, run: (place: Place) => Promise<void>];
  onClose: () => void;
}

function PlaceDialog({ title, initial, queries, warning, onSave, other, onClose }: PlaceDialogProps): JSX.Element {
  const [name, setName] = useState(initial.name);
  const [folder, setFolder] = useState(initial.folder);
  const action = useAction();
  const disabled = !name.trim() || action.isBusy;
  const finish = (work: (place: Place) => Promise<void>): void => void action.run(async () => {
    await work({ name: name.trim(), folder: tidyFolder(folder) });
    onClose();
  });
  return (
    <Dialog title={title} onClose={onClose}>
      <Form onSubmit={() => finish(onSave)}>
        {warning && <Notice tone="warning">{warning}</Notice>}
        <TextField label={common.name} required value={name} onChange={setName} />
        <FolderField value={folder} onChange={setFolder} others={queries} />
        <ErrorBox error={action.error} />
        <div class="form-actions">
          {other && <Button disabled={disabled} onClick={() => finish(other[1])}>{other[0]}</Button>}
          <Button type="submit" variant="primary" disabled={disabled}>{common.save}</Button>
        </div>
      </Form>
    </Dialog>
  );
}

/** Renames, moves or deletes. It leaves the text as the server has it. */
export function SavedQueryDialog({ saved, queries, onClose }: { saved: SavedQuery; queries: SavedQuery[]; onClose: () => void }): JSX.Element {
  const move = async (place: Place): Promise<void> => storeQuery({ ...(await findSavedQuery(saved.id) ?? saved), ...place });
  return <PlaceDialog title={t.renameOrMove} initial={saved} queries={queries} onSave={move} onClose={onClose} />;
}

function DeleteDialog({ saved, onClose }: { saved: SavedQuery; onClose: () => void }): JSX.Element {
  const action = useAction();
  return (
    <Dialog title={t.deleteTitle(saved.name)} onClose={onClose}>
      <SqlCode sql={saved.sql} />
      <ErrorBox error={action.error} />
      <div class="form-actions">
        <Button onClick={onClose}>{common.cancel}</Button>
        <Button variant="danger" isBusy={action.isBusy} onClick={() => void action.run(() => deleteQuery(saved.id).then(onClose))}>{t.delete}</Button>
      </div>
    </Dialog>
  );
}

/** Asks only for a new query's name, and before it overwrites what was saved elsewhere. */
export function SaveButton({ draft, queries }: { draft: Draft; queries: SavedQuery[] }): JSX.Element {
  const [asking, setAsking] = useState<{ newer?: SavedQuery }>();
  const action = useAction();
  const isEmpty = !draft.sql.trim();
  const save = async (): Promise<void> => {
    const saved = draft.savedId ? await findSavedQuery(draft.savedId) : undefined;
    // The user may have typed on meanwhile.
    const latest = drafts.value.find(({ id }) => id === draft.id) ?? draft;
    if (saved && (saved.version === latest.savedVersion || !differs(latest, saved))) await saveDraft(latest, saved.id, saved);
    else setAsking({ newer: saved });
  };
  const start = (): void => {
    if (!isEmpty && !action.isBusy && !document.querySelector("dialog")) void action.run(save);
  };
  useLayoutEffect(() => {
    const handleKey = (event: KeyboardEvent): void => {
      if (event.key.toLowerCase() !== "s" || !(event.ctrlKey || event.metaKey) || event.altKey) return;
      event.preventDefault();
      start();
    };
    addEventListener("keydown", handleKey);
    return () => removeEventListener("keydown", handleKey);
  });
  const newer = asking?.newer;
  const saveNew = (place: Place): Promise<void> => saveDraft(draft, createId() + createId(), place);
  return (
    <>
      <Button disabled={isEmpty} onClick={start}>{common.save}</Button>
      <ErrorBox error={action.error} />
      {asking && (
        <PlaceDialog title={t.saveQuery} initial={newer ?? { name: draft.name ?? "", folder: "" }} queries={queries} onClose={() => setAsking(undefined)}
          warning={newer && common.changedMeanwhile} onSave={newer ? (place) => saveDraft(draft, newer.id, place) : saveNew}
          other={newer && [common.duplicate, saveNew]} />
      )}
    </>
  );
}

export function SavedList({ queries, onOpen }: { queries: SavedQuery[]; onOpen: (saved: SavedQuery) => void }): JSX.Element {
  const [editing, setEditing] = useState<SavedQuery>();
  const [deleting, setDeleting] = useState<SavedQuery>();
  const renderFolder = (path: string): JSX.Element => {
    const [folders, inside] = openFolder(queries, path);
    return (
      <ul>
        {folders.map((folder) => (
          <li key={`/${folder}`}>
            <details open><summary><Icon name="right" /><span class="truncate">{nameFolder(folder)}</span></summary>{renderFolder(folder)}</details>
          </li>
        ))}
        {inside.map((saved) => (
          <li key={saved.id} class="sql-node">
            <button type="button" title={saved.sql.slice(0, 200)} onClick={() => onOpen(saved)}><Icon name="sql" /><span class="truncate">{saved.name}</span></button>
            <Menu variant="quiet" isSmall icon="more" label={common.more} items={[
              { label: t.renameOrMove, icon: "edit", onSelect: () => setEditing(saved) },
              { label: t.delete, icon: "trash", isDanger: true, onSelect: () => setDeleting(saved) },
            ]} />
          </li>
        ))}
      </ul>
    );
  };
  return (
    <>
      {queries.length === 0 ? <p class="table-empty">{t.noSavedQueries}</p> : <div class="sql-tree">{renderFolder("")}</div>}
      {editing && <SavedQueryDialog saved={editing} queries={queries} onClose={() => setEditing(undefined)} />}
      {deleting && <DeleteDialog saved={deleting} onClose={() => setDeleting(undefined)} />}
    </>
  );
}
