// What leaves the console in the role's name: signed links and subscriptions.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral, quoteName } from "../../api/quote.ts";
import { ObjectName, ServerMessage } from "../../automation/parts.tsx";
import { describeTrigger } from "../../automation/trigger.tsx";
import { formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { t } from "./messages.ts";
import { ListCard } from "./parts.tsx";

type Target = QualifiedName & { kind: string };
type Link = Target & { link_id: string; role: string; created_at: string; expires_at: string };
type Delivery = Target & { own_schema: string; own_name: string; address: string; trigger: string; last_error: string | null };

const LINKS = "SELECT link_id, kind, schema_name AS schema, name, role, created_at, expires_at FROM sys.shared_links ORDER BY created_at DESC";
const DELIVERIES = `
SELECT schema_name AS own_schema, name AS own_name, target_kind AS kind, target_schema AS schema, target AS name,
       coalesce(address, channel::text) AS address, trigger, last_error
FROM sys.deliveries WHERE owner = current_user ORDER BY 5, 2`;

function renderTarget(target: Target): JSX.Element {
  return <ObjectName kind={target.kind} object={target} note={translateValue(common.kinds, target.kind)} />;
}

export function Links(): JSX.Element {
  return (
    <ListCard title={t.links} state={useQuery<Link>(LINKS)}
      describeRemoval={(link) => ({ action: common.revoke, subject: displayName(link), statement: `CALL sys.revoke_link(${quoteLiteral(link.link_id)})` })} columns={[
        { title: common.name, render: renderTarget },
        { title: t.created, render: (link) => <span class="auto-name">{formatTime(link.created_at)}<span class="muted">{link.role}</span></span> },
        { title: t.expires, isOptional: true, render: (link) => formatTime(link.expires_at) },
      ]} />
  );
}

export function Deliveries(): JSX.Element {
  const writeDrop = (row: Delivery): string => `DROP DELIVERY ${quoteName({ schema: row.own_schema, name: row.own_name })}`;
  return (
    <ListCard title={t.deliveries} state={useQuery<Delivery>(DELIVERIES)}
      describeRemoval={(row) => ({ action: t.unsubscribe, subject: displayName(row), statement: writeDrop(row) })} columns={[
        { title: common.name, render: renderTarget },
        { title: t.address, render: (row) => <span class="auto-name">{row.address}<ServerMessage text={row.last_error} /></span> },
        { title: t.when, isOptional: true, render: (row) => (row.kind === "alert" ? t.onAlert : describeTrigger(row.trigger)) },
      ]} />
  );
}
