//! The fixed facts of a session.

use sightline_credentials::login::UserKey;
use sightline_types::ids::{RoleId, TenantId};

/// What `pg_stat_activity` shows of a session.
#[derive(Clone, Debug)]
pub struct SessionInfo {
    pub tenant: TenantId,
    pub tenant_name: String,
    pub role: RoleId,
    pub role_name: String,
    pub user: UserKey,
    pub superuser: bool,
    pub peer: Option<std::net::SocketAddr>,
    /// Microseconds since 1970.
    pub connected_us: i64,
}

impl SessionInfo {
    /// True if it is of that role of that tenant, or of that operator.
    pub fn is(&self, tenant: TenantId, role: RoleId) -> bool {
        self.role == role && (role.is_operator() || self.tenant == tenant)
    }
}
