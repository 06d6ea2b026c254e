//! The state of a segment whose members come from a dump instead of a refresh.

use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_lifecycle::record::state;
use sightline_lifecycle::refresh::steps::{Steps, named};
use sightline_macros::boxed;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId};

use super::Refreshed;

impl Refreshed {
    /// Versions continue from the dumped one, without its history. The next refresh is a full one.
    pub fn create_restored(version: i64, query: String, now_us: i64) -> Refreshed {
        Refreshed { at: now_us, version, query, ..Refreshed::default() }
    }
}

/// Whether a segment has had neither a refresh nor a new version since it was restored.
pub fn is_restored(snapshot: &TenantSnapshot, segment: ObjectId) -> Result<bool> {
    let refreshed = state::<Refreshed>(snapshot, segment)?;
    Ok(refreshed.is_some_and(|state| state.index == 0 && state.milestones.is_empty() && !state.query.is_empty()))
}

/// Copies manual inclusions and exclusions from the table of a dump into the segment's hidden table.
#[boxed]
pub async fn copy_overrides(
    ctx: &Arc<QueryContext>,
    segment: &Arc<ObjectDef>,
    from: TableId,
    into: &Arc<TableDef>,
) -> Result<Steps> {
    let mut steps = Steps::new(ctx, segment);
    let columns = "key::jsonb, action::text, author::text, created_at::timestamptz";
    steps.insert(into, &format!("SELECT {}::bigint, {columns} FROM {}", segment.id, named(from))).await?;
    Ok(steps)
}
