// The sidebar. On a phone it opens from a bar at the top.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { getCaller } from "../api/login.ts";
import { common } from "../i18n/index.ts";
import { getTimeZone } from "../preferences.ts";
import { type PageId, SECTIONS, buildPageHref, listVisiblePages } from "../registry.ts";
import { route } from "../router.ts";
import { Button } from "../ui/Button.tsx";
import { MODIFIER_KEY } from "../ui/forms.tsx";
import { Icon } from "../ui/Icon.tsx";
import { PreferencesDialog } from "./Preferences.tsx";
import { SearchDialog } from "./Search.tsx";

function Brand(): JSX.Element {
  return <a class="brand" href={buildPageHref("home")}><span class="logo"><Icon name="logo" /></span>Sightline</a>;
}

export function Navigation({ current }: { current?: PageId }): JSX.Element {
  const [open, setOpen] = useState<"menu" | "search" | "preferences">();
  const close = (): void => setOpen(undefined);
  useEffect(() => {
    const handleKey = (event: KeyboardEvent): void => {
      if (event.key === "Escape") setOpen((shown) => (shown === "menu" ? undefined : shown));
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      setOpen("search");
    };
    addEventListener("keydown", handleKey);
    const unsubscribe = route.subscribe(close);
    return () => {
      removeEventListener("keydown", handleKey);
      unsubscribe();
    };
  }, []);
  const visible = new Set(listVisiblePages().map(({ id }) => id));
  const { user, tenant } = getCaller();
  return (
    <>
      <header class="top-bar">
        <Button variant="quiet" icon="menu" label={common.openMenu} isExpanded={open === "menu"} onClick={() => setOpen("menu")} />
        <Brand />
        <Button variant="quiet" icon="search" label={common.search} onClick={() => setOpen("search")} />
      </header>
      {open === "menu" && <div class="scrim" onClick={close} />}
      <nav class={open === "menu" ? "sidebar open" : "sidebar"} aria-label={common.navigation}>
        <Brand />
        <button type="button" class="sidebar-search" onClick={() => setOpen("search")}>
          <Icon name="search" />{common.search}<kbd>{MODIFIER_KEY} K</kbd>
        </button>
        <div class="sidebar-pages">
          {SECTIONS.filter(([, ids]) => ids.some((id) => visible.has(id))).map(([section, ids]) => (
            <div key={section}>
              {section && <p class="sidebar-section">{common.sections[section]}</p>}
              {ids.filter((id) => visible.has(id)).map((id) => (
                <a key={id} href={buildPageHref(id)} aria-current={id === current ? "page" : undefined}><Icon name={id} />{common.pages[id]}</a>
              ))}
            </div>
          ))}
        </div>
        <div class="account">
          <span class="avatar" aria-hidden="true">{[...user][0].toUpperCase()}</span>
          <span class="truncate"><strong>{user}</strong><small class="truncate">{common.tenant} {tenant}</small><small class="truncate">{getTimeZone()}</small></span>
          <Button variant="quiet" icon="settings" label={common.settings} onClick={() => setOpen("preferences")} />
        </div>
      </nav>
      {open === "search" && <SearchDialog onClose={close} />}
      {open === "preferences" && <PreferencesDialog onClose={close} />}
    </>
  );
}
