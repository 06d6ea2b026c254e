//! The logical node that adds a row for each empty bucket of each group.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{Expr, Extension, LogicalPlan, UserDefinedLogicalNodeCore};
use datafusion::optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule};
use sightline_context::registry::LogicalRule;

use super::buckets::Settings;

/// The last column of the node: whether the row was added.
pub(super) const IS_ADDED: &str = "__gapfill_is_added";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct GapFill {
    pub input: LogicalPlan,
    /// The columns of the other group keys.
    pub keys: Vec<Expr>,
    pub bucket: Expr,
    pub settings: Settings<Expr>,
    schema: DFSchemaRef,
}

impl GapFill {
    pub(super) fn try_new(
        input: LogicalPlan,
        keys: Vec<Expr>,
        bucket: Expr,
        settings: Settings<Expr>,
    ) -> Result<GapFill> {
        let qualifiers = input.schema().iter().map(|(qualifier, _)| qualifier.cloned()).chain([None]);
        let fields = qualifiers.zip(build_output_fields(input.schema().fields())).collect();
        let schema = Arc::new(DFSchema::new_with_metadata(fields, input.schema().metadata().clone())?);
        Ok(GapFill { input, keys, bucket, settings, schema })
    }

    pub(super) fn match_plan(plan: &LogicalPlan) -> Option<&GapFill> {
        let LogicalPlan::Extension(extension) = plan else { return None };
        extension.node.as_any().downcast_ref()
    }

    pub(super) fn into_plan(self) -> LogicalPlan {
        LogicalPlan::Extension(Extension { node: Arc::new(self) })
    }
}

pub(super) fn build_output_fields(input: &[FieldRef]) -> Vec<FieldRef> {
    let nullable = input.iter().map(|field| field.as_ref().clone().with_nullable(true));
    nullable.chain([Field::new(IS_ADDED, DataType::Boolean, false)]).map(Arc::new).collect()
}

impl PartialOrd for GapFill {
    fn partial_cmp(&self, other: &GapFill) -> Option<Ordering> {
        (self == other).then_some(Ordering::Equal)
    }
}

impl UserDefinedLogicalNodeCore for GapFill {
    fn name(&self) -> &'static str {
        "GapFill"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.input]
    }

    fn schema(&self) -> &DFSchemaRef {
        &self.schema
    }

    fn expressions(&self) -> Vec<Expr> {
        let Settings { width, zone, bounds } = &self.settings;
        let bounds = bounds.iter().map(|(_, value)| value);
        self.keys.iter().chain([&self.bucket, width, zone]).chain(bounds).cloned().collect()
    }

    fn with_exprs_and_inputs(&self, exprs: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<GapFill> {
        let mut exprs = exprs.into_iter().map(Expr::unalias);
        let mut take_next = || exprs.next().unwrap_or_default();
        let keys = self.keys.iter().map(|_| take_next()).collect();
        let (bucket, width, zone) = (take_next(), take_next(), take_next());
        let bounds = self.settings.bounds.iter().map(|(bound, _)| (*bound, take_next())).collect();
        GapFill::try_new(inputs.swap_remove(0), keys, bucket, Settings { width, zone, bounds })
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = Vec::from_iter(self.keys.iter().map(Expr::to_string)).join(", ");
        write!(f, "GapFill: keys=[{keys}], {}", self.settings)
    }

    /// A filter on the keys removes whole groups, so it may run first.
    fn prevent_predicate_push_down_columns(&self) -> HashSet<String> {
        let is_key = |column: &_| self.keys.iter().any(|key| key.try_as_col() == Some(column));
        self.schema.columns().into_iter().filter(|column| !is_key(column)).map(|column| column.name).collect()
    }

    fn necessary_children_exprs(&self, output_columns: &[usize]) -> Option<Vec<Vec<usize>>> {
        let width = self.input.schema().fields().len();
        Some(vec![output_columns.iter().copied().filter(|n| *n < width).collect()])
    }
}

/// DataFusion pushes a condition without columns, such as `$1 > 0`, below any extension node. Here the rows that it removed
/// would come back as gaps, so the rule is skipped for such a filter.
#[derive(Debug)]
struct GuardedPushdown(LogicalRule);

impl OptimizerRule for GuardedPushdown {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let (mut below, mut predicates) = (&plan, Vec::new());
        while let LogicalPlan::Filter(filter) = below {
            predicates.push(&filter.predicate);
            below = &filter.input;
        }
        let is_unsafe = |condition: &Expr| !condition.any_column_refs() || condition.is_volatile();
        if GapFill::match_plan(below).is_some() && predicates.into_iter().flat_map(split_conjunction).any(is_unsafe) {
            return Ok(Transformed::no(plan));
        }
        self.0.rewrite(plan, config)
    }
}

pub(super) fn guard_pushdown(rules: &mut [LogicalRule]) {
    let rule = rules.iter_mut().find(|rule| rule.name() == "push_down_filter").expect("DataFusion has this rule");
    *rule = Arc::new(GuardedPushdown(rule.clone()));
}
