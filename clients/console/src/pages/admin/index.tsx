import "./admin.css";

import type { JSX } from "preact";
import { getCaller } from "../../api/login.ts";
import { common } from "../../i18n/index.ts";
import type { PageProps } from "../../registry.ts";
import { buildHref, navigate } from "../../router.ts";
import { PageLayout, TabList } from "../../ui/index.ts";
import { AuditLog } from "./AuditLog.tsx";
import { t } from "./messages.ts";
import { Nodes } from "./Nodes.tsx";
import { Queries } from "./Queries.tsx";
import { Quotas } from "./Quotas.tsx";
import { RolePage } from "./RolePage.tsx";
import { Roles } from "./Roles.tsx";
import { Settings } from "./Settings.tsx";
import { Tenants } from "./Tenants.tsx";

const SECTIONS = { roles: Roles, tenants: Tenants, quotas: Quotas, settings: Settings, queries: Queries, nodes: Nodes, audit: AuditLog };
const FOR_SUPERUSERS = ["tenants", "settings", "nodes"];

export default function Admin({ route }: PageProps): JSX.Element {
  const role = route.query.get("role");
  if (role) return <RolePage key={role} name={role} />;
  const ids = (Object.keys(SECTIONS) as (keyof typeof SECTIONS)[]).filter((id) => getCaller().isSuperuser || !FOR_SUPERUSERS.includes(id));
  const selected = ids.find((id) => id === route.path[0]) ?? "roles";
  const Section = SECTIONS[selected];
  return (
    <PageLayout title={common.pages.admin}>
      <TabList tabs={ids.map((id) => ({ id, label: t[id] }))} selected={selected} onSelect={(id) => navigate(buildHref(["admin", id]))} />
      <div class="stack" role="tabpanel"><Section /></div>
    </PageLayout>
  );
}
