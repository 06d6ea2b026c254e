//! `measure` as the SQL planner sees it: an aggregate with the type of its argument. `expand` replaces every call.

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use sightline_context::feature_function::FeatureFunction;
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};

pub(crate) const NAME: &str = "measure";

pub(crate) fn declare_measure() -> FeatureFunction {
    FeatureFunction::aggregate(build_measure()).document(
        "measure(name)",
        "An aggregate: the value of a measure of [metrics](metrics.md) for the rows of the group.",
        "CREATE METRICS sums ON (VALUES (1), (2)) v MEASURES (sum(column1) AS total); SELECT measure(total) FROM sums",
    )
}

pub(crate) fn build_measure() -> AggregateUDF {
    AggregateUDF::from(Measure { signature: Signature::any(1, Volatility::Immutable) })
}

pub(crate) fn refuse_argument() -> Error {
    Error::new(SqlState::WRONG_OBJECT_TYPE, "the argument of MEASURE must be a measure of metrics")
        .hint("Name the metrics in the FROM clause of the same query. sys.measures lists their measures.")
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Measure {
    signature: Signature,
}

impl AggregateUDFImpl for Measure {
    fn name(&self) -> &str {
        NAME
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, arguments: &[DataType]) -> Result<DataType> {
        arguments.first().cloned().ok_or_else(|| to_datafusion(refuse_argument()))
    }

    fn return_field(&self, arguments: &[FieldRef]) -> Result<FieldRef> {
        let field = arguments.first().ok_or_else(|| to_datafusion(refuse_argument()))?;
        Ok(field.as_ref().clone().with_name(NAME).with_nullable(true).into())
    }

    fn state_fields(&self, _: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        Err(to_datafusion(refuse_argument()))
    }

    fn accumulator(&self, _: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        Err(to_datafusion(refuse_argument()))
    }
}
