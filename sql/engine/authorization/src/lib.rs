//! The one door: may this identity do that? Whatever changes or reads something takes the [`Allowed`] that
//! [`authorize`] gives out, so a statement without a check does not compile.
//!
//! The rules:
//!
//! - A superuser may do all; only superusers and operator roles with CREATEDB may make tenants.
//! - The owner of a tenant may do all inside of it, and make roles there.
//! - Others may do what their role, the roles that it inherits from, or PUBLIC were granted; whoever has made something
//!   owns it, and alone may alter or drop it ([`privileges`] reads the access lists).
//! - A role with CREATEROLE makes roles.
//! - The system catalog can be read by all; who sees which rows is decided there.

pub mod identity;
pub mod members;
pub mod privileges;
pub mod relation;
mod scope;

use sightline_credentials::login::Scope;
use sightline_storage::catalog::{
    ObjectDef, RoleDef, SchemaDef, SequenceDef, TableDef, TableKind, TenantDef, TypeDef, ViewDef,
};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, READ_SERVER_FILES, RoleId, WRITE_SERVER_FILES};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::{Grantable, Privileges, denied, privilege};

use self::identity::Identity;
use self::privileges::{Object, has, has_columns, held, held_column};
use self::relation::{Relation, is_temporary};

/// Proof that a check was made. Only this crate can make one.
#[derive(Clone, Copy, Debug)]
pub struct Allowed(());

/// What is to be done.
#[derive(Clone, Copy, Debug)]
pub enum Action<'a> {
    /// What changes nothing but the own session: SET, SHOW, BEGIN.
    OwnSession,
    /// SELECT, COPY TO: of some columns at least. Which ones is told by `privileges::unreadable`.
    Read(&'a Relation),
    /// What a statement that changes a table reads of it; with no columns nothing is asked for.
    ReadColumns(&'a TableDef, &'a [ColumnId]),
    /// INSERT, COPY FROM, into all columns.
    Insert(&'a TableDef),
    /// INSERT that says what some columns are to hold.
    InsertColumns(&'a TableDef, &'a [ColumnId]),
    /// UPDATE of these columns.
    UpdateColumns(&'a TableDef, &'a [ColumnId]),
    Delete(&'a TableDef),
    Truncate(&'a TableDef),
    /// REFERENCES in a foreign key.
    Refer(&'a TableDef, &'a [ColumnId]),
    /// ALTER, DROP, COMMENT ON.
    ChangeTable(&'a TableDef),
    ChangeView(&'a ViewDef),
    ChangeSequence(&'a SequenceDef),
    /// ALTER, DROP, COMMENT ON.
    ChangeObject(&'a ObjectDef),
    /// EXECUTE, PAUSE, REFRESH, SILENCE and their like; to name a channel, template, secret or entity.
    UseObject(&'a ObjectDef),
    /// To see it in `sys`: any privilege on it will do.
    SeeObject(&'a ObjectDef),
    /// SILENCE ALERT ALL.
    SilenceAll,
    /// currval, lastval.
    UseSequence(&'a SequenceDef),
    /// nextval.
    Draw(&'a SequenceDef),
    /// setval.
    SetSequence(&'a SequenceDef),
    ChangeSchema(&'a SchemaDef),
    /// To find what is in it.
    UseSchema(&'a SchemaDef),
    ChangeType(&'a TypeDef),
    /// A column, domain or field of this type.
    UseType(&'a TypeDef),
    /// CREATE TABLE, VIEW, TYPE or DOMAIN in it.
    CreateIn(&'a SchemaDef),
    /// CREATE SCHEMA in the own tenant.
    CreateSchema,
    /// CREATE TEMPORARY.
    CreateTemporary,
    /// GRANT and REVOKE: whoever has any privilege on the object may try, and gives what he may give.
    Grant(&'a Object<'a>),
    /// The same for a column of the object.
    GrantColumn(&'a Object<'a>, ColumnId),
    /// To make a role, by its name, the owner of something.
    GiveTo(RoleId, &'a str),
    /// What else the role may do: ALTER DEFAULT PRIVILEGES, DROP OWNED, REASSIGN OWNED; and what it is refused with.
    ActFor(RoleId, &'a str),
    /// ALTER CLUSTER.
    ChangeCluster,
    CreateTenant,
    /// ALTER, DROP, COMMENT ON.
    ChangeTenant(&'a TenantDef),
    /// CREATE ROLE with these attributes.
    CreateRole(&'a RoleDef),
    /// ALTER ROLE, from and to; DROP ROLE, to itself.
    ChangeRole(&'a RoleDef, &'a RoleDef),
    /// ALTER ROLE … PASSWORD and nothing else.
    ChangePassword(&'a RoleDef),
    /// GRANT and REVOKE of a role, and whether the session's has it WITH ADMIN OPTION.
    GrantRole(&'a RoleDef, bool),
    /// SET ROLE, by who connected; and whether he is a member of it.
    BecomeRole(&'a RoleDef, bool),
    /// SET SESSION AUTHORIZATION, by who connected.
    BecomeAnybody,
    /// COPY FROM a file of the server, and functions that read one: what does it, e.g. `COPY from a file`.
    ReadFiles(&'a str),
    /// COPY TO a file of the server.
    WriteFiles,
}

/// Checks it.
///
/// # Errors
/// 42501 in PostgreSQL's words; 42809 for a write to a view or a system relation.
pub fn authorize(identity: &Identity, action: Action) -> Result<Allowed> {
    if identity.scope != Scope::All {
        scope::check_scope(identity.scope, action)?;
    }
    let all = identity.superuser || identity.owner;
    let own = |owner: RoleId| all || identity.roles.contains(&owner);
    let table = |t: &TableDef, wanted, columns: &[ColumnId]| {
        check(has_columns(identity, &Object::table(t), wanted, columns), || denied(t.kind.noun(), &t.name))
    };
    let sequence = |s: &SequenceDef, wanted: Privileges| {
        let (held, _) = held(identity, &Object::sequence(s));
        check(!held.common(wanted).is_empty(), || denied("sequence", &s.name))
    };
    match action {
        Action::OwnSession | Action::Read(Relation::System(..)) => Ok(Allowed(())),
        // The users who share a role must not see each other's addresses, or redirect each other's rows.
        Action::ChangeObject(o) | Action::UseObject(o) | Action::SeeObject(o)
            if !all && o.kind == ObjectKind::Delivery && o.user != identity.user =>
        {
            Err(not_owner(o.kind.noun(), &o.name))
        }
        // What it says is done in the name of its owner: who owns the database may change the objects of others, but not speak for an
        // operator by them, who may do something in other databases, too.
        Action::ChangeObject(o) if identity.owner && !speaks_for(identity, o.owner) => Err(privilege(&format!(
            "must be superuser to change {} {}, which runs as an operator",
            o.kind.noun(),
            o.name
        ))),
        Action::ChangeObject(o) => check(own(o.owner), || not_owner(o.kind.noun(), &o.name)),
        Action::UseObject(o) if o.kind.grantable() == Grantable::Picture => {
            check(own(o.owner) || !held(identity, &Object::of(o)).0.is_empty(), || denied(o.kind.noun(), &o.name))
        }
        // EXECUTE on a model permits predictions, not training.
        Action::UseObject(o) if o.kind == ObjectKind::Model => authorize(identity, Action::ChangeObject(o)),
        Action::UseObject(o) => {
            // By a grant, and not for owning the database.
            let granted = held(&Identity { owner: false, ..identity.clone() }, &Object::of(o)).0;
            match granted.common(Privileges::EXECUTE.and(Privileges::USAGE).and(Privileges::MAINTAIN)).is_empty() {
                true if o.kind.runs() => authorize(identity, Action::ChangeObject(o)),
                true => check(speaks_for(identity, o.owner), || deny_use(identity, o)),
                false => Ok(Allowed(())),
            }
        }
        Action::SeeObject(o) => {
            check(own(o.owner) || !held(identity, &Object::of(o)).0.is_empty(), || not_owner(o.kind.noun(), &o.name))
        }
        Action::SilenceAll => check(all, || not_owner("database", &identity.tenant_name)),
        Action::Insert(t) | Action::InsertColumns(t, _) | Action::Delete(t) | Action::Truncate(t)
            if t.kind.is_external()
                || matches!(t.kind, TableKind::Segment | TableKind::MaterializedView) && !identity.refreshes =>
        {
            Err(unchangeable(t))
        }
        Action::UpdateColumns(t, _) if t.kind != TableKind::Ordinary => Err(unchangeable(t)),
        Action::Read(Relation::Table(t)) => table(t, Privileges::SELECT, &[]),
        Action::Read(Relation::View(v)) if privileges::is_viewable_chart(identity, v) => Ok(Allowed(())),
        Action::Read(Relation::View(v)) => {
            check(has_columns(identity, &Object::view(v), Privileges::SELECT, &[]), || denied("view", &v.name))
        }
        Action::Read(Relation::Sequence(s)) => sequence(s, Privileges::SELECT),
        Action::ReadColumns(_, []) => Ok(Allowed(())),
        Action::ReadColumns(t, columns) => table(t, Privileges::SELECT, columns),
        Action::Insert(t) => table(t, Privileges::INSERT, &t.columns.iter().map(|c| c.id).collect::<Vec<_>>()),
        Action::InsertColumns(t, columns) => table(t, Privileges::INSERT, columns),
        Action::UpdateColumns(t, columns) => table(t, Privileges::UPDATE, columns),
        Action::Delete(t) => check(has(identity, &Object::table(t), Privileges::DELETE), || denied("table", &t.name)),
        Action::Truncate(t) => {
            check(has(identity, &Object::table(t), Privileges::TRUNCATE), || denied("table", &t.name))
        }
        Action::Refer(t, columns) => table(t, Privileges::REFERENCES, columns),
        Action::UseSequence(s) => sequence(s, Privileges::USAGE.and(Privileges::SELECT)),
        Action::Draw(s) => sequence(s, Privileges::USAGE.and(Privileges::UPDATE)),
        Action::SetSequence(s) => sequence(s, Privileges::UPDATE),
        Action::ChangeSequence(s) => check(own(s.owner), || not_owner("sequence", &s.name)),
        Action::ChangeTable(t) => check(own(t.owner), || not_owner(t.kind.noun(), &t.name)),
        Action::ChangeView(v) => check(own(v.owner), || not_owner("view", &v.name)),
        Action::ChangeSchema(s) => check(own(s.owner), || not_owner("schema", &s.name)),
        Action::ChangeType(t) => check(own(t.owner), || not_owner("type", &t.name)),
        Action::UseType(t) => check(has(identity, &Object::of_type(t), Privileges::USAGE), || denied("type", &t.name)),
        Action::UseSchema(s) => {
            check(has(identity, &Object::schema(s), Privileges::USAGE), || denied("schema", &s.name))
        }
        // Only the session whose schema it is can name it, whoever it was when it made it.
        Action::CreateIn(s) if is_temporary(&s.name) => Ok(Allowed(())),
        Action::CreateIn(s) => {
            check(has(identity, &Object::schema(s), Privileges::CREATE), || denied("schema", &s.name))
        }
        Action::CreateSchema => {
            check(all || identity.database.has(Privileges::CREATE), || denied("database", &identity.tenant_name))
        }
        Action::CreateTemporary => check(all || identity.database.has(Privileges::TEMPORARY), || {
            let name = &identity.tenant_name;
            privilege(&format!("permission denied to create temporary tables in database \"{name}\""))
        }),
        Action::Grant(object) => {
            let (held, grantable) = held(identity, object);
            check(!held.and(grantable).is_empty(), || denied(object.noun, object.name))
        }
        Action::GrantColumn(object, column) => {
            let (on_column, grantable) = held_column(identity, object, column);
            let held = held(identity, object).0.and(on_column).and(grantable);
            check(!held.is_empty(), || denied(object.noun, object.name))
        }
        // A schedule runs as its owner: who owns a tenant speaks for its roles, and not for an operator's.
        Action::GiveTo(role, name) => {
            check(speaks_for(identity, role), || privilege(&format!("must be member of role \"{name}\"")))
        }
        Action::ActFor(role, refusal) => check(own(role), || privilege(refusal)),
        Action::ChangeCluster => check(identity.superuser, || privilege("must be superuser to alter the cluster")),
        Action::CreateTenant => {
            check(identity.superuser || identity.create_db, || privilege("permission denied to create database"))
        }
        Action::ChangeTenant(t) => {
            check(identity.superuser || identity.is(t.id, t.owner), || not_owner("database", &t.name))
        }
        Action::CreateRole(new) if new.create_db && !identity.superuser => {
            Err(privilege("must be superuser to create roles that all databases know"))
        }
        Action::CreateRole(new) => change_role(identity, new, new, "permission denied to create role"),
        Action::ChangePassword(role) if role.id == identity.role => Ok(Allowed(())),
        Action::ChangePassword(role) => authorize(identity, Action::ChangeRole(role, role)),
        Action::GrantRole(role, admin) => grant_role(identity, role, admin),
        Action::BecomeRole(role, member) => {
            let may = identity.superuser || member || (identity.owner && !role.id.is_operator());
            check(may, || privilege(&format!("permission denied to set role \"{}\"", role.name)))
        }
        Action::BecomeAnybody => {
            check(identity.superuser, || privilege("permission denied to set session authorization"))
        }
        Action::ReadFiles(what) => check(identity.read_files, || no_files("pg_read_server_files", what)),
        Action::WriteFiles => check(identity.write_files, || no_files("pg_write_server_files", "COPY to a file")),
        Action::ChangeRole(old, _) if old.id.is_operator() && !identity.superuser => {
            Err(privilege("must be superuser to alter roles that all databases know"))
        }
        Action::ChangeRole(old, new) => change_role(identity, old, new, "permission denied"),
    }
}

/// Whether it may have something done in the name of that role.
fn speaks_for(identity: &Identity, role: RoleId) -> bool {
    identity.superuser || identity.roles.contains(&role) || (identity.owner && !role.is_operator())
}

/// 42809 for a change of what only its refresh changes; 0A000 if the rows are in another system.
pub fn unchangeable(table: &TableDef) -> Error {
    if table.kind.is_external() {
        return Error::unsupported(format!("cannot change {} \"{}\"", table.kind.noun(), table.name))
            .detail("Its rows are in another system, which is only read.");
    }
    let error =
        Error::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot change {} \"{}\"", table.kind.noun(), table.name));
    if table.kind == TableKind::Segment { error.hint("Use ALTER SEGMENT … INCLUDE or EXCLUDE.") } else { error }
}

/// Roles are made by superusers, the owner of the tenant, and roles with CREATEROLE; superusers by superusers only.
fn change_role(identity: &Identity, old: &RoleDef, new: &RoleDef, message: &str) -> Result<Allowed> {
    if (old.superuser || new.superuser) && !identity.superuser {
        return Err(privilege("must be superuser to create or alter superusers"));
    }
    let give_create_db = new.create_db && !old.create_db && !identity.superuser;
    check(!give_create_db && (identity.superuser || identity.owner || identity.create_role), || privilege(message))
}

/// Tenants share the server's files: an owner of a tenant cannot give away what is not of the tenant.
fn grant_role(identity: &Identity, role: &RoleDef, admin: bool) -> Result<Allowed> {
    if role.superuser && !identity.superuser {
        return Err(privilege("must be superuser to alter superusers"));
    }
    let of_server = role.id == READ_SERVER_FILES || role.id == WRITE_SERVER_FILES;
    let makes_roles = identity.owner || (identity.create_role && !members::is_sightline_role(role.id));
    let of_tenant = !role.id.is_operator() || members::is_of_data(role.id);
    check(identity.superuser || admin || (makes_roles && of_tenant && !of_server), || {
        privilege(&format!("must have admin option on role \"{}\"", role.name))
    })
}

fn check(allowed: bool, refusal: impl FnOnce() -> Error) -> Result<Allowed> {
    if allowed { Ok(Allowed(())) } else { Err(refusal()) }
}

/// PostgreSQL's refusal, whose hint is about COPY.
fn no_files(role: &str, what: &str) -> Error {
    let refusal = privilege(&format!("must be superuser or have privileges of the {role} role to {what}"));
    match what.starts_with("COPY") {
        true => refusal.hint("Anyone can COPY to stdout or from stdin. psql's \\copy command also works for anyone."),
        false => refusal,
    }
}

fn deny_use(identity: &Identity, object: &ObjectDef) -> Error {
    let (noun, error) = (object.kind.noun(), denied(object.kind.noun(), &object.name));
    if !identity.owner {
        return error;
    }
    let (noun, name) = (noun.to_uppercase(), sightline_types::keywords::quote_ident(&object.name));
    error
        .detail("It belongs to a server-wide role.")
        .hint(format!("Its owner can GRANT USAGE ON {noun} {name} to you."))
}

fn not_owner(kind: &str, name: &str) -> Error {
    privilege(&format!("must be owner of {kind} {name}"))
}

/// The functions that issue a token. SQL that is stored does not find them: it runs as who reads the view or writes the row, and its
/// author would get that role's pass.
pub const ISSUERS: [&str; 6] =
    ["chart_token", "chart_url", "create_token", "dashboard_url", "endpoint_url", "report_url"];

#[cfg(test)]
mod tests;
