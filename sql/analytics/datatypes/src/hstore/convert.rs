//! Conversions between `hstore` and texts, arrays, rows and JSON.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, StringViewArray, StructArray};
use arrow::buffer::OffsetBuffer;
use arrow::datatypes::{Field, Fields};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::{Registry, SetFunctions};
use sightline_passes::overload::{Call, CastContext, Overload};
use sightline_types::codec::json;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType::Hstore;
use sightline_types::extension::hstore::{format_json, read_pairs, write_pairs};
use sightline_types::json::value::write_text;
use sightline_types::sql_type::SqlType::{self, Json, Jsonb, Text};

use super::codec::parse_hstore;
use super::{HSTORE, build_array_type, refuse_null_key};

/// The columns of `each`.
const PAIR_COLUMNS: [&str; 2] = ["key", "value"];

pub(super) fn register(registry: &mut Registry) {
    let texts = || build_array_type(Text);
    let matrix = || build_array_type(texts());
    for constructor in [
        Overload::function("hstore", [Text, Text], HSTORE, build_from_pair),
        Overload::function("hstore", [texts(), texts()], HSTORE, build_from_arrays),
        Overload::function("hstore", [texts()], HSTORE, build_from_array),
    ] {
        registry.add(constructor.describe("An `hstore` of keys and values. It also takes a row."));
    }
    let (strict, loose) = ("A JSON object of strings.", "A JSON object in which numbers, `t` and `f` are not strings.");
    let rows = build_array_type(SqlType::record(&build_pair_fields()));
    let convert = |name, result, body: super::Body| Overload::function(name, [HSTORE], result, body);
    for overload in [
        Overload::function("hstore", [matrix()], HSTORE, build_from_array),
        Overload::function("hstore", [Text], HSTORE, parse_texts),
        Overload::function("tconvert", [Text, Text], HSTORE, build_from_pair),
        Overload::cast(texts(), HSTORE, CastContext::Explicit, build_from_array),
        Overload::cast(matrix(), HSTORE, CastContext::Explicit, build_from_array),
        Overload::cast(HSTORE, Json, CastContext::Explicit, convert_to_json),
        Overload::cast(HSTORE, Jsonb, CastContext::Explicit, convert_to_json),
        convert("akeys", texts(), list_keys).describe("The keys, as an array."),
        convert("avals", texts(), list_values).describe("The values, as an array."),
        convert("skeys", texts(), list_keys).describe("A row for each key."),
        convert("svals", texts(), list_values).describe("A row for each value."),
        convert("each", rows, list_pairs).describe("A row with `key` and `value` for each pair."),
        convert("hstore_to_array", texts(), list_strings).describe("Keys and values in turn, as by the prefix `%%`."),
        convert("hstore_to_matrix", matrix(), build_matrix).describe("An array of pairs, as by the prefix `%#`."),
        convert("hstore_to_json", Json, convert_to_json).describe(strict),
        convert("hstore_to_jsonb", Jsonb, convert_to_json).describe(strict),
        convert("hstore_to_json_loose", Json, |call| convert_loosely(call, false)).describe(loose),
        convert("hstore_to_jsonb_loose", Jsonb, |call| convert_loosely(call, true)).describe(loose),
    ] {
        registry.add(overload);
    }
    registry.add(SetFunctions {
        columns: |name| (name == "each").then(|| PAIR_COLUMNS.map(|column| (column, Some(Text))).into()),
        relation: |_| None,
    });
    registry.add(FeatureFunction::external("populate_record").document(
        "populate_record(row, hstore)",
        "Replaces the fields of a row by the values of an `hstore`, as the operator `#=` does.",
        "SELECT populate_record(ROW(1, 2), 'f2=>5'::hstore)",
    ));
}

fn refuse_shape(message: &str) -> Error {
    Error::new(SqlState::new("2202E"), message)
}

fn parse_texts(call: &Call) -> Result<ArrayRef> {
    call.map_values(Hstore, |row, out| parse_hstore(call.text(0, row), out).map(|()| true))
}

fn write_zipped<'a>(
    keys: impl Iterator<Item = Option<&'a str>>,
    mut values: impl Iterator<Item = Option<&'a str>>,
    out: &mut Vec<u8>,
) -> Result<bool> {
    let pairs = keys.map(|key| Some((key?, values.next().flatten()))).collect::<Option<Vec<_>>>();
    write_pairs(pairs.ok_or_else(refuse_null_key)?, out);
    Ok(true)
}

fn build_from_pair(call: &Call) -> Result<ArrayRef> {
    call.keep_first().map_values(Hstore, |row, out| {
        write_pairs([(call.text(0, row), (!call.is_null(1, row)).then(|| call.text(1, row)))], out);
        Ok(true)
    })
}

fn build_from_arrays(call: &Call) -> Result<ArrayRef> {
    call.keep_first().map_values(Hstore, |row, out| {
        let (keys, values) = (call.list(0, row), (!call.is_null(1, row)).then(|| call.list(1, row)));
        if values.as_ref().is_some_and(|values| values.len() != keys.len()) {
            return Err(refuse_shape("arrays must have same bounds"));
        }
        write_zipped(keys.as_string_view().iter(), values.iter().flat_map(|values| values.as_string_view()), out)
    })
}

fn build_from_array(call: &Call) -> Result<ArrayRef> {
    call.map_values(Hstore, |row, out| {
        let mut strings = call.list(0, row);
        if let Some(pairs) = strings.as_list_opt::<i32>() {
            if pairs.offsets().lengths().any(|length| length != 2) {
                return Err(refuse_shape("array must have two columns"));
            }
            strings = pairs.values().slice(pairs.offsets()[0] as usize, 2 * pairs.len());
        }
        if !strings.len().is_multiple_of(2) {
            return Err(refuse_shape("array must have even number of elements"));
        }
        let strings = strings.as_string_view();
        write_zipped(strings.iter().step_by(2), strings.iter().skip(1).step_by(2), out)
    })
}

fn list_keys(call: &Call) -> Result<ArrayRef> {
    call.map_text_arrays(|row| Ok(read_pairs(call.bytes(0, row)).map(|(key, _)| Some(key)).collect()))
}

fn list_values(call: &Call) -> Result<ArrayRef> {
    call.map_text_arrays(|row| Ok(read_pairs(call.bytes(0, row)).map(|(_, value)| value).collect()))
}

fn list_strings(call: &Call) -> Result<ArrayRef> {
    call.map_text_arrays(|row| Ok(read_pairs(call.bytes(0, row)).flat_map(|(key, value)| [Some(key), value]).collect()))
}

fn build_pair_fields() -> Fields {
    PAIR_COLUMNS.iter().map(|name| Text.field(name, true)).collect()
}

fn list_pairs(call: &Call) -> Result<ArrayRef> {
    let (keys, values) = (list_keys(call)?, list_values(call)?);
    let columns = [&keys, &values].map(|lists| lists.as_list::<i32>().values().clone());
    replace_elements(keys.as_list(), Arc::new(StructArray::try_new(build_pair_fields(), columns.into(), None)?))
}

fn build_matrix(call: &Call) -> Result<ArrayRef> {
    let (field, _, strings, _) = list_strings(call)?.as_list::<i32>().clone().into_parts();
    let offsets = OffsetBuffer::from_lengths(std::iter::repeat_n(2, strings.len() / 2));
    replace_elements(list_keys(call)?.as_list(), Arc::new(ListArray::try_new(field, offsets, strings, None)?))
}

fn replace_elements(lists: &ListArray, elements: ArrayRef) -> Result<ArrayRef> {
    let field = Arc::new(Field::new_list_field(elements.data_type().clone(), true));
    Ok(Arc::new(ListArray::try_new(field, lists.offsets().clone(), elements, lists.nulls().cloned())?))
}

fn convert_to_json(call: &Call) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| Ok(Some(format_json(call.bytes(0, row), write_text))))
}

fn convert_loosely(call: &Call, is_jsonb: bool) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| {
        let object = format_json(call.bytes(0, row), write_loose_value);
        Ok(Some(if is_jsonb { json::normalize(&object)? } else { object }))
    })
}

fn write_loose_value(out: &mut String, value: &str) {
    match value {
        "t" => out.push_str("true"),
        "f" => out.push_str("false"),
        _ if value.bytes().all(|byte| b"0123456789+-.eE".contains(&byte)) && json::check(value).is_ok() => {
            out.push_str(value)
        }
        _ => write_text(out, value),
    }
}
