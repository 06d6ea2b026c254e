//! Finds the rows whose key differs from that of the row before.

use sightline_functions::simd::vectorized;

use super::column::{Column, with_integers};

/// For each row but the first, 1 if its key may differ from the previous one, and 0 if it is the same.
pub(crate) fn find_changes(columns: &[Column], rows: usize) -> Vec<u8> {
    let mut changes = vec![0_u8; rows.saturating_sub(1)];
    for column in columns {
        with_integers!(&column.values, values => mark_changes(&mut changes, values, |a, b| a != b), {
            // Strings are compared by their views. Equal strings with different views merely start a new run.
            mark_changes(&mut changes, column.pairs(), |a, b| (a[0] ^ b[0]) | (a[1] ^ b[1]) != 0);
        });
        // The value under a NULL is arbitrary and may equal its neighbour, so a change of validity ends a run.
        for (start, end) in column.nulls.iter().flat_map(|nulls| nulls.valid_slices()) {
            for row in [start, end].into_iter().filter(|row| (1..rows).contains(row)) {
                changes[row - 1] = 1;
            }
        }
    }
    changes
}

/// Gives each run of equal keys the next group from `first_group` on. Returns the first row of each.
pub(super) fn number_runs(columns: &[Column], rows: usize, first_group: usize, groups: &mut Vec<usize>) -> Vec<u32> {
    let (mut first_rows, mut count) = (vec![0; rows + 1], usize::from(rows > 0));
    groups.clear();
    groups.resize(rows, first_group);
    for ((change, group), row) in find_changes(columns, rows).into_iter().zip(groups.iter_mut().skip(1)).zip(1..) {
        // Without a branch: every row is written, but only a change keeps it from being overwritten.
        first_rows[count] = row;
        count += usize::from(change);
        *group += count - 1;
    }
    first_rows.truncate(count);
    first_rows
}

fn mark_changes<T>(changes: &mut [u8], values: &[T], differ: impl Fn(&T, &T) -> bool) {
    vectorized(
        #[inline(always)]
        || {
            for ((change, previous), value) in changes.iter_mut().zip(values).zip(values.get(1..).unwrap_or_default()) {
                *change |= u8::from(differ(previous, value));
            }
        },
    );
}
