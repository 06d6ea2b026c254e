// The schema tree, the saved queries and the history.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Loading } from "../../api/hooks.ts";
import { quoteIdentifier, quoteName } from "../../api/quote.ts";
import type { SavedQuery } from "../../api/savedQueries.ts";
import { common } from "../../i18n/index.ts";
import { useStore } from "../../store.ts";
import { Button, Icon, Loaded, RelativeTime, SearchField, TabList } from "../../ui/index.ts";
import type { Catalog, Relation } from "./catalog.ts";
import { t } from "./messages.ts";
import { SavedList } from "./saved.tsx";
import { clearHistory, history } from "./storage.ts";

const RELATIONS_MAX = 300;

export interface SidePanelProps {
  catalog: Loading<Catalog>;
  onInsert: (text: string) => void;
  onOpen: (sql: string) => void;
  saved: Loading<SavedQuery[]>;
  onOpenSaved: (saved: SavedQuery) => void;
}

function RelationNode({ relation, onInsert }: { relation: Relation; onInsert: (text: string) => void }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const name = relation.schema === "public" ? quoteIdentifier(relation.name) : quoteName(relation);
  return (
    <li>
      <div class="sql-node">
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          <Icon name={isOpen ? "down" : "right"} /><span class="truncate">{relation.name}</span>
        </button>
        <Button variant="quiet" isSmall icon="plus" label={t.insertName(relation.name)} onClick={() => onInsert(name)} />
      </div>
      {isOpen && relation.columns.map((column) => (
        <button key={column.name} type="button" class="sql-column" title={column.type} onClick={() => onInsert(quoteIdentifier(column.name))}>
          <span class="truncate">{column.name}</span><small class="truncate">{column.type}</small>
        </button>
      ))}
    </li>
  );
}

function SchemaTree({ relations, onInsert }: { relations: Relation[]; onInsert: (text: string) => void }): JSX.Element {
  const [filter, setFilter] = useState("");
  const matches = (name: string): boolean => name.toLowerCase().includes(filter.trim().toLowerCase());
  const found = relations.filter(({ schema, name, columns }) => matches(`${schema}.${name}`) || columns.some((column) => matches(column.name)));
  const shown = found.slice(0, RELATIONS_MAX);
  return (
    <>
      <SearchField label={t.findTable} value={filter} onChange={setFilter} />
      <div class="sql-tree">
        {!filter && relations.every(({ schema }) => schema === "sys") && <p class="table-empty">{t.noTables}</p>}
        {filter && found.length === 0 && <p class="table-empty">{common.noMatches}</p>}
        {[...new Set(shown.map(({ schema }) => schema))].map((schema) => (
          <details key={schema} open={schema !== "sys" || filter !== ""}>
            <summary><Icon name="right" /><span class="truncate">{schema}</span></summary>
            <ul>{shown.filter((each) => each.schema === schema).map((each) => <RelationNode key={each.name} relation={each} onInsert={onInsert} />)}</ul>
          </details>
        ))}
        {found.length > shown.length && <p class="table-empty">{t.moreTables(found.length - shown.length)}</p>}
      </div>
    </>
  );
}

function History({ onOpen }: { onOpen: (sql: string) => void }): JSX.Element {
  const entries = useStore(history);
  if (entries.length === 0) return <p class="table-empty">{t.noHistory}</p>;
  return (
    <>
      <div class="sql-tree">
        {entries.map(({ sql, at, hasFailed }) => (
          <button key={sql} type="button" class="sql-past" onClick={() => onOpen(sql)}>
            <code>{sql.slice(0, 300)}</code>
            <small>{hasFailed && <Icon name="warning" />}<RelativeTime time={at} /></small>
          </button>
        ))}
      </div>
      <Button variant="quiet" isSmall icon="trash" onClick={clearHistory}>{t.clearHistory}</Button>
    </>
  );
}

export function SidePanel({ catalog, onInsert, onOpen, saved, onOpenSaved }: SidePanelProps): JSX.Element {
  const [tab, setTab] = useState("catalog");
  return (
    <div class="sql-side">
      <TabList tabs={[{ id: "catalog", label: t.catalog }, { id: "saved", label: t.savedQueries }, { id: "history", label: common.history }]} selected={tab} onSelect={setTab} />
      {tab === "history" ? <History onOpen={onOpen} />
        : tab === "saved" ? <Loaded state={saved}>{(queries) => <SavedList queries={queries} onOpen={onOpenSaved} />}</Loaded>
        : <Loaded state={catalog}>{({ relations }) => <SchemaTree relations={relations} onInsert={onInsert} />}</Loaded>}
    </div>
  );
}
