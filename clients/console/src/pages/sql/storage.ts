// The editor's tabs and history, which the browser stores for each role and tenant. Secrets are left out.

import { buildCallerKey } from "../../api/login.ts";
import { Store, loadStored, saveStored } from "../../store.ts";
import { removeSecrets } from "./statements.ts";

export interface Draft {
  id: string;
  number: number;
  /** The one that the user gave it. */
  name?: string;
  sql: string;
  /** The saved query that it edits, and the version of it that it has last opened or saved. */
  savedId?: string;
  savedVersion?: string;
  /** The browser tab that stored it. */
  writer?: string;
}

export interface HistoryEntry {
  sql: string;
  at: number;
  hasFailed: boolean;
}

const HISTORY_ENTRIES_MAX = 200;
const HISTORY_CHARACTERS_MAX = 10_000;
const SAVE_DELAY_MS = 300;

const DRAFTS_KEY = buildCallerKey("drafts");
const HISTORY_KEY = buildCallerKey("history");

export const drafts = new Store(loadStored<Draft[]>(DRAFTS_KEY, []));
export const history = new Store(loadStored<HistoryEntry[]>(HISTORY_KEY, []));
export const isStorageFull = new Store(false);

const WRITER = createId();
const changedIds = new Set<string>();
/** The stored text of each draft when this browser tab last read or wrote it. */
const knownTexts = new Map(drafts.value.map(({ id, sql }) => [id, sql]));
let saveTimer: number | undefined;

export function createId(): string {
  return Math.random().toString(36).slice(2, 8);
}

/** Writes only the drafts that changed here, because other browser tabs write to the same list. */
function saveDrafts(): void {
  clearTimeout(saveTimer);
  if (changedIds.size === 0) return;
  const stored = loadStored<Draft[]>(DRAFTS_KEY, []);
  // What another browser tab has typed into the same draft becomes a draft of its own.
  const last = Math.max(0, ...[...stored, ...drafts.value].map(({ number }) => number));
  const displaced = stored.filter(({ id, sql }) => changedIds.has(id) && sql !== knownTexts.get(id))
    .map((draft, index) => ({ ...draft, id: `${draft.id}${draft.writer ?? ""}`, number: last + 1 + index }));
  const others = stored.filter(({ id }) => !changedIds.has(id) && !displaced.some((draft) => draft.id === id));
  const changed = drafts.value.filter(({ id }) => changedIds.has(id)).map((draft) => ({ ...draft, sql: removeSecrets(draft.sql), writer: WRITER }));
  isStorageFull.set(!saveStored(DRAFTS_KEY, [...others, ...displaced, ...changed].sort((a, b) => a.number - b.number)));
  if (isStorageFull.value) return;
  for (const { id, sql } of changed) knownTexts.set(id, sql);
  changedIds.clear();
}

function changeDrafts(id: string, next: Draft[]): void {
  drafts.set(next);
  changedIds.add(id);
  clearTimeout(saveTimer);
  saveTimer = setTimeout(saveDrafts, SAVE_DELAY_MS);
}

addEventListener("pagehide", saveDrafts);
document.addEventListener("visibilitychange", saveDrafts);

export function addDraft(sql: string, fields?: Partial<Draft>): Draft {
  const number = Math.max(0, ...drafts.value.map((draft) => draft.number)) + 1;
  const draft = { id: createId(), number, sql, ...fields };
  changeDrafts(draft.id, [...drafts.value, draft]);
  return draft;
}

export function updateDraft(id: string, changes: Partial<Draft>): void {
  changeDrafts(id, drafts.value.map((draft) => (draft.id === id ? { ...draft, ...changes } : draft)));
}

export function removeDraft(id: string): void {
  changeDrafts(id, drafts.value.filter((draft) => draft.id !== id));
}

function saveHistory(entries: HistoryEntry[]): void {
  history.set(entries);
  saveStored(HISTORY_KEY, entries);
}

export function addToHistory(sql: string, hasFailed: boolean): void {
  if (sql.length > HISTORY_CHARACTERS_MAX || removeSecrets(sql) !== sql) return;
  const others = loadStored<HistoryEntry[]>(HISTORY_KEY, []).filter((entry) => entry.sql !== sql);
  saveHistory([{ sql, at: Date.now(), hasFailed }, ...others].slice(0, HISTORY_ENTRIES_MAX));
}

export function clearHistory(): void {
  saveHistory([]);
}
