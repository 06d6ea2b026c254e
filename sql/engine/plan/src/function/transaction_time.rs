//! Functions whose answer hangs on the statement: its own time, or that of its transaction.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::{
    ColumnarValue, Expr, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use datafusion::scalar::ScalarValue;
use sightline_context::query::QueryContext;
use sightline_passes::traverse::over_plan;

/// A function of no arguments with one value for the whole statement.
#[derive(Debug)]
struct Constant {
    name: String,
    value: ScalarValue,
    signature: Signature,
    /// Keeps the plan on this node if only the session knows the value.
    _session: Option<Arc<QueryContext>>,
}

impl PartialEq for Constant {
    fn eq(&self, other: &Constant) -> bool {
        self.name == other.name && self.value == other.value
    }
}

impl Eq for Constant {}

impl Hash for Constant {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.name, &self.value).hash(state);
    }
}

impl ScalarUDFImpl for Constant {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.value.data_type())
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> Result<ColumnarValue> {
        Ok(ColumnarValue::Scalar(self.value.clone()))
    }
}

/// Whether it is one of [`session_function`].
pub(crate) fn is_time(function: &ScalarUDF) -> bool {
    function.inner().is::<Constant>()
}

/// A plan made for another statement, with the time of this one.
pub(crate) fn with_time(plan: LogicalPlan, ctx: &Arc<QueryContext>) -> Result<LogicalPlan> {
    over_plan(plan, |expr, _| match &expr {
        Expr::ScalarFunction(call) if is_time(&call.func) => match session_function(ctx, call.func.name()) {
            Some(function) => Ok(Transformed::yes(function.call(Vec::new()))),
            None => Ok(Transformed::no(expr)),
        },
        _ => Ok(Transformed::no(expr)),
    })
}

const DAY_US: i64 = 86_400_000_000;

/// `now()` and its kin: fixed for the transaction, in the session's time zone where the type has none.
pub(crate) fn session_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let (value, signature) = (current_value(ctx, name)?, Signature::nullary(Volatility::Stable));
    let session = (name == "statement_timestamp").then(|| ctx.clone());
    Some(Arc::new(ScalarUDF::new_from_impl(Constant { name: name.to_string(), value, signature, _session: session })))
}

/// The value that such a function has in this statement.
pub(crate) fn current_value(ctx: &QueryContext, name: &str) -> Option<ScalarValue> {
    let local = || ctx.settings.local_us(ctx.now_us);
    let utc = |us: i64| ScalarValue::TimestampMicrosecond(Some(us), Some("UTC".into()));
    let value = match name {
        "now" | "current_timestamp" | "transaction_timestamp" => utc(ctx.now_us),
        // The first statement begins just before its transaction does, and has the same time.
        "statement_timestamp" => utc(ctx.limits.0.running.lock().started_us.max(ctx.now_us)),
        "clock_timestamp" => utc(ctx.database.engine.clock().now_us()),
        "localtimestamp" => ScalarValue::TimestampMicrosecond(Some(local()), None),
        "current_date" | "today" => {
            let day = i32::try_from(local().div_euclid(DAY_US)).ok()?;
            ScalarValue::Date32(Some(day))
        }
        "localtime" | "current_time" => ScalarValue::Time64Microsecond(Some(local().rem_euclid(DAY_US))),
        _ => return None,
    };
    ctx.limits.0.inputs.mark_unstable();
    Some(value)
}
