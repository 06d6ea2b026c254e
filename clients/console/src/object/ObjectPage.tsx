// The page of one object, with the tabs that all kinds share.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useLoad, useQuery } from "../api/hooks.ts";
import { type QualifiedName, displayName, quoteName } from "../api/quote.ts";
import { tokenize } from "../api/tokens.ts";
import { formatTime } from "../i18n/format.ts";
import { common, translateValue } from "../i18n/index.ts";
import { type PageId, buildEditorHref, buildPageHref } from "../registry.ts";
import { navigate } from "../router.ts";
import { Badge, Button, Card, EmptyState, Loaded, Menu, type MenuItem, PageLayout, SqlCode, type Tab, Tabs } from "../ui/index.ts";
import { type CatalogObject, findObject, writeSettings } from "./catalog.ts";
import { DropDialog } from "./DropDialog.tsx";
import { Grants } from "./Grants.tsx";
import { recordVisit } from "./visits.ts";

export interface ObjectPageProps {
  page: PageId;
  /** As in `sys.objects`, such as `alert`. */
  kind: string;
  name: QualifiedName;
  /** Instead of the name. */
  title?: string;
  badges?: ComponentChildren;
  actions?: ComponentChildren;
  /** Listed before Drop. */
  menuItems?: MenuItem[];
  isWide?: boolean;
  /** Return a component if it needs hooks. */
  overview: (object: CatalogObject) => ComponentChildren;
  /** Tabs after the overview. */
  tabs?: Tab[];
  /** Shown in the History tab, above the versions of the definition. */
  history?: (object: CatalogObject) => ComponentChildren;
}

/** The definition as statements that change the object when they run. A table cannot be replaced. */
function writeReplacement(object: CatalogObject, sql: string): string {
  if (object.kind === "table") return sql;
  const head = `CREATE ${object.kind.toUpperCase()} `;
  const [first, ...tokens] = tokenize(sql.slice(head.length));
  // The server leaves out a schema that the console's search path finds, but the object's own path may not.
  const rest = (tokens[0]?.text === "." ? tokens.slice(2) : tokens).map(({ text }) => text).join("");
  if (!sql.startsWith(head) || !first) return sql;
  return `${writeSettings(object, "SET")}CREATE OR REPLACE ${object.kind.toUpperCase()} ${quoteName(object)}${rest}`;
}

function Definition({ object }: { object: CatalogObject }): JSX.Element {
  const state = useQuery(`SHOW CREATE ${object.kind.toUpperCase()} ${quoteName(object)}`);
  return (
    <Loaded state={state}>
      {({ columns, rows }) => {
        const statements = rows.map((row) => String(row[columns[columns.length - 1].name]));
        const [sql, replacement] = [statements, statements.map((text) => writeReplacement(object, text))].map((texts) => texts.join(";\n\n"));
        return <><SqlCode sql={sql} /><div class="row"><Button icon="sql" href={buildEditorHref(replacement)}>{common.openInEditor}</Button></div></>;
      }}
    </Loaded>
  );
}

interface Version {
  definition_version: string;
  definition: string;
  changed_by: string;
  changed_at: string;
}

function Versions({ id, showsEmpty }: { id: number; showsEmpty: boolean }): JSX.Element {
  const state = useQuery<Version>("SELECT * FROM sys.object_definitions WHERE object_id = $1 ORDER BY definition_version DESC LIMIT 50", [id]);
  return (
    <Loaded state={state}>
      {({ rows }) => rows.length === 0 ? showsEmpty && <EmptyState icon="schedules" title={common.noHistory} /> : rows.map((version, n) => (
        <Card key={version.definition_version} title={common.version(version.definition_version)} actions={
          <>{n === 0 && <Badge tone="info">{common.currentVersion}</Badge>}<span class="muted">{version.changed_by} · {formatTime(version.changed_at)}</span></>
        }>
          <SqlCode sql={version.definition} />
        </Card>
      ))}
    </Loaded>
  );
}

function LoadedObjectPage({ page, kind, name, title, badges, actions, menuItems = [], isWide, overview, tabs = [], history }: ObjectPageProps): JSX.Element {
  const state = useLoad((signal) => findObject(kind, name, signal), []);
  const [isDropping, setDropping] = useState(false);
  const object = state.data;
  useEffect(() => {
    if (object) recordVisit(object);
  }, [object?.id]);
  if (!object) {
    return (
      <PageLayout title={title ?? displayName(name)} parent={page} isWide={isWide}>
        <Loaded state={state}>{() => <EmptyState icon="search" title={common.objectNotFound(displayName(name))} text={common.objectNotFoundText} />}</Loaded>
      </PageLayout>
    );
  }
  const drop: MenuItem = { label: common.drop, icon: "trash", isDanger: true, onSelect: () => setDropping(true) };
  const items = object.isOwner ? [...menuItems, drop] : menuItems;
  return (
    <PageLayout title={title ?? displayName(name)} parent={page} description={object.comment} isWide={isWide}
      badges={<><Badge>{translateValue(common.kinds, object.kind)}</Badge>{badges}</>}
      actions={<>{actions}{items.length > 0 && <Menu icon="more" label={common.more} items={items} />}</>}>
      <Tabs tabs={[
        { id: "overview", label: common.overview, render: () => overview(object) },
        ...tabs,
        { id: "sql", label: common.sql, render: () => <Definition object={object} /> },
        { id: "history", label: common.history, render: () => <>{history?.(object)}<Versions id={object.id} showsEmpty={!history} /></> },
        { id: "grants", label: common.grants, render: () => <Grants object={object} /> },
      ]} />
      {isDropping && <DropDialog object={object} onClose={() => setDropping(false)} onDropped={() => navigate(buildPageHref(page))} />}
    </PageLayout>
  );
}

export function ObjectPage(props: ObjectPageProps): JSX.Element {
  return <LoadedObjectPage key={`${props.kind} ${quoteName(props.name)}`} {...props} />;
}
