// The unsaved changes of a form, which the browser stores until they are saved or discarded.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { buildCallerKey } from "../api/login.ts";
import { common } from "../i18n/index.ts";
import { loadStored, saveStored } from "../store.ts";
import { Button } from "./Button.tsx";
import { Notice } from "./feedback.tsx";

interface StoredDraft<D> {
  /** The saved state that the changes started from, as JSON. */
  base: string;
  draft: D;
}

export interface Unsaved<D> {
  draft: D;
  update: (changes: Partial<D>) => void;
  /** Removes the stored changes, when the form is left for good. */
  forget: () => void;
  /** Says that the changes were restored, or that `saved` is no longer what they started from. */
  notice: JSX.Element | null;
}

/** `saved` is null for a new object, which starts as `create` returns it. */
export function useUnsaved<D>(name: string, saved: D | null, create: () => D): Unsaved<D> {
  const [key, base] = [buildCallerKey(name), JSON.stringify(saved)];
  const [blank] = useState(create);
  const [stored, setStored] = useState(() => loadStored<StoredDraft<D> | null>(key, null));
  const [isRestored, setRestored] = useState(stored !== null);
  const update = (changes: Partial<D>): void => setStored((old) => {
    const next = { base: old?.base ?? base, draft: { ...(old?.draft ?? saved ?? blank), ...changes } };
    saveStored(key, next);
    return next;
  });
  const forget = (): void => void saveStored(key, null);
  const discard = (): void => {
    forget();
    setStored(null);
    setRestored(false);
  };
  const isOutdated = stored !== null && stored.base !== base;
  const notice = isOutdated || isRestored ? (
    <Notice tone={isOutdated ? "warning" : "info"}>
      <div class="row spread">{isOutdated ? common.changedMeanwhile : common.restored}<Button isSmall onClick={discard}>{common.discard}</Button></div>
    </Notice>
  ) : null;
  return { draft: stored?.draft ?? saved ?? blank, update, forget, notice };
}
