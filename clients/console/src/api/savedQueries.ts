// The texts that the person has saved in the SQL editor, which the search also finds.

import { loadPreferences, setPreference } from "./preferences.ts";

export interface SavedQuery {
  id: string;
  name: string;
  /** Empty outside of any folder. */
  folder: string;
  sql: string;
  /** Changes with the text, so that a tab notices a save from elsewhere. */
  version: string;
}

const PREFIX = "console.query.";

export async function loadSavedQueries(signal?: AbortSignal): Promise<SavedQuery[]> {
  const entries = await loadPreferences<Omit<SavedQuery, "id"> | null>(PREFIX, signal);
  // Any SQL client can write an entry.
  return [...entries].map(([id, value]) => ({ folder: "", ...value, id }) as SavedQuery)
    .filter(({ name, folder, sql }) => [name, folder, sql].every((text) => typeof text === "string"))
    .sort((a, b) => a.name.localeCompare(b.name));
}

/** As it is now, which the list on the screen may not be. */
export async function findSavedQuery(id?: string): Promise<SavedQuery | undefined> {
  return (await loadSavedQueries()).find((saved) => saved.id === id);
}

export function storeQuery({ id, ...value }: SavedQuery): Promise<void> {
  return setPreference(PREFIX + id, value);
}

export function deleteQuery(id: string): Promise<void> {
  return setPreference(PREFIX + id, null);
}
