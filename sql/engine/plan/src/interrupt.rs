//! Lets a cancel request or `statement_timeout` stop planning and running plans.

use std::pin::pin;
use std::sync::Arc;

use datafusion::physical_plan::ExecutionPlan;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_passes::interrupt::{Check, run_with_check};
use sightline_passes::optimize::cooperative::add_interrupt_points;
use sightline_types::error::Result;

use crate::subquery::deferred_errors::defer_subquery_errors;
use crate::subquery::materialized_cte::bind_checks;

fn build_check(ctx: &QueryContext) -> Check {
    let limits = ctx.limits.clone();
    Arc::new(move || limits.check())
}

/// Prepares a plan to be stopped while it runs: by a cancel request, a limit of the statement, or a failed subquery that a row needs.
///
/// # Errors
/// Those of rebuilding the plan.
pub fn make_interruptible(
    ctx: &QueryContext,
    plan: Arc<dyn ExecutionPlan>,
) -> datafusion::common::Result<Arc<dyn ExecutionPlan>> {
    bind_checks(&plan, || build_check(ctx));
    add_interrupt_points(defer_subquery_errors(plan)?, || build_check(ctx))
}

/// Runs synchronous work. Some steps take an error for "unknown", so the result of interrupted work is never used.
///
/// # Errors
/// 57014, 57P01; those of the work.
pub fn run_planning<T>(ctx: &QueryContext, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let result = run_blocking(ctx.is_long(), || run_with_check(build_check(ctx), work));
    ctx.limits.check().and(result)
}

/// As [`run_planning`], for physical planning, which does long stretches of work between its awaits.
///
/// # Errors
/// As for [`run_planning`].
pub async fn await_planning<T>(ctx: &QueryContext, work: impl Future<Output = Result<T>>) -> Result<T> {
    let (check, mut work) = (build_check(ctx), pin!(work));
    let poll = |task: &mut std::task::Context<'_>| {
        run_blocking(ctx.is_long(), || run_with_check(check.clone(), || work.as_mut().poll(task)))
    };
    let result = std::future::poll_fn(poll).await;
    ctx.limits.check().and(result)
}
