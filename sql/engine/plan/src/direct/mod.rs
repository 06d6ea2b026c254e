//! Runs small plans without DataFusion's physical planner, which takes ten times as long as such a query.
//!
//! A cached plan of scans, joins, filters, projections, aggregates, sorts and limits is compiled once into a [`Pipeline`]. Each run
//! reads the rows that zone maps or an index leave and passes them through one stage after the other, in the session's own task.
//!
//! A run has no effects and returns no rows until it is complete, so it can give up at any point: when many rows remain, when
//! columns are not in memory, when it needs much memory, and on any error. The ordinary plan then runs, and reports the error.

mod aggregate;
mod chain;
mod filter;
mod join;
mod parameters;
mod run;
mod scan;
pub(crate) mod series;
mod sort;
mod stage;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{DataType, FieldRef, Schema, SchemaRef};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, LogicalPlan, TableScan};
use datafusion::physical_expr::{PhysicalExpr, create_physical_expr};
use futures::StreamExt;
use sightline_context::answer::RowStream;
use sightline_context::meter::{Metric, estimate_batch_bytes};
use sightline_context::query::QueryContext;
use sightline_passes::walk::WalkNested;
use sightline_types::column::Column;
use sightline_types::ids::TableId;

use self::chain::Chain;
use self::run::{Run, count_used_bytes};
use crate::PlannerRuntime;
use crate::execute::conform;
use crate::protect::barrier::Barrier;

/// With more joins their order matters, which only the ordinary plan optimises.
const JOINS_MAX: usize = 5;
/// The most values that a scan or a join returns. Encoded chunks are expanded all at once, and the ordinary plan reads wide rows late.
const VALUES_MAX: usize = 1 << 20;
/// A run of several scans that has read more rows is costly.
const COSTLY_ROWS: usize = 2048;
/// After a costly run has given up, so many go to the ordinary plan at once.
const SKIPS: u32 = 16;

type Expression = Arc<dyn PhysicalExpr>;

/// The physical form of a plan. All sessions share it.
#[derive(Debug)]
pub(crate) struct Pipeline {
    root: Chain,
    /// What each scan reads, in the order of the plan; none for a series.
    pub(crate) tables: Vec<Option<TableId>>,
    columns: Arc<[Column]>,
    /// That of the result, if no column needs a cast.
    schema: Option<SchemaRef>,
    skips: AtomicU32,
}

/// What it takes to compile the nodes of a plan.
struct Compiler<'a> {
    props: &'a ExecutionProps,
    /// The table that a scan reads, and whether some of it is hidden from the statement.
    find_table: &'a dyn Fn(&TableScan) -> Option<(TableId, bool)>,
}

impl Pipeline {
    /// Compiles an optimised plan. None if it has other nodes, or parameters in other places than conditions, limits and series.
    pub(crate) fn compile(
        plan: &LogicalPlan,
        columns: &Arc<[Column]>,
        find_table: &dyn Fn(&TableScan) -> Option<(TableId, bool)>,
        props: &ExecutionProps,
    ) -> Option<Pipeline> {
        let (mut is_supported, mut joins, mut hides_rows) = (true, 0, false);
        let mut tables = Vec::new();
        let visited = plan.apply_nested(|node| {
            use LogicalPlan::{
                Aggregate, EmptyRelation, Filter, Join, Limit, Projection, Sort, SubqueryAlias, TableScan, Unnest,
            };
            if let TableScan(scan) = node {
                tables.push(find_table(scan).map(|(table, _)| table));
            }
            joins += usize::from(matches!(node, Join(_)));
            hides_rows |= Barrier::of(node).is_some_and(Barrier::is_opaque);
            is_supported &= matches!(node, Aggregate(_) | Filter(_) | Join(_) | Limit(_) | Projection(_) | Sort(_))
                || matches!(node, EmptyRelation(_) | SubqueryAlias(_) | TableScan(_) | Unnest(_))
                || Barrier::of(node).is_some();
            Ok(TreeNodeRecursion::Continue)
        });
        // A join may skip an expression that fails in the ordinary plan, and hidden rows can decide which of the two runs.
        let joins_max = if hides_rows { 0 } else { JOINS_MAX };
        visited.ok().filter(|_| is_supported && joins <= joins_max)?;
        let plan = sightline_passes::workaround::finished(plan.clone()).ok()?;
        let root = Chain::compile(&plan, &Compiler { props, find_table }).ok()?;
        let has_same_types = |schema: &SchemaRef| list_types(schema).eq(list_types(&root.output));
        let empty = conform(&RecordBatch::new_empty(root.output.clone()), columns);
        let schema = empty.ok().map(|batch| batch.schema()).filter(has_same_types);
        Some(Pipeline { root, tables, columns: columns.clone(), schema, skips: AtomicU32::new(0) })
    }

    /// The rows, or none if the ordinary plan has to run.
    pub(crate) async fn run(&self, ctx: &QueryContext, parameters: &[ScalarValue]) -> Option<RowStream> {
        if matches!(ctx.settings.get("force_parallel_mode"), Some("on" | "regress")) {
            return None;
        }
        if self.skips.try_update(Ordering::Relaxed, Ordering::Relaxed, |skips| skips.checked_sub(1)).is_ok() {
            return None;
        }
        let mut run = Run::new(ctx, parameters);
        let Ok(Some(batches)) = self.root.run(&mut run, &[]).await else {
            if run.scans > 1 && run.read_rows > COSTLY_ROWS {
                self.skips.store(SKIPS, Ordering::Relaxed);
            }
            return None;
        };
        let returned = if run.has_unmetered_rows { batches.iter().map(estimate_batch_bytes).sum() } else { 0 };
        let batches = batches.into_iter().map(|batch| self.conform_batch(batch)).collect::<Option<Vec<_>>>()?;
        let (memory, limits) = (run.memory, ctx.limits.clone());
        memory.try_resize(batches.iter().map(count_used_bytes).sum()).ok()?;
        limits.meter().charge(Metric::ReadBytes, run.read_bytes + returned).ok()?;
        PlannerRuntime::of(&ctx.database).direct_queries.fetch_add(1, Ordering::Relaxed);
        Some(Box::pin(futures::stream::iter(batches).map(move |batch| {
            let _held = &memory;
            limits.check().map(|()| batch)
        })))
    }

    fn conform_batch(&self, batch: RecordBatch) -> Option<RecordBatch> {
        let Some(schema) = &self.schema else { return conform(&batch, &self.columns).ok() };
        let (_, columns, rows) = batch.into_parts();
        build_batch(schema, columns, rows).ok()
    }
}

fn list_types(schema: &Schema) -> impl Iterator<Item = &DataType> {
    schema.fields().iter().map(|field| field.data_type())
}

fn compile_expression(expr: &Expr, schema: &DFSchema, props: &ExecutionProps) -> Result<Expression> {
    create_physical_expr(expr, schema, props, &PhysicalPlanningContext::default())
}

/// The expressions, and the fields of their results.
fn compile_columns(
    exprs: &[Expr],
    logical: &DFSchema,
    physical: &Schema,
    props: &ExecutionProps,
) -> Result<(Vec<Expression>, Vec<FieldRef>)> {
    let expressions = exprs.iter().map(|expr| compile_expression(expr, logical, props)).collect::<Result<Vec<_>>>()?;
    let fields = expressions.iter().map(|expression| expression.return_field(physical)).collect::<Result<_>>()?;
    Ok((expressions, fields))
}

/// Logical and physical expressions do not agree on what can be NULL, and nothing here depends on it.
fn nullable_schema(fields: &[FieldRef]) -> SchemaRef {
    Arc::new(Schema::new(fields.iter().map(|field| field.as_ref().clone().with_nullable(true)).collect::<Vec<_>>()))
}

fn evaluate(expressions: &[Expression], batch: &RecordBatch) -> Result<Vec<ArrayRef>> {
    expressions.iter().map(|expression| expression.evaluate(batch)?.into_array_of_size(batch.num_rows())).collect()
}

fn build_batch(schema: &SchemaRef, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch> {
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?)
}

/// One row without columns, over which constants are computed.
pub(crate) fn build_unit_batch() -> Result<RecordBatch> {
    build_batch(&Arc::new(Schema::empty()), Vec::new(), 1)
}

fn count_rows(batches: &[RecordBatch]) -> usize {
    batches.iter().map(RecordBatch::num_rows).sum()
}
