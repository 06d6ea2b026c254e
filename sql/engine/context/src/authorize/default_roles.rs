//! The default roles of a tenant: ordinary roles that are built from predefined ones, and created only on request.

use sightline_storage::catalog::access::{AclItem, list_of};
use sightline_storage::catalog::{AccessDef, MetaCatalog, RoleDef, TenantCatalog};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{PUBLIC_SCHEMA, RoleId, TenantId};
use sightline_types::privileges::Privileges;

use super::members::{MANAGE_TENANT, READ_ALL_DATA, VIEW_CHARTS, predefined_role};
use crate::audit::{self, AuditEvent};
use crate::database::Database;

/// The roles that belong to the tenant.
pub const TENANT_ROLES: [&str; 3] = ["viewer", "analyst", "tenant_admin"];
/// The server-wide role.
pub const SUPER_ADMIN: &str = "super_admin";

pub fn define_super_admin() -> RoleDef {
    RoleDef { superuser: true, ..RoleDef::clone(&predefined_role(RoleId(0), SUPER_ADMIN)) }
}

/// The operations that create the missing roles. They hold only for this version of the catalog.
///
/// # Errors
/// None that a user could cause.
pub fn build_ops(meta: &MetaCatalog, catalog: &TenantCatalog) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    let mut create = |name: &str, mut member_of: Vec<RoleId>| {
        (!catalog.roles.contains_key(name) && !meta.roles.contains_key(name)).then(|| {
            let id = RoleId(catalog.next_oid.saturating_add(ops.len() as u32));
            member_of.sort();
            ops.push(Op::CreateRole(RoleDef { member_of, ..RoleDef::clone(&predefined_role(id, name)) }));
            id
        })
    };
    let [viewer, analyst, admin] = TENANT_ROLES;
    // An existing `viewer` may mean something else, so `analyst` does not join it.
    let viewer = create(viewer, vec![VIEW_CHARTS]).unwrap_or(VIEW_CHARTS);
    let analyst = create(analyst, vec![viewer, READ_ALL_DATA]);
    create(admin, vec![MANAGE_TENANT]);
    if let Some((grantee, public)) = analyst.zip(catalog.schema(PUBLIC_SCHEMA)) {
        let item =
            AclItem { grantee, grantor: public.owner, privileges: Privileges::CREATE, grantable: Privileges::NONE };
        let acl = list_of(&catalog.access, public.id.0, public.owner).unwrap_or_default().grant(item, public.owner)?;
        ops.push(Op::PutAccess(AccessDef { object: public.id.0, acl: Some(acl), ..AccessDef::default() }));
    }
    Ok(ops)
}

/// Creates the roles in a new tenant that this node holds. The caller has checked the privileges.
pub(crate) async fn create_in_tenant(database: &Database, tenant: TenantId) -> Result<()> {
    let engine = &database.engine;
    let (meta, snapshot) = (engine.meta(), engine.snapshot(tenant)?);
    let mut ops = build_ops(&meta, &snapshot.catalog)?;
    if ops.is_empty() {
        return Ok(());
    }
    if audit::is_enabled(database) {
        let name = meta.tenant(tenant).map(|def| def.name.clone()).unwrap_or_default();
        let command_tag = "CREATE DATABASE".to_owned();
        let mut event = AuditEvent { tenant: name, command_tag, ..audit::new_event(database, "role", None) };
        audit::describe_ops(&mut event, &ops, &meta, Some(&snapshot.catalog));
        ops.push(audit::build_op(event));
    }
    let command = Command::new(Some(tenant), engine.clock().now_us(), snapshot.index, ops);
    match engine.propose(Command { catalog_version: Some(snapshot.catalog.version), ..command }).await? {
        Outcome::Applied(_) => Ok(()),
        Outcome::Conflict | Outcome::Moved | Outcome::Stale => {
            Err(Error::new(SqlState::SERIALIZATION_FAILURE, "the new database was changed concurrently"))
        }
    }
}
