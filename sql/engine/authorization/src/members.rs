//! The predefined roles, and which roles a role is a member of, and through them of which others
//! (<https://www.postgresql.org/docs/15/role-membership.html>).

use std::sync::{Arc, LazyLock};

use sightline_storage::catalog::{MetaCatalog, RoleDef, TenantCatalog};
use sightline_types::ids::{MONITOR, READ_ALL_STATS, READ_SERVER_FILES, RoleId, SIGNAL_BACKEND, WRITE_SERVER_FILES};

/// PostgreSQL's predefined role whose members may read all tables.
pub const READ_ALL_DATA: RoleId = RoleId(6181);
/// PostgreSQL's predefined role whose members may change all tables.
pub(crate) const WRITE_ALL_DATA: RoleId = RoleId(6182);
const READ_ALL_SETTINGS: RoleId = RoleId(3374);
const STAT_SCAN_TABLES: RoleId = RoleId(3377);

/// Its members have the rights of the tenant's owner.
pub const MANAGE_TENANT: RoleId = RoleId(15275);
/// Its members may view all charts and dashboards.
pub const VIEW_CHARTS: RoleId = RoleId(15276);
/// Its members may read columns of the class `confidential`.
pub const READ_CONFIDENTIAL: RoleId = RoleId(15277);
/// Its members may read columns of the class `secret`.
pub const READ_SECRET: RoleId = RoleId(15278);
/// Its members may read the audit log.
pub const READ_AUDIT: RoleId = RoleId(15279);

/// The predefined roles that PostgreSQL does not have.
pub const SIGHTLINE_ROLES: [(RoleId, &str); 5] = [
    (MANAGE_TENANT, "sl_manage_tenant"),
    (VIEW_CHARTS, "sl_view_charts"),
    (READ_CONFIDENTIAL, "sl_read_confidential"),
    (READ_SECRET, "sl_read_secret"),
    (READ_AUDIT, "sl_read_audit"),
];

/// The predefined roles that can be granted: Sightline's own, and PostgreSQL's
/// (<https://www.postgresql.org/docs/15/predefined-roles.html>).
pub fn predefined_roles() -> &'static [Arc<RoleDef>] {
    static ROLES: LazyLock<Vec<Arc<RoleDef>>> = LazyLock::new(|| {
        let known = [
            (MONITOR, "pg_monitor"),
            (READ_ALL_STATS, "pg_read_all_stats"),
            (READ_SERVER_FILES, "pg_read_server_files"),
            (SIGNAL_BACKEND, "pg_signal_backend"),
            (WRITE_SERVER_FILES, "pg_write_server_files"),
            (READ_ALL_DATA, "pg_read_all_data"),
            (WRITE_ALL_DATA, "pg_write_all_data"),
            // Scripts grant these. What they allow in PostgreSQL everybody may do here, or nobody.
            (READ_ALL_SETTINGS, "pg_read_all_settings"),
            (STAT_SCAN_TABLES, "pg_stat_scan_tables"),
            (RoleId(4544), "pg_checkpoint"),
            (RoleId(4571), "pg_execute_server_program"),
        ];
        known.into_iter().chain(SIGHTLINE_ROLES).map(|(id, name)| predefined_role(id, name)).collect()
    });
    &ROLES
}

/// A role without attributes, which cannot log in.
pub fn predefined_role(id: RoleId, name: &str) -> Arc<RoleDef> {
    Arc::new(RoleDef {
        id,
        name: name.to_string(),
        superuser: false,
        login: false,
        create_role: false,
        create_db: false,
        connection_limit: -1,
        settings: Vec::new(),
        verifier: None,
        valid_until: None,
        comment: None,
        member_of: if id == MONITOR { vec![READ_ALL_SETTINGS, READ_ALL_STATS, STAT_SCAN_TABLES] } else { Vec::new() },
        admin_of: Vec::new(),
        inherit: true,
    })
}

pub fn is_sightline_role(role: RoleId) -> bool {
    SIGHTLINE_ROLES.iter().any(|(id, _)| *id == role)
}

/// Whether it is a predefined role that is about a tenant's data, and not about the server.
pub fn is_of_data(role: RoleId) -> bool {
    role == READ_ALL_DATA || role == WRITE_ALL_DATA || is_sightline_role(role)
}

/// The role itself and all that it is a member of; with `inherited` only those whose privileges it has without SET ROLE.
pub fn roles_of(meta: &MetaCatalog, catalog: &TenantCatalog, role: &RoleDef, inherited: bool) -> Arc<[RoleId]> {
    let mut all = vec![role.id];
    let mut next = 0;
    while let Some(id) = all.get(next).copied() {
        next += 1;
        let known = if id == role.id { Some(role) } else { find(meta, catalog, id) };
        let Some(known) = known.filter(|r| r.inherit || !inherited) else { continue };
        for of in &known.member_of {
            if !all.contains(of) {
                all.push(*of);
            }
        }
    }
    all.into()
}

/// Whether a role is a member of another one, or is that itself.
pub fn is_member(meta: &MetaCatalog, catalog: &TenantCatalog, member: RoleId, role: RoleId) -> bool {
    find(meta, catalog, member).is_some_and(|member| roles_of(meta, catalog, member, false).contains(&role))
}

/// A role that the tenant knows.
fn find<'a>(meta: &'a MetaCatalog, catalog: &'a TenantCatalog, id: RoleId) -> Option<&'a RoleDef> {
    let roles = if id.is_operator() { &meta.roles } else { &catalog.roles };
    roles.values().chain(predefined_roles()).find(|r| r.id == id).map(Arc::as_ref)
}
