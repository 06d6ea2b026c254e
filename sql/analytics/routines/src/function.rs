//! A routine as a function of DataFusion: arrays of arguments in, an array of results out.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, UInt64Array, new_empty_array, new_null_array};
use arrow::buffer::NullBuffer;
use arrow::compute::{filter, take};
use arrow::datatypes::{DataType, FieldRef};
use datafusion::logical_expr::simplify::{ExprSimplifyResult, SimplifyContext};
use datafusion::logical_expr::{
    AggregateUDF, ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
    Volatility,
};
use sightline_context::error::from_datafusion;
use sightline_context::routine::{BoundCall, CallForm, Routine, RoutineBody};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_functions::numeric::cast_array;
use sightline_plan::routine::{CallScope, PlannedFunction};
use sightline_types::error::{Error, Result, SqlState};

use crate::aggregate::{StateMachine, StreamingAggregate};
use crate::{sql, wasm};

/// The body of a function in any language.
pub(crate) trait Evaluate: Send + Sync {
    /// Each argument has `rows` values, and there is at least one row.
    fn evaluate(&self, arguments: &[ArrayRef], rows: usize) -> Result<ArrayRef>;

    /// An expression that can replace a call with these arguments.
    fn inline(&self, _arguments: &[Expr]) -> Option<Expr> {
        None
    }
}

/// A planned function.
pub(crate) struct Callable {
    pub(crate) body: Box<dyn Evaluate>,
    pub(crate) inputs: Vec<DataType>,
    pub(crate) result: FieldRef,
    pub(crate) is_strict: bool,
    pub(crate) volatility: Volatility,
    /// Its body calls a function that has effects.
    pub(crate) acts: bool,
}

/// The array in exactly this Arrow type; `Null` stands for any.
pub(crate) fn conform(array: &ArrayRef, ty: &DataType) -> Result<ArrayRef> {
    match array.data_type() {
        own if own == ty || ty.is_null() => Ok(array.clone()),
        DataType::Null => Ok(new_null_array(ty, array.len())),
        _ => cast_array(array, ty).map_err(from_datafusion),
    }
}

/// Marks the rows in which no array is NULL, unless that is all of them.
pub(crate) fn find_complete_rows(arrays: &[ArrayRef]) -> Option<NullBuffer> {
    let union =
        |all: Option<NullBuffer>, array: &ArrayRef| NullBuffer::union(all.as_ref(), array.logical_nulls().as_ref());
    arrays.iter().fold(None, union).filter(|valid| valid.null_count() > 0)
}

impl Callable {
    pub(crate) fn call(&self, arguments: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let ty = self.result.data_type();
        if arguments.len() != self.inputs.len() {
            let message = format!("function {} takes {} arguments", self.result.name(), self.inputs.len());
            return Err(Error::new(SqlState::UNDEFINED_FUNCTION, message));
        }
        if rows == 0 {
            return Ok(new_empty_array(ty));
        }
        let arguments =
            arguments.iter().zip(&self.inputs).map(|(array, ty)| conform(array, ty)).collect::<Result<Vec<_>>>()?;
        let Some(valid) = self.is_strict.then(|| find_complete_rows(&arguments)).flatten() else {
            return conform(&self.body.evaluate(&arguments, rows)?, ty);
        };
        if valid.null_count() == rows {
            return Ok(new_null_array(ty, rows));
        }
        let mask = BooleanArray::new(valid.inner().clone(), None);
        let complete = arguments.iter().map(|array| filter(array, &mask)).collect::<Result<Vec<_>, _>>()?;
        let results = conform(&self.body.evaluate(&complete, rows - valid.null_count())?, ty)?;
        let mut positions = 0_u64..;
        let positions = valid.iter().map(|is_valid| if is_valid { positions.next() } else { None });
        Ok(take(&results, &positions.collect::<UInt64Array>(), None)?)
    }

    pub(crate) fn into_udf(self, name: String) -> ScalarUDF {
        let signature = match self.inputs.len() {
            0 => Signature::nullary(self.volatility),
            count => Signature::any(count, self.volatility),
        };
        ScalarUDF::new_from_impl(RoutineFunction { name, signature, callable: Arc::new(self) })
    }
}

/// Plans a function that is no aggregate. One that returns a set returns a list.
pub(crate) fn plan_callable(scope: &CallScope, routine: &Routine, call: &BoundCall) -> Result<Callable> {
    match &routine.body {
        RoutineBody::Wasm { export } => wasm::plan_callable(&scope.ctx, routine, export),
        RoutineBody::Aggregate(_) => {
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is an aggregate function", routine.name)))
        }
        _ => sql::plan_callable(scope, routine, call),
    }
}

pub(crate) fn plan_function(scope: &CallScope, routine: &Routine, call: &BoundCall) -> Result<PlannedFunction> {
    let callable = match (routine.as_aggregate(), call.form) {
        (None, _) => plan_callable(scope, routine, call)?,
        (Some(aggregate), CallForm::Fold) => StateMachine::plan(scope, routine, aggregate, call)?.into_fold(),
        (Some(aggregate), _) => {
            let streaming =
                StreamingAggregate::new(call.encode(), StateMachine::plan(scope, routine, aggregate, call)?);
            return Ok(PlannedFunction::Aggregate(Arc::new(AggregateUDF::new_from_impl(streaming))));
        }
    };
    Ok(PlannedFunction::Scalar(Arc::new(callable.into_udf(call.encode()))))
}

pub(crate) fn is_routine(function: &ScalarUDF) -> bool {
    function.inner().is::<RoutineFunction>()
}

pub(crate) fn is_effect_free(function: &ScalarUDF) -> bool {
    function.inner().downcast_ref::<RoutineFunction>().is_some_and(|routine| !routine.callable.acts)
}

struct RoutineFunction {
    name: String,
    signature: Signature,
    callable: Arc<Callable>,
}

impl fmt::Debug for RoutineFunction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Two calls of one routine may have been planned with different rights.
impl PartialEq for RoutineFunction {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.callable, &other.callable)
    }
}

impl Eq for RoutineFunction {}

impl Hash for RoutineFunction {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for RoutineFunction {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> datafusion::common::Result<DataType> {
        Ok(self.callable.result.data_type().clone())
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs<'_>) -> datafusion::common::Result<FieldRef> {
        Ok(self.callable.result.clone())
    }

    fn simplify(&self, args: Vec<Expr>, info: &SimplifyContext) -> datafusion::common::Result<ExprSimplifyResult> {
        let fits = |(argument, ty): (&Expr, &DataType)| info.get_data_type(argument).is_ok_and(|own| own == *ty);
        let may_inline = !self.callable.is_strict && args.iter().zip(&self.callable.inputs).all(fits);
        Ok(match may_inline.then(|| self.callable.body.inline(&args)).flatten() {
            Some(inlined) => ExprSimplifyResult::Simplified(inlined),
            None => ExprSimplifyResult::Original(args),
        })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> datafusion::common::Result<ColumnarValue> {
        let is_constant = args.number_rows > 0
            && self.callable.volatility != Volatility::Volatile
            && args.args.iter().all(|argument| matches!(argument, ColumnarValue::Scalar(_)));
        let rows = if is_constant { 1 } else { args.number_rows };
        let arguments = args.args.into_iter().map(|argument| argument.into_array(rows));
        let arguments = arguments.collect::<datafusion::common::Result<Vec<_>>>()?;
        let results = self.callable.call(&arguments, rows).map_err(to_datafusion)?;
        Ok(if is_constant { ColumnarValue::Scalar(only_scalar(&results)?) } else { ColumnarValue::Array(results) })
    }
}
