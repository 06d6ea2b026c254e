//! How the operators above a scan use its rows, and whether the scan should therefore decode parts into the column cache.

use std::sync::Arc;

use arrow::datatypes::Schema;
use datafusion::common::Statistics;
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{BinaryExpr, InListExpr};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr_common::physical_expr::snapshot_physical_expr;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::execution_plan::EmissionType;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties};

use crate::extracted::ExtractedColumns;
use crate::filter::range::{ValueRange, extract_ranges, to_key};
use crate::filter::{Expr, split_conjuncts};
use crate::source::HybridSource;

/// A range that covers less than this share of a part's values may let Parquet skip most pages.
const NARROW_SHARE: f64 = 0.02;

/// What happens to the rows of a scan. It affects speed only.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Demand {
    /// An operator reads all of them before it emits any.
    pub(crate) is_drained: bool,
    /// They go straight to an aggregate, which does not retain batches.
    pub(crate) is_aggregated: bool,
    /// They go straight to `ORDER BY … LIMIT`, whose dynamic filter improves with every batch.
    pub(crate) is_ranked: bool,
}

/// Tells each scan of a final plan its demand.
pub(crate) fn record_demands(root: &Arc<dyn ExecutionPlan>) {
    let mut pending = vec![(root, Demand::default())];
    while let Some((node, demand)) = pending.pop() {
        if let Some((_, source)) = HybridSource::of_plan(node) {
            source.set_demand(demand);
        }
        let children = node.children().into_iter().enumerate();
        pending.extend(children.map(|(position, child)| (child, demand.pass_through(node, position))));
    }
}

impl Demand {
    /// The demand on a child of `node`.
    fn pass_through(self, node: &Arc<dyn ExecutionPlan>, child: usize) -> Demand {
        let is_limited = node.fetch().is_some();
        if node.is::<FilterExec>() || node.is::<ProjectionExec>() || node.name() == "BarrierExec" {
            return Demand { is_drained: self.is_drained && !is_limited, ..self };
        }
        let is_aggregated = node.is::<AggregateExec>() || node.name().contains("Aggregate");
        let blocks = node.pipeline_behavior() == EmissionType::Final || (node.is::<HashJoinExec>() && child == 0);
        let is_drained = !is_limited && (self.is_drained || blocks);
        Demand { is_drained, is_aggregated, is_ranked: is_limited && node.is::<SortExec>() }
    }
}

/// Whether Parquet's statistics or bloom filters may skip most of a part with these statistics. A guess.
pub(crate) fn may_skip_most(
    predicate: &Expr,
    schema: &Schema,
    extracted: &ExtractedColumns,
    statistics: &Statistics,
) -> bool {
    let Ok(predicate) = snapshot_physical_expr(predicate.clone()) else { return true };
    let (ranges, others) = extract_ranges(split_conjuncts(&[predicate]), schema);
    let is_narrow = |range: &ValueRange| {
        let column = statistics.column_statistics.get(range.column)?;
        let (least, greatest) = (to_key(column.min_value.get_value()?)?, to_key(column.max_value.get_value()?)?);
        let count = |least: i128, greatest: i128| greatest.saturating_sub(least) as f64 + 1.0;
        let covered = count(range.least.max(least), range.greatest.min(greatest));
        Some(!range.negated && covered < count(least, greatest) * NARROW_SHARE)
    };
    ranges.iter().any(|range| is_narrow(range) == Some(true)) || others.iter().any(|expr| is_lookup(expr, extracted))
}

/// Whether a condition asks for single values of stored columns.
pub(crate) fn is_lookup(expr: &Expr, extracted: &ExtractedColumns) -> bool {
    let is_equality = expr.downcast_ref::<BinaryExpr>().is_some_and(|binary| *binary.op() == Operator::Eq)
        || expr.downcast_ref::<InListExpr>().is_some_and(|list| !list.negated());
    is_equality && collect_columns(expr).iter().all(|column| extracted.find(column.index()).is_none())
}
