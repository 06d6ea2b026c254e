//! A partition as a relation: the rows of its root that meet its constraint.
//!
//! As with a protected table, the provider returns a placeholder, so that AS OF and `ctid` can still replace the scan inside it.

use std::sync::Arc;

use arrow::datatypes::{FieldRef, Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Result, TableReference, internal_err};
use datafusion::datasource::{DefaultTableSource, provider_as_source};
use datafusion::logical_expr::{
    Expr, LogicalPlan, LogicalPlanBuilder, TableScan, TableScanBuilder, TableSource, TableType, ident,
};
use datafusion::physical_plan::ExecutionPlan;
use sightline_context::partition::{build_constraint, find_root};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_passes::walk::WalkNested;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser;
use sightline_types::ids::ColumnId;

use crate::collation::seal::seal_table_rows;
use crate::provider::refuse_column;

type Source = Arc<dyn TableSource>;

/// A partition whose constraint is not in the plan yet.
struct PartitionRows {
    partition: Arc<TableDef>,
    /// Columns without a privilege.
    refused: Vec<ColumnId>,
    /// All rows of the root.
    rows: Source,
    schema: SchemaRef,
}

/// The partition's share of `rows`, with its own order of columns and then the hidden ones.
pub(crate) fn wrap(partition: &Arc<TableDef>, refused: Vec<ColumnId>, rows: Source) -> Result<Source> {
    let stored = rows.schema();
    let own = partition.columns.iter().map(|column| Ok(stored.fields()[stored.index_of(&column.name)?].clone()));
    let hidden = stored.fields().iter().filter(|field| field.name().starts_with('\u{2}')).cloned().map(Ok);
    let schema = Arc::new(Schema::new(own.chain(hidden).collect::<Result<Vec<_>>>()?));
    Ok(provider_as_source(Arc::new(PartitionRows { partition: partition.clone(), refused, rows, schema })))
}

fn find_partition(source: &Source) -> Option<&PartitionRows> {
    source.downcast_ref::<DefaultTableSource>()?.table_provider.downcast_ref()
}

/// The partition that a source stands for.
pub(crate) fn find_definition(source: &Source) -> Option<&Arc<TableDef>> {
    find_partition(source).map(|found| &found.partition)
}

/// Replaces the rows of a table, or those of a partition's root.
pub(crate) fn replace_rows(source: &Source, replace: impl FnOnce(&Source) -> Result<Source>) -> Result<Source> {
    match find_partition(source) {
        Some(found) => wrap(&found.partition, found.refused.clone(), replace(&found.rows)?),
        None => replace(source),
    }
}

/// Replaces each scan of a partition by a filtered scan of its root.
pub(crate) fn expand_partitions(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    let expanded = plan.transform_up_nested(|node| {
        let LogicalPlan::TableScan(scan) = node else { return Ok(Transformed::no(node)) };
        let source = scan.source.clone();
        match find_partition(&source) {
            Some(found) => found.expand(ctx, scan).map(Transformed::yes),
            None => Ok(Transformed::no(LogicalPlan::TableScan(scan))),
        }
    });
    Ok(expanded?.data)
}

impl PartitionRows {
    fn expand(&self, ctx: &Arc<QueryContext>, scan: TableScan) -> Result<LogicalPlan> {
        let root = find_root(&ctx.snapshot, &self.partition);
        let schema = ctx.snapshot.catalog.schema(root.schema).map_or("", |schema| &schema.name);
        let name = TableReference::partial(schema, root.name.as_str());
        let all = TableScanBuilder::new(name, self.rows.clone()).with_filters(scan.filters).build()?;
        let all = LogicalPlan::TableScan(all);
        let constraint = build_constraint(&ctx.snapshot, self.partition.id)
            .and_then(|sql| crate::plan_table_expr(ctx, &parser::parse_expr(&sql)?, all.schema(), &self.partition))
            .map_err(to_datafusion)?;
        let read = |field: &FieldRef| {
            let column = ident(field.name());
            match self.partition.column(field.name()).is_some_and(|own| self.refused.contains(&own.id)) {
                true => refuse_column(column, field, "table", &self.partition.name),
                false => column,
            }
        };
        let rows = LogicalPlanBuilder::from(all).filter(constraint)?.project(self.schema.fields().iter().map(read))?;
        let rows = rows.alias(scan.table_name)?.build()?;
        if self.partition.has_collations() { seal_table_rows(rows, &self.partition) } else { Ok(rows) }
    }
}

impl std::fmt::Debug for PartitionRows {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PartitionRows({})", self.partition.name)
    }
}

#[async_impl]
impl TableProvider for PartitionRows {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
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
        internal_err!("the constraint of partition {} was not applied", self.partition.name)
    }
}
