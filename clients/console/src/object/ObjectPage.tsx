// The page of one object, with the tabs that all kinds share.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useLoad } from "../api/hooks.ts";
import { getCaller } from "../api/login.ts";
import { type QualifiedName, displayName, quoteName } from "../api/quote.ts";
import { common, translateValue } from "../i18n/index.ts";
import { type PageId, buildPageHref } from "../registry.ts";
import { navigate } from "../router.ts";
import { Badge, Button, EmptyState, Loaded, Menu, type MenuItem, PageLayout, type Tab, Tabs } from "../ui/index.ts";
import { type CatalogObject, findObject } from "./catalog.ts";
import { COPIED_KINDS, CopyDialog, Definition, Versions } from "./definitions.tsx";
import { DropDialog } from "./DropDialog.tsx";
import { Grants } from "./Grants.tsx";
import { listFavourites, recordVisit, setFavourite } from "./visits.ts";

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

function FavouriteButton({ object }: { object: CatalogObject }): JSX.Element {
  const [isOn, setOn] = useState(() => listFavourites([object]).length > 0);
  return <Button variant="quiet" isSmall icon="star" label={common.favourite} isPressed={isOn} onClick={() => { setFavourite(object, !isOn); setOn(!isOn); }} />;
}

function LoadedObjectPage({ page, kind, name, title, badges, actions, menuItems = [], isWide, overview, tabs = [], history }: ObjectPageProps): JSX.Element {
  const state = useLoad((signal) => findObject(kind, name, signal), []);
  const [isDropping, setDropping] = useState(false);
  const [isCopying, setCopying] = useState(false);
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
  const copy: MenuItem = { label: common.duplicate, icon: "copy", onSelect: () => setCopying(true) };
  const canCopy = COPIED_KINDS.includes(kind) && getCaller().writableSchemas.length > 0;
  const items = [...menuItems, ...(canCopy ? [copy] : []), ...(object.isOwner ? [drop] : [])];
  return (
    <PageLayout title={title ?? displayName(name)} parent={page} description={object.comment} isWide={isWide}
      badges={<><Badge>{translateValue(common.kinds, object.kind)}</Badge>{badges}<FavouriteButton object={object} /></>}
      actions={<>{actions}{items.length > 0 && <Menu icon="more" label={common.more} items={items} />}</>}>
      <Tabs tabs={[
        { id: "overview", label: common.overview, render: () => overview(object) },
        ...tabs,
        { id: "sql", label: common.sql, render: () => <Definition object={object} /> },
        { id: "history", label: common.history, render: () => <>{history?.(object)}<Versions object={object} showsEmpty={!history} /></> },
        { id: "grants", label: common.grants, render: () => <Grants object={object} /> },
      ]} />
      {isCopying && <CopyDialog object={object} onClose={() => setCopying(false)} />}
      {isDropping && <DropDialog object={object} onClose={() => setDropping(false)} onDropped={() => navigate(buildPageHref(page))} />}
    </PageLayout>
  );
}

export function ObjectPage(props: ObjectPageProps): JSX.Element {
  return <LoadedObjectPage key={`${props.kind} ${quoteName(props.name)}`} {...props} />;
}
