//! The tenants whose home this node is.

use std::sync::Arc;

use sightline_sql::database::Database;
use sightline_storage::catalog::TenantDef;
use sightline_storage::cluster::Tenure;
use sightline_storage::engine::TenantSnapshot;

/// The tenants whose tenure is open on this node, each with a snapshot read in that tenure.
pub fn list_tenants_at_home(database: &Database) -> Vec<(Tenure, Arc<TenantSnapshot>)> {
    database.engine.meta().tenants.values().filter_map(|tenant| read_at_home(database, tenant)).collect()
}

/// None unless the tenant is one of them.
pub fn read_at_home(database: &Database, tenant: &TenantDef) -> Option<(Tenure, Arc<TenantSnapshot>)> {
    let tenure = database.engine.homes().open_stay(tenant.group, tenant.id)?;
    Some((tenure, database.engine.snapshot(tenant.id).ok()?))
}
