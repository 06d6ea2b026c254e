//! `histogram(x, min, max, n)`, as in TimescaleDB: the counts of the buckets of `width_bucket`.

use std::sync::Arc;

use arrow::array::{ArrayRef, ListArray};
use arrow::datatypes::Int32Type;
use datafusion::common::{Result, ScalarValue};
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};

use super::{Decoder, State, encode_numbers, get_numbers};

const BUCKETS_MAX: f64 = 10_000.0;

#[derive(Debug, Default)]
pub(super) struct Histogram {
    /// `min`, `max` and `n`.
    parameters: [f64; 3],
    /// Empty before the first row.
    counts: Vec<f64>,
}

fn reject<T>(problem: &str) -> Result<T> {
    Err(to_datafusion(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid histogram argument: {problem}"))))
}

impl Histogram {
    fn set_parameters(&mut self, parameters: [f64; 3]) -> Result<()> {
        let [min, max, buckets] = parameters;
        if !self.counts.is_empty() {
            return if parameters == self.parameters {
                Ok(())
            } else {
                reject("min, max and n must not vary in a group")
            };
        } else if !(max - min).is_finite() || min >= max {
            return reject("min must be less than max, and both must be finite");
        } else if !(1.0..=BUCKETS_MAX).contains(&buckets) {
            return reject(&format!("n must be between 1 and {BUCKETS_MAX}"));
        }
        *self = Histogram { parameters, counts: vec![0.0; buckets as usize + 2] };
        Ok(())
    }
}

impl State for Histogram {
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()> {
        let [values, mins, maxes, counts] = [0, 1, 2, 3].map(|n| get_numbers(&columns[n]));
        for (row, &value) in values.iter().enumerate() {
            let (min, max, buckets) = (mins[row], maxes[row], counts[row]);
            self.set_parameters([min, max, buckets])?;
            let bucket = match value {
                _ if value.is_nan() => return reject("x cannot be NaN"),
                _ if value < min => 0.0,
                _ if value >= max => buckets + 1.0,
                _ => buckets.min(buckets * (value - min) / (max - min) + 1.0),
            };
            self.counts[bucket as usize] += 1.0;
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        if !self.counts.is_empty() {
            encode_numbers(&self.parameters, out);
            encode_numbers(&self.counts, out);
        }
    }

    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()> {
        if !input.is_empty() {
            self.set_parameters(input.read_numbers()?)?;
            for count in &mut self.counts {
                *count += input.read_numbers::<1>()?[0];
            }
        }
        Ok(())
    }

    fn heap_size(&self) -> usize {
        size_of_val(self.counts.as_slice())
    }
}

pub(super) fn list_counts(histogram: &mut Histogram) -> Result<ScalarValue> {
    if histogram.counts.iter().any(|count| *count > f64::from(i32::MAX)) {
        return Err(to_datafusion(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "integer out of range")));
    }
    let counts = (!histogram.counts.is_empty()).then(|| histogram.counts.iter().map(|count| Some(*count as i32)));
    Ok(ScalarValue::List(Arc::new(ListArray::from_iter_primitive::<Int32Type, _, _>([counts]))))
}
