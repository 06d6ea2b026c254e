//! A relation of the system as DataFusion sees it.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::Result;
use datafusion::datasource::memory::MemorySourceConfig;
use datafusion::logical_expr::{Expr, TableType};
use datafusion::physical_plan::ExecutionPlan;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_types::error::{Error, SqlState};
use sightline_types::ids::ObjectId;

use super::relation::Relation;
use super::row_cache::Indexed;
use crate::query::QueryContext;

/// One relation over one statement's snapshot. Its rows are made when the plan is made physical.
pub(super) struct SystemTable {
    ctx: Arc<QueryContext>,
    relation: &'static Relation,
}

impl SystemTable {
    pub(crate) fn new(ctx: Arc<QueryContext>, relation: &'static Relation) -> SystemTable {
        SystemTable { ctx, relation }
    }
}

impl std::fmt::Debug for SystemTable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SystemTable({}.{})", self.relation.schema, self.relation.name)
    }
}

/// All rows of the relation.
pub fn rows(ctx: &QueryContext, relation: &'static Relation) -> sightline_types::error::Result<Arc<Indexed>> {
    ctx.database.catalog_rows.of(ctx, relation, || match relation.build {
        Some(build) => build(ctx, relation),
        None => Ok(RecordBatch::new_empty(relation.arrow.clone())),
    })
}

#[async_impl]
impl TableProvider for SystemTable {
    fn schema(&self) -> SchemaRef {
        self.relation.arrow.clone()
    }

    fn table_type(&self) -> TableType {
        if self.relation.kind == "v" { TableType::View } else { TableType::Base }
    }

    async fn scan(
        &self,
        _state: &dyn Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        _limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let batch = rows(&self.ctx, self.relation).map_err(to_datafusion)?.rows.clone();
        let plan = MemorySourceConfig::try_new_exec(&[vec![batch]], self.schema(), projection.cloned())?;
        Ok(plan)
    }
}

/// False for a materialized view WITH NO DATA.
pub fn is_populated(ctx: &QueryContext, table: &TableDef) -> bool {
    table.kind != TableKind::MaterializedView
        // A compute node has no records, and plans only what the home has planned.
        || ctx.database.engine.copies().is_some()
        || ctx.snapshot.records.get(&RecordKey::first(RecordKind::State, ObjectId(table.id.0))).is_some()
}

/// Such a view: others may be defined over it, and nobody can read it.
pub fn unpopulated(ctx: &QueryContext, table: &Arc<TableDef>) -> Arc<dyn TableProvider> {
    // A refresh changes no definition, so that the plan must not be kept.
    ctx.mark_uncacheable();
    Arc::new(Unpopulated(table.clone()))
}

#[derive(Debug)]
struct Unpopulated(Arc<TableDef>);

#[async_impl]
impl TableProvider for Unpopulated {
    fn schema(&self) -> SchemaRef {
        self.0.arrow_schema()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        _: &dyn Session,
        _: Option<&Vec<usize>>,
        _: &[Expr],
        _: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let text = format!("materialized view \"{}\" has not been populated", self.0.name);
        Err(to_datafusion(
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
                .hint("Use the REFRESH MATERIALIZED VIEW command."),
        ))
    }
}
