// Values that several components share, and values that the browser stores.

import { useEffect, useState } from "preact/hooks";

export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    this.current = value;
    for (const listener of [...this.listeners]) listener();
  }

  /** Returns the function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }
}

/** Renders the component again whenever the value changes. */
export function useStore<T>(store: Store<T>): T {
  const [, setSeen] = useState({ value: store.value });
  const rendered = store.value;
  useEffect(() => {
    const update = (): void => setSeen({ value: store.value });
    if (store.value !== rendered) update();
    return store.subscribe(update);
  }, [store]);
  return rendered;
}

export function loadStored<T>(key: string, fallback: T): T {
  try {
    return JSON.parse(localStorage.getItem(`sightline.${key}`) ?? "null") ?? fallback;
  } catch {
    return fallback;
  }
}

/** Returns false if the browser's storage is full or disabled. */
export function saveStored(key: string, value: unknown): boolean {
  try {
    localStorage.setItem(`sightline.${key}`, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}
