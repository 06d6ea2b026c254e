// The objects that the user has opened lately in this browser, or marked as favourites in any, for Home and the search.

import { type Loading, useLoad } from "../api/hooks.ts";
import { buildCallerKey } from "../api/login.ts";
import { loadPreferences, setPreference, usePreferences } from "../api/preferences.ts";
import type { QualifiedName } from "../api/quote.ts";
import { query } from "../api/sql.ts";
import { loadStored, saveStored } from "../store.ts";
import { ALL_OBJECTS, type ListedObject } from "./catalog.ts";

export interface Visit extends QualifiedName {
  kind: string;
}

const VISITS_MAX = 30;
const FAVOURITE = "console.favourite@oid:";

function identify({ kind, schema, name }: Visit): string {
  return JSON.stringify([kind, schema, name]);
}

/** `ObjectPage` calls it by itself. */
export function recordVisit(visit: Visit): void {
  const key = buildCallerKey("visits");
  saveStored(key, [...new Set([identify(visit), ...loadStored<string[]>(key, [])])].slice(0, VISITS_MAX));
}

export function setFavourite({ id }: { id: number | string }, isOn: boolean): Promise<void> {
  return setPreference(FAVOURITE + id, isOn || null);
}

/** Earlier versions stored favourites in the browser, by name. They stay there until the server has taken them all. */
async function uploadFavourites(): Promise<void> {
  const key = buildCallerKey("favourites");
  const stored = loadStored<string[]>(key, []);
  if (stored.length === 0) return;
  for (const object of (await query<ListedObject>(ALL_OBJECTS)).rows) if (stored.includes(identify(object))) await setFavourite(object, true);
  saveStored(key, null);
}

/** The keys are OIDs, which a rename does not change. */
export function useFavourites(): Loading<Map<string, unknown>> {
  const upload = useLoad(uploadFavourites, [], { ignoresWrites: true });
  const state = usePreferences((signal) => loadPreferences(FAVOURITE, signal));
  return { ...state, error: state.error ?? upload.error };
}

/** The most recently opened come first, and the others keep their order. */
export function sortByVisit<T extends Visit>(objects: T[]): T[] {
  const ranks = new Map(loadStored<string[]>(buildCallerKey("visits"), []).map((key, rank) => [key, rank]));
  const findRank = (object: T): number => ranks.get(identify(object)) ?? VISITS_MAX;
  return [...objects].sort((a, b) => findRank(a) - findRank(b));
}
