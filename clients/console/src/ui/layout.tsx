// The frame of a page and its parts.

import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { formatRelativeTime, formatTime } from "../i18n/format.ts";
import { common } from "../i18n/index.ts";
import { getTimeZone } from "../preferences.ts";
import { type PageId, buildPageHref } from "../registry.ts";
import { Icon } from "./Icon.tsx";

export function useTitle(title: string): void {
  useEffect(() => {
    document.title = `${title} · Sightline`;
  }, [title]);
}

export interface PageLayoutProps {
  title: string;
  description?: ComponentChildren;
  /** The page that this view belongs to, shown as a link above the title. */
  parent?: PageId;
  badges?: ComponentChildren;
  actions?: ComponentChildren;
  /** Uses the whole width of the window. */
  isWide?: boolean;
  children?: ComponentChildren;
}

export function PageLayout({ title, description, parent, badges, actions, isWide, children }: PageLayoutProps): JSX.Element {
  useTitle(title);
  return (
    <div class={isWide ? "page wide" : "page"}>
      <header class="page-header">
        <div>
          {parent && (
            <nav aria-label={common.breadcrumb}>
              <a class="page-parent" href={buildPageHref(parent)}><Icon name="left" />{common.pages[parent]}</a>
            </nav>
          )}
          <div class="row"><h1>{title}</h1>{badges}</div>
          {description && <p class="muted">{description}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </header>
      {children}
    </div>
  );
}

export interface CardProps {
  title?: string;
  actions?: ComponentChildren;
  /** No padding, for a table or a list. */
  isFlush?: boolean;
  children: ComponentChildren;
}

export function Card({ title, actions, isFlush, children }: CardProps): JSX.Element {
  return (
    <section class="card" aria-label={title}>
      {(title || actions) && <header><h2>{title}</h2><div class="row">{actions}</div></header>}
      <div class={isFlush ? "card-body flush" : "card-body stack"}>{children}</div>
    </section>
  );
}

/** A headline number. Put several in a `<div class="stats">`. */
export function Stat({ label, value, note }: { label: string; value: ComponentChildren; note?: ComponentChildren }): JSX.Element {
  return (
    <div class="stat" role="group" aria-label={label}>
      <span class="muted">{label}</span>
      <strong>{value}</strong>
      {note && <span class="muted">{note}</span>}
    </div>
  );
}

/** Labels with their values. Those without a value are left out. */
export function Facts({ items }: { items: [string, ComponentChildren][] }): JSX.Element {
  const shown = items.filter(([, value]) => value != null && value !== "" && value !== false);
  return <dl class="facts">{shown.map(([label, value]) => <div key={label}><dt>{label}</dt><dd>{value}</dd></div>)}</dl>;
}

/** "5 minutes ago", with the exact time as its tooltip. */
export function RelativeTime({ time }: { time: string | number | null | undefined }): JSX.Element {
  return <time title={time == null ? undefined : `${formatTime(time)} (${getTimeZone()})`}>{formatRelativeTime(time)}</time>;
}
