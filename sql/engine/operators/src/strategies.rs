//! Random batches for property tests. Values repeat, so that rows tie, and include the extremes of their types.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, BooleanArray, Decimal128Array, Float64Array, Int16Array, Int64Array, RecordBatch, StringViewArray,
    UInt32Array,
};
use arrow::compute::take;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

fn generate_array<A, S>(values: S) -> BoxedStrategy<ArrayRef>
where
    S: Strategy + 'static,
    A: arrow::array::Array + FromIterator<Option<S::Value>> + 'static,
{
    vec(option::weighted(0.95, values), 1..30).prop_map(|values| Arc::new(A::from_iter(values)) as ArrayRef).boxed()
}

fn generate_column(rows: usize) -> impl Strategy<Value = ArrayRef> {
    // Texts have common prefixes that end around the lengths of a code and of an inline view.
    let text = (0..16_usize, vec(prop::sample::select(&['\0', 'a', 'b', '字'][..]), 0..4));
    let pool = prop_oneof![
        generate_array::<BooleanArray, _>(any::<bool>()),
        generate_array::<Int16Array, _>(-50..50_i16),
        generate_array::<Int64Array, _>(prop_oneof![any::<i64>(), -3..3_i64, Just(i64::MIN), Just(i64::MAX)]),
        generate_array::<Decimal128Array, _>(prop_oneof![any::<i128>(), -3..3_i128]),
        generate_array::<Float64Array, _>(prop_oneof![-1e9..1e9, Just(0.0), Just(f64::NAN), Just(f64::NEG_INFINITY)]),
        generate_array::<StringViewArray, _>(text.prop_map(|(n, end)| "a".repeat(n) + &String::from_iter(end))),
    ];
    (pool, vec(any::<u32>(), rows)).prop_map(|(pool, picks)| {
        let picks = UInt32Array::from_iter_values(picks.into_iter().map(|pick| pick % pool.len() as u32));
        take(&pool, &picks, None).expect("the positions are in the pool")
    })
}

/// One to three columns, named by their positions.
pub(crate) fn generate_batch() -> impl Strategy<Value = RecordBatch> {
    (1..400_usize).prop_flat_map(|rows| vec(generate_column(rows), 1..4)).prop_map(|columns| {
        let named = columns.into_iter().enumerate().map(|(n, column)| (n.to_string(), column));
        RecordBatch::try_from_iter(named).expect("the columns have the same length")
    })
}
