//! Assignment to a part of a column: an element or a slice of an array, a field of a row, a member of a `jsonb`
//! (<https://www.postgresql.org/docs/15/arrays.html#ARRAYS-MODIFYING>,
//! <https://www.postgresql.org/docs/15/datatype-json.html#JSONB-SUBSCRIPTING>).
//!
//! The column gets a call of its old value, the new part and the subscripts. The function's name says the way and the type.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, StructArray};
use arrow::compute::cast;
use datafusion::logical_expr::ScalarUDF;
use sightline_context::subscript_target::WITH_PART;
use sightline_functions::array::assign::{with_element, with_slice};
use sightline_functions::error::to_datafusion;
use sightline_functions::json::with_member;
use sightline_functions::numeric::cast_array;
use sightline_passes::inline_udf::{Body, Kernel};
use sightline_passes::overload::hstore::assign_key;
use sightline_types::codec::array::check_nesting;
use sightline_types::sql_type::SqlType;

use super::composites::within;
use crate::assignment_cast::fit;

/// The function of this name, if it is one of these.
pub(crate) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    let (way, ty) = name.strip_prefix(WITH_PART)?.split_once(' ')?;
    let (way, ty) = (way.to_string(), SqlType::parse(ty)?);
    let (field, count) = (ty.field_ref(""), 2 + way.matches(char::is_alphabetic).count());
    let body: Body = Arc::new(move |arrays| {
        let way = way.split('.').collect::<Vec<_>>();
        replaced(&cast(&arrays[0], &ty.arrow())?, &ty, &way, &arrays[2..], &arrays[1])
    });
    Some(Arc::new(Kernel::function(name, field, count, body)))
}

pub(crate) type Computed = datafusion::common::Result<ArrayRef>;

fn replaced(old: &ArrayRef, ty: &SqlType, way: &[&str], subscripts: &[ArrayRef], new: &ArrayRef) -> Computed {
    let Some((step, way)) = way.split_first() else { return fitted(new, ty) };
    match (ty.base(), *step) {
        (SqlType::Jsonb, "k") => with_member(old, subscripts, new),
        (SqlType::Extension(..), "k") => assign_key(old, &subscripts[0], new),
        (SqlType::Array(item), "i") => {
            with_element(old.as_list(), &subscripts[0], &|old| replaced(old, item, way, &subscripts[1..], new))
        }
        (SqlType::Array(_), _) => {
            let lower = subscripts.first().filter(|_| step.starts_with('l'));
            let upper = subscripts.last().filter(|_| step.ends_with('u'));
            with_slice(old.as_list(), lower, upper, fitted(new, ty)?.as_list())
        }
        (SqlType::Composite(of), _) => {
            let rows = old.as_struct();
            let columns = rows.columns().iter().enumerate().map(|(n, column)| {
                let old = within(rows, column)?;
                if step.parse() == Ok(n) { replaced(&old, &of.fields[n].1, way, subscripts, new) } else { Ok(old) }
            });
            let columns = columns.collect::<datafusion::common::Result<_>>()?;
            Ok(Arc::new(StructArray::try_new(rows.fields().clone(), columns, None)?))
        }
        _ => datafusion::common::exec_err!("{ty} has no part {step}"),
    }
}

/// Values of [`uncut`](sightline_context::subscript_target::uncut) as those of the type.
pub(crate) fn fitted(new: &ArrayRef, ty: &SqlType) -> Computed {
    check_nesting(new.data_type(), &ty.arrow()).map_err(to_datafusion)?;
    match (ty.base(), new.as_list_opt::<i32>()) {
        (ty @ (SqlType::Varchar(Some(n)) | SqlType::Char(Some(n))), _) => {
            fit(ty.clone(), *n, matches!(ty, SqlType::Char(_)))(std::slice::from_ref(new))
        }
        (SqlType::Array(item), Some(lists)) => {
            let (field, values) = (Arc::new(item.field("item", true)), fitted(lists.values(), item)?);
            Ok(Arc::new(ListArray::try_new(field, lists.offsets().clone(), values, lists.nulls().cloned())?))
        }
        _ => cast_array(new, &ty.arrow()),
    }
}
