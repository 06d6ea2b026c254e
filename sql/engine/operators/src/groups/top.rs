//! Drops groups that an ORDER BY with LIMIT above would drop, before their keys are decoded.
//!
//! Each thread keeps a bound: a value that enough of its own groups have reached. The filter only has to be
//! conservative, since the sort above stays in the plan.

use arrow::array::{Array, ArrayRef, Scalar};
use arrow::compute::kernels::cmp;
use arrow::compute::{SortOptions, filter, sort_limit};
use datafusion::common::Result;

/// What the sort above needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Top {
    /// Its first key: a position in the columns of a plan, or among the aggregates of an operator.
    pub(crate) column: usize,
    pub(crate) descending: bool,
    pub(crate) rows: usize,
    /// Whether later keys decide between equal values.
    pub(crate) needs_ties: bool,
}

pub(crate) struct TopFilter {
    top: Top,
    /// Enough rows that are at least this good have been emitted.
    bound: Option<Scalar<ArrayRef>>,
}

impl TopFilter {
    pub(crate) fn new(top: Top) -> TopFilter {
        TopFilter { top, bound: None }
    }

    /// The groups that may be among the best, given their results. None means all.
    pub(crate) fn select_rows(&mut self, results: &[ArrayRef]) -> Result<Option<Vec<u32>>> {
        let Top { column, descending, rows, needs_ties } = self.top;
        let values = &results[column];
        // NULLs may sort first, and `Top` does not say whether they do.
        if values.null_count() > 0 || rows == 0 {
            return Ok(None);
        }
        let compare = |bound: &Scalar<ArrayRef>, with_ties: bool| match (descending, with_ties) {
            (true, true) => cmp::gt_eq(values, bound),
            (true, false) => cmp::gt(values, bound),
            (false, true) => cmp::lt_eq(values, bound),
            (false, false) => cmp::lt(values, bound),
        };
        let mut selected = self.bound.as_ref().map(|bound| compare(bound, needs_ties)).transpose()?;
        let candidates = match &selected {
            Some(selected) => filter(values, selected)?,
            None => values.clone(),
        };
        if candidates.len() >= rows {
            let best = sort_limit(&candidates, Some(SortOptions { descending, nulls_first: false }), Some(rows))?;
            let bound = self.bound.insert(Scalar::new(best.slice(rows - 1, 1)));
            // The new bound is the value of one of these groups, so ties with it must pass.
            selected = Some(compare(bound, true)?);
        }
        Ok(selected.map(|selected| selected.values().set_indices_u32().collect()))
    }
}
