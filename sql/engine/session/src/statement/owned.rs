//! What hangs on a role: why DROP ROLE refuses (<https://www.postgresql.org/docs/15/role-removal.html>), DROP OWNED and
//! REASSIGN OWNED. They see to the session's tenant, as in PostgreSQL to one database.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast::{Ident, ObjectName};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::relation_shown;
use sightline_context::collation::Collation;
use sightline_context::database::tenants::{Question, list_owned};
use sightline_context::external::{Server, Setting};
use sightline_context::query::QueryContext;
use sightline_context::routine::{Routine, describe_routine};
use sightline_storage::catalog::access::{Acl, DefaultFor};
use sightline_storage::catalog::{
    AccessDef, ObjectDef, RoleDef, SchemaDef, SequenceDef, TableDef, TenantCatalog, TenantDef, TypeDef, ViewDef,
};
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::{Drop, Kind};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, ObjectId, RoleId, SchemaId, SequenceId, TableId, TypeId, ViewId};
use sightline_types::keywords::quote_ident;
use sightline_types::privileges::Grantable;

use super::tenant::change_meta;
use super::{changes_node, names, schema, server, table, user_type};
use crate::session::Session;

/// Refuses to drop a role that owns something, or that has or gives privileges.
///
/// # Errors
/// 2BP01 with all of that.
pub(super) fn nothing(ctx: &QueryContext, role: &RoleDef) -> Result<()> {
    let mut lines = of_tenants(ctx, role.id);
    lines.extend(of_catalog(ctx, role.id));
    lines.extend(table::policies::list_targets(ctx, role.id)?);
    lines.sort_by_key(|(oid, _)| *oid);
    let mut lines = lines.into_iter().map(|(_, line)| line).collect::<Vec<_>>();
    lines.extend(elsewhere(ctx, role.id)?);
    if lines.is_empty() {
        return Ok(());
    }
    let text = format!("role \"{}\" cannot be dropped because some objects depend on it", role.name);
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text).detail(lines.join("\n")))
}

/// What tenants themselves have to do with a role, by their numbers.
fn of_tenants(ctx: &QueryContext, role: RoleId) -> Vec<(u32, String)> {
    let known = ctx.meta.tenants.values().filter(|t| role.is_operator() || t.id == ctx.identity.tenant);
    let line = |t: &Arc<TenantDef>| {
        let named = t.acl.as_ref().is_some_and(|acl| acl.names(role));
        let what = if t.owner == role { "owner of" } else { "privileges for" };
        (t.owner == role || named).then(|| (t.id.0, format!("{what} database {}", t.name)))
    };
    known.filter_map(line).collect()
}

/// What the tenant's objects have to do with a role, by their numbers.
fn of_catalog(ctx: &QueryContext, role: RoleId) -> Vec<(u32, String)> {
    let catalog = &ctx.snapshot.catalog;
    let owned = list_owned(catalog, role).into_iter().map(|oid| (oid, format!("owner of {}", shown(ctx, oid))));
    let mut lines = owned.collect::<Vec<_>>();
    for def in catalog.access.values() {
        let object = match &def.default_for {
            Some(default) if default.owner == role => {
                lines.push((def.object, format!("owner of {}", defaults_shown(ctx, default))));
                continue;
            }
            Some(default) => defaults_shown(ctx, default),
            None => shown(ctx, def.object),
        };
        let own = lines.iter().any(|(oid, _)| *oid == def.object);
        if !own && def.acl.as_ref().is_some_and(|acl| acl.names(role)) {
            lines.push((def.object, format!("privileges for {object}")));
        }
        for (column, _) in def.columns.iter().filter(|(_, acl)| !own && acl.names(role)) {
            let name = column_name(catalog, def.object, *column);
            lines.push((def.object, format!("privileges for column {name} of {object}")));
        }
    }
    lines
}

/// How many objects of other tenants have to do with an operator's role.
fn elsewhere(ctx: &QueryContext, role: RoleId) -> Result<Vec<String>> {
    let others = ctx.meta.tenants.values().filter(|t| role.is_operator() && t.id != ctx.identity.tenant);
    let counted =
        others.filter_map(|tenant| match ctx.ask_tenant::<usize>(tenant, &Question::Dependents { role: role.0 }) {
            Ok(0) => None,
            Ok(1) => Some(Ok(format!("1 object in database {}", tenant.name))),
            Ok(n) => Some(Ok(format!("{n} objects in database {}", tenant.name))),
            Err(e) if e.code() == SqlState::INVALID_CATALOG_NAME => None,
            Err(e) => Some(Err(e)),
        });
    counted.collect()
}

/// `table t`, `schema s`: an object as messages call it. PostgreSQL quotes relations and types there, but not schemas,
/// columns, roles or servers.
fn shown(ctx: &QueryContext, oid: u32) -> String {
    let catalog = &ctx.snapshot.catalog;
    if let Some(schema) = catalog.schema(SchemaId(oid)) {
        return format!("schema {}", schema.name);
    }
    if let Some(routine) = describe_routine(ctx, oid) {
        return routine;
    }
    if let Some(collation) = sightline_context::collation::describe_collation(ctx, oid) {
        return collation;
    }
    if let Ok(server) = Server::find_by_id(catalog, oid) {
        return format!("server {}", server.name);
    }
    if let Some(def) = catalog.user_type(TypeId(oid)) {
        return format!("type {}", catalog.sql_type(def));
    }
    if let Some(def) = catalog.object(ObjectId(oid)) {
        return format!("{} {}", def.kind.noun(), quote_ident(&def.name));
    }
    let kind = match (catalog.table(TableId(oid)), catalog.view(ViewId(oid))) {
        (Some(_), _) => "table",
        (None, Some(_)) => "view",
        (None, None) => "sequence",
    };
    format!("{kind} {}", relation_shown(ctx, oid))
}

fn defaults_shown(ctx: &QueryContext, default: &DefaultFor) -> String {
    let kind = match default.kind {
        Grantable::Table => "relations",
        Grantable::Sequence => "sequences",
        Grantable::Function => "functions",
        Grantable::Type => "types",
        Grantable::Schema
        | Grantable::Column
        | Grantable::Database
        | Grantable::Refreshed
        | Grantable::Job
        | Grantable::Resource
        | Grantable::Picture => "schemas",
    };
    let mut roles = ctx.meta.roles.values().chain(ctx.snapshot.catalog.roles.values());
    let owner = roles.find(|r| r.id == default.owner).map(|r| r.name.as_str()).unwrap_or_default();
    let text = format!("default privileges on new {kind} belonging to role {owner}");
    match default.schema.and_then(|id| ctx.snapshot.catalog.schema(id)) {
        Some(schema) => format!("{text} in schema {}", schema.name),
        None => text,
    }
}

fn column_name(catalog: &TenantCatalog, relation: u32, column: ColumnId) -> String {
    let of_table = catalog.table(TableId(relation)).and_then(|t| t.column_by_id(column)).map(|c| c.name.clone());
    let of_view = || {
        let view = catalog.view(ViewId(relation))?;
        view.columns.get(usize::from(column.0).checked_sub(1)?).map(|(name, _)| name.clone())
    };
    of_table.or_else(of_view).unwrap_or_default()
}

/// The roles, whose rights the session must have.
fn acting_for(ctx: &QueryContext, roles: &[String], refusal: &str) -> Result<Vec<(RoleId, Allowed)>> {
    let role = |name: &String| {
        let role = names::owner(ctx, name)?;
        Ok((role, authorize(&ctx.identity, Action::ActFor(role, refusal))?))
    };
    roles.iter().map(role).collect()
}

/// DROP OWNED: what the roles own, and what was granted to them.
pub(super) async fn drop(session: &mut Session, roles: &[String], cascade: bool) -> Result<()> {
    let ctx = session.context()?;
    for (role, allowed) in acting_for(&ctx, roles, "permission denied to drop objects")? {
        drop_objects(session, allowed, role, cascade)?;
        let ctx = session.context()?;
        let left = ctx.snapshot.catalog.access.values().filter_map(|def| without(def, role));
        let policies = table::policies::remove_role(&ctx, role)?;
        session.apply(allowed, left.map(Op::PutAccess).chain(policies).collect())?;
        let tenant = ctx.meta.tenant(ctx.identity.tenant).filter(|t| t.owner != role);
        let Some(tenant) = tenant.filter(|t| t.acl.as_ref().is_some_and(|acl| acl.names(role))) else { continue };
        changes_node(session, "DROP OWNED BY a role with privileges on the database")?;
        let acl = tenant.acl.as_ref().map(|acl| not_of(acl, role));
        let op = Op::PutTenant(TenantDef { acl, ..TenantDef::clone(tenant) });
        change_meta(&ctx, allowed, vec![op]).await?;
    }
    Ok(())
}

fn drop_objects(session: &mut Session, allowed: Allowed, role: RoleId, cascade: bool) -> Result<()> {
    let ctx = session.context()?;
    let owned = list_owned(&ctx.snapshot.catalog, role);
    let is_relation = |oid: &u32| {
        let catalog = &ctx.snapshot.catalog;
        // The sequence of an identity column goes with its table.
        let filling = catalog.sequence(SequenceId(*oid)).is_some_and(|s| s.owned_by.is_some_and(|o| o.identity));
        let is_server = Server::find_by_id(catalog, *oid).is_ok();
        !filling && !is_server && catalog.schema(SchemaId(*oid)).is_none() && catalog.user_type(TypeId(*oid)).is_none()
    };
    let mut servers = Server::list(&ctx.snapshot.catalog)?;
    servers.retain(|server| server.owner == role.0);
    // A server is dropped after its tables and before its secrets.
    let is_used = |oid: &u32| {
        servers.iter().flat_map(|server| server.options.values()).any(|value| *value == Setting::Secret(*oid))
    };
    let (secrets, relations): (Vec<u32>, Vec<u32>) = owned.iter().copied().filter(is_relation).partition(is_used);
    table::drop_relations(session, &ctx, &relations, cascade)?;
    for owned in &servers {
        server::drop_server(session, owned, cascade)?;
    }
    if !secrets.is_empty() {
        let ctx = session.context()?;
        table::drop_relations(session, &ctx, &secrets, cascade)?;
    }
    let ctx = session.context()?;
    let types = ctx.snapshot.catalog.types.values().filter(|t| t.owner == role).cloned().collect::<Vec<_>>();
    if !types.is_empty() {
        user_type::drop_types(session, &ctx, &types, cascade)?;
    }
    for collation in Collation::list(&ctx.snapshot.catalog)?.iter().filter(|collation| collation.owner == role.0) {
        table::collations::drop_collation(session, allowed, collation.id, cascade)?;
    }
    let schemas = ctx.snapshot.catalog.schemas.values().filter(|s| s.owner == role);
    let names = schemas.map(|s| ObjectName::from(vec![Ident::with_quote('"', s.name.clone())])).collect::<Vec<_>>();
    if !names.is_empty() {
        schema::drop(session, &Drop { kind: Kind::Schema, if_exists: false, names, cascade })?;
    }
    Ok(())
}

/// The list without what a role has or gives.
fn not_of(acl: &Acl, role: RoleId) -> Acl {
    Acl(acl.0.iter().filter(|i| i.grantee != role && i.grantor != role).copied().collect())
}

/// What was granted of an object, without a role; none if that changes nothing.
fn without(def: &AccessDef, role: RoleId) -> Option<AccessDef> {
    if def.default_for.is_some_and(|d| d.owner == role) {
        return Some(AccessDef { acl: None, ..def.clone() });
    }
    if !def.lists().any(|acl| acl.names(role)) {
        return None;
    }
    let columns = def.columns.iter().map(|(id, acl)| (*id, not_of(acl, role)));
    let columns = columns.filter(|(_, acl)| !acl.0.is_empty()).collect();
    Some(AccessDef { acl: def.acl.as_ref().map(|acl| not_of(acl, role)), columns, ..def.clone() })
}

/// REASSIGN OWNED.
pub(super) async fn reassign(session: &mut Session, roles: &[String], to: &str) -> Result<()> {
    const REFUSAL: &str = "permission denied to reassign objects";
    let ctx = session.context()?;
    let roles = acting_for(&ctx, roles, REFUSAL)?;
    let owner = names::owner(&ctx, to)?;
    authorize(&ctx.identity, Action::ActFor(owner, REFUSAL))?;
    let allowed = authorize(&ctx.identity, Action::GiveTo(owner, to))?;
    let from = |role: RoleId| roles.iter().any(|(of, _)| *of == role);
    let catalog = &ctx.snapshot.catalog;
    let schemas = catalog.schemas.values().filter(|s| from(s.owner));
    let schemas = schemas.map(|s| Op::PutSchema(SchemaDef { owner, ..SchemaDef::clone(s) }));
    let tables = catalog.tables.values().filter(|t| from(t.owner));
    let tables = tables.map(|t| Op::PutTable(TableDef { owner, ..TableDef::clone(t) }));
    let views = catalog.views.values().filter(|v| from(v.owner));
    let views = views.map(|v| Op::PutView(ViewDef { owner, ..ViewDef::clone(v) }));
    let sequences = catalog.sequences.values().filter(|s| from(s.owner));
    let sequences = sequences.map(|s| Op::PutSequence(SequenceDef { owner, ..SequenceDef::clone(s) }));
    let types = catalog.types.values().filter(|t| from(t.owner));
    let types = types.map(|t| Op::PutType(TypeDef { owner, ..TypeDef::clone(t) }));
    let objects = catalog.objects.values().filter(|s| !s.kind.is_relation() && from(s.owner));
    let objects = objects.map(|s| Op::PutObject(ObjectDef { owner, ..ObjectDef::clone(s) }));
    let ops = schemas.chain(tables).chain(views).chain(sequences).chain(types).chain(objects).collect();
    session.apply(allowed, ops)?;
    for routine in Routine::list(catalog)?.into_iter().filter(|routine| from(RoleId(routine.owner))) {
        session.apply(allowed, reassign_routine(catalog, routine, owner))?;
    }
    for collation in Collation::list(catalog)?.into_iter().filter(|collation| from(RoleId(collation.owner))) {
        session.apply(allowed, vec![Collation { owner: owner.0, ..collation }.store(catalog)])?;
    }
    for server in Server::list(catalog)?.into_iter().filter(|server| from(RoleId(server.owner))) {
        session.apply(allowed, server.reassign(catalog, owner))?;
    }
    let Some(tenant) = ctx.meta.tenant(ctx.identity.tenant).filter(|t| from(t.owner)) else { return Ok(()) };
    changes_node(session, "REASSIGN OWNED BY the owner of the database")?;
    let acl = tenant.acl.as_ref().map(|acl| acl.with_owner(tenant.owner, owner));
    let op = Op::PutTenant(TenantDef { owner, acl, ..TenantDef::clone(tenant) });
    change_meta(&ctx, allowed, vec![op]).await.map(std::mem::drop)
}

/// The operations that give a routine, and the privileges that its owner has granted, to another role.
pub fn reassign_routine(catalog: &TenantCatalog, routine: Routine, owner: RoleId) -> Vec<Op> {
    let acl = catalog.access.get(&routine.id).and_then(|def| def.acl.as_ref());
    let acl = acl.map(|acl| acl.with_owner(RoleId(routine.owner), owner));
    let access = Op::PutAccess(AccessDef { object: routine.id, acl, ..AccessDef::default() });
    vec![Routine { owner: owner.0, ..routine }.put(catalog), access]
}
