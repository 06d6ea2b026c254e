// Ctrl-K: finds any page, object or saved query by its name, title or comment.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useLoad, useQuery } from "../api/hooks.ts";
import { displayName } from "../api/quote.ts";
import { loadSavedQueries } from "../api/savedQueries.ts";
import { en } from "../i18n/en.ts";
import { common, translateValue } from "../i18n/index.ts";
import { ALL_OBJECTS, type ListedObject } from "../object/catalog.ts";
import { sortByVisit } from "../object/visits.ts";
import { buildObjectHref, buildPageHref, findPage, listVisiblePages } from "../registry.ts";
import { buildHref, navigate } from "../router.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { ErrorBox } from "../ui/feedback.tsx";
import { isComposing } from "../ui/forms.tsx";
import { Icon, type IconName } from "../ui/Icon.tsx";

const MATCHES_MAX = 50;

interface Entry {
  title: string;
  kind: string;
  icon: IconName;
  href: string;
  comment?: string | null;
  /** Also matched, but not shown. */
  alias?: string;
}

function findMatches(entries: Entry[], text: string): Entry[] {
  const wanted = text.trim().toLowerCase();
  const words = wanted.split(/\s+/);
  const rank = ({ title }: Entry): number => {
    const lower = title.toLowerCase();
    return !wanted || lower === wanted || lower.endsWith(`.${wanted}`) ? 0 : lower.includes(wanted) ? 1 : 2;
  };
  const matches = entries.filter(({ title, kind, comment, alias }) => {
    const all = [title, kind, comment, alias].join(" ").toLowerCase();
    return words.every((word) => all.includes(word));
  });
  return matches.sort((a, b) => rank(a) - rank(b)).slice(0, MATCHES_MAX);
}

export function SearchDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const [text, setText] = useState("");
  const [index, setIndex] = useState(0);
  const { data, error, isLoading } = useQuery<ListedObject>(ALL_OBJECTS);
  const pages = listVisiblePages().map(({ id }): Entry => (
    { title: common.pages[id], kind: common.kinds.page, icon: id, href: buildPageHref(id), alias: en.pages[id] }
  ));
  const objects = sortByVisit(data?.rows ?? []).map((object): Entry => ({
    title: object.title || displayName(object),
    kind: translateValue(common.kinds, object.kind),
    icon: object.kind === "chart" ? "chart" : (findPage(object.kind)?.id ?? "sql"),
    href: buildObjectHref(object.kind, object),
    comment: [object.title && displayName(object), object.comment].filter(Boolean).join(" · "),
  }));
  const queries = (useLoad(loadSavedQueries, []).data ?? []).map(({ id, name, folder }): Entry => (
    { title: name, kind: common.kinds.query, icon: "sql", href: buildHref(["sql"], { saved: id }), comment: folder }
  ));
  const matches = findMatches([...pages, ...objects, ...queries], text);
  useEffect(() => void document.getElementById(`match-${index}`)?.scrollIntoView({ block: "nearest" }), [index]);
  const open = ({ href }: Entry): void => {
    onClose();
    navigate(href);
  };
  const handleKey = (event: KeyboardEvent): void => {
    if (isComposing(event) || matches.length === 0) return;
    if (event.key === "Enter") open(matches[index] ?? matches[0]);
    else if (event.key === "ArrowDown") setIndex((index + 1) % matches.length);
    else if (event.key === "ArrowUp") setIndex((index + matches.length - 1) % matches.length);
    else return;
    event.preventDefault();
  };
  return (
    <Dialog title={common.search} onClose={onClose}>
      <div class="search-field palette-input">
        <Icon name="search" />
        <input type="text" role="combobox" aria-label={common.searchEverything} placeholder={common.searchEverything} aria-controls="matches"
          aria-expanded={matches.length > 0} aria-activedescendant={matches[index] && `match-${index}`} autocomplete="off" value={text}
          onInput={(event) => { setText(event.currentTarget.value); setIndex(0); }} onKeyDown={handleKey} />
      </div>
      <ErrorBox error={error} />
      <div class="palette" id="matches" role="listbox" aria-label={common.search} aria-busy={isLoading} hidden={matches.length === 0}>
        {matches.map((entry, n) => (
          <div key={entry.href} id={`match-${n}`} role="option" aria-selected={n === index} onClick={() => open(entry)} onPointerMove={() => setIndex(n)}>
            <Icon name={entry.icon} />
            <span class="truncate">{entry.title} <span class="muted">{entry.comment}</span></span>
            <span class="muted">{entry.kind}</span>
          </div>
        ))}
      </div>
      {matches.length === 0 && <p class="table-empty">{isLoading ? common.loading : common.noMatches}</p>}
    </Dialog>
  );
}
