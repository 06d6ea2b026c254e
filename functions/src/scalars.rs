//! Arrays from single values.

use arrow::array::ArrayRef;
use datafusion_common::{Result, ScalarValue};

/// As `ScalarValue::iter_to_array`, which is compiled for every Arrow type again for each kind of iterator, in each crate.
///
/// # Errors
/// If there are no values, or they differ in type.
#[expect(clippy::disallowed_methods, reason = "the one instance")]
#[inline(never)]
pub fn collect_scalars(values: Vec<ScalarValue>) -> Result<ArrayRef> {
    ScalarValue::iter_to_array(values)
}
