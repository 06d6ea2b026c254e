//! Internal tables, which the server fills by itself in every tenant, and the relations of `sys` that show them.
//!
//! Unlike the hidden tables of [`history`](super::history) they have a fixed OID and are not in the catalog. So creating one
//! invalidates no plan, conflicts with no transaction and uses up no OID.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::catalog::TableProvider;
use datafusion::common::Result as PlanResult;
use datafusion::datasource::{ViewTable, provider_as_source};
use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder};
use sightline_storage::catalog::{PartitionExpr, TableDef};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use super::relation::Relation;
use super::rows::{Value, batch};
use crate::query::QueryContext;
use crate::registry::{self, ExtensionPoint};

/// The description of an internal table.
#[derive(Clone, Copy, Debug)]
pub struct InternalTable {
    /// Below 16384, and never changed.
    pub oid: u32,
    pub name: &'static str,
    pub columns: fn() -> Vec<(&'static str, SqlType)>,
    /// The column with a row's time, and for how many days a row is retained; none for ever.
    pub retention: Option<(&'static str, i64)>,
}

impl InternalTable {
    /// The operations that append rows, and create the table if it is missing. They conflict with no other command.
    ///
    /// # Errors
    /// XX000 if a row lacks a value.
    pub fn append(&self, snapshot: &TenantSnapshot, rows: Vec<Vec<Value>>, now_us: i64) -> Result<Vec<Op>> {
        let rows = batch((self.columns)().iter().map(|(name, ty)| (*name, ty)), rows)?;
        Ok(self.append_batch(snapshot, rows, now_us))
    }

    /// As [`append`](InternalTable::append), for rows that are a batch already.
    pub fn append_batch(&self, snapshot: &TenantSnapshot, rows: RecordBatch, now_us: i64) -> Vec<Op> {
        let table = TableId(self.oid);
        let create = (!snapshot.tables.contains_key(&table)).then(|| Op::CreateTable(self.define(now_us)));
        create.into_iter().chain([Op::Append { table, version: 1, rows }]).collect()
    }

    /// A scan of all rows; none before the first is appended.
    ///
    /// # Errors
    /// Those of building a plan.
    pub fn scan(&self, ctx: &QueryContext) -> PlanResult<Option<LogicalPlanBuilder>> {
        scan_internal(ctx, TableId(self.oid))
    }

    fn define(&self, now_us: i64) -> TableDef {
        let table = TableDef::new_internal(TableId(self.oid), self.name, (self.columns)(), now_us);
        let time = self.retention.and_then(|(column, _)| table.column(column));
        TableDef {
            partition_by: time.map(|column| PartitionExpr::Month(column.id)).into_iter().collect(),
            retention_us: self.retention.map(|(_, days)| days * US_PER_DAY),
            ..table
        }
    }
}

/// A scan of an internal table, without any privilege check; none if it does not exist.
///
/// # Errors
/// Those of building a plan.
pub fn scan_internal(ctx: &QueryContext, id: TableId) -> PlanResult<Option<LogicalPlanBuilder>> {
    let Some(snapshot) = ctx.snapshot.tables.get(&id) else { return Ok(None) };
    // The plan depends on more than the catalog.
    ctx.mark_uncacheable();
    let table = ctx.database.table(snapshot.clone(), ctx.identity.tenant, &ctx.memory);
    LogicalPlanBuilder::scan(snapshot.def.name.as_str(), provider_as_source(table), None).map(Some)
}

/// Replaces the rows of a relation of `sys` with a plan. If `plan` returns none, the relation's builder makes them.
pub struct StoredRows {
    pub relation: &'static str,
    pub plan: fn(&Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>>,
}

impl ExtensionPoint for StoredRows {}

pub(super) fn find_stored_rows(
    ctx: &Arc<QueryContext>,
    relation: &Relation,
) -> PlanResult<Option<Arc<dyn TableProvider>>> {
    let mut all = registry::entries::<StoredRows>().iter();
    let Some(stored) = all.find(|stored| (relation.schema, relation.name) == ("sys", stored.relation)) else {
        return Ok(None);
    };
    Ok((stored.plan)(ctx)?.map(|plan| Arc::new(ViewTable::new(plan, None)) as Arc<dyn TableProvider>))
}
