// Makes a first dashboard of a relation, and opens it.

import type { JSX } from "preact";
import { useAction, useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import type { QualifiedName } from "../../api/quote.ts";
import { buildObjectHref } from "../../registry.ts";
import { navigate } from "../../router.ts";
import { Button, Dialog, ErrorBox } from "../../ui/index.ts";
import { createFirstDashboard } from "./firstDashboard.ts";
import { t } from "./messages.ts";

const CAN_READ = `
SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE n.nspname = $1 AND c.relname = $2 AND has_any_column_privilege(c.oid, 'SELECT')`;

export function DashboardButton({ source }: { source: QualifiedName }): JSX.Element | null {
  const canRead = useQuery(CAN_READ, [source.schema, source.name]).data?.rows.length === 1;
  const creating = useAction();
  if (!canRead || getCaller().writableSchemas.length === 0) return null;
  const create = async (): Promise<void> => {
    const { pathname } = location;
    const dashboard = await createFirstDashboard(source);
    if (location.pathname === pathname) navigate(buildObjectHref("dashboard", dashboard));
  };
  return (
    <>
      <Button icon="dashboards" isBusy={creating.isBusy} onClick={() => void creating.run(create)}>{t.makeDashboard}</Button>
      {creating.error && (
        <Dialog title={t.makeDashboard} onClose={() => void creating.run(() => Promise.resolve())}><ErrorBox error={creating.error} /></Dialog>
      )}
    </>
  );
}
