// The objects that the user has opened lately or marked as favourites, for Home and the search.

import { buildCallerKey } from "../api/login.ts";
import type { QualifiedName } from "../api/quote.ts";
import { loadStored, saveStored } from "../store.ts";

export interface Visit extends QualifiedName {
  kind: string;
}

const VISITS_MAX = 30;

function identify({ kind, schema, name }: Visit): string {
  return JSON.stringify([kind, schema, name]);
}

/** `ObjectPage` calls it by itself. */
export function recordVisit(visit: Visit): void {
  const key = buildCallerKey("visits");
  saveStored(key, [...new Set([identify(visit), ...loadStored<string[]>(key, [])])].slice(0, VISITS_MAX));
}

export function setFavourite(object: Visit, isOn: boolean): void {
  const key = buildCallerKey("favourites");
  const others = loadStored<string[]>(key, []).filter((other) => other !== identify(object));
  saveStored(key, isOn ? [...others, identify(object)] : others);
}

export function listFavourites<T extends Visit>(objects: T[]): T[] {
  const favourites = loadStored<string[]>(buildCallerKey("favourites"), []);
  return objects.filter((object) => favourites.includes(identify(object)));
}

/** The most recently opened come first, and the others keep their order. */
export function sortByVisit<T extends Visit>(objects: T[]): T[] {
  const ranks = new Map(loadStored<string[]>(buildCallerKey("visits"), []).map((key, rank) => [key, rank]));
  const findRank = (object: T): number => ranks.get(identify(object)) ?? VISITS_MAX;
  return [...objects].sort((a, b) => findRank(a) - findRank(b));
}
