//! Subqueries where DataFusion awaits nothing, as in the condition of a join. There the thread hands its other tasks to another one,
//! and waits.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{Result, not_impl_err};
use datafusion::logical_expr::{
    ColumnarValue, Expr, LogicalPlan, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
};
use tokio::runtime::{Handle, RuntimeFlavor};

/// Makes the subqueries in a node's expressions functions that wait.
pub(super) fn calls(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let waited = |expr| match expr {
        // Only these give way to a cancel by themselves.
        Expr::ScalarFunction(call) if call.func.as_async().is_some() && call.name().ends_with("subquery") => {
            Ok(Transformed::yes(ScalarUDF::new_from_impl(Waited(call.func)).call(call.args)))
        }
        other => Ok(Transformed::no(other)),
    };
    node.map_expressions(|expr| expr.transform_up(waited))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Waited(Arc<ScalarUDF>);

impl ScalarUDFImpl for Waited {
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
        match (self.0.as_async(), Handle::try_current()) {
            (Some(function), Ok(runtime)) if runtime.runtime_flavor() == RuntimeFlavor::MultiThread => {
                tokio::task::block_in_place(|| runtime.block_on(function.invoke_async_with_args(args)))
            }
            _ => not_impl_err!("such a subquery needs a runtime with several threads"),
        }
    }
}
