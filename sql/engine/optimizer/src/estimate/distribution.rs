//! The distribution of a column's values, and the selectivity of equalities between columns.

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Int64Type};

/// Fewer than the windows of a sample, so that the gaps between windows of a sorted column are interpolated.
const INTERVALS: usize = 16;
/// Quantiles are computed from about so many values.
const VALUES_MAX: usize = 1024;

/// Evenly spaced quantiles of an integer, date or timestamp column, from its minimum to its maximum.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Quantiles([f64; INTERVALS + 1]);

impl Quantiles {
    pub(super) fn of_array(array: &ArrayRef) -> Option<Quantiles> {
        if !is_discrete(array.data_type()) {
            return None;
        }
        let numbers = cast(array, &DataType::Int64).ok()?;
        let numbers = numbers.as_primitive::<Int64Type>();
        let step = numbers.len().div_ceil(VALUES_MAX).max(1);
        let mut values = numbers.iter().step_by(step).flatten().collect::<Vec<_>>();
        values.extend([arrow::compute::min(numbers)?, arrow::compute::max(numbers)?]);
        values.sort_unstable();
        Some(Quantiles(std::array::from_fn(|n| values[n * (values.len() - 1) / INTERVALS] as f64)))
    }

    pub(super) fn bounds(&self) -> (f64, f64) {
        (self.0[0], self.0[INTERVALS])
    }

    fn share_below(&self, value: f64) -> f64 {
        match self.0.partition_point(|quantile| *quantile <= value) {
            0 => 0.0,
            next if next > INTERVALS => 1.0,
            next => {
                let (low, high) = (self.0[next - 1], self.0[next]);
                ((next - 1) as f64 + (value - low) / (high - low)) / INTERVALS as f64
            }
        }
    }

    fn share_between(&self, (low, high): (f64, f64)) -> f64 {
        (self.share_below(high + 0.5) - self.share_below(low - 0.5)).max(1e-9)
    }
}

/// Whether the values of a type are stored as integers, in their order.
pub(crate) fn is_discrete(ty: &DataType) -> bool {
    ty.is_signed_integer() || matches!(ty, DataType::Date32 | DataType::Timestamp(..))
}

/// What is known of the values of a column or expression.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Distribution {
    /// The number of distinct values before any filter.
    pub(crate) domain: f64,
    /// The number of distinct values that remain.
    pub(crate) distinct: f64,
    /// The share of rows that are not NULL.
    pub(crate) valid: f64,
    /// The quantiles before and after filters.
    pub(crate) quantiles: Option<(Quantiles, Quantiles)>,
}

impl Distribution {
    /// The share of the remaining rows that are in a range.
    pub(crate) fn share_within(&self, range: (f64, f64)) -> f64 {
        self.quantiles.map_or(1.0, |(_, after)| after.share_between(range))
    }

    pub(crate) fn unique(rows: f64) -> Distribution {
        Distribution { domain: rows, distinct: rows, valid: 1.0, quantiles: None }
    }
}

/// The range that all columns cover. Samples miss the ends of ranges, so an empty one proves nothing and is ignored.
pub(crate) fn find_overlap<'a>(mut columns: impl Iterator<Item = &'a Distribution>) -> Option<(f64, f64)> {
    let overlap = columns.try_fold((f64::MIN, f64::MAX), |(low, high), column| {
        let (min, max) = column.quantiles.as_ref()?.1.bounds();
        Some((low.max(min), high.min(max)))
    });
    overlap.filter(|(low, high)| low <= high)
}

/// The share of combinations of rows in which all columns are equal.
///
/// Only the range that all columns cover counts: a calendar of 200 years that is filtered to one year matches a fifth of five
/// years of sales, not 0.5 % of them. Within that range each domain is assumed to contain the smaller ones.
pub(crate) fn estimate_equality<'a>(columns: impl Iterator<Item = &'a Distribution> + Clone) -> f64 {
    let overlap = find_overlap(columns.clone());
    let (mut selectivity, mut smallest) = (1.0, f64::MAX);
    for column in columns {
        let (before, after) = match overlap.zip(column.quantiles.as_ref()) {
            Some((range, (before, after))) => (before.share_between(range), after.share_between(range)),
            None => (1.0, 1.0),
        };
        let domain = (column.domain * before).max(1.0);
        selectivity *= column.valid * after / domain;
        smallest = smallest.min(domain);
    }
    (selectivity * smallest).clamp(1e-300, 1.0)
}

/// The selectivity of several equalities between two relations, which have so many rows before filters.
///
/// The columns of a composite key are not independent: together they have about as many values as one of the relations has rows.
pub(crate) fn combine_equalities(selectivities: &[f64], left_rows: f64, right_rows: f64) -> f64 {
    let lowest = selectivities.iter().copied().fold(1.0, f64::min);
    selectivities.iter().product::<f64>().max(lowest.min(1.0 / (left_rows * right_rows).sqrt()))
}

#[cfg(test)]
mod tests;
