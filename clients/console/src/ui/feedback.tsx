// What tells the user about a state: badges, notices, errors, loading, empty views and toasts.

import type { ComponentChildren, JSX } from "preact";
import type { ServerNotice, SqlError } from "../api/error.ts";
import type { Loading } from "../api/hooks.ts";
import { writeNotices } from "../api/sql.ts";
import { common } from "../i18n/index.ts";
import { buildEditorHref } from "../registry.ts";
import { Store, useStore } from "../store.ts";
import { Button } from "./Button.tsx";
import { Icon, type IconName } from "./Icon.tsx";
import { SqlCode } from "./SqlCode.tsx";

export type Tone = "neutral" | "info" | "success" | "warning" | "danger";

export function Badge({ tone = "neutral", children }: { tone?: Tone; children: ComponentChildren }): JSX.Element {
  return <span class={`badge tone-${tone}`}>{children}</span>;
}

export function Notice({ tone = "info", children }: { tone?: Tone; children: ComponentChildren }): JSX.Element {
  return (
    <div class={`notice tone-${tone}`}>
      <Icon name={tone === "success" ? "check" : tone === "warning" || tone === "danger" ? "warning" : "info"} />
      <div>{children}</div>
    </div>
  );
}

export function ServerNotices({ notices }: { notices: ServerNotice[] }): JSX.Element {
  return (
    <>
      {notices.map(({ severity, message, detail, hint }) => (
        <Notice tone={severity === "WARNING" ? "warning" : "info"}><p lang="en" class="server-text">{[message, detail, hint].filter(Boolean).join("\n")}</p></Notice>
      ))}
    </>
  );
}

/** The notices of the last `execute`, whichever form or page ran it. */
export function WriteNotices(): JSX.Element | null {
  const notices = useStore(writeNotices);
  if (notices.length === 0) return null;
  return (
    <div class="write-notices stack tight" role="alert" aria-label={common.serverSaid}>
      <div class="row spread">
        <strong>{common.serverSaid}</strong>
        <Button variant="quiet" isSmall icon="close" label={common.dismiss} onClick={() => writeNotices.set([])} />
      </div>
      <ServerNotices notices={notices} />
    </div>
  );
}

export function describeError({ code }: SqlError): string {
  const lines: Record<string, string | undefined> = common.errors;
  return lines[code] ?? lines[code.slice(0, 2)] ?? common.errors.other;
}

/** The server's English message under a translated line for its SQLSTATE. Renders nothing without an error. */
export function ErrorBox({ error, onRetry }: { error?: SqlError; onRetry?: () => void }): JSX.Element | null {
  if (!error) return null;
  return (
    <div class="notice tone-danger" role="alert">
      <Icon name="warning" />
      <div>
        <p><strong>{describeError(error)}</strong> <code class="sqlstate">{error.code}</code></p>
        {[error.message, error.detail, error.context].map((text) => text && <p lang="en" class="server-text">{text}</p>)}
        {error.hint && <p class="server-text"><strong>{common.hint}</strong> <span lang="en">{error.hint}</span></p>}
      </div>
      {onRetry && <Button isSmall onClick={onRetry}>{common.retry}</Button>}
    </div>
  );
}

export function Spinner(): JSX.Element {
  return <div class="loading" role="status" aria-busy="true"><span class="spinner" />{common.loading}</div>;
}

/** Shows the spinner, the error or the data of a hook, with the notices that the data came with. */
export function Loaded<T>({ state, children }: { state: Loading<T>; children: (data: T) => ComponentChildren }): JSX.Element {
  if (state.error) return <ErrorBox error={state.error} onRetry={state.reload} />;
  if (state.data === undefined) return <Spinner />;
  const notices = (state.data as { notices?: ServerNotice[] } | null)?.notices ?? [];
  return <><ServerNotices notices={notices} />{children(state.data)}</>;
}

export interface EmptyStateProps {
  icon?: IconName;
  title: string;
  text?: string;
  /** A statement that would fill the view. */
  statement?: string;
  /** Buttons. */
  children?: ComponentChildren;
}

export function EmptyState({ icon = "info", title, text, statement, children }: EmptyStateProps): JSX.Element {
  return (
    <div class="empty">
      <span class="empty-icon"><Icon name={icon} /></span>
      <p class="empty-title">{title}</p>
      {text && <p class="muted">{text}</p>}
      {statement && <SqlCode sql={statement} />}
      {(children || statement) && (
        <div class="row">
          {children}
          {statement && <Button icon="sql" href={buildEditorHref(statement)}>{common.openInEditor}</Button>}
        </div>
      )}
    </div>
  );
}

const toasts = new Store<{ text: string }[]>([]);

/** Confirms that something has succeeded. An error belongs in an `ErrorBox`, which stays. */
export function showToast(text: string): void {
  const toast = { text };
  toasts.set([...toasts.value.slice(-2), toast]);
  setTimeout(() => toasts.set(toasts.value.filter((other) => other !== toast)), 4000);
}

export function Toasts(): JSX.Element {
  return (
    <div class="toasts" aria-live="polite">
      {useStore(toasts).map(({ text }) => <div class="toast"><Icon name="check" />{text}</div>)}
    </div>
  );
}
