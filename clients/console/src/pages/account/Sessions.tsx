import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { quoteLiteral } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { Badge, Button, RelativeTime } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { ListCard } from "./parts.tsx";

interface Session {
  id: string;
  device: string | null;
  address: string | null;
  created_at: string;
  is_current: boolean;
}

// The users of an identity provider share their role.
const SESSIONS = `
SELECT id, device, address, created_at, is_current FROM sys.sessions
WHERE role = current_user AND coalesce(subject, '') = $1 AND expires_at > now() ORDER BY is_current DESC, created_at DESC`;

function writeDrop({ id }: Session): string {
  return `DROP SESSION IF EXISTS ${quoteLiteral(id)}`;
}

export function Sessions(): JSX.Element {
  const { subject } = getCaller();
  const state = useQuery<Session>(SESSIONS, [subject ?? ""]);
  const dialogs = useDialogs();
  const others = state.data?.rows.filter((session) => !session.is_current) ?? [];
  const endOthers = (): void => dialogs.confirm({ action: t.end, subject: t.otherSessions, statement: others.map(writeDrop).join(";\n"), isDanger: true });
  return (
    <>
      <ListCard title={t.sessions} state={state} actions={others.length > 0 && <Button onClick={endOthers}>{t.endOthers}</Button>}
        describeRemoval={(row) => (others.includes(row) ? { action: t.end, subject: row.address ?? row.id, statement: writeDrop(row) } : null)} columns={[
          { title: t.device, render: (row) => <span class="auto-name">{row.device}<span class="muted">{row.address}</span></span> },
          { title: t.loggedIn, render: (row) => (row.is_current ? <Badge tone="success">{t.current}</Badge> : <RelativeTime time={row.created_at} />) },
        ]} />
      {dialogs.element}
    </>
  );
}
