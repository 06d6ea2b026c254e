//! The tables of subscriptions, which take no other writes.

use std::sync::Arc;

use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};

/// The kind of definition that marks such a table. Its subject is the subscription, and its name the table's OID.
pub const SUBSCRIBED_KIND: &str = "subscribed table";

/// Returns the subscription that writes a table's rows.
pub fn find_subscription(catalog: &TenantCatalog, table: TableId) -> Option<&Arc<ObjectDef>> {
    let name = table.0.to_string();
    let mark = catalog.definitions.list_kind(SUBSCRIBED_KIND).find(|mark| mark.name == name)?;
    catalog.object(ObjectId(mark.subject))
}

/// # Errors
/// 42809 if an operation changes the rows of a subscription's table.
pub(super) fn check_writes(catalog: &TenantCatalog, ops: &[Op]) -> Result<()> {
    if catalog.definitions.list_kind(SUBSCRIBED_KIND).next().is_none() {
        return Ok(());
    }
    for op in ops {
        let (Op::Append { table, .. } | Op::AddParts { table, .. } | Op::Delete { table, .. } | Op::Truncate(table)) =
            op
        else {
            continue;
        };
        if let Some(subscription) = find_subscription(catalog, *table)
            && let Some(table) = catalog.table(*table)
        {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot change table \"{}\"", table.name))
                .detail(format!("Subscription \"{}\" writes its rows.", subscription.name))
                .hint("Change the rows at the source, or drop the subscription."));
        }
    }
    Ok(())
}
