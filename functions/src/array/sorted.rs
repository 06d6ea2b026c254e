//! `array_sorted(list, descending, nulls first)`: what an aggregate with DISTINCT gathered, in order. PostgreSQL sorts to
//! find what is there twice, so such an aggregate is in order even where nobody asks for one
//! (<https://www.postgresql.org/docs/15/sql-expressions.html#SYNTAX-AGGREGATES>). The planner writes the call. Of values
//! that are equal but look different, such as `1.5` and `1.50`, which DISTINCT by bytes has left, the first stays.

use std::cmp::Ordering;

use arrow::array::{Array, ArrayRef, AsArray, BinaryArray, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::DataType;
use arrow::row::{RowConverter, SortField};
use datafusion_common::{Result, internal_err};

use super::elements::{Elements, offset};
use super::polymorphic::{ArrayFunction, item};
use crate::comparable::{is_plain, ordered_bytes};
use crate::interrupt::check_row;
use crate::udf::Call;

pub(super) const FUNCTION: ArrayFunction = ArrayFunction {
    name: "array_sorted",
    syntax: "array_sorted(anyarray, descending boolean, nulls_first boolean)",
    description: "The elements of the array in order, each once.",
    coerce: |given| match given {
        [list, DataType::Boolean, DataType::Boolean] if item(list).is_some() => Ok(Some(given.to_vec())),
        _ => Ok(None),
    },
    returns: |types| types[0].clone(),
    call: sorted,
};

fn sorted(call: &Call) -> Result<ArrayRef> {
    let DataType::List(field) = call.args[0].data_type() else { return internal_err!("array_sorted() of no list") };
    let lists = call.args[0].as_list::<i32>();
    if call.rows == 0 {
        return Ok(call.args[0].clone());
    }
    let (descending, nulls_first) = (call.args[1].as_boolean().value(0), call.args[2].as_boolean().value(0));
    let keys = ordered_bytes(lists.values(), field)?;
    let elements = Elements::new(&call.args[0])?;
    // They came in any order, so it is the one that is less by its bytes.
    let looks = match is_plain(field) {
        true => None,
        false => {
            let sort = SortField::new(lists.values().data_type().clone());
            Some(RowConverter::new(vec![sort])?.convert_columns(&[lists.values().clone()])?)
        }
    };
    let (mut offsets, mut places) = (vec![0], Vec::with_capacity(keys.len()));
    for row in 0..call.rows {
        check_row(row)?;
        let mut own = elements.items(0, row).collect::<Vec<_>>();
        own.sort_by(|a, b| {
            compare(&keys, *a, *b, descending, nulls_first).then_with(|| match &looks {
                Some(looks) => looks.row(*a).cmp(&looks.row(*b)),
                None => Ordering::Equal,
            })
        });
        own.dedup_by(|b, a| compare(&keys, *a, *b, descending, nulls_first).is_eq());
        places.extend(own.into_iter().filter_map(|at| u32::try_from(at).ok()));
        offsets.push(offset(places.len()));
    }
    let values = take(lists.values(), &UInt32Array::from(places), None)?;
    elements.wrapped(vec![offsets], values, call.args[0].logical_nulls())
}

fn compare(keys: &BinaryArray, a: usize, b: usize, descending: bool, nulls_first: bool) -> Ordering {
    match (keys.is_null(a), keys.is_null(b)) {
        (true, true) => Ordering::Equal,
        (false, false) if descending => keys.value(b).cmp(keys.value(a)),
        (false, false) => keys.value(a).cmp(keys.value(b)),
        (null, _) if null == nulls_first => Ordering::Less,
        _ => Ordering::Greater,
    }
}
