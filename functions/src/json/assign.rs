//! What `SET j['a'][0] = …` makes of a `jsonb`: unlike `jsonb_set` it makes all that is missing on the way
//! (<https://www.postgresql.org/docs/15/datatype-json.html#JSONB-SUBSCRIPTING>).

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringViewBuilder};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion_common::Result;
use sightline_types::function_error::FunctionError;
use sightline_types::json::value::{Value, key_order};
use sightline_types::json::walk;

use super::change::{from_start, parsed, place};
use crate::error::refuse;
use crate::udf::check_batch;

/// The values with `new` at the end of a path of subscripts.
///
/// # Errors
/// 22004 for a NULL subscript, 22023 and 22P02 for a path that does not fit the value.
pub fn with_member(old: &ArrayRef, path: &[ArrayRef], new: &ArrayRef) -> Result<ArrayRef> {
    let texts = |array: &ArrayRef| -> Result<_> { Ok(cast(array, &DataType::Utf8View)?.as_string_view().clone()) };
    let empty = if path.first().is_some_and(|first| first.data_type().is_integer()) { "[]" } else { "{}" };
    let (old, path, new) = (texts(old)?, path.iter().map(texts).collect::<Result<Vec<_>>>()?, texts(new)?);
    if path.iter().any(|steps| steps.null_count() > 0) {
        return refuse("22004", "jsonb subscript in assignment must not be null");
    }
    let (mut made, mut bytes, mut gaps) = (StringViewBuilder::with_capacity(old.len()), 0, 0);
    for (row, (old, new)) in old.iter().zip(&new).enumerate() {
        let mut whole = parsed(old.unwrap_or(empty))?;
        let (mut part, mut missing) = (&mut whole, false);
        for (level, mut step) in path.iter().map(|steps| steps.value(row)).enumerate() {
            if missing {
                let place = walk::parse_position(step);
                *part = if place.is_some() { Value::List(vec![]) } else { Value::Object(vec![]) };
                // A new array has no end to count from.
                step = if place.is_some_and(i64::is_negative) { "0" } else { step };
            }
            (part, missing) = enter(part, step, level, &mut gaps)?;
        }
        *part = parsed(new.unwrap_or("null"))?;
        let text = whole.shown();
        (bytes, gaps) = (bytes + text.len(), 0);
        check_batch(bytes)?;
        made.append_value(text);
    }
    Ok(Arc::new(made.finish()))
}

/// The member or item that a step names, and whether it had to be made. `gaps` counts the items that were.
fn enter<'a>(value: &'a mut Value, step: &str, level: usize, gaps: &mut usize) -> Result<(&'a mut Value, bool)> {
    match value {
        Value::Object(members) => Ok(match members.binary_search_by(|(key, _)| key_order(key, step)) {
            Ok(at) => (&mut members[at].1, false),
            Err(at) => {
                members.insert(at, (step.to_string(), Value::Null));
                (&mut members[at].1, true)
            }
        }),
        Value::List(items) => {
            let place = place(step, level).map_err(|e| *e)?;
            let Ok(at) = usize::try_from(from_start(place, items.len())) else {
                return refuse("22023", format!("path element at position {} is out of range: {place}", level + 1));
            };
            let missing = at >= items.len();
            if missing {
                *gaps += at - items.len();
                check_batch(*gaps * size_of::<Value>())?;
                items.resize(at + 1, Value::Null);
            }
            Ok((&mut items[at], missing))
        }
        _ => Err(FunctionError::new("22023", "cannot replace existing key")
            .detail("The path assumes key is a composite object, but it is a scalar value.")
            .into()),
    }
}
