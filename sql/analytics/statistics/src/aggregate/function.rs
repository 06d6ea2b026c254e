//! Makes an aggregate function of a [`State`]: checks and converts the arguments, and skips rows with a NULL.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray};
use arrow::buffer::NullBuffer;
use arrow::compute::filter;
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use sightline_context::feature_function::FeatureFunction;
use sightline_functions::comparable::ordered_bytes;
use sightline_functions::error::{to_datafusion, undefined_function};
use sightline_functions::numeric::{NUMERIC, cast_array};
use sightline_types::error::Error;

use super::{Decoder, Outcome, State};

#[derive(Clone, Copy, Debug)]
pub(super) enum Argument {
    Number,
    Integer,
    /// A boolean, which the state sees as 0 or 1.
    Flag,
    /// A value of any type, which the state sees as bytes that are equal for equal values.
    Key,
}

impl Argument {
    fn accepts(self, ty: &DataType) -> bool {
        let is_untyped = matches!(ty, DataType::Null | DataType::Utf8);
        match self {
            Argument::Number => is_untyped || ty.is_numeric() || *ty == NUMERIC,
            Argument::Integer => is_untyped || ty.is_integer(),
            Argument::Flag => is_untyped || *ty == DataType::Boolean,
            Argument::Key => true,
        }
    }

    fn convert(self, array: &ArrayRef, field: &Field) -> Result<ArrayRef> {
        match self {
            Argument::Number => cast_array(array, &DataType::Float64),
            Argument::Integer => cast_array(&cast_array(array, &DataType::Int64)?, &DataType::Float64),
            Argument::Flag => cast_array(&cast_array(array, &DataType::Boolean)?, &DataType::Float64),
            Argument::Key => Ok(Arc::new(ordered_bytes(array, field)?)),
        }
    }
}

type Finish<S> = Arc<dyn Fn(&mut S) -> Result<ScalarValue> + Send + Sync>;

/// An aggregate that returns a double, or NULL where the result is not finite.
pub(super) fn define_statistic<S: State>(
    name: &'static str,
    arguments: &'static [Argument],
    compute: fn(&mut S) -> Option<f64>,
) -> FeatureFunction {
    let finish = move |state: &mut S| Ok(ScalarValue::Float64(compute(state).filter(|value| value.is_finite())));
    define_aggregate(name, arguments, DataType::Float64, finish)
}

/// An aggregate that returns the row `(statistic, p_value, df)`.
pub(super) fn define_test<S: State>(
    name: &'static str,
    arguments: &'static [Argument],
    run: fn(&mut S) -> Option<Outcome>,
) -> FeatureFunction {
    let finish = move |state: &mut S| Ok(Outcome::build_row(run(state)));
    define_aggregate(name, arguments, DataType::Struct(Outcome::list_fields()), finish)
}

/// `finish` must leave the state usable, since a window calls it for each row.
pub(super) fn define_aggregate<S: State>(
    name: &'static str,
    arguments: &'static [Argument],
    result: DataType,
    finish: impl Fn(&mut S) -> Result<ScalarValue> + Send + Sync + 'static,
) -> FeatureFunction {
    let signature = Signature::variadic_any(Volatility::Immutable);
    let function = Function::<S> { name, arguments, result, finish: Arc::new(finish), signature };
    FeatureFunction::aggregate(AggregateUDF::new_from_impl(function))
}

struct Function<S> {
    name: &'static str,
    arguments: &'static [Argument],
    result: DataType,
    finish: Finish<S>,
    signature: Signature,
}

impl<S> fmt::Debug for Function<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl<S> PartialEq for Function<S> {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl<S> Eq for Function<S> {}

impl<S> Hash for Function<S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl<S: State> AggregateUDFImpl for Function<S> {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, given: &[DataType]) -> Result<DataType> {
        let fits = given.len() == self.arguments.len() && self.arguments.iter().zip(given).all(|(a, ty)| a.accepts(ty));
        if fits { Ok(self.result.clone()) } else { Err(to_datafusion(undefined_function(self.name))) }
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct {
            return Err(to_datafusion(Error::unsupported(format!("DISTINCT is not supported for {}", self.name))));
        }
        let arguments = self.arguments.iter().copied().zip(args.expr_fields.iter().cloned()).collect();
        Ok(Box::new(StateAccumulator { state: S::default(), arguments, finish: self.finish.clone() }))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[state]", args.name), DataType::LargeBinary, true))])
    }

    fn order_sensitivity(&self) -> datafusion::logical_expr::utils::AggregateOrderSensitivity {
        datafusion::logical_expr::utils::AggregateOrderSensitivity::Insensitive
    }
}

struct StateAccumulator<S> {
    state: S,
    arguments: Vec<(Argument, FieldRef)>,
    finish: Finish<S>,
}

impl<S: State> fmt::Debug for StateAccumulator<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state.fmt(f)
    }
}

impl<S: State> Accumulator for StateAccumulator<S> {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        let values = &values[..self.arguments.len()];
        let nulls = values
            .iter()
            .fold(None::<NullBuffer>, |all, array| NullBuffer::union(all.as_ref(), array.logical_nulls().as_ref()));
        let is_complete = nulls.map(|nulls| BooleanArray::new(nulls.into_inner(), None));
        let convert = |(array, (argument, field)): (&ArrayRef, &(Argument, FieldRef))| match &is_complete {
            Some(is_complete) => argument.convert(&filter(array, is_complete)?, field),
            None => argument.convert(array, field),
        };
        self.state.update(&values.iter().zip(&self.arguments).map(convert).collect::<Result<Vec<_>>>()?)
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        (self.finish)(&mut self.state)
    }

    fn size(&self) -> usize {
        size_of_val(self) + size_of_val(self.arguments.as_slice()) + self.state.heap_size()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let mut bytes = Vec::new();
        self.state.encode(&mut bytes);
        Ok(vec![ScalarValue::LargeBinary(Some(bytes))])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        states[0].as_binary::<i64>().iter().flatten().try_for_each(|bytes| self.state.merge(&mut Decoder(bytes)))
    }
}
