import "./home.css";

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { displayName } from "../../api/quote.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ALL_OBJECTS, type ListedObject } from "../../object/catalog.ts";
import { type Visit, sortByVisit, useFavourites } from "../../object/visits.ts";
import { buildObjectHref, buildPageHref, findPage } from "../../registry.ts";
import { buildHref } from "../../router.ts";
import { Badge, Button, Card, ErrorBox, Icon, Loaded, Menu, PageLayout, type Tone } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { InstallShopDialog, Welcome } from "./Welcome.tsx";

const REFRESH_MS = 15_000;
const SEVERITY_TONES: Record<string, Tone> = { info: "info", warning: "warning" };

const FIRING_ALERTS = `
SELECT 'alert' AS kind, a.schema_name AS schema, a.name, count(*)::int AS instances,
       (ARRAY['info', 'warning', 'critical', 'p0'])[max(array_position(ARRAY['info', 'warning', 'critical', 'p0'], lower(i.severity)))] AS severity
FROM sys.alerts a JOIN sys.alert_instances i USING (alert_id) WHERE i.state = 'firing'
GROUP BY 2, 3 ORDER BY max(array_position(ARRAY['info', 'warning', 'critical', 'p0'], lower(i.severity))) DESC, 2, 3 LIMIT 8`;

const FAILING_JOBS = `
SELECT kind, schema_name AS schema, name, consecutive_failures::int AS failures
FROM sys.objects WHERE consecutive_failures > 0 ORDER BY 4 DESC, 2, 3 LIMIT 8`;

function ObjectLink({ object, children }: { object: Visit; children: ComponentChildren }): JSX.Element {
  return <a class="home-link" href={buildObjectHref(object.kind, object)}><span class="truncate">{displayName(object)}</span>{children}</a>;
}

function AllClear({ text }: { text: string }): JSX.Element {
  return <p class="home-clear"><Icon name="check" />{text}</p>;
}

function FiringAlerts(): JSX.Element {
  const state = useQuery<Visit & { instances: number; severity: string }>(FIRING_ALERTS, [], { refreshMs: REFRESH_MS });
  return (
    <Card title={t.firingAlerts} isFlush>
      <Loaded state={state}>
        {({ rows }) => rows.length === 0 ? <AllClear text={t.noFiringAlerts} /> : rows.map((alert) => (
          <ObjectLink object={alert}>
            <span class="muted">{t.instances(alert.instances)}</span>
            <Badge tone={SEVERITY_TONES[alert.severity] ?? "danger"}>{translateValue(t.severities, alert.severity)}</Badge>
          </ObjectLink>
        ))}
      </Loaded>
    </Card>
  );
}

function FailingJobs(): JSX.Element {
  const state = useQuery<Visit & { failures: number }>(FAILING_JOBS, [], { refreshMs: REFRESH_MS });
  return (
    <Card title={t.failingJobs} isFlush>
      <Loaded state={state}>
        {({ rows }) => rows.length === 0 ? <AllClear text={t.noFailingJobs} /> : rows.map((job) => (
          <ObjectLink object={job}>
            <span class="muted">{translateValue(common.kinds, job.kind)}</span>
            <Badge tone="danger">{t.failures(job.failures)}</Badge>
          </ObjectLink>
        ))}
      </Loaded>
    </Card>
  );
}

/** With the address of a page that lists all, it shows only the first six. */
function Shelf({ title, href, objects }: { title: string; href?: string; objects: ListedObject[] }): JSX.Element | null {
  if (objects.length === 0) return null;
  return (
    <section class="stack tight home-shelf" aria-label={title}>
      <div class="row spread"><h2>{title}</h2>{href && <a href={href}>{t.seeAll}</a>}</div>
      <div class="grid">
        {sortByVisit(objects).slice(0, href ? 6 : undefined).map((object) => (
          <a class="card home-tile" href={buildObjectHref(object.kind, object)}>
            <span class="empty-icon"><Icon name={object.kind === "chart" ? "chart" : (findPage(object.kind)?.id ?? "sql")} /></span>
            <span class="truncate">
              <strong>{object.title || displayName(object)}</strong>
              <span class="muted truncate">{object.comment ?? (object.title ? displayName(object) : translateValue(common.kinds, object.kind))}</span>
            </span>
          </a>
        ))}
      </div>
    </section>
  );
}

function Overview({ objects, onInstall }: { objects: ListedObject[]; onInstall: () => void }): JSX.Element {
  const { writableSchemas, canCreateSchema, canReadTables } = getCaller();
  const canCreate = writableSchemas.length > 0;
  const favourites = useFavourites();
  const select = (...kinds: string[]): ListedObject[] => objects.filter(({ kind }) => kinds.includes(kind));
  return (
    <PageLayout title={common.pages.home} actions={
      <>
        {canCreate && <Button icon="upload" href={buildHref(["tables", "upload"])}>{t.uploadTitle}</Button>}
        {(canCreate || canReadTables) && <Button variant="primary" icon="plus" href={buildHref(["sql"], { new: "1" })}>{t.newQuery}</Button>}
        {canCreateSchema && !objects.some(({ schema }) => schema === "shop") && (
          <Menu icon="more" label={common.more} items={[{ label: t.installShop, icon: "shop", onSelect: onInstall }]} />
        )}
      </>
    }>
      {(canCreate || select("alert", "schedule").length > 0) && <div class="columns"><FiringAlerts /><FailingJobs /></div>}
      <ErrorBox error={favourites.error} />
      <Shelf title={t.favourites} objects={objects.filter(({ id }) => favourites.data?.has(id))} />
      <Shelf title={t.recentDashboards} href={buildPageHref("dashboards")} objects={select("dashboard")} />
      <Shelf title={t.recentData} href={buildPageHref(canReadTables ? "tables" : "dashboards")} objects={select("table", "view", "materialized view", "chart")} />
    </PageLayout>
  );
}

export default function Home(): JSX.Element {
  const state = useQuery<ListedObject>(ALL_OBJECTS);
  const [isInstalling, setInstalling] = useState(false);
  const install = (): void => setInstalling(true);
  return (
    <>
      <Loaded state={state}>{({ rows }) => rows.length === 0 ? <Welcome onInstall={install} /> : <Overview objects={rows} onInstall={install} />}</Loaded>
      {isInstalling && <InstallShopDialog onClose={() => setInstalling(false)} />}
    </>
  );
}
