//! Aggregates that PostgreSQL has and DataFusion has not, or computes otherwise.

pub mod adjacent;
mod array_agg;
pub mod collected;
mod every;
mod extreme;
mod first_last;
mod hypothetical;
mod interval;
mod ordered_set;
mod single_value;
pub mod size;
pub(crate) mod statistics;
pub mod string_agg;
mod sum_in_order;
mod sum_real;

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion_expr::AggregateUDF;

pub use self::array_agg::array_agg_of_arrays;
pub use self::extreme::extreme_of_floats;
pub use self::first_last::{arg_max, arg_min, first_by_time};
pub use self::interval::interval_aggregate;
pub use self::ordered_set::median;
pub use self::single_value::single_value;
pub use self::sum_in_order::sum_in_order;
pub use self::sum_real::sum_real;

/// The types that an aggregate of ours wants of arguments of these types, where the planner has to cast numerics.
pub fn targets(function: &AggregateUDF, given: &[DataType]) -> Option<Vec<DataType>> {
    ordered_set::wanted(function, given)
}

pub(crate) fn all() -> Vec<Arc<AggregateUDF>> {
    let mut all = vec![every::every(), array_agg_of_arrays(), single_value(), sum_real()];
    all.extend(first_last::all());
    all.extend(statistics::all());
    all.extend(ordered_set::all());
    all.extend(hypothetical::all());
    all.extend(string_agg::all());
    all
}
