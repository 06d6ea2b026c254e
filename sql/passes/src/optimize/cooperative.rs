//! Plans that can be stopped while they compute.
//!
//! A statement is cancelled by whoever polls its stream, between two polls; so every operator must give way now and then.
//! DataFusion makes its leaves give way, one step a batch they read. A join that makes thousands of batches of one of its
//! input never gets there: without the wrappers made here `SELECT count(*)` over a large join holds a thread until it is
//! done, deaf to CancelRequest and `statement_timeout`, and a few of them hold the server.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{FieldRef, Schema};
use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::joins::utils::JoinFilter;
use datafusion::physical_plan::joins::{NestedLoopJoinExec, NestedLoopJoinExecBuilder};
use datafusion::physical_plan::{ExecutionPlan, PhysicalExpr};
use sightline_functions::error::to_datafusion;

use crate::interrupt::Check;
use crate::walk::Walk;

type Plan = Arc<dyn ExecutionPlan>;

/// A state for `with_new_state`: the operator that a wrapper is to run from now on.
///
/// A downcast sees through wrappers, so an operator that is rebuilt from its result would lose them.
#[derive(Debug)]
pub struct Replacement(pub Plan);

/// Makes the operators that multiply rows give way.
///
/// # Errors
/// Those of rebuilding a plan, which there are none of.
pub fn add_yield_points(plan: Plan) -> Result<Plan> {
    Ok(plan.transform_up(|node| Ok(add_yield_point(node)))?.data)
}

/// As [`add_yield_points`]. A nested loop join yields only after it has matched rows, so its filter also runs the check.
///
/// # Errors
/// As for [`add_yield_points`].
pub fn add_interrupt_points(plan: Plan, build_check: impl Fn() -> Check) -> Result<Plan> {
    let rewrite = |node: Plan| {
        let Some(join) = node.downcast_ref::<NestedLoopJoinExec>() else { return Ok(add_yield_point(node)) };
        let filter = join.filter().map(|filter| {
            let checked = CheckedFilter { condition: filter.expression().clone(), check: build_check() };
            JoinFilter::new(Arc::new(checked), filter.column_indices().to_vec(), filter.schema().clone())
        });
        let checked: Plan = Arc::new(NestedLoopJoinExecBuilder::from(join).with_filter(filter).build()?);
        Ok(add_yield_point(node.with_new_state(Arc::new(Replacement(checked.clone()))).unwrap_or(checked)))
    };
    Ok(plan.transform_up(rewrite)?.data)
}

fn add_yield_point(node: Plan) -> Transformed<Plan> {
    match multiplies_rows(node.name()) {
        true => Transformed::yes(Arc::new(CooperativeExec::new(node))),
        false => Transformed::no(node),
    }
}

/// By name, since each join is a type of its own.
fn multiplies_rows(operator: &str) -> bool {
    operator.contains("Join") || operator == "UnnestExec"
}

/// A condition that fails once its statement has been stopped.
struct CheckedFilter {
    condition: Arc<dyn PhysicalExpr>,
    check: Check,
}

impl PhysicalExpr for CheckedFilter {
    fn return_field(&self, schema: &Schema) -> Result<FieldRef> {
        self.condition.return_field(schema)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        (self.check)().map_err(to_datafusion)?;
        self.condition.evaluate(batch)
    }

    fn children(&self) -> Vec<&Arc<dyn PhysicalExpr>> {
        vec![&self.condition]
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Arc<dyn PhysicalExpr>>) -> Result<Arc<dyn PhysicalExpr>> {
        Ok(Arc::new(CheckedFilter { condition: children[0].clone(), check: self.check.clone() }))
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.condition.fmt_sql(f)
    }
}

impl PartialEq for CheckedFilter {
    fn eq(&self, other: &CheckedFilter) -> bool {
        self.condition.eq(&other.condition)
    }
}

impl Eq for CheckedFilter {}

impl Hash for CheckedFilter {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.condition.hash(state);
    }
}

impl fmt::Debug for CheckedFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.condition, f)
    }
}

impl fmt::Display for CheckedFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.condition, f)
    }
}
