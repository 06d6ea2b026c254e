//! Reports the tables and columns that an optimised plan reads to the audit log.

use std::collections::BTreeSet;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::{LogicalPlan, TableScan};
use sightline_context::audit::reads::{Scans, record_reads};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_passes::walk::WalkNested;
use sightline_scan::table::Table;
use sightline_types::error::Result;
use sightline_types::ids::{HIDDEN_SCHEMA, TableId};

use crate::protect::barrier::Barrier;
use crate::relation::as_of::PastTable;
use crate::relation::external::ExternalTable;
use crate::subquery::materialized_cte;

/// Plans inside functions are not visited; they are reported when they run.
pub(crate) async fn report_scans(ctx: &QueryContext, plan: &LogicalPlan) -> Result<()> {
    let (mut scans, mut policies) = (Scans::new(), BTreeSet::new());
    for part in materialized_cte::parts(plan).map_err(from_datafusion)? {
        let visited = part.apply_nested(|node| {
            if let LogicalPlan::TableScan(scan) = node {
                add_scan(ctx, scan, &mut scans);
            }
            policies.extend(Barrier::of(node).into_iter().flat_map(Barrier::policies).cloned());
            Ok(TreeNodeRecursion::Continue)
        });
        visited.map_err(from_datafusion)?;
    }
    record_reads(ctx, &scans, policies).await
}

/// The stored or external table that a scan reads.
pub fn find_scanned_table(scan: &TableScan) -> Option<TableId> {
    let provider = source_as_provider(&scan.source).ok()?;
    let current = provider.downcast_ref::<Table>().map(|table| table.snapshot().def.id);
    let id = current.or_else(|| provider.downcast_ref::<PastTable>().map(PastTable::table_id));
    id.or_else(|| provider.downcast_ref::<ExternalTable>().map(|external| external.table.id))
}

fn add_scan(ctx: &QueryContext, scan: &TableScan, scans: &mut Scans) {
    let table = find_scanned_table(scan).and_then(|id| ctx.snapshot.tables.get(&id)).map(|table| &table.def);
    let Some(table) = table.filter(|table| table.schema != HIDDEN_SCHEMA) else { return };
    let projected = scan.projected_schema.fields().iter().map(|field| field.name());
    let filtered = scan.filters.iter().flat_map(|filter| filter.column_refs()).map(|column| &column.name);
    let columns = projected.chain(filtered).filter_map(|name| table.column(name)).map(|column| column.id);
    scans.entry(table.id).or_insert_with(|| (table.clone(), Default::default())).1.extend(columns);
}
