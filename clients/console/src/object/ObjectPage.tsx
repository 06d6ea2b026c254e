// The page of one object, with the tabs that all kinds share.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useAction, useLoad } from "../api/hooks.ts";
import { getCaller } from "../api/login.ts";
import { type QualifiedName, displayName, quoteName } from "../api/quote.ts";
import { common, translateValue } from "../i18n/index.ts";
import { type PageId, buildPageHref } from "../registry.ts";
import { buildHref, navigate } from "../router.ts";
import { Badge, Button, EmptyState, ErrorBox, Icon, Loaded, Menu, type MenuItem, PageLayout, type Tab, Tabs } from "../ui/index.ts";
import { type CatalogObject, findObject } from "./catalog.ts";
import { COPIED_KINDS, CopyDialog, Definition, Versions } from "./definitions.tsx";
import { DropDialog } from "./DropDialog.tsx";
import { MoveDialog } from "./folders.tsx";
import { Grants } from "./Grants.tsx";
import { recordVisit, setFavourite, useFavourites } from "./visits.ts";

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

function LoadedObjectPage({ page, kind, name, title, badges, actions, menuItems = [], isWide, overview, tabs = [], history }: ObjectPageProps): JSX.Element {
  const state = useLoad((signal) => findObject(kind, name, signal), []);
  const [isDropping, setDropping] = useState(false);
  const [isCopying, setCopying] = useState(false);
  const [isMoving, setMoving] = useState(false);
  const favourites = useFavourites();
  const starring = useAction();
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
  const move: MenuItem = { label: common.moveToFolder, icon: "folder", onSelect: () => setMoving(true) };
  const canMove = COPIED_KINDS.includes(kind) && object.isOwner;
  const canCopy = COPIED_KINDS.includes(kind) && getCaller().writableSchemas.length > 0;
  const items = [...menuItems, ...(canMove ? [move] : []), ...(canCopy ? [copy] : []), ...(object.isOwner ? [drop] : [])];
  const isFavourite = favourites.data?.has(String(object.id)) ?? false;
  const { folder } = object;
  return (
    <PageLayout title={title ?? displayName(name)} parent={page} description={object.comment} isWide={isWide}
      badges={
        <>
          <Badge>{translateValue(common.kinds, object.kind)}</Badge>
          {badges}
          <Button variant="quiet" isSmall icon="star" label={common.favourite} isPressed={isFavourite}
            onClick={() => void starring.run(() => setFavourite(object, !isFavourite))} />
          {folder && <a class="folder-link truncate" href={buildHref([page], { tab: kind === "chart" ? "charts" : null, folder })}><Icon name="folder" />{folder}</a>}
        </>
      }
      actions={<>{actions}{items.length > 0 && <Menu icon="more" label={common.more} items={items} />}</>}>
      <ErrorBox error={starring.error} />
      <Tabs tabs={[
        { id: "overview", label: common.overview, render: () => overview(object) },
        ...tabs,
        { id: "sql", label: common.sql, render: () => <Definition object={object} /> },
        { id: "history", label: common.history, render: () => <>{history?.(object)}<Versions object={object} showsEmpty={!history} /></> },
        { id: "grants", label: common.grants, render: () => <Grants object={object} /> },
      ]} />
      {isMoving && <MoveDialog object={object} onClose={() => setMoving(false)} />}
      {isCopying && <CopyDialog object={object} onClose={() => setCopying(false)} />}
      {isDropping && <DropDialog object={object} onClose={() => setDropping(false)} onDropped={() => navigate(buildPageHref(page))} />}
    </PageLayout>
  );
}

export function ObjectPage(props: ObjectPageProps): JSX.Element {
  return <LoadedObjectPage key={`${props.kind} ${quoteName(props.name)}`} {...props} />;
}
