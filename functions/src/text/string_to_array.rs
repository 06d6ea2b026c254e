//! `string_to_array(text, delimiter [, null])`: NULL as the delimiter gives single characters, an empty one the whole text.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, ListBuilder, StringViewBuilder};
use datafusion_common::Result;

use crate::interrupt::check_row;
use crate::udf::{Call, Form, Function, Type};

const FORMS: &[Form] = &[
    Form::new(&[Type::Text, Type::Text], Type::TextArray, split),
    Form::new(&[Type::Text, Type::Text, Type::Text], Type::TextArray, split),
];

pub(super) const FUNCTION: Function = Function::new(
    "string_to_array",
    "Splits a text at a delimiter into an array; parts that equal the third argument are NULL.",
    FORMS,
);
/// The planner unnests it.
pub(super) const TO_TABLE: Function = Function::new(
    "string_to_table",
    "Splits a text at a delimiter into rows; parts that equal the third argument are NULL.",
    FORMS,
);

fn split(call: &Call) -> Result<ArrayRef> {
    let (texts, delimiters) = (call.text(0), call.text(1));
    let mut lists = ListBuilder::new(StringViewBuilder::new());
    for row in 0..call.rows {
        check_row(row)?;
        if texts.is_null(row) {
            lists.append_null();
            continue;
        }
        let null = (call.args.len() > 2 && !call.args[2].is_null(row)).then(|| call.text(2).value(row));
        let delimiter = (!delimiters.is_null(row)).then(|| delimiters.value(row));
        for_each_part(texts.value(row), delimiter, |part| {
            lists.values().append_option((Some(part) != null).then_some(part));
        });
        lists.append(true);
    }
    Ok(Arc::new(lists.finish()))
}

fn for_each_part(text: &str, delimiter: Option<&str>, mut add: impl FnMut(&str)) {
    match delimiter {
        _ if text.is_empty() => {}
        None => text.split_inclusive(|_: char| true).for_each(add),
        Some("") => add(text),
        Some(delimiter) if delimiter.len() == 1 => text.split(char::from(delimiter.as_bytes()[0])).for_each(add),
        Some(delimiter) => text.split(delimiter).for_each(add),
    }
}
