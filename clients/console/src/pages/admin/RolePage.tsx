import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { quoteIdentifier } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { Chip, ChoiceField } from "../../automation/pickers.tsx";
import { formatNumber, formatTime } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { buildPageHref } from "../../registry.ts";
import { navigate } from "../../router.ts";
import { Button, Card, EmptyState, Facts, Loaded, Menu, PageLayout, StatementDialog, showToast } from "../../ui/index.ts";
import { ConfirmDrop } from "./ConfirmDrop.tsx";
import { t } from "./messages.ts";
import { ResetDialog } from "./PasswordLink.tsx";
import { Privileges } from "./privileges.tsx";
import { ROLES, type Role, RoleBadges, RoleDialog, buildRoleHref, listRoleChoices } from "./Roles.tsx";

function MembershipDialog({ role, all, onClose }: { role: Role; all: Role[]; onClose: () => void }): JSX.Element {
  const [parent, setParent] = useState("");
  return (
    <StatementDialog title={t.addToRole} submitLabel={common.grant} onClose={onClose} onDone={() => showToast(t.granted)}
      statement={parent ? `GRANT ${quoteIdentifier(parent)} TO ${quoteIdentifier(role.name)}` : null}>
      <ChoiceField label={common.role} required value={parent} onChange={setParent}
        choices={listRoleChoices(all).filter(([name]) => name !== role.name && !role.roles?.includes(name))} />
    </StatementDialog>
  );
}

export function RolePage({ name }: { name: string }): JSX.Element {
  const state = useQuery<Role>(ROLES);
  const dialogs = useDialogs();
  const all = state.data?.rows ?? [];
  const role = all.find((other) => other.name === name);
  if (!role) {
    return (
      <PageLayout title={name} parent="admin">
        <Loaded state={state}>{() => <EmptyState icon="search" title={common.objectNotFound(name)} text={common.objectNotFoundText} />}</Loaded>
      </PageLayout>
    );
  }
  const members = all.filter((other) => other.roles?.includes(name));
  const leave = (parent: string): void => dialogs.confirm(
    { action: common.revoke, subject: parent, isDanger: true, toast: t.revoked, statement: `REVOKE ${quoteIdentifier(parent)} FROM ${quoteIdentifier(name)}` },
  );
  const drop = (): void => dialogs.open((close) => (
    <ConfirmDrop name={name} statement={`DROP ROLE ${quoteIdentifier(name)}`} onClose={close} onDropped={() => navigate(buildPageHref("admin"))} />
  ));
  return (
    <PageLayout title={name} parent="admin" badges={<RoleBadges role={role} />} actions={
      <>
        {role.login && <Button onClick={() => dialogs.open((close) => <ResetDialog role={name} onClose={close} />)}>{t.resetPassword}</Button>}
        <Button icon="edit" onClick={() => dialogs.open((close) => <RoleDialog role={role} all={all} onClose={close} />)}>{common.edit}</Button>
        <Menu icon="more" label={common.more} items={[{ label: common.drop, icon: "trash", isDanger: true, onSelect: drop }]} />
      </>
    }>
      {(role.login || members.length > 0) && (
        <Card>
          <Facts items={[
            [t.connectionLimit, role.login && ((role.connection_limit ?? -1) < 0 ? t.unlimited : formatNumber(role.connection_limit))],
            [t.validUntil, role.login && (!role.valid_until || role.valid_until === "infinity" ? t.unlimited : formatTime(role.valid_until))],
            [t.members, members.length > 0 && <span class="row">{members.map((member) => <a key={member.name} href={buildRoleHref(member.name)}>{member.name}</a>)}</span>],
          ]} />
        </Card>
      )}
      <Card title={t.memberOf} actions={<Button isSmall icon="plus" onClick={() => dialogs.open((close) => <MembershipDialog role={role} all={all} onClose={close} />)}>{t.addToRole}</Button>}>
        {!role.roles?.length ? <p class="muted">{t.noMemberships}</p> : (
          <div class="auto-chips">{role.roles.map((parent) => <Chip key={parent} text={parent} removeLabel={t.revokeItem(parent)} onRemove={() => leave(parent)} />)}</div>
        )}
      </Card>
      <Privileges role={name} dialogs={dialogs} />
      {dialogs.element}
    </PageLayout>
  );
}
