//! Properties of quantiles and selectivities.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array};
use proptest::collection::vec;
use proptest::prelude::*;

use super::{Distribution, INTERVALS, Quantiles, estimate_equality};

fn describe_values(values: &[i64]) -> Distribution {
    let quantiles = Quantiles::of_array(&(Arc::new(Int64Array::from(values.to_vec())) as ArrayRef));
    Distribution { quantiles: quantiles.zip(quantiles), ..Distribution::unique(values.len() as f64) }
}

proptest! {
    #[test]
    fn the_share_of_a_range_is_right_within_an_interval_at_each_end(
        values in vec(prop_oneof![-1000..1000_i64, 0..3_i64], 300..600),
        low in -1100..1100_i64,
        length in 0..1000_i64,
    ) {
        let exact = values.iter().filter(|value| (low..=low + length).contains(value)).count() as f64 / values.len() as f64;
        let estimate = describe_values(&values).share_within((low as f64, (low + length) as f64));
        prop_assert!((estimate - exact).abs() <= 2.0 / INTERVALS as f64 + 0.02, "{} for {}", estimate, exact);
    }

    /// The cost model takes its logarithm, and visits relations in any order.
    #[test]
    fn a_selectivity_is_positive_and_symmetric(
        columns in vec(vec(prop_oneof![any::<i64>(), 0..9_i64, Just(i64::MIN), Just(i64::MAX)], 0..30), 2..6),
    ) {
        let columns = Vec::from_iter(columns.iter().map(|values| describe_values(values)));
        let selectivity = estimate_equality(columns.iter());
        prop_assert!(selectivity > 0.0 && selectivity <= 1.0, "{}", selectivity);
        prop_assert!((estimate_equality(columns.iter().rev()) / selectivity - 1.0).abs() < 1e-9);
    }
}
