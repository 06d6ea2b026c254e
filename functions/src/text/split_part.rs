//! `split_part(text, delimiter, n)`: the n-th part, from the end if `n` is negative.

use arrow::datatypes::Int32Type;
use memchr::memmem::Finder;

use super::substring_search::cache_finders;
use crate::error::refuse;
use crate::udf::{Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "split_part",
    "Splits a text at a delimiter and takes one part, counted from the end if negative.",
    &[Form::new(&[Type::Text, Type::Text, Type::Int4], Type::Text, |call| {
        let (texts, delimiters, numbers) = (call.text(0), call.text(1), call.primitive::<Int32Type>(2));
        let finders = cache_finders();
        call.map_str(|row| {
            let n = numbers.value(row);
            if n == 0 {
                return refuse("22023", "field position must not be zero");
            }
            Ok(Some(find_part(texts.value(row), &*finders.get(delimiters.value(row))?, n).unwrap_or("")))
        })
    })],
);

fn find_part<'a>(text: &'a str, delimiter: &Finder<'_>, n: i32) -> Option<&'a str> {
    let (skip, length) = (n.unsigned_abs() as usize - 1, delimiter.needle().len());
    if length == 0 {
        return (skip == 0).then_some(text);
    }
    // Delimiters that overlap are found from the left, from whichever end the fields are counted.
    let skip = if n > 0 { skip } else { delimiter.find_iter(text.as_bytes()).count().checked_sub(skip)? };
    let mut found = delimiter.find_iter(text.as_bytes());
    let start = if skip == 0 { 0 } else { found.nth(skip - 1)? + length };
    Some(&text[start..found.next().unwrap_or(text.len())])
}
