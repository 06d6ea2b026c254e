//! Lets a cancel request or a timeout stop planning.
//!
//! Passes and DataFusion's rules do not know their statement. The planner installs the statement's check on its thread, and the
//! tree walks and rule wrappers call it.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::LogicalPlan;
use datafusion::optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_optimizer::optimizer::PhysicalOptimizerContext;
use datafusion::physical_plan::ExecutionPlan;
use sightline_functions::error::to_datafusion;

use crate::workaround::{Logical, Physical};

/// Fails once the statement has been stopped.
pub type Check = Arc<dyn Fn() -> sightline_types::error::Result<()> + Send + Sync>;

/// The check takes locks, so only one call in this many makes it.
const CALLS_PER_CHECK: u8 = 8;

thread_local! {
    static CALLS: Cell<u8> = const { Cell::new(0) };
    static CURRENT: RefCell<Option<Check>> = const { RefCell::new(None) };
}

/// Runs `work` with `check` installed on this thread.
pub fn run_with_check<T>(check: Check, work: impl FnOnce() -> T) -> T {
    /// Also restores the previous check after a panic.
    struct Scope(Option<Check>);
    impl Drop for Scope {
        fn drop(&mut self) {
            CURRENT.set(self.0.take());
        }
    }
    let _scope = Scope(CURRENT.replace(Some(check)));
    work()
}

/// Fails soon after the statement that this thread plans has been stopped.
///
/// # Errors
/// 57014, 57P01.
pub fn check_interrupt() -> Result<()> {
    if CALLS.replace((CALLS.get() + 1) % CALLS_PER_CHECK) != 0 {
        return Ok(());
    }
    check_now()
}

fn check_now() -> Result<()> {
    CURRENT.with_borrow(|current| current.as_ref().map_or(Ok(()), |check| check().map_err(to_datafusion)))
}

/// Does work that takes a while, and that nothing can interrupt, so that the other tasks of this thread go on elsewhere.
pub fn run_blocking<T>(long: bool, work: impl FnOnce() -> T) -> T {
    use tokio::runtime::{Handle, RuntimeFlavor};
    let moves = || Handle::try_current().is_ok_and(|h| h.runtime_flavor() == RuntimeFlavor::MultiThread);
    if long && moves() { tokio::task::block_in_place(work) } else { work() }
}

/// A rule that checks for an interrupt before it runs.
#[derive(Debug)]
struct Interruptible<R>(R);

pub fn wrap_logical_rules(rules: Vec<Logical>) -> Vec<Logical> {
    rules.into_iter().map(|rule| Arc::new(Interruptible(rule)) as Logical).collect()
}

pub fn wrap_physical_rules(rules: Vec<Physical>) -> Vec<Physical> {
    rules.into_iter().map(|rule| Arc::new(Interruptible(rule)) as Physical).collect()
}

impl OptimizerRule for Interruptible<Logical> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        check_interrupt()?;
        self.0.rewrite(plan, config)
    }
}

impl PhysicalOptimizerRule for Interruptible<Physical> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn schema_check(&self) -> bool {
        self.0.schema_check()
    }

    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, config: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        check_now()?;
        self.0.optimize(plan, config)
    }

    fn optimize_with_context(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        context: &dyn PhysicalOptimizerContext,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        check_now()?;
        self.0.optimize_with_context(plan, context)
    }
}
