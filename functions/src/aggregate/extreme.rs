//! `min` and `max` of floats by groups. DataFusion's start from the largest finite numbers, so that the least of
//! `Infinity` is 1.8e308; and NaN is greater than all (<https://www.postgresql.org/docs/15/datatype-numeric.html#DATATYPE-FLOAT>).

use std::sync::Arc;

use arrow::datatypes::{ArrowPrimitiveType, DataType, Float32Type, Float64Type};
use datafusion_common::Result;
use datafusion_expr::function::AccumulatorArgs;
use datafusion_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, GroupsAccumulator, Signature};
use datafusion_functions_aggregate_common::aggregate::groups_accumulator::prim_op::PrimitiveGroupsAccumulator;

/// What stands for DataFusion's `min` or `max` of a `real` or a `double precision`, under the same name.
pub fn extreme_of_floats(theirs: Arc<AggregateUDF>) -> Arc<AggregateUDF> {
    Arc::new(AggregateUDF::new_from_impl(Extreme(theirs)))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Extreme(Arc<AggregateUDF>);

impl AggregateUDFImpl for Extreme {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        Ok(types.to_vec())
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        self.0.accumulator(args)
    }

    fn groups_accumulator_supported(&self, _: AccumulatorArgs) -> bool {
        true
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(match (args.return_type(), self.name()) {
            (DataType::Float32, "min") => best::<Float32Type>(f32::NAN, |new, old| new < old || old.is_nan()),
            (DataType::Float32, _) => best::<Float32Type>(f32::NEG_INFINITY, |new, old| new > old || new.is_nan()),
            (_, "min") => best::<Float64Type>(f64::NAN, |new, old| new < old || old.is_nan()),
            _ => best::<Float64Type>(f64::NEG_INFINITY, |new, old| new > old || new.is_nan()),
        })
    }
}

fn best<T: ArrowPrimitiveType + Send>(
    worst: T::Native,
    beats: impl Fn(T::Native, T::Native) -> bool + Send + Sync + 'static,
) -> Box<dyn GroupsAccumulator> {
    let keep = move |old: &mut T::Native, new| {
        if beats(new, *old) {
            *old = new;
        }
    };
    Box::new(PrimitiveGroupsAccumulator::<T, _>::new(&T::DATA_TYPE, keep).with_starting_value(worst))
}
