//! What is inside a value: `->`, `->>`, `#>`, `#>>`, `?` and the functions that they stand for, lengths and types
//! (<https://www.postgresql.org/docs/15/functions-json.html#FUNCTIONS-JSON-PROCESSING>).

use std::cmp::Ordering;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, GenericListArray, StringViewArray};
use arrow::datatypes::Int32Type;
use datafusion_common::Result;
use sightline_types::json::lexer;
use sightline_types::json::value::Value;
use sightline_types::json::walk::{self, Keys};

use super::contains::{Pattern, has_key, test_all, test_any};
use super::scan::{self, Kind};
use crate::error::refuse;
use crate::last_parsed::LastParsed;
use crate::udf::Call;

/// The texts of a row of `text[]`.
pub(super) struct Texts<'a> {
    list: &'a GenericListArray<i32>,
    values: &'a StringViewArray,
}

impl<'a> Texts<'a> {
    pub(super) fn of(call: &'a Call, n: usize) -> Texts<'a> {
        let list = call.args[n].as_list::<i32>();
        Texts { list, values: list.values().as_string_view() }
    }

    pub(super) fn row(&self, row: usize) -> impl Iterator<Item = Option<&'a str>> + use<'a> {
        let values = self.values;
        let offsets = self.list.value_offsets();
        let range = offsets[row] as usize..offsets[row + 1] as usize;
        range.map(move |i| values.is_valid(i).then(|| values.value(i)))
    }
}

/// A part of a row's JSON text, as it is written.
type Found<'a> = lexer::Result<Option<&'a str>>;

fn map_json<'a>(call: &'a Call, find: impl Fn(usize, &'a str) -> Found<'a>) -> Result<ArrayRef> {
    let texts = call.text(0);
    call.map_str(|row| Ok(find(row, texts.value(row)).map_err(|e| *e)?))
}

/// As [`map_json`], with strings out of their quotes.
fn map_bare<'a>(call: &'a Call, find: impl Fn(usize, &'a str) -> Found<'a>) -> Result<ArrayRef> {
    let texts = call.text(0);
    call.map_str(|row| {
        Ok(find(row, texts.value(row)).and_then(|found| found.map_or(Ok(None), scan::bare)).map_err(|e| *e)?)
    })
}

fn by_key<'a>(call: &'a Call, keys: Keys) -> impl Fn(usize, &'a str) -> Found<'a> {
    let names = call.text(1);
    move |row, text| walk::find_member(text, names.value(row), keys)
}

fn by_position<'a>(call: &'a Call) -> impl Fn(usize, &'a str) -> Found<'a> {
    let positions = call.primitive::<Int32Type>(1);
    move |row, text| Ok(walk::find_item(text, positions.value(row).into()))
}

fn by_jsonb_position<'a>(call: &'a Call) -> impl Fn(usize, &'a str) -> Found<'a> {
    let positions = call.primitive::<Int32Type>(1);
    move |row, text| Ok(walk::find_jsonb_item(text.trim_ascii(), positions.value(row)))
}

/// By a path that is given as an array.
fn by_path<'a>(call: &'a Call, keys: Keys) -> impl Fn(usize, &'a str) -> Found<'a> {
    let steps = Texts::of(call, 1);
    move |row, text| walk::follow_path(text, steps.row(row), keys)
}

/// By a path that is given as single arguments.
fn by_steps<'a>(call: &'a Call, keys: Keys) -> impl Fn(usize, &'a str) -> Found<'a> {
    let steps = (1..call.args.len()).map(|n| call.text(n)).collect::<Vec<_>>();
    move |row, text| walk::follow_path(text, steps.iter().map(|step| Some(step.value(row))), keys)
}

pub(super) fn field(call: &Call, keys: Keys) -> Result<ArrayRef> {
    map_json(call, by_key(call, keys))
}

pub(super) fn field_text(call: &Call, keys: Keys) -> Result<ArrayRef> {
    map_bare(call, by_key(call, keys))
}

pub(super) fn element(call: &Call) -> Result<ArrayRef> {
    map_json(call, by_position(call))
}

pub(super) fn element_text(call: &Call) -> Result<ArrayRef> {
    map_bare(call, by_position(call))
}

pub(super) fn element_b(call: &Call) -> Result<ArrayRef> {
    map_json(call, by_jsonb_position(call))
}

pub(super) fn element_b_text(call: &Call) -> Result<ArrayRef> {
    map_bare(call, by_jsonb_position(call))
}

pub(super) fn path(call: &Call, keys: Keys) -> Result<ArrayRef> {
    map_json(call, by_path(call, keys))
}

pub(super) fn path_text(call: &Call, keys: Keys) -> Result<ArrayRef> {
    map_bare(call, by_path(call, keys))
}

pub(super) fn extract(call: &Call, keys: Keys) -> Result<ArrayRef> {
    map_json(call, by_steps(call, keys))
}

pub(super) fn extract_text(call: &Call, keys: Keys) -> Result<ArrayRef> {
    map_bare(call, by_steps(call, keys))
}

pub(super) fn array_length(call: &Call) -> Result<ArrayRef> {
    let texts = call.text(0);
    let lengths = call.map::<Int32Type>(|row| match walk::list_items(texts.value(row)) {
        Some(items) => Ok(Some(items.count() as i32)),
        None if scan::kind(texts.value(row)).map_err(|e| *e)? == Kind::Object => {
            refuse("22023", "cannot get array length of a non-array")
        }
        None => refuse("22023", "cannot get array length of a scalar"),
    })?;
    Ok(Arc::new(lengths))
}

pub(super) fn type_of(call: &Call) -> Result<ArrayRef> {
    map_json(call, |_, text| Ok(Some(scan::kind(text)?.name())))
}

/// Whether the argument `outer` contains the argument `inner`.
fn test_containment(call: &Call, outer: usize, inner: usize) -> Result<ArrayRef> {
    let (documents, texts) = (call.text(outer), call.text(inner));
    let patterns = LastParsed::new(|text| Ok(Pattern::parse(text).map_err(|e| *e)?));
    call.map_bool(|row| Ok(patterns.get(texts.value(row))?.is_in(documents.value(row)).map_err(|e| *e)?))
}

pub(super) fn contains(call: &Call) -> Result<ArrayRef> {
    test_containment(call, 0, 1)
}

pub(super) fn contained(call: &Call) -> Result<ArrayRef> {
    test_containment(call, 1, 0)
}

/// The order of the two `jsonb` values of a row.
fn compare_rows(call: &Call) -> impl Fn(usize) -> Result<Ordering> {
    let [left, right] = [0, 1].map(|n| {
        let (texts, values) = (call.text(n), LastParsed::new(|text| Ok(Value::parse(text).map_err(|e| *e)?)));
        move |row: usize| values.get(texts.value(row))
    });
    move |row| Ok(left(row)?.compare(right(row)?.as_ref()))
}

fn test_order(call: &Call, test: fn(Ordering) -> bool) -> Result<ArrayRef> {
    let compare = compare_rows(call);
    call.map_bool(|row| compare(row).map(test))
}

pub(super) fn eq(call: &Call) -> Result<ArrayRef> {
    test_order(call, Ordering::is_eq)
}

pub(super) fn ne(call: &Call) -> Result<ArrayRef> {
    test_order(call, Ordering::is_ne)
}

pub(super) fn lt(call: &Call) -> Result<ArrayRef> {
    test_order(call, Ordering::is_lt)
}

pub(super) fn le(call: &Call) -> Result<ArrayRef> {
    test_order(call, Ordering::is_le)
}

pub(super) fn gt(call: &Call) -> Result<ArrayRef> {
    test_order(call, Ordering::is_gt)
}

pub(super) fn ge(call: &Call) -> Result<ArrayRef> {
    test_order(call, Ordering::is_ge)
}

pub(super) fn cmp(call: &Call) -> Result<ArrayRef> {
    let compare = compare_rows(call);
    Ok(Arc::new(call.map::<Int32Type>(|row| Ok(Some(compare(row)? as i32)))?))
}

/// Text that sorts as the values do: bytes in hexadecimal, since windows know no order of bytes.
pub(super) fn sort_key(call: &Call) -> Result<ArrayRef> {
    let texts = call.text(0);
    call.map_text(|row| {
        let mut key = Vec::new();
        Value::parse(texts.value(row)).map_err(|e| *e)?.write_key(&mut key);
        let digit = |n: u8| char::from(if n < 10 { b'0' + n } else { b'a' + n - 10 });
        Ok(Some(key.iter().flat_map(|b| [digit(b >> 4), digit(b & 15)]).collect()))
    })
}

fn test_keys(call: &Call, test: impl Fn(usize, &str) -> lexer::Result<bool>) -> Result<ArrayRef> {
    let texts = call.text(0);
    call.map_bool(|row| Ok(test(row, texts.value(row)).map_err(|e| *e)?))
}

pub(super) fn exists_one(call: &Call) -> Result<ArrayRef> {
    let keys = call.text(1);
    test_keys(call, |row, text| has_key(text, keys.value(row)))
}

pub(super) fn exists_any(call: &Call) -> Result<ArrayRef> {
    let keys = Texts::of(call, 1);
    test_keys(call, |row, text| test_any(keys.row(row).flatten(), |key| has_key(text, key)))
}

pub(super) fn exists_all(call: &Call) -> Result<ArrayRef> {
    let keys = Texts::of(call, 1);
    test_keys(call, |row, text| test_all(keys.row(row).flatten(), |key| has_key(text, key)))
}
