import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { quoteIdentifier } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable } from "../../automation/parts.tsx";
import { formatTime } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { DEFAULT_TENANT, buildHref } from "../../router.ts";
import { Badge, Button, CheckboxField, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { ConfirmDrop } from "./ConfirmDrop.tsx";
import { t } from "./messages.ts";

interface Tenant {
  name: string;
  owner: string;
  created_at: string | null;
  comment: string | null;
}

export const TENANTS = "SELECT name, owner, created_at, comment FROM sys.tenants ORDER BY name";

function CreateDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const { draft, bind } = useDraft({ name: "", limit: "", hasRoles: true });
  const parts = [`CREATE TENANT ${quoteIdentifier(draft.name)}`, draft.limit && `CONNECTION LIMIT ${draft.limit}`, draft.hasRoles && "WITH (default_roles = true)"];
  return (
    <StatementDialog title={t.newTenant} submitLabel={common.create} statement={draft.name ? parts.filter(Boolean).join(" ") : null} onClose={onClose}
      onDone={() => showToast(words.created(draft.name))}>
      <div class="field-row">
        <TextField label={common.name} required {...bind("name")} />
        <TextField label={t.connectionLimit} type="number" placeholder={t.unlimited} {...bind("limit")} />
      </div>
      <CheckboxField label={t.defaultRoles} {...bind("hasRoles")} />
    </StatementDialog>
  );
}

function DropDialog({ name, onClose }: { name: string; onClose: () => void }): JSX.Element {
  const [forces, setForces] = useState(false);
  return (
    <ConfirmDrop name={name} warning={t.dropTenantWarning} statement={`DROP TENANT ${quoteIdentifier(name)}${forces ? " WITH (FORCE)" : ""}`} onClose={onClose}>
      <CheckboxField label={t.endSessions} value={forces} onChange={setForces} />
    </ConfirmDrop>
  );
}

export function Tenants(): JSX.Element {
  const dialogs = useDialogs();
  const renderActions = ({ name }: Tenant): JSX.Element => name === getCaller().tenant ? <Badge tone="info">{t.current}</Badge> : (
    <div class="row">
      {/* A login belongs to one tenant, so the console loads again. */}
      <Button isSmall onClick={() => location.assign(buildHref([], { tenant: name }))}>{t.open}</Button>
      {name !== DEFAULT_TENANT && (
        <Button isSmall variant="quiet" icon="trash" label={words.confirm(common.drop, name)} onClick={() => dialogs.open((close) => <DropDialog name={name} onClose={close} />)} />
      )}
    </div>
  );
  return (
    <>
      <FilteredTable label={t.tenants} state={useQuery<Tenant>(TENANTS)} searchIn={(row) => [row.name, row.comment]}
        actions={<Button variant="primary" icon="plus" onClick={() => dialogs.open((close) => <CreateDialog onClose={close} />)}>{t.newTenant}</Button>} columns={[
          { title: common.name, render: (row) => <span class="auto-name"><strong>{row.name}</strong><span class="muted">{row.comment}</span></span> },
          { title: common.owner, isOptional: true, render: (row) => row.owner },
          { title: t.created, isOptional: true, render: (row) => formatTime(row.created_at) },
          { title: "", render: renderActions },
        ]} />
      {dialogs.element}
    </>
  );
}
