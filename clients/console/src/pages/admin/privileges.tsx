// The privileges that one role was granted, on objects of all kinds.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { USER_SCHEMAS } from "../../api/login.ts";
import { type QualifiedName, displayName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import type { Dialogs } from "../../automation/dialogs.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { ObjectName } from "../../automation/parts.tsx";
import { Chip, type Choice, ChoiceField } from "../../automation/pickers.tsx";
import { common, translateValue } from "../../i18n/index.ts";
import { isRelation } from "../../object/catalog.ts";
import { useUsageGrant } from "../../object/usage.tsx";
import { Button, Card, CheckboxField, DataTable, Loaded, SelectField, StatementDialog, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";

/** A schema has its own name in both fields. */
interface Target extends QualifiedName {
  kind: string;
  owner: string;
  /** Items such as `ann=r/bob`. */
  acl: string[] | null;
}

const TARGETS = `
SELECT 'schema' AS kind, nspname::text AS schema, nspname::text AS name, pg_get_userbyid(nspowner)::text AS owner, nspacl::text[] AS acl
FROM pg_namespace WHERE ${USER_SCHEMAS}
UNION ALL
SELECT CASE relkind WHEN 'v' THEN 'view' ELSE 'table' END, nspname::text, relname::text, pg_get_userbyid(relowner)::text, relacl::text[]
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE ${USER_SCHEMAS} AND relkind IN ('r', 'p', 'v') AND c.oid NOT IN (SELECT object_id FROM sys.objects)
UNION ALL
SELECT kind, schema_name::text, name::text, owner::text, privileges FROM sys.objects
ORDER BY 1, 2, 3`;

const ALL_TABLES = "all tables";
const PRIVILEGES: Record<string, string> = {
  r: "SELECT", a: "INSERT", w: "UPDATE", d: "DELETE", D: "TRUNCATE", x: "REFERENCES", t: "TRIGGER", X: "EXECUTE", U: "USAGE", C: "CREATE", m: "MAINTAIN",
};
const GRANTABLE: Record<string, string> = {
  schema: "UC", table: "rawdD", [ALL_TABLES]: "rawdD", segment: "rm", "materialized view": "rm", schedule: "rX", alert: "rX", probe: "rX",
  model: "Xr", campaign: "rX", entity: "U", channel: "U", template: "U", secret: "U",
};

function listHeld({ acl }: Target, role: string): string[] {
  const prefixes = [`${role}=`, `"${role.replaceAll('"', '""')}"=`];
  const letters = (acl ?? []).flatMap((item) => prefixes.filter((prefix) => item.startsWith(prefix)).map((prefix) => item.slice(prefix.length).split("/")[0]));
  return Object.entries(PRIVILEGES).filter(([letter]) => letters.join("").includes(letter)).map(([, privilege]) => privilege);
}

function writeTarget(kind: string, target: Target): string {
  if (target.kind === "schema") return `${kind === ALL_TABLES ? "ALL TABLES IN " : ""}SCHEMA ${quoteIdentifier(target.name)}`;
  return `${isRelation(kind) ? "TABLE" : kind.toUpperCase()} ${quoteName(target)}`;
}

function describeKind(kind: string): string {
  return translateValue({ ...common.kinds, schema: common.schema, [ALL_TABLES]: t.allTables }, kind);
}

function describeTarget(target: Target): string {
  return target.kind === "schema" ? target.name : displayName(target);
}

function GrantDialog({ role, targets, onClose }: { role: string; targets: Target[]; onClose: () => void }): JSX.Element {
  const kinds = [...new Set([...targets.map(({ kind }) => kind), ALL_TABLES])];
  const listGrantable = (kind: string): string[] => [...(GRANTABLE[kind] ?? "r")].map((letter) => PRIVILEGES[letter]);
  const start = (kind: string): { kind: string; object: string; chosen: string[] } => ({ kind, object: "", chosen: listGrantable(kind).slice(0, 1) });
  const { draft, update, bind } = useDraft(start(kinds.includes("table") ? "table" : kinds[0]));
  const candidates = targets.filter(({ kind }) => kind === (draft.kind === ALL_TABLES ? "schema" : draft.kind));
  const target = candidates.find((candidate) => quoteName(candidate) === draft.object);
  const usage = useUsageGrant(role, draft.kind === "schema" ? undefined : target?.schema);
  const statement = target && draft.chosen.length > 0
    ? `${usage.statement}GRANT ${draft.chosen.join(", ")} ON ${writeTarget(draft.kind, target)} TO ${quoteIdentifier(role)}`
    : null;
  const toggle = (privilege: string, isOn: boolean): void => update(
    { chosen: listGrantable(draft.kind).filter((other) => (other === privilege ? isOn : draft.chosen.includes(other))) },
  );
  return (
    <StatementDialog title={t.grantPrivilege} submitLabel={common.grant} statement={statement} disabled={usage.isLoading} onClose={onClose} onDone={() => showToast(t.granted)}>
      <div class="field-row">
        <SelectField label={common.type} value={draft.kind} onChange={(kind) => update(start(kind))} options={kinds.map((kind): Choice => [kind, describeKind(kind)])} />
        <ChoiceField label={t.object} required choices={candidates.map((candidate) => [quoteName(candidate), describeTarget(candidate)])} {...bind("object")} />
      </div>
      <div class="row admin-privileges" role="group" aria-label={t.privileges}>
        {listGrantable(draft.kind).map((privilege) => (
          <CheckboxField key={privilege} label={privilege} value={draft.chosen.includes(privilege)} onChange={(isOn) => toggle(privilege, isOn)} />
        ))}
      </div>
      {usage.field}
    </StatementDialog>
  );
}

export function Privileges({ role, dialogs }: { role: string; dialogs: Dialogs }): JSX.Element {
  const state = useQuery<Target>(TARGETS);
  const revoke = (target: Target, privilege: string): void => dialogs.confirm({
    action: common.revoke, subject: describeTarget(target), isDanger: true, toast: t.revoked,
    statement: `REVOKE ${privilege} ON ${writeTarget(target.kind, target)} FROM ${quoteIdentifier(role)}`,
  });
  const grant = (): void => dialogs.open((close) => <GrantDialog role={role} targets={state.data!.rows} onClose={close} />);
  return (
    <Card title={t.privileges} isFlush actions={<Button isSmall icon="plus" disabled={!state.data} onClick={grant}>{t.grantPrivilege}</Button>}>
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={t.privileges} rows={rows.filter((target) => target.owner === role || listHeld(target, role).length > 0)}
            empty={<p class="table-empty">{t.noPrivileges}</p>} columns={[
              { title: t.object, render: (target) => target.kind === "schema"
                ? <span class="auto-name">{target.name}<span class="muted">{common.schema}</span></span>
                : <ObjectName kind={target.kind} object={target} note={describeKind(target.kind)} /> },
              { title: t.privileges, render: (target) => target.owner === role ? common.owner : (
                <span class="auto-chips">
                  {listHeld(target, role).map((privilege) => <Chip key={privilege} text={privilege} removeLabel={t.revokeItem(privilege)} onRemove={() => revoke(target, privilege)} />)}
                </span>
              ) },
            ]} />
        )}
      </Loaded>
    </Card>
  );
}
