//! Asynchronous functions in an expression that runs without a plan, such as a DEFAULT, a CHECK or an item of VALUES.
//! No operator awaits them there, so their thread waits.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::common::{Result, internal_err};
use datafusion::logical_expr::{
    ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
};
use sightline_context::query::{QueryContext, block_on, run_blocking};
use sightline_context::session_handle::SessionHandle;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;

/// Makes the asynchronous calls of an expression synchronous.
pub(crate) fn wait_for_calls(ctx: &QueryContext, expr: Expr) -> Result<Expr> {
    let replaced = expr.transform_up(|part| match part {
        Expr::ScalarFunction(call) if call.func.as_async().is_some() => {
            let function = Blocking { function: call.func, limits: ctx.limits.clone() };
            Ok(Transformed::yes(ScalarUDF::new_from_impl(function).call(call.args)))
        }
        other => Ok(Transformed::no(other)),
    });
    replaced.data()
}

#[derive(Debug)]
struct Blocking {
    function: Arc<ScalarUDF>,
    limits: SessionHandle,
}

impl PartialEq for Blocking {
    fn eq(&self, other: &Blocking) -> bool {
        self.function == other.function
    }
}

impl Eq for Blocking {}

impl Hash for Blocking {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.function.hash(state);
    }
}

impl ScalarUDFImpl for Blocking {
    fn name(&self) -> &str {
        self.function.name()
    }

    fn signature(&self) -> &Signature {
        self.function.signature()
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        self.function.coerce_types(types)
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.function.return_type(types)
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs) -> Result<FieldRef> {
        self.function.return_field_from_args(args)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let Some(function) = self.function.as_async() else { return internal_err!("the function is synchronous") };
        let call = Box::pin(self.limits.race(function.invoke_async_with_args(args)));
        run_blocking(true, || block_on(call)).map_err(to_datafusion)?
    }
}
