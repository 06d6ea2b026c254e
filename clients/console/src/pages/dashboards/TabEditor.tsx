// The tabs of a draft, with the buttons that add, rename, move and remove them.

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, Form, Menu, type MenuItem, Notice, TabList, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { TABS_MAX, TAB_LENGTH_MAX, type Tabbed, findNeighbour, listRows, moveTab, removeTab, renameTab } from "./tabs.ts";

interface NameDialogProps {
  title: string;
  /** The label and the initial value of each name. */
  fields: [string, string][];
  taken: string[];
  onDone: (names: string[]) => void;
  onClose: () => void;
}

function NameDialog({ title, fields, taken, onDone, onClose }: NameDialogProps): JSX.Element {
  const [typed, setTyped] = useState(fields.map(([, value]) => value));
  const names = typed.map((name) => name.trim());
  const isRepeated = new Set([...taken, ...names]).size < taken.length + names.length && names.every(Boolean);
  const problem = isRepeated ? t.tabExists : names.some((name) => [...name].length > TAB_LENGTH_MAX) && t.tabTooLong(TAB_LENGTH_MAX);
  return (
    <Dialog title={title} onClose={onClose}>
      <Form onSubmit={() => onDone(names)}>
        {fields.map(([label], n) => <TextField key={label} label={label} required value={typed[n]} onChange={(name) => setTyped(typed.with(n, name))} />)}
        {problem && <Notice tone="danger">{problem}</Notice>}
        <div class="form-actions">
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary" disabled={!!problem || !names.every(Boolean)}>{common.done}</Button>
        </div>
      </Form>
    </Dialog>
  );
}

interface TabEditorProps {
  draft: Tabbed;
  tab?: string;
  /** Gets the changed tabs, and the one to show. */
  onChange: (changed: Tabbed | null, tab?: string) => void;
}

export function TabEditor({ draft, tab, onChange }: TabEditorProps): JSX.Element {
  const { tabs } = draft;
  const root = useRef<HTMLDivElement>(null);
  const [dialog, setDialog] = useState<"add" | "rename" | "remove">();
  const close = (): void => setDialog(undefined);
  const finish = (changed: Tabbed, shown?: string): void => {
    onChange(changed, shown);
    close();
  };
  const add = ([name, first]: string[]): void => {
    const named = first ? renameTab(draft, undefined, first) : draft;
    finish({ rows: named.rows, tabs: [...named.tabs, name] }, name);
  };
  const newFields: [string, string][] = [[t.newTabName, ""]];
  if (!tab && draft.rows.length > 0) newFields.push([t.firstTabName, t.firstTab]);
  const renderTabs = (selected: string): JSX.Element => {
    const neighbour = findNeighbour(draft, selected);
    const remove = (keepsTiles: boolean): void => {
      finish(removeTab(draft, selected, keepsTiles), neighbour);
      // The menu, which has the focus, leaves with the last tab.
      if (!neighbour) root.current!.querySelector<HTMLElement>(":scope > button")!.focus();
    };
    const moves = ([[-1, "left", t.moveTabLeft], [1, "right", t.moveTabRight]] as const).filter(([step]) => tabs[tabs.indexOf(selected) + step]);
    const items: MenuItem[] = [
      { label: t.renameTab, icon: "edit", onSelect: () => setDialog("rename") },
      ...moves.map(([step, icon, label]) => ({ label, icon, onSelect: () => onChange(moveTab(draft, selected, step), selected) })),
      // The tiles of the only tab stay, as a dashboard without tabs.
      { label: t.removeTab, icon: "trash", isDanger: true, onSelect: () => (neighbour && listRows(draft, selected).length > 0 ? setDialog("remove") : remove(true)) },
    ];
    return (
      <>
        <TabList tabs={tabs.map((name) => ({ id: name, label: name }))} selected={selected} onSelect={(name) => onChange(null, name)} />
        <Menu isSmall icon="edit" items={items}>{t.editTab}</Menu>
        {dialog === "rename" && (
          <NameDialog title={t.renameTab} fields={[[common.name, selected]]} taken={tabs.filter((name) => name !== selected)} onClose={close}
            onDone={([name]) => finish(renameTab(draft, selected, name), name)} />
        )}
        {dialog === "remove" && (
          <Dialog title={t.removeTab} onClose={close}>
            <p>{t.removeTabText(selected, neighbour!)}</p>
            <div class="form-actions">
              <Button variant="danger" onClick={() => remove(false)}>{t.removeTiles}</Button>
              <Button variant="primary" onClick={() => remove(true)}>{t.keepTiles}</Button>
            </div>
          </Dialog>
        )}
      </>
    );
  };
  return (
    <div ref={root} class="dashboards-tabs">
      {tab && renderTabs(tab)}
      <Button isSmall icon="plus" disabled={tabs.length >= TABS_MAX} onClick={() => setDialog("add")}>{t.addTab}</Button>
      {dialog === "add" && <NameDialog title={t.addTab} fields={newFields} taken={tabs} onDone={add} onClose={close} />}
    </div>
  );
}
