//! Plans that can be stopped while they compute.
//!
//! A statement is cancelled by whoever polls its stream, between two polls; so every operator must give way now and then.
//! DataFusion makes its leaves give way, one step a batch they read. A join that makes thousands of batches of one of its
//! input never gets there: without the wrappers made here `SELECT count(*)` over a large join holds a thread until it is
//! done, deaf to CancelRequest and `statement_timeout`, and a few of them hold the server.

use std::cell::Cell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::array::RecordBatch;
use arrow::datatypes::{FieldRef, Schema};
use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::joins::utils::JoinFilter;
use datafusion::physical_plan::joins::{NestedLoopJoinExec, NestedLoopJoinExecBuilder};
use datafusion::physical_plan::{ExecutionPlan, PhysicalExpr};
use futures::FutureExt;
use sightline_functions::error::to_datafusion;

use crate::interrupt::{Check, run_blocking};
use crate::walk::Walk;

type Plan = Arc<dyn ExecutionPlan>;

/// How long join conditions may occupy a thread before its other tasks move to another one.
const TIME_SLICE: Duration = Duration::from_millis(50);
/// The number of operations after which tokio makes a task yield.
const TASK_BUDGET: usize = 128;

thread_local! {
    /// How much of the time slice this thread has used.
    static BUSY: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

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

/// As [`add_yield_points`]. A nested loop join yields only after it has matched rows, so its filter also runs the check
/// and keeps the runtime responsive.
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

/// Runs one step of a loop that cannot yield. After each time slice, another thread takes over this worker's tasks, and the
/// task's budget is used up, so that it yields at its next input batch.
fn run_in_time_slice<T>(step: impl FnOnce() -> T) -> T {
    let started = Instant::now();
    let is_overdue = BUSY.get() >= TIME_SLICE;
    let output = run_blocking(is_overdue, step);
    if is_overdue {
        BUSY.set(Duration::ZERO);
        for _ in 0..TASK_BUDGET {
            tokio::task::consume_budget().now_or_never();
        }
    }
    BUSY.set(BUSY.get() + started.elapsed());
    output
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
        run_in_time_slice(|| self.condition.evaluate(batch))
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
