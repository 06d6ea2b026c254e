// The blocks of a report, each a card with its fields and the buttons that move it.

import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLoad, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { type Draft, bindDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { type Choice, ChoiceField, ListField, useObjectChoices } from "../../automation/pickers.tsx";
import { common, translateValue } from "../../i18n/index.ts";
import { ALL_OBJECTS } from "../../object/catalog.ts";
import { loadColumns } from "../../object/columns.ts";
import { Button, Card, ErrorBox, type IconName, SqlCode, TextAreaField, TextField } from "../../ui/index.ts";
import { type Block, createBlock, findSource } from "./blocks.ts";
import { t } from "./messages.ts";

const SOURCES = `SELECT * FROM (${ALL_OBJECTS}) objects WHERE kind IN ('table', 'view', 'materialized view', 'segment') ORDER BY schema, name`;

function TableFields({ draft, bind, update, sources, searchPath }: Draft<Block> & { sources: QualifiedName[]; searchPath: string[] }): JSX.Element {
  const found = findSource(draft.source, sources, searchPath);
  const { data = [], error } = useLoad(found ? (signal) => loadColumns(found, signal) : null, [found]);
  const listChoices = (columns: typeof data): Choice[] => columns.map(({ name, label }) => [quoteIdentifier(name), label]);
  const all = listChoices(data);
  return (
    <>
      <ChoiceField label={t.source} required choices={sources.map((each) => [quoteName(each), displayName(each)])} value={found ? quoteName(found) : draft.source}
        onChange={(source) => update({ ...createBlock("TABLE"), text: draft.text, source })} />
      <ErrorBox error={error} />
      {draft.source && (
        <>
          <ListField label={t.columns} hint={draft.columns.length > 0 ? undefined : t.allColumns} choices={all} {...bind("columns")} />
          <div class="field-row">
            <ListField label={t.groups} choices={all} {...bind("groups")} />
            <ListField label={t.totals} choices={listChoices(data.filter(({ kind }) => kind === "number"))} {...bind("totals")} />
          </div>
          <div class="field-row">
            <ListField label={t.order} choices={all.flatMap(([name, label]): Choice[] => [[name, label], [`${name} DESC`, t.descending(label)]])} {...bind("order")} />
            <TextField label={t.limit} type="number" placeholder={common.all} {...bind("limit")} />
          </div>
        </>
      )}
    </>
  );
}

export function BlockList({ value, onChange, searchPath }: { value: Block[]; onChange: (blocks: Block[]) => void; searchPath: string[] }): JSX.Element {
  const [charts, sources] = [useObjectChoices("chart"), useQuery<QualifiedName>(SOURCES).data?.rows ?? []];
  const list = useRef<HTMLDivElement>(null);
  /** The position that gets the focus after a change, and a selector within it. */
  const focus = useRef<[number, string] | null>(null);
  useLayoutEffect(() => {
    if (!focus.current) return;
    const [position, selector] = focus.current;
    const card = list.current!.children[position];
    (card.querySelector<HTMLElement>(selector) ?? card.querySelector<HTMLElement>("button:enabled"))?.focus();
    focus.current = null;
  });
  const change = (blocks: Block[], position: number, selector = "input, select, textarea"): void => {
    focus.current = [position, selector];
    onChange(blocks);
  };
  const renderBlock = (block: Block, n: number): JSX.Element => {
    const { kind, rest } = block;
    const form = bindDraft(block, (changes) => onChange(value.with(n, { ...block, ...changes })));
    const renderMove = (icon: IconName, label: string, to: number): JSX.Element => (
      <Button variant="quiet" isSmall icon={icon} label={label} disabled={!value[to]}
        onClick={() => change(value.with(n, value[to]).with(to, block), to, `:enabled:has(> .icon-${icon})`)} />
    );
    return (
      <Card title={`${n + 1}. ${translateValue(t.blocks, kind)}`} actions={
        <>
          {renderMove("up", t.moveUp, n - 1)}
          {renderMove("down", t.moveDown, n + 1)}
          <Button variant="quiet" isSmall icon="trash" label={common.remove} onClick={() => change(value.toSpliced(n, 1), n)} />
        </>
      }>
        {kind === "TEXT" && <TextAreaField label={t.blocks.TEXT} isLabelHidden hint={t.textHint} {...form.bind("text")} />}
        {kind === "ROW" && <ListField label={t.blocks.ROW} isLabelHidden hint={t.chartsHint} required={block.charts.length === 0} choices={charts} {...form.bind("charts")} />}
        {kind === "TABLE" && <TextField label={t.title} placeholder={words.optional} {...form.bind("text")} />}
        {kind === "TABLE" && !rest && <TableFields {...form} sources={sources} searchPath={searchPath} />}
        {rest && <div class="field"><span class="field-hint">{t.kept}</span><SqlCode sql={rest} /></div>}
      </Card>
    );
  };
  return (
    <div class="stack reports-blocks" ref={list}>
      {value.map(renderBlock)}
      <div class="row" role="group" aria-label={t.addBlock}>
        {value.length === 0 && <span class="muted">{t.addBlock}</span>}
        {Object.entries(t.blocks).map(([kind, label]) => <Button icon="plus" onClick={() => change([...value, createBlock(kind)], value.length)}>{label}</Button>)}
      </div>
    </div>
  );
}
