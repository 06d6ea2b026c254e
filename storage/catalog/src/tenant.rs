//! A tenant: what PostgreSQL clients see as a database.

use sightline_types::ids::{DATA_GROUPS, GroupId, RoleId, TenantId};

use super::access::Acl;

/// The name of the tenant made with a data directory.
pub const DEFAULT_TENANT: &str = "sightline";

/// The group in which a new tenant with this OID is placed.
pub fn find_tenant_group(oid: u32) -> GroupId {
    GroupId(1 + oid % DATA_GROUPS)
}

/// One tenant.
#[derive(Clone, Debug, PartialEq)]
pub struct TenantDef {
    pub id: TenantId,
    pub name: String,
    /// An operator role, or a role of this tenant.
    pub owner: RoleId,
    /// Where its catalog and rows live: at first [`find_tenant_group`] of its OID.
    pub group: GroupId,
    /// The most connections of roles that are no superusers, or -1.
    pub connection_limit: i32,
    /// What its sessions begin with: `ALTER DATABASE … SET`, names and values.
    pub settings: Vec<(String, String)>,
    /// Microseconds since 1970.
    pub created_at: i64,
    pub comment: Option<String>,
    /// Who may enter it, make schemas and temporary tables; none as long as nobody has changed it.
    pub acl: Option<Acl>,
    /// Roles that may not enter though PUBLIC may: a REVOKE from before there were access lists. A GRANT ends it.
    pub no_connect: Vec<RoleId>,
}
