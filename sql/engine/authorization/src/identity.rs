//! Who a session is: its tenant, its roles and what they were granted.

use std::sync::Arc;

use sightline_credentials::login::Scope;
use sightline_storage::catalog::access::Access;
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::privileges::Privileges;

/// Who speaks, as a type that every check takes. A client gets one only from `Database::admit_client`.
#[derive(Clone, Debug)]
pub struct Identity {
    pub tenant: TenantId,
    pub tenant_name: String,
    pub role: RoleId,
    pub role_name: String,
    /// Who connected, or whom SET SESSION AUTHORIZATION named: `session_user`. SET ROLE does not change it.
    pub session_user: String,
    /// The role and those whose privileges it inherits.
    pub roles: Arc<[RoleId]>,
    /// What was granted in the tenant.
    pub access: Arc<Access>,
    /// What it may do with the tenant itself: CREATE, TEMPORARY, CONNECT.
    pub database: Privileges,
    pub superuser: bool,
    /// Owner of the tenant.
    pub owner: bool,
    /// May make tenants.
    pub create_db: bool,
    /// May make roles.
    pub create_role: bool,
    /// May read files of the server: `pg_read_server_files`, or a superuser.
    pub read_files: bool,
    /// May write files of the server: `pg_write_server_files`, or a superuser.
    pub write_files: bool,
    /// It is a refresh, which alone writes to segments and materialized views.
    pub refreshes: bool,
    /// The scope of the session's API key.
    pub scope: Scope,
    /// In a session with claims, which of the role's users it is; see [`ObjectDef::user`](sightline_storage::catalog::ObjectDef::user).
    pub user: Option<String>,
}

impl Identity {
    /// True if it is, or has the rights of, that role of that tenant, or that operator.
    #[inline]
    pub fn is(&self, tenant: TenantId, role: RoleId) -> bool {
        self.roles.contains(&role) && (role.is_operator() || self.tenant == tenant)
    }
}
