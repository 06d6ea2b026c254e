//! `pg_database`: tenants. Only operators see others than the one they are in.

use arrow::array::RecordBatch;
use sightline_context::catalog::dump::DumpCatalog;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::catalog::{access, objects};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::access::{Acl, AclItem};
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, SUPERUSER};

use super::pg_tablespace;

/// PostgreSQL's number of UTF8.
const UTF8: i32 = 6;
/// The one locale: text is ordered by its bytes.
const LOCALE: &str = "C.UTF-8";

const COLUMNS: [&str; 14] = [
    "oid",
    "datname",
    "datdba",
    "encoding",
    "datlocprovider",
    "datistemplate",
    "datallowconn",
    "datconnlimit",
    "datfrozenxid",
    "datminmxid",
    "dattablespace",
    "datcollate",
    "datctype",
    "datacl",
];

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    let owner_in_label = DumpCatalog::find(ctx).is_some_and(|dump| dump.database_label.is_some());
    for tenant in objects::tenants(ctx) {
        let map_role = |role: RoleId| objects::map_tenant_role(ctx, tenant, role);
        // A dump sets the owner before it can create the tenant's roles. The label of the database then corrects it.
        let owner = if owner_in_label && tenant.id == ctx.identity.tenant { SUPERUSER } else { tenant.owner };
        let acl = tenant.acl.as_ref().map(|acl| {
            let map_item = |i: AclItem| AclItem { grantee: map_role(i.grantee), grantor: map_role(i.grantor), ..i };
            Acl(acl.with_owner(tenant.owner, owner).0.into_iter().map(map_item).collect())
        });
        rows.push([
            tenant.id.0.into(),
            (&tenant.name).into(),
            map_role(owner).0.into(),
            UTF8.into(),
            "c".into(),
            false.into(),
            true.into(),
            tenant.connection_limit.into(),
            0.into(),
            0.into(),
            pg_tablespace::DEFAULT.into(),
            LOCALE.into(),
            LOCALE.into(),
            acl.map(|acl| access::shown(ctx, &acl)).into(),
        ]);
    }
    rows.finish()
}
