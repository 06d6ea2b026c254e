//! `pg_roles`, `pg_authid`, `pg_auth_members`, `pg_user`, `pg_shadow` and `pg_group`: operators' roles, the tenant's own and predefined
//! ones. Only superusers see password verifiers.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::protect::policy::has_bypass;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::RoleDef;
use sightline_types::error::Result;
use sightline_types::ids::SUPERUSER;

use super::pg_db_role_setting;

/// What `pg_roles` shows for every password.
const HIDDEN: &str = "********";

pub(super) fn build_roles(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "rolname",
            "rolsuper",
            "rolinherit",
            "rolcreaterole",
            "rolcreatedb",
            "rolcanlogin",
            "rolreplication",
            "rolconnlimit",
            "rolpassword",
            "rolbypassrls",
            "rolconfig",
            "oid",
            "rolvaliduntil",
        ],
    );
    for role in objects::list_shown_roles(ctx) {
        rows.push([
            (&role.name).into(),
            role.superuser.into(),
            role.inherit.into(),
            role.create_role.into(),
            role.create_db.into(),
            role.login.into(),
            role.superuser.into(),
            role.connection_limit.into(),
            HIDDEN.into(),
            bypasses_policies(ctx, role).into(),
            pg_db_role_setting::config(&role.settings),
            role.id.0.into(),
            role.valid_until.into(),
        ]);
    }
    rows.finish()
}

fn bypasses_policies(ctx: &QueryContext, role: &RoleDef) -> bool {
    role.superuser || has_bypass(&ctx.meta, &ctx.snapshot.catalog, role.id)
}

/// The verifier of a role's password; NULL unless the session is a superuser's.
fn reveal_verifier(ctx: &QueryContext, role: &RoleDef) -> Value {
    role.verifier.as_ref().filter(|_| ctx.identity.superuser).map(|verifier| verifier.reveal().to_string()).into()
}

pub(super) fn build_authid(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "oid",
            "rolname",
            "rolsuper",
            "rolinherit",
            "rolcreaterole",
            "rolcreatedb",
            "rolcanlogin",
            "rolreplication",
            "rolbypassrls",
            "rolconnlimit",
            "rolpassword",
            "rolvaliduntil",
        ],
    );
    for role in objects::list_shown_roles(ctx) {
        rows.push([
            role.id.0.into(),
            (&role.name).into(),
            role.superuser.into(),
            role.inherit.into(),
            role.create_role.into(),
            role.create_db.into(),
            role.login.into(),
            role.superuser.into(),
            bypasses_policies(ctx, role).into(),
            role.connection_limit.into(),
            reveal_verifier(ctx, role),
            role.valid_until.into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_members(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["roleid", "member", "grantor", "admin_option"]);
    for role in objects::roles(ctx) {
        for of in &role.member_of {
            rows.push([of.0.into(), role.id.0.into(), SUPERUSER.0.into(), role.admin_of.contains(of).into()]);
        }
    }
    rows.finish()
}

/// Roles that may not log in, with their members.
pub(super) fn build_group(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["groname", "grosysid", "grolist"]);
    for role in objects::list_shown_roles(ctx).filter(|r| !r.login) {
        let members = objects::roles(ctx).filter(|m| m.member_of.contains(&role.id)).map(|m| m.id.0);
        rows.push([(&role.name).into(), role.id.0.into(), members.collect::<Vec<_>>().into()]);
    }
    rows.finish()
}

pub(super) fn build_user(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    users(ctx, relation, |_, _| HIDDEN.into())
}

pub(super) fn build_shadow(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    users(ctx, relation, reveal_verifier)
}

/// Roles that may log in.
fn users(
    ctx: &QueryContext,
    relation: &'static Relation,
    password: fn(&QueryContext, &RoleDef) -> Value,
) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        ["usename", "usesysid", "usecreatedb", "usesuper", "userepl", "usebypassrls", "passwd", "valuntil"],
    );
    for role in objects::roles(ctx).filter(|r| r.login) {
        rows.push([
            (&role.name).into(),
            role.id.0.into(),
            role.create_db.into(),
            role.superuser.into(),
            role.superuser.into(),
            bypasses_policies(ctx, role).into(),
            password(ctx, role),
            role.valid_until.into(),
        ]);
    }
    rows.finish()
}
