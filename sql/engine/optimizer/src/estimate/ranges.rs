//! Cuts the values of a column into ranges with equally many rows, for a query that gives each node one of them.

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Int64Type};
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::Expr;
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use sightline_context::query::QueryContext;
use sightline_scan::table::Table;
use sightline_storage::parts::Part;
use sightline_types::ids::ColumnId;

use super::distribution::is_discrete;
use super::read::WINDOWS;
use super::table::FilteredTable;

/// Of more parts, only so many are looked at.
const ZONES_MAX: usize = 2048;

/// Ranges of an integer, date or timestamp column, in its stored numbers.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyRanges {
    /// The least value of each range but the first. Equal cuts make a range empty.
    pub cuts: Vec<i64>,
    /// The share of the rows that the fullest range has.
    pub kept: f64,
    /// The share of the rows that a scan of one range looks at: all, unless they are stored in the order of the column.
    pub read: f64,
}

/// The rows of a part, and their least and greatest key.
#[derive(Clone, Copy)]
struct Zone {
    rows: u64,
    least: i64,
    greatest: i64,
}

/// Cuts each column at `positions` into `count` ranges of the rows that pass the filters. None for a column of another type.
pub fn estimate_key_ranges(
    ctx: &QueryContext,
    state: &SessionState,
    table: &Table,
    filters: &[Expr],
    positions: &[usize],
    count: usize,
) -> Vec<Option<KeyRanges>> {
    let filtered = FilteredTable::new(ctx, state, table, filters);
    let parts = table.kept_parts(state, &unnormalize_cols(filters.iter().cloned())).unwrap_or_default();
    // A sample sees the order within a few large parts, and the manifest that of many.
    let estimate = |&position: &usize| {
        let sampled = cut_sample(&filtered.find_values(position)?, count)?;
        let column = table.snapshot().def.columns.get(position)?.id;
        let zones = parts.iter().step_by(parts.len().div_ceil(ZONES_MAX).max(1));
        let zones = zones.map(|part| find_zone(part, column)).collect::<Option<Vec<_>>>();
        let listed = zones.and_then(|zones| cut_zones(&zones, count));
        Some(listed.filter(|listed| listed.read < sampled.read).unwrap_or(sampled))
    };
    positions.iter().map(estimate).collect()
}

fn find_zone(part: &Part, column: ColumnId) -> Option<Zone> {
    let bounds = part.meta.columns.iter().find(|stats| stats.column == column)?.bounds.as_ref()?;
    let bounds = cast(bounds, &DataType::Int64).ok()?;
    let [least, greatest] = bounds.as_primitive::<Int64Type>().values()[..] else { return None };
    Some(Zone { rows: part.rows(), least, greatest })
}

/// Takes the rows of each zone to be spread evenly between its bounds.
fn cut_zones(zones: &[Zone], count: usize) -> Option<KeyRanges> {
    let total = zones.iter().map(|zone| zone.rows as f64).sum::<f64>();
    let (least, greatest) = (zones.iter().map(|z| z.least).min()?, zones.iter().map(|z| z.greatest).max()?);
    let find_share_below = |cut: i64| {
        let find_part =
            |zone: &Zone| (cut as f64 - zone.least as f64) / (zone.greatest as f64 - zone.least as f64 + 1.0);
        zones.iter().map(|zone| zone.rows as f64 * find_part(zone).clamp(0.0, 1.0)).sum::<f64>() / total.max(1.0)
    };
    let find_cut = |number: usize| {
        let (mut low, mut high) = (least, greatest);
        while high.abs_diff(low) > 1 {
            let middle = low.midpoint(high);
            *(if find_share_below(middle) < number as f64 / count as f64 { &mut low } else { &mut high }) = middle;
        }
        high
    };
    let cuts = Vec::from_iter((1..count).map(find_cut));
    let shares = Vec::from_iter([0.0].into_iter().chain(cuts.iter().copied().map(find_share_below)).chain([1.0]));
    let (mut read, find_range) = (vec![0; count], |value: i64| cuts.partition_point(|cut| *cut <= value));
    for zone in zones {
        read.get_mut(find_range(zone.least)..=find_range(zone.greatest))?
            .iter_mut()
            .for_each(|rows| *rows += zone.rows);
    }
    let kept = shares.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max);
    Some(KeyRanges { kept, read: read.into_iter().max()? as f64 / total.max(1.0), cuts })
}

/// `sample` is in the order of the table. NULL belongs to the first range.
fn cut_sample(sample: &ArrayRef, count: usize) -> Option<KeyRanges> {
    let numbers = is_discrete(sample.data_type()).then(|| cast(sample, &DataType::Int64).ok())??;
    let values = Vec::from_iter(numbers.as_primitive::<Int64Type>().iter().map(|value| value.unwrap_or(i64::MIN)));
    let (mut sorted, window) = (values.clone(), values.len().div_ceil(WINDOWS));
    sorted.sort_unstable();
    // The mean over the length of a window interpolates the gaps in the sample of a sorted column.
    let find_cut = |number: usize| {
        let middle = number * sorted.len() / count;
        let near = &sorted[middle.saturating_sub(window / 2)..sorted.len().min(middle + window.div_ceil(2))];
        let mean = near.iter().copied().map(i128::from).sum::<i128>().checked_div(near.len() as i128)?;
        // A cut at a frequent value would leave the range before it empty.
        i64::try_from(mean).ok().map(|mean| if mean == sorted[0] { mean.saturating_add(1) } else { mean })
    };
    let mut cuts = (1..count).map(find_cut).collect::<Option<Vec<_>>>()?;
    cuts.sort_unstable();
    let find_range = |value: &i64| cuts.partition_point(|cut| cut <= value);
    let (mut kept, mut read) = (vec![0; count], vec![0; count]);
    values.iter().for_each(|value| kept[find_range(value)] += 1);
    // A zone map covers more rows than a window does, so each window counts with the values of the next.
    for start in (0..values.len()).step_by(window.max(1)) {
        let zone = &values[start..values.len().min(start + 2 * window)];
        let (first, last) = (find_range(zone.iter().min()?), find_range(zone.iter().max()?));
        read[first..=last].iter_mut().for_each(|rows| *rows += window.min(zone.len()));
    }
    let find_share = |rows: Vec<usize>| Some(rows.into_iter().max()? as f64 / values.len().max(1) as f64);
    Some(KeyRanges { kept: find_share(kept)?, read: find_share(read)?, cuts })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Float64Array, Int64Array};

    use super::{ArrayRef, KeyRanges, WINDOWS, Zone, cut_sample, cut_zones};

    fn cut(values: impl IntoIterator<Item = Option<i64>>, count: usize) -> KeyRanges {
        cut_sample(&(Arc::new(Int64Array::from_iter(values)) as ArrayRef), count).unwrap()
    }

    #[test]
    fn a_sorted_column_is_cut_between_its_windows() {
        let windows = (0..WINDOWS as i64).flat_map(|window| (0..256).map(move |row| Some(window * 100_000 + row)));
        let KeyRanges { cuts, kept, read } = cut(windows, 2);
        assert!((1_545_000..1_555_000).contains(&cuts[0]), "{cuts:?}");
        assert_eq!((kept, read), (0.5, 17.0 / 32.0));
    }

    #[test]
    fn parts_in_any_order_are_cut_by_their_bounds() {
        let build_zone = |n: i64| Zone { rows: 1000, least: n * 7 % 40 * 100, greatest: n * 7 % 40 * 100 + 99 };
        let ranges = cut_zones(&Vec::from_iter((0..40).map(build_zone)), 4).unwrap();
        assert_eq!(ranges, KeyRanges { cuts: vec![1000, 2000, 3000], kept: 0.25, read: 0.25 });
        let unbounded = [Zone { rows: 5, least: i64::MIN, greatest: i64::MAX }; 3];
        assert_eq!(cut_zones(&unbounded, 2).map(|ranges| ranges.read), Some(1.0));
    }

    #[test]
    fn each_range_of_an_unordered_column_reads_all_rows() {
        let ranges = cut((0..8192).map(|row| Some(row * 7919 % 1000)), 4);
        assert!(ranges.kept < 0.26, "{ranges:?}");
        assert_eq!(ranges.read, 1.0);
    }

    #[test]
    fn a_frequent_value_or_null_makes_the_ranges_uneven() {
        for frequent in [Some(5), Some(i64::MAX), None] {
            let ranges = cut((0..8000).map(|row| if row % 4 == 0 { Some(row) } else { frequent }), 2);
            assert!(ranges.kept >= 0.75, "{frequent:?}: {ranges:?}");
        }
    }

    #[test]
    fn floats_and_empty_samples_have_no_ranges() {
        assert_eq!(cut_sample(&(Arc::new(Float64Array::from(vec![1.0])) as ArrayRef), 2), None);
        assert_eq!(cut_sample(&(Arc::new(Int64Array::new_null(0)) as ArrayRef), 2), None);
    }
}
