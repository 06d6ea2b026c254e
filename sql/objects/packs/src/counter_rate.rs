//! The window function `counter_rate(value, at)`. It ignores the frame: each sample is compared with the one before it in time.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Float64Array};
use arrow::datatypes::{DataType, Field, FieldRef, Float64Type, Int64Type, TimeUnit};
use datafusion::common::Result;
use datafusion::logical_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion::logical_expr::{PartitionEvaluator, Signature, Volatility, WindowUDF, WindowUDFImpl};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::query::run_blocking;
use sightline_context::registry::Registry;
use sightline_functions::error::{to_datafusion, undefined_function};
use sightline_functions::numeric::{NUMERIC, cast_array};
use sightline_types::zone::is_infinite;

const NAME: &str = "counter_rate";
/// Longer partitions are computed off the async threads.
const INLINE_ROWS_MAX: usize = 100_000;

pub(crate) fn register(registry: &mut Registry) {
    let function = WindowUDF::new_from_impl(CounterRate { signature: Signature::any(2, Volatility::Immutable) });
    registry.add(FeatureFunction::window(function).document(
        "counter_rate(value, at)",
        "The increase of a counter per second since the previous timestamp. A lower value counts as a restart from zero.",
        "SELECT counter_rate(n, timestamptz '2030-01-01' + s * interval '1 second') OVER (ORDER BY s) \
         FROM (VALUES (100, 0), (160, 30), (15, 60)) v (n, s)",
    ));
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct CounterRate {
    signature: Signature,
}

impl WindowUDFImpl for CounterRate {
    fn name(&self) -> &'static str {
        NAME
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn partition_evaluator(&self, _: PartitionEvaluatorArgs) -> Result<Box<dyn PartitionEvaluator>> {
        Ok(Box::new(self.clone()))
    }

    fn field(&self, args: WindowUDFFieldArgs) -> Result<FieldRef> {
        let is_number = |ty: &DataType| ty.is_numeric() || ty.is_null() || *ty == NUMERIC;
        let is_time = |ty: &DataType| matches!(ty, DataType::Timestamp(..) | DataType::Null);
        match args.input_fields() {
            [value, at] if is_number(value.data_type()) && is_time(at.data_type()) => {
                Ok(Arc::new(Field::new(args.name(), DataType::Float64, true)))
            }
            _ => Err(to_datafusion(undefined_function(NAME).hint("It takes a number and a timestamp."))),
        }
    }
}

impl PartitionEvaluator for CounterRate {
    fn evaluate_all(&mut self, args: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let values = cast_array(&args[0], &DataType::Float64)?;
        let times = match args[1].data_type() {
            DataType::Timestamp(TimeUnit::Microsecond, _) => args[1].clone(),
            _ => cast_array(&args[1], &DataType::Timestamp(TimeUnit::Microsecond, None))?,
        };
        let times = arrow::compute::cast(&times, &DataType::Int64)?;
        let (values, times) = (values.as_primitive::<Float64Type>(), times.as_primitive::<Int64Type>());
        let is_sample = |row: &usize| {
            values.is_valid(*row)
                && values.value(*row).is_finite()
                && times.is_valid(*row)
                && !is_infinite(times.value(*row))
        };
        let compute = || {
            let mut order = Vec::from_iter((0..rows).filter(is_sample));
            order.sort_by(|a, b| {
                times.value(*a).cmp(&times.value(*b)).then(values.value(*a).total_cmp(&values.value(*b)))
            });
            let (mut rates, mut previous) = (vec![None; rows], None::<usize>);
            for peers in order.chunk_by(|a, b| times.value(*a) == times.value(*b)) {
                for &row in peers {
                    rates[row] = previous.map(|previous| {
                        let (before, now) = (values.value(previous), values.value(row));
                        let seconds = times.value(row).abs_diff(times.value(previous)) as f64 / 1e6;
                        (if now < before { now } else { now - before }) / seconds
                    });
                }
                previous = peers.last().copied();
            }
            Float64Array::from(rates)
        };
        Ok(Arc::new(run_blocking(rows > INLINE_ROWS_MAX, compute)))
    }
}
