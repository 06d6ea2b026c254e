import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable } from "../../automation/parts.tsx";
import { Chip, type Choice, ListField } from "../../automation/pickers.tsx";
import { common } from "../../i18n/index.ts";
import { getTimeZone } from "../../preferences.ts";
import { buildHref } from "../../router.ts";
import { Badge, Button, CheckboxField, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { InviteDialog } from "./PasswordLink.tsx";

export interface Role {
  name: string;
  login: boolean;
  superuser: boolean;
  create_role: boolean;
  connection_limit: number | null;
  valid_until: string | null;
  roles: string[] | null;
}

export const ROLES = "SELECT name, login, superuser, create_role, connection_limit, valid_until, roles FROM sys.users ORDER BY name";

export function buildRoleHref(role: string): string {
  return buildHref(["admin", "roles"], { role });
}

/** The tenant's roles, followed by the predefined ones. */
export function listRoleChoices(roles: Role[]): Choice[] {
  return [...roles.map(({ name }): Choice => [name, name]), ...Object.entries(t.predefined).map(([name, text]): Choice => [name, `${name} · ${text}`])];
}

export function RoleBadges({ role }: { role: Role }): JSX.Element {
  return (
    <>
      <Badge tone={role.login ? "info" : "neutral"}>{role.login ? t.user : t.group}</Badge>
      {role.superuser ? <Badge tone="warning">{t.superuser}</Badge> : role.create_role && <Badge>{t.createsRoles}</Badge>}
      {Date.parse(role.valid_until ?? "") < Date.now() && <Badge tone="danger">{t.expired}</Badge>}
    </>
  );
}

function readDay(time: string | null | undefined): string {
  return Number.isNaN(Date.parse(time ?? "")) ? "" : new Date(time!).toLocaleDateString("sv", { timeZone: getTimeZone() });
}

export function RoleDialog({ role, all, onClose }: { role?: Role; all: Role[]; onClose: () => void }): JSX.Element {
  const limit = role?.connection_limit ?? -1;
  const old = { login: role?.login ?? false, createsRoles: role?.create_role ?? false, limit: limit < 0 ? "" : String(limit), until: readDay(role?.valid_until) };
  const { draft, bind } = useDraft({ ...old, login: role?.login ?? true, name: role?.name ?? "", password: "", parents: [] as string[] });
  const listOptions = (password: string): string[] => [
    draft.login !== old.login && (draft.login ? "LOGIN" : "NOLOGIN"),
    draft.createsRoles !== old.createsRoles && (draft.createsRoles ? "CREATEROLE" : "NOCREATEROLE"),
    draft.login && draft.password && `PASSWORD ${quoteLiteral(password)}`,
    draft.limit !== old.limit && `CONNECTION LIMIT ${draft.limit || -1}`,
    draft.until !== old.until && `VALID UNTIL ${quoteLiteral(draft.until ? `${draft.until} 23:59:59 ${getTimeZone()}` : "infinity")}`,
    draft.parents.length > 0 && `IN ROLE ${draft.parents.map(quoteIdentifier).join(", ")}`,
  ].filter((option): option is string => Boolean(option));
  const write = (password: string): string => [role ? "ALTER ROLE" : "CREATE ROLE", quoteIdentifier(draft.name), ...listOptions(password)].join(" ");
  const isUnchanged = role !== undefined && listOptions("").length === 0;
  return (
    <StatementDialog title={role ? words.editTitle(role.name) : t.newRole} submitLabel={role ? common.save : common.create} onClose={onClose}
      statement={draft.name ? write(draft.password) : null} shownStatement={isUnchanged ? words.unchanged : write("********")} disabled={isUnchanged}
      onDone={() => showToast(role ? words.saved : words.created(draft.name))}>
      {!role && <TextField label={common.name} required {...bind("name")} />}
      <div class="field-row"><CheckboxField label={t.canLogIn} {...bind("login")} /><CheckboxField label={t.createsRoles} {...bind("createsRoles")} /></div>
      {draft.login && (
        <>
          <TextField label={common.password} type="password" autocomplete="new-password" hint={role && t.keepPassword} {...bind("password")} />
          <div class="field-row">
            <TextField label={t.validUntil} type="date" {...bind("until")} />
            <TextField label={t.connectionLimit} type="number" placeholder={t.unlimited} {...bind("limit")} />
          </div>
        </>
      )}
      {!role && <ListField label={t.memberOf} choices={listRoleChoices(all)} {...bind("parents")} />}
    </StatementDialog>
  );
}

export function Roles(): JSX.Element {
  const state = useQuery<Role>(ROLES);
  const dialogs = useDialogs();
  const all = state.data?.rows ?? [];
  const create = (): void => dialogs.open((close) => <RoleDialog all={all} onClose={close} />);
  const invite = (): void => dialogs.open((close) => <InviteDialog roles={listRoleChoices(all)} onClose={close} />);
  return (
    <>
      <FilteredTable label={t.roles} state={state} searchIn={(role) => [role.name, ...(role.roles ?? [])]}
        actions={<><Button icon="mail" onClick={invite}>{t.invite}</Button><Button variant="primary" icon="plus" onClick={create}>{t.newRole}</Button></>} columns={[
          { title: common.name, render: ({ name }) => <span class="auto-name"><a href={buildRoleHref(name)}>{name}</a></span> },
          { title: common.type, render: (role) => <span class="auto-chips"><RoleBadges role={role} /></span> },
          { title: t.memberOf, isOptional: true, render: ({ roles }) => <span class="auto-chips">{roles?.map((name) => <Chip key={name} text={name} />)}</span> },
        ]} />
      {dialogs.element}
    </>
  );
}
