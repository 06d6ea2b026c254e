//! The physical barrier. It stops the projections, sorts and filters that DataFusion's physical rules would move into a scan.

use std::fmt;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt64Array};
use arrow::compute::take;
use datafusion::common::config::ConfigOptions;
use datafusion::common::stats::Precision;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, Statistics};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::{Column, DynamicFilterPhysicalExpr};
use datafusion::physical_expr::{PhysicalExpr, PhysicalSortExpr};
use datafusion::physical_plan::execution_plan::CardinalityEffect;
use datafusion::physical_plan::filter_pushdown::{
    ChildFilterDescription, ChildPushdownResult, FilterDescription, FilterPushdownPhase, FilterPushdownPropagation,
};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    ChildStats, DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, SortOrderPushdownResult, StatisticsArgs,
};
use futures::StreamExt;

type Plan = Arc<dyn ExecutionPlan>;

/// An opaque barrier is assumed to return one row in so many. DataFusion assumes the same of a filter that it cannot analyse.
const ASSUMED_REDUCTION: usize = 5;
/// The assumed size of a value of variable length.
const VALUE_BYTES: usize = 32;

/// Returns the rows of its input.
///
/// It does not declare that it maintains their order. A sort would otherwise move below it, and send its keys into the scan.
#[derive(Debug)]
pub struct BarrierExec {
    input: Plan,
    relation: String,
    /// If the barrier is opaque, the rows of the tables below it. They replace the statistics of its input.
    table_rows: Option<u64>,
}

impl BarrierExec {
    pub(super) fn new(input: Plan, relation: String, table_rows: Option<u64>) -> BarrierExec {
        BarrierExec { input, relation, table_rows }
    }

    fn with_input(&self, input: Plan) -> Plan {
        Arc::new(BarrierExec::new(input, self.relation.clone(), self.table_rows))
    }

    /// The statistics of a scan would reveal the range of each column, and which parts a condition skips.
    fn guess_statistics(&self, table_rows: u64, partition: Option<usize>) -> Statistics {
        let (schema, partitions) = (self.schema(), self.properties().partitioning.partition_count());
        let unknown = Statistics::new_unknown(&schema);
        if table_rows == 0 {
            return unknown;
        }
        let rows = (table_rows as usize).div_ceil(ASSUMED_REDUCTION * partition.map_or(1, |_| partitions.max(1)));
        let widths = schema.fields().iter().map(|field| field.data_type().primitive_width().unwrap_or(VALUE_BYTES));
        let bytes = rows.saturating_mul(widths.sum());
        unknown.with_num_rows(Precision::Inexact(rows)).with_total_byte_size(Precision::Inexact(bytes))
    }
}

/// Whether EXPLAIN must not show what is below a node: counts of rows and parts there describe hidden rows.
pub fn hides_figures(node: &dyn ExecutionPlan) -> bool {
    node.downcast_ref::<BarrierExec>().is_some_and(|barrier| barrier.table_rows.is_some())
}

impl DisplayAs for BarrierExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BarrierExec: {}", self.relation)
    }
}

impl ExecutionPlan for BarrierExec {
    fn name(&self) -> &'static str {
        "BarrierExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.input.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![false]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        Ok(self.with_input(children.swap_remove(0)))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let rows = self.input.execute(partition, context)?;
        if self.schema().fields().iter().all(|field| !field.data_type().is_nested()) {
            return Ok(rows);
        }
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows.map(|batch| copy_nested_columns(&batch?)))))
    }

    fn child_stats_requests(&self, partition: Option<usize>) -> Vec<ChildStats> {
        vec![ChildStats::At(partition)]
    }

    /// Inexact statistics never become the result of an aggregate.
    fn statistics_from_inputs(&self, inputs: &[Arc<Statistics>], args: &StatisticsArgs) -> Result<Arc<Statistics>> {
        Ok(Arc::new(match self.table_rows {
            Some(rows) => self.guess_statistics(rows, args.partition()),
            None => Statistics::clone(&inputs[0]).to_inexact(),
        }))
    }

    fn supports_limit_pushdown(&self) -> bool {
        true
    }

    fn cardinality_effect(&self) -> CardinalityEffect {
        CardinalityEffect::Equal
    }

    /// Admits only dynamic filters over plain columns. Leakproof conditions have passed the logical barrier already.
    fn gather_filters_for_pushdown(
        &self,
        _: FilterPushdownPhase,
        filters: Vec<Arc<dyn PhysicalExpr>>,
        _: &ConfigOptions,
    ) -> Result<FilterDescription> {
        // Results are matched to filters by position, and a filter on a column that the input lacks is not pushed.
        let screen = |filter: Arc<dyn PhysicalExpr>| {
            let is_plain =
                filter.is::<DynamicFilterPhysicalExpr>() && filter.children().iter().all(|key| key.is::<Column>());
            if is_plain { filter } else { Arc::new(Column::new("\u{2}stopped", usize::MAX)) }
        };
        let screened = filters.into_iter().map(screen).collect::<Vec<_>>();
        Ok(FilterDescription::new().with_child(ChildFilterDescription::from_child(&screened, &self.input)?))
    }

    fn handle_child_pushdown_result(
        &self,
        _: FilterPushdownPhase,
        result: ChildPushdownResult,
        _: &ConfigOptions,
    ) -> Result<FilterPushdownPropagation<Plan>> {
        Ok(FilterPushdownPropagation::if_all(result))
    }

    fn try_pushdown_sort(&self, order: &[PhysicalSortExpr]) -> Result<SortOrderPushdownResult<Plan>> {
        if !order.iter().all(|key| key.expr.is::<Column>()) {
            return Ok(SortOrderPushdownResult::Unsupported);
        }
        self.input.try_pushdown_sort(order)?.try_map(|input| Ok(self.with_input(input)))
    }
}

/// A slice of a list column still holds the elements of its neighbours, and some kernels process all of them.
fn copy_nested_columns(batch: &RecordBatch) -> Result<RecordBatch> {
    let all = UInt64Array::from_iter_values(0..batch.num_rows() as u64);
    let copy =
        |column: &ArrayRef| if column.data_type().is_nested() { take(column, &all, None) } else { Ok(column.clone()) };
    Ok(RecordBatch::try_new(batch.schema(), batch.columns().iter().map(copy).collect::<std::result::Result<_, _>>()?)?)
}
