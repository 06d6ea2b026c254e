//! Aggregates that need all rows of a group, for an operator that has many whole groups side by side in one array.

use std::ops::Range;

use arrow::array::ArrayRef;
use arrow::compute::SortOptions;
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::{AggregateUDF, ColumnarValue};

use super::collected::sort_options;
use super::ordered_set::OrderedSet;
use super::string_agg::{DISTINCT, StringAgg, join_groups};

/// Whether it is one of this crate's aggregates whose state is the rows of the group.
pub fn collects_rows(function: &AggregateUDF) -> bool {
    let inner = function.inner();
    inner.is::<OrderedSet>() || inner.is::<StringAgg>() || inner.is::<super::hypothetical::Hypothetical>()
}

/// For `string_agg(… ORDER BY …)` without DISTINCT, how each of its last arguments is sorted. `spec` is the first argument.
pub fn find_order(function: &AggregateUDF, spec: &str) -> Option<Vec<SortOptions>> {
    let is_ordered = function.inner().downcast_ref::<StringAgg>()?.ordered;
    (is_ordered && !spec.starts_with(DISTINCT)).then(|| sort_options(spec))
}

/// The result for each group, or `None` if the call needs an accumulator. It must not have DISTINCT. `is_sorted` says that the
/// rows of each group are in the order that [`find_order`] has returned.
///
/// # Errors
/// 54000 for a text that is too long.
pub fn evaluate_groups(
    function: &AggregateUDF,
    args: &[ColumnarValue],
    groups: &[Range<usize>],
    is_sorted: bool,
) -> Result<Option<ArrayRef>> {
    let rows = groups.last().map_or(0, |group| group.end);
    if let Some(call) = function.inner().downcast_ref::<StringAgg>() {
        let (values, delimiters) = (&args[usize::from(call.ordered)], &args[usize::from(call.ordered) + 1]);
        return match is_sorted || !call.ordered {
            true => join_groups(&values.to_array(rows)?, &delimiters.to_array(rows)?, groups),
            false => Ok(None),
        };
    }
    let Some(call) = function.inner().downcast_ref::<OrderedSet>() else { return Ok(None) };
    match args {
        [values] => call.select_percentiles(&values.to_array(rows)?, groups, 0.5, false),
        [ColumnarValue::Scalar(spec), ColumnarValue::Scalar(ScalarValue::Float64(Some(fraction))), values] => {
            let order = sort_options(spec.try_as_str().flatten().unwrap_or_default());
            let descending = order.first().is_some_and(|options| options.descending);
            call.select_percentiles(&values.to_array(rows)?, groups, *fraction, descending)
        }
        _ => Ok(None),
    }
}
