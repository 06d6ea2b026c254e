//! Runs subqueries in places where DataFusion 55 does not await async functions, such as a join condition.
//!
//! - Bug: a subquery that Sightline runs as an async function cannot be evaluated in such a place.
//! - Example: `SELECT * FROM t a JOIN t b ON b.k = (SELECT max(k) FROM t WHERE x = a.x)`.
//! - Remedy: wrap the call in a synchronous function. Its thread hands its other tasks to another thread and blocks
//!   until the subquery finishes.
//! - Removal test: `tests/slt/select/optimizer.slt`, the records under "Subqueries." with a subquery in `ON`.
//! - Upstream: <https://github.com/apache/datafusion/issues/16520> names join conditions and windows as future work.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Result, not_impl_err};
use datafusion::logical_expr::{
    ColumnarValue, Expr, LogicalPlan, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
};
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

use crate::walk::Walk;

/// Half of the runtime's blocking threads. The subqueries that wait here need the other half to read files.
static THREADS: Semaphore = Semaphore::const_new(256);

/// Makes the subqueries in a node's expressions blocking.
pub(super) fn calls(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    node.map_expressions(make_blocking)
}

fn make_blocking(expr: Expr) -> Result<Transformed<Expr>> {
    expr.transform_up(|expr| match expr {
        // A blocked thread cannot be cancelled from outside, and only subqueries check for cancellation themselves.
        Expr::ScalarFunction(call) if call.func.as_async().is_some() && call.name().ends_with("subquery") => {
            Ok(Transformed::yes(ScalarUDF::new_from_impl(BlockingSubquery(call.func)).call(call.args)))
        }
        other => Ok(Transformed::no(other)),
    })
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct BlockingSubquery(Arc<ScalarUDF>);

impl ScalarUDFImpl for BlockingSubquery {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        self.0.return_field_from_args(args)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let busy = |_| Error::new(SqlState::new("53000"), "too many subqueries run in conditions of joins");
        let _thread = THREADS.try_acquire().map_err(busy).map_err(to_datafusion)?;
        match (self.0.as_async(), Handle::try_current()) {
            (Some(function), Ok(runtime)) if runtime.runtime_flavor() == RuntimeFlavor::MultiThread => {
                tokio::task::block_in_place(|| runtime.block_on(function.invoke_async_with_args(args)))
            }
            _ => not_impl_err!("such a subquery needs a runtime with several threads"),
        }
    }
}
