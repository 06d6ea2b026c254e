//! The events of reads. They are made when a plan starts, so they cover statements, charts and jobs alike.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sightline_macros::boxed;
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};

use super::objects::qualify;
use super::{AuditEvent, Origin, TEXT_BYTES_MAX, describe_claims, shorten};
use crate::masking::{PROTECTED_KIND, list_confidential, list_masked};
use crate::query::QueryContext;

/// The tables that a plan scans, with the columns that it needs.
pub type Scans = BTreeMap<TableId, (Arc<TableDef>, BTreeSet<ColumnId>)>;

/// Whether a plan's reads may need an event. The checks of a write's own rows never do.
pub fn may_need_event(ctx: &QueryContext) -> bool {
    let has_classes = || ctx.snapshot.catalog.definitions.list_kind(PROTECTED_KIND).next().is_some();
    (ctx.settings.audit().reads || has_classes()) && ctx.written.is_none()
}

/// Records what the statement has not reported yet: confidential columns, and with `audit = 'read'` all tables. `policies` names
/// those that the plan applies.
///
/// # Errors
/// As for [`Origin::record`].
#[boxed]
pub async fn record_reads(ctx: &QueryContext, scans: &Scans, policies: BTreeSet<String>) -> Result<()> {
    let mut reads = Vec::new();
    for (id, (table, columns)) in scans {
        let confidential = list_confidential(&ctx.snapshot.catalog, table)?.into_iter().map(|(column, _)| column);
        reads.extend(confidential.filter(|column| columns.contains(column)).map(|column| (*id, Some(column))));
        reads.extend(ctx.settings.audit().reads.then_some((*id, None)));
    }
    if reads.is_empty() {
        return Ok(());
    }
    let (command, text, rows) = {
        let mut running = ctx.limits.0.running.lock();
        reads.retain(|read| !running.audit.reads.contains(read));
        if reads.is_empty() {
            return Ok(());
        }
        (running.audit.command, running.query.clone(), running.audit.rows.get_or_insert_default().clone())
    };
    let is_confidential = reads.iter().any(|(_, column)| column.is_some());
    let event =
        Origin::of(ctx).describe(if is_confidential { "confidential_read" } else { "read" }, command, &text, None);
    let event = AuditEvent { policies_applied: join_names(Vec::from_iter(policies)), ..event };
    Origin::of(ctx).record(add_tables(ctx, event, scans, &reads)?, Some(rows)).await?;
    // Only now, so that a concurrent subquery does not get ahead of `audit_sync`.
    ctx.limits.0.running.lock().audit.reads.extend(reads);
    Ok(())
}

fn add_tables(
    ctx: &QueryContext,
    event: AuditEvent,
    scans: &Scans,
    reads: &[(TableId, Option<ColumnId>)],
) -> Result<AuditEvent> {
    let catalog = &ctx.snapshot.catalog;
    let (mut tables, mut confidential, mut masked) = (Vec::new(), Vec::new(), Vec::new());
    for (id, (table, columns)) in scans.iter().filter(|(id, _)| reads.iter().any(|(table, _)| table == *id)) {
        let name_column = |id| table.column_by_id(id).map(|column| format!("{}.{}", table.name, column.name));
        tables.extend(qualify(catalog, table.schema, &table.name));
        confidential.extend(reads.iter().filter(|(of, _)| of == id).filter_map(|(_, column)| name_column((*column)?)));
        let hidden = list_masked(ctx, table, &ctx.identity).into_iter().filter(|column| columns.contains(column));
        masked.extend(hidden.filter_map(name_column));
    }
    let (object, mut detail, masked_columns) = (join_names(tables), join_names(confidential), join_names(masked));
    // A provider's claims are personal data, and its subject is in `device`.
    if let Some(login) = Some(ctx.login()).filter(|login| !login.claims.is_empty() && login.provider.is_none()) {
        let key = login.key_name.as_ref().map(|name| format!("key \"{name}\", ")).unwrap_or_default();
        let separator = if detail.is_empty() { "" } else { "; " };
        detail = shorten(&format!("{detail}{separator}{key}{}", describe_claims(&login.claims)), TEXT_BYTES_MAX);
    }
    Ok(AuditEvent { object, detail, masked_columns, ..event })
}

fn join_names(names: Vec<String>) -> String {
    shorten(&names.join(", "), TEXT_BYTES_MAX)
}
