//! Finds the pairs of rows that a join combines.

use arrow::array::{Array, ArrayRef, UInt32Array, make_comparator};
use arrow::buffer::NullBuffer;
use arrow::compute::{SortOptions, sort_to_indices};
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, resources_err};
use datafusion::logical_expr::Operator;
use datafusion::physical_plan::aggregates::group_values::new_group_values;
use datafusion::physical_plan::aggregates::order::GroupOrdering;

/// Ends a list of rows.
const END: u32 = u32::MAX;

/// For each side, its row in each pair.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    pub(super) rows: [Vec<u32>; 2],
}

impl Pairs {
    /// The pairs with equal keys, in the order of the larger side.
    pub(super) fn match_keys(
        keys: &[Vec<ArrayRef>; 2],
        schema: &SchemaRef,
        are_nulls_equal: bool,
        pairs_max: usize,
    ) -> Result<Pairs> {
        let build = usize::from(keys[1][0].len() < keys[0][0].len());
        let (mut table, mut groups) = (new_group_values(schema.clone(), &GroupOrdering::None)?, Vec::new());
        table.intern(&keys[build], &mut groups)?;
        let nulls = keys[build].iter().filter(|_| !are_nulls_equal).map(|key| key.logical_nulls());
        let nulls = nulls.fold(None, |all, nulls| NullBuffer::union(all.as_ref(), nulls.as_ref()));
        let (mut firsts, mut next) = (vec![END; table.len()], vec![END; groups.len()]);
        for (row, group) in groups.iter().enumerate().rev() {
            if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) {
                next[row] = std::mem::replace(&mut firsts[*group], row as u32);
            }
        }
        table.intern(&keys[1 - build], &mut groups)?;
        let (mut built, mut probed) = (Vec::with_capacity(groups.len()), Vec::with_capacity(groups.len()));
        for (row, group) in (0_u32..).zip(&groups) {
            let mut partner = firsts.get(*group).copied().unwrap_or(END);
            while partner != END {
                built.push(partner);
                probed.push(row);
                partner = next[partner as usize];
            }
            check_size(built.len(), pairs_max)?;
        }
        Ok(Pairs::new(build, built, probed))
    }

    /// The pairs in which a column of `side` lies within the bounds of the other side's row, in the order of the other side.
    pub(super) fn match_ranges(
        side: usize,
        column: &ArrayRef,
        bounds: &[(Operator, ArrayRef)],
        pairs_max: usize,
    ) -> Result<Pairs> {
        let options = SortOptions { descending: false, nulls_first: false };
        let sorted = sort_to_indices(column, Some(options), None)?;
        let sorted = &sorted.values()[..column.len() - column.null_count()];
        let comparators = bounds.iter().map(|(_, bound)| make_comparator(column, bound, options));
        let comparators = comparators.collect::<Result<Vec<_>, _>>()?;
        let (mut own, mut other) = (Vec::new(), Vec::new());
        for row in (0..bounds[0].1.len()).filter(|row| bounds.iter().all(|(_, bound)| bound.is_valid(*row))) {
            let mut within = sorted;
            for ((op, _), compare) in bounds.iter().zip(&comparators) {
                let is_equal_below = matches!(op, Operator::Gt | Operator::LtEq);
                let (below, above) = within.split_at(within.partition_point(|candidate| {
                    let order = compare(*candidate as usize, row);
                    order.is_lt() || is_equal_below && order.is_eq()
                }));
                within = if matches!(op, Operator::Gt | Operator::GtEq) { above } else { below };
            }
            check_size(own.len() + within.len(), pairs_max)?;
            own.extend_from_slice(within);
            other.resize(own.len(), row as u32);
        }
        Ok(Pairs::new(side, own, other))
    }

    /// Each row with each.
    pub(super) fn combine_all(sizes: [usize; 2], pairs_max: usize) -> Result<Pairs> {
        check_size(sizes[0] * sizes[1], pairs_max)?;
        let (left, right) = (0..sizes[0] as u32).flat_map(|l| (0..sizes[1] as u32).map(move |r| (l, r))).unzip();
        Ok(Pairs { rows: [left, right] })
    }

    fn new(side: usize, own: Vec<u32>, other: Vec<u32>) -> Pairs {
        Pairs { rows: if side == 0 { [own, other] } else { [other, own] } }
    }

    pub(super) fn len(&self) -> usize {
        self.rows[0].len()
    }

    pub(super) fn into_arrays(self) -> [UInt32Array; 2] {
        self.rows.map(UInt32Array::from)
    }

    /// The rows of a side with `size` rows that have a partner, or that have none.
    pub(super) fn select_rows(&self, side: usize, size: usize, has_partner: bool) -> Vec<u32> {
        let mut is_matched = vec![false; size];
        self.rows[side].iter().for_each(|row| is_matched[*row as usize] = true);
        (0_u32..).zip(is_matched).filter(|(_, is_matched)| *is_matched == has_partner).map(|(row, _)| row).collect()
    }

    /// The pairs, followed by each row of an outer side that has no partner, paired with NULL.
    pub(super) fn add_unmatched(self, sizes: [usize; 2], is_outer: [bool; 2]) -> [UInt32Array; 2] {
        let [left, right] = [0, 1].map(|n| if is_outer[n] { self.select_rows(n, sizes[n], false) } else { Vec::new() });
        if left.is_empty() && right.is_empty() {
            return self.into_arrays();
        }
        let some = |rows: &[u32]| rows.iter().copied().map(Some).collect::<Vec<_>>();
        let none = |rows: &[u32]| vec![None; rows.len()];
        [
            [some(&self.rows[0]), some(&left), none(&right)].concat().into(),
            [some(&self.rows[1]), none(&left), some(&right)].concat().into(),
        ]
    }
}

fn check_size(pairs: usize, pairs_max: usize) -> Result<()> {
    if pairs > pairs_max { resources_err!("not a small query") } else { Ok(()) }
}
