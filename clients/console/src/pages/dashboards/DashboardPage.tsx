// One dashboard. Its filters, clicks and live updates are the script of the server's own dashboard pages.

import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { TAB_ARGUMENT, removeDrills } from "../../../../../server/api/src/dashboard/address.js";
import { Board, fetchDescription } from "../../../../../server/api/src/dashboard/board.js";
import { createConnectionError } from "../../api/error.ts";
import { useAction, useLoad } from "../../api/hooks.ts";
import { buildServerPath, download } from "../../api/http.ts";
import { type QualifiedName, formatName } from "../../api/quote.ts";
import { SubscribeButton } from "../../automation/deliveries/Subscribe.tsx";
import { common } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { preferences } from "../../preferences.ts";
import { buildHref, route, useRoute } from "../../router.ts";
import { useStore } from "../../store.ts";
import { Button, ErrorBox, type MenuItem, Spinner, getChartOptions } from "../../ui/index.ts";
import { AddFilterDialog } from "./AddFilterDialog.tsx";
import { useDashboards } from "./catalog.ts";
import { createHost, readAddress, readFilters } from "./host.ts";
import { t } from "./messages.ts";
import { ShareDialog } from "./ShareDialog.tsx";

const FRAME_ID = "dashboards-frame";

/** The address of the dashboard or of its editor, at the current tab. */
function buildTabHref(name: QualifiedName, view = ""): string {
  return buildHref(["dashboards", formatName(name), view], { [TAB_ARGUMENT]: route.value.query.get(TAB_ARGUMENT) });
}

function BoardView({ name }: { name: QualifiedName }): JSX.Element {
  const root = useRef<HTMLDivElement>(null);
  useStore(preferences);
  const host = createHost("dashboard", name);
  const [options, filters] = [JSON.stringify(host.options), String(readFilters())];
  const load = () => fetchDescription(host, readAddress()).catch((error) => Promise.reject(error instanceof TypeError ? createConnectionError() : error));
  const { data: description, error, reload } = useLoad(load, [options]);
  useEffect(() => void (error && reload()), [filters]);
  useEffect(() => {
    if (!description) return;
    const board = new Board(root.current!, host, description, readAddress());
    const path = location.pathname;
    const unsubscribe = route.subscribe(() => location.pathname === path && board.setAddress(readAddress()));
    return () => {
      unsubscribe();
      board.destroy();
    };
  }, [description]);
  return (
    <>
      <ErrorBox error={error} onRetry={reload} />
      {error && filters && <div class="row"><Button href={buildTabHref(name)}>{t.resetFilters}</Button></div>}
      {!description && !error && <Spinner />}
      <div ref={root} id={FRAME_ID} class="dashboards-frame" />
    </>
  );
}

export function DashboardPage({ name }: { name: QualifiedName }): JSX.Element {
  const dashboard = useDashboards(name).data?.[0];
  const isOverview = !useRoute().query.has("tab");
  const [isSharing, setSharing] = useState(false);
  const [isAddingFilter, setAddingFilter] = useState(false);
  const saving = useAction();
  const save = (extension: string): Promise<void> => {
    const search = new URLSearchParams([...readFilters(), ...Object.entries({ ...getChartOptions(), theme: "light", scale: "2" })]);
    return download(`${buildServerPath("dashboard", name, extension)}?${search}`, `${name.name}.${extension}`);
  };
  const menuItems = ["pdf", "png"].map((extension): MenuItem => (
    { label: t.downloadAs(extension.toUpperCase()), icon: "download", onSelect: () => void saving.run(() => save(extension)) }
  ));
  if (isOverview && document.fullscreenEnabled) {
    menuItems.unshift({ label: t.fullScreen, icon: "dashboards", onSelect: () => void document.getElementById(FRAME_ID)?.requestFullscreen() });
  }
  const actions = dashboard && (
    <>
      {dashboard.isOwner && isOverview && <Button icon="filter" onClick={() => setAddingFilter(true)}>{t.addFilter}</Button>}
      <SubscribeButton kind="dashboard" name={name} filters={String(removeDrills(readFilters()))} />
      <Button icon="share" onClick={() => setSharing(true)}>{t.share}</Button>
      {dashboard.isOwner && <Button icon="edit" href={buildTabHref(name, "edit")}>{common.edit}</Button>}
    </>
  );
  return (
    <>
      <ObjectPage page="dashboards" kind="dashboard" name={name} title={dashboard?.title || undefined} isWide actions={actions} menuItems={menuItems}
        overview={() => <><ErrorBox error={saving.error} /><BoardView name={name} /></>} />
      {isAddingFilter && <AddFilterDialog name={name} onClose={() => setAddingFilter(false)} />}
      {isSharing && dashboard && <ShareDialog dashboard={dashboard} onClose={() => setSharing(false)} />}
    </>
  );
}
