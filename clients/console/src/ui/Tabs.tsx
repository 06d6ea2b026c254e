import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { useQueryParam } from "../router.ts";

export interface Tab {
  id: string;
  label: ComponentChildren;
  /** Called only for the selected tab. Return a component if it needs hooks. */
  render: () => ComponentChildren;
}

export interface TabListProps {
  tabs: Omit<Tab, "render">[];
  selected: string;
  onSelect: (id: string) => void;
}

export function TabList({ tabs, selected, onSelect }: TabListProps): JSX.Element {
  const list = useRef<HTMLDivElement>(null);
  // On a phone the list scrolls. scrollIntoView would also move the page.
  useEffect(() => {
    const [frame, tab] = [list.current!.getBoundingClientRect(), list.current!.querySelector("[aria-selected=true]")?.getBoundingClientRect()];
    if (tab && (tab.left < frame.left || tab.right > frame.right)) list.current!.scrollLeft += tab.left - frame.left - (frame.width - tab.width) / 2;
  }, [selected]);
  const move = (event: KeyboardEvent, from: number): void => {
    const step = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
    if (!step) return;
    const to = (from + step + tabs.length) % tabs.length;
    onSelect(tabs[to].id);
    ((event.currentTarget as HTMLElement).parentElement!.children[to] as HTMLElement).focus();
  };
  return (
    <div class="tab-list" role="tablist" ref={list}>
      {tabs.map(({ id, label }, index) => (
        <button key={id} type="button" role="tab" aria-selected={id === selected} tabIndex={id === selected ? 0 : -1}
          onClick={() => onSelect(id)} onKeyDown={(event) => move(event, index)}>
          {label}
        </button>
      ))}
    </div>
  );
}

/** Tabs whose selection is in the address, as the query parameter `param`. */
export function Tabs({ tabs, param = "tab" }: { tabs: Tab[]; param?: string }): JSX.Element {
  const [id, select] = useQueryParam(param, tabs[0].id);
  const current = tabs.find((tab) => tab.id === id) ?? tabs[0];
  return (
    <div class="stack">
      <TabList tabs={tabs} selected={current.id} onSelect={select} />
      <div key={current.id} class="stack" role="tabpanel">{current.render()}</div>
    </div>
  );
}
