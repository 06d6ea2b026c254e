//! Arrays from single values.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use datafusion_common::{Result, ScalarValue};

/// As `ScalarValue::iter_to_array`, which is compiled for every Arrow type again for each kind of iterator, in each crate.
///
/// # Errors
/// If there are no values, or they differ in type.
#[expect(clippy::disallowed_methods, reason = "the one instance")]
#[inline(never)]
pub fn collect_scalars(mut values: Vec<ScalarValue>) -> Result<ArrayRef> {
    // A list that was taken from an array has lost the metadata of its items, which a NULL of the same type has.
    if let [ScalarValue::List(first), rest @ ..] = values.as_mut_slice() {
        for value in rest {
            if let ScalarValue::List(list) = value
                && list.data_type() != first.data_type()
                && list.value_type().equals_datatype(&first.value_type())
            {
                *list = Arc::new(arrow::compute::cast(list.as_ref(), first.data_type())?.as_list().clone());
            }
        }
    }
    ScalarValue::iter_to_array(values)
}
