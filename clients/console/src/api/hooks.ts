// Hooks that load data and run actions.

import { useEffect, useState } from "preact/hooks";
import { getTimeZone, preferences } from "../preferences.ts";
import { useStore } from "../store.ts";
import { type SqlError, toSqlError } from "./error.ts";
import { type Column, type Result, type Row, query, revision } from "./sql.ts";
import { type Target, subscribe } from "./subscriptions.ts";

export interface Loading<T> {
  /** While `isLoading`, the previous value, so that a view does not flicker. */
  data?: T;
  error?: SqlError;
  isLoading: boolean;
  reload: () => void;
}

export interface LoadOptions {
  /** Loads again at this interval while the browser tab is visible. */
  refreshMs?: number;
  /** Waits for this long after a change of the inputs. */
  debounceMs?: number;
  /** Does not load again after an `execute`, or in another time zone. */
  ignoresWrites?: boolean;
}

/** Loads when `inputs` change as JSON, and after each `execute`. The previous load is aborted. Null loads nothing. */
export function useLoad<T>(
  load: ((signal: AbortSignal) => Promise<T>) | null,
  inputs: unknown[],
  { refreshMs, debounceMs = 0, ignoresWrites }: LoadOptions = {},
): Loading<T> {
  const [reloads, setReloads] = useState(0);
  const writes = useStore(revision);
  useStore(preferences);
  const key = JSON.stringify([load !== null, inputs, ignoresWrites || [writes, getTimeZone()], reloads]);
  const [state, setState] = useState<{ key?: string; data?: T; error?: SqlError }>({});
  useEffect(() => {
    if (!load) return setState({ key });
    const controller = new AbortController();
    const run = async (isFirst: boolean): Promise<void> => {
      if (isFirst || !document.hidden) {
        const outcome = await load(controller.signal).then(
          (data) => ({ data }),
          (error: unknown) => ({ error: toSqlError(error) }),
        );
        if (controller.signal.aborted) return;
        setState({ key, ...outcome });
      }
      if (refreshMs) timer = setTimeout(run, refreshMs, false);
    };
    let timer = setTimeout(run, debounceMs, true);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [key, refreshMs]);
  const isLoading = load !== null && state.key !== key;
  return { data: state.data, error: isLoading ? undefined : state.error, isLoading, reload: () => setReloads((n) => n + 1) };
}

export function useQuery<R = Row>(sql: string | null, params: unknown[] = [], options?: LoadOptions): Loading<Result<R>> {
  return useLoad(sql === null ? null : (signal) => query<R>(sql, params, signal), [sql, params], options);
}

/** Like `useQuery`, but the server sends the result again whenever it changes. */
export function useLiveQuery<R = Row>(sql: string | null, params: unknown[] = []): Loading<Result<R>> {
  const [reloads, setReloads] = useState(0);
  const key = JSON.stringify([sql, params, reloads]);
  const [state, setState] = useState<{ key?: string; data?: Result<R>; error?: SqlError }>({});
  useEffect(() => {
    if (sql === null) return setState({ key });
    const target: Target = { sql, params, numbers: "string" };
    return subscribe(
      target,
      (message) => {
        if (message.type !== "result") return;
        const rows = message.data as R[];
        setState({ key, data: { columns: message.columns as Column[], rows, command: "SELECT", rowCount: rows.length, notices: [] } });
      },
      (error) => setState({ key, error }),
    );
  }, [key]);
  return { ...state, isLoading: sql !== null && state.key !== key, reload: () => setReloads((n) => n + 1) };
}

export interface Action {
  /** Resolves to whether the work succeeded. */
  run: (work: () => Promise<unknown>) => Promise<boolean>;
  isBusy: boolean;
  error?: SqlError;
}

/** The state of something that the user starts. */
export function useAction(): Action {
  const [state, setState] = useState<{ isBusy: boolean; error?: SqlError }>({ isBusy: false });
  const run = async (work: () => Promise<unknown>): Promise<boolean> => {
    setState({ isBusy: true });
    try {
      await work();
      setState({ isBusy: false });
      return true;
    } catch (error) {
      setState({ isBusy: false, error: toSqlError(error) });
      return false;
    }
  };
  return { ...state, run };
}
