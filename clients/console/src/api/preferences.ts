// What the server stores for the person, in `sys.preferences`. Each thing is an entry of its own, so that two browsers can both add one.

import { Store, useStore } from "../store.ts";
import { type Loading, useLoad } from "./hooks.ts";
import { query } from "./sql.ts";

/** Apart from `revision`, because a star should not run a page's queries again. */
const changes = new Store(0);

function reloadPreferences(): void {
  changes.set(changes.value + 1);
}

// The person may come back from another browser.
addEventListener("focus", reloadPreferences);

/** The values whose names start with the prefix, by the rest of their names. */
export async function loadPreferences<T>(prefix: string, signal?: AbortSignal): Promise<Map<string, T>> {
  const { rows } = await query<{ name: string; value: T }>("SELECT name, value FROM sys.preferences WHERE starts_with(name, $1)", [prefix], signal);
  return new Map(rows.map(({ name, value }) => [name.slice(prefix.length), value]));
}

export function usePreferences<T>(load: (signal: AbortSignal) => Promise<T>): Loading<T> {
  return useLoad(load, [useStore(changes)]);
}

/** Null removes the entry. */
export async function setPreference(name: string, value: unknown): Promise<void> {
  await query("CALL sys.set_preference($1, $2)", [name, value === null ? null : JSON.stringify(value)]);
  reloadPreferences();
}
