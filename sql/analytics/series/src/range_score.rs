//! The window function `anomaly_score_range(x)`. It ignores the frame: the rows before each row are its history.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Float64Array};
use arrow::datatypes::{DataType, Field, FieldRef, Float64Type};
use datafusion::common::Result;
use datafusion::logical_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion::logical_expr::{PartitionEvaluator, Signature, Volatility, WindowUDF, WindowUDFImpl};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::query::run_blocking;
use sightline_context::registry::Registry;
use sightline_functions::error::{to_datafusion, undefined_function};
use sightline_functions::numeric::{NUMERIC, cast_array};

use crate::method::anomaly::RangeScorer;

const NAME: &str = "anomaly_score_range";
/// Longer partitions are scored off the async threads.
const INLINE_ROWS_MAX: usize = 100_000;

pub(crate) fn register(registry: &mut Registry) {
    let function = WindowUDF::new_from_impl(RangeScore { signature: Signature::any(1, Volatility::Immutable) });
    registry.add(FeatureFunction::window(function).document(
        "anomaly_score_range(x)",
        "How far a value, or its trailing mean, lies outside the range of the rows before it, as a share of that range.",
        "SELECT n, anomaly_score_range(n % 10) OVER (ORDER BY n) FROM generate_series(1, 60) n",
    ));
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct RangeScore {
    signature: Signature,
}

impl WindowUDFImpl for RangeScore {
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
        if !args.input_fields().iter().all(|field| is_number(field.data_type())) {
            return Err(to_datafusion(undefined_function(NAME)));
        }
        Ok(Arc::new(Field::new(args.name(), DataType::Float64, true)))
    }
}

impl PartitionEvaluator for RangeScore {
    fn evaluate_all(&mut self, args: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let values = cast_array(&args[0], &DataType::Float64)?;
        let mut scorer = RangeScorer::default();
        let scores = values.as_primitive::<Float64Type>().iter().map(|value| scorer.score_next(value?));
        Ok(Arc::new(run_blocking(rows > INLINE_ROWS_MAX, || Float64Array::from_iter(scores))))
    }
}
