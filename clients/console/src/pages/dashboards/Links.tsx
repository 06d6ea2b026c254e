// The signed links of a dashboard that the role may revoke.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction, useQuery } from "../../api/hooks.ts";
import { execute } from "../../api/sql.ts";
import { formatTime } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { Button, DataTable, ErrorBox, Form, Loaded, TextField, showToast } from "../../ui/index.ts";
import type { DashboardInfo } from "./catalog.ts";
import { t } from "./messages.ts";

interface Link {
  link_id: string;
  role: string;
  fixed: string[];
  created_at: string;
  expires_at: string;
}

const LINKS = `
SELECT link_id, role, fixed, created_at, expires_at FROM sys.shared_links
WHERE kind = 'dashboard' AND schema_name = $1 AND name = $2 ORDER BY created_at DESC`;

export function Links({ dashboard, onRevoked }: { dashboard: DashboardInfo; onRevoked: () => void }): JSX.Element {
  const state = useQuery<Link>(LINKS, [dashboard.schema, dashboard.name]);
  const [pasted, setPasted] = useState("");
  const revoking = useAction();
  const revoke = (link: string): void => void revoking.run(async () => {
    await execute("CALL sys.revoke_link($1)", [link]);
    setPasted("");
    onRevoked();
    showToast(t.revoked);
  });
  const findLabel = (name: string): string => dashboard.parameters.find((parameter) => parameter.name === name)?.label || name;
  const describe = ({ role, created_at: created, fixed }: Link): JSX.Element => (
    <><p>{role} · {formatTime(created)}</p>{fixed.length > 0 && <p class="muted">{t.fixedTo(fixed.map(findLabel))}</p>}</>
  );
  return (
    <section class="stack" aria-label={t.activeLinks}>
      <h3>{t.activeLinks}</h3>
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={t.activeLinks} rows={rows} empty={<p class="muted">{t.noLinks}</p>} columns={[
            { title: t.created, render: describe },
            { title: t.expires, isOptional: true, render: (link) => formatTime(link.expires_at) },
            { title: "", render: (link) => <Button isSmall disabled={revoking.isBusy} onClick={() => revoke(link.link_id)}>{common.revoke}</Button> },
          ]} />
        )}
      </Loaded>
      <Form onSubmit={() => revoke(pasted)}>
        <TextField label={t.revokePasted} hint={t.revokePastedHint} required value={pasted} onChange={setPasted} />
        {pasted && <div class="row"><Button type="submit" variant="danger" isBusy={revoking.isBusy}>{t.revokeThis}</Button></div>}
      </Form>
      <ErrorBox error={revoking.error} />
    </section>
  );
}
