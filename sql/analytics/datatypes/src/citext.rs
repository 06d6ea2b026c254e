//! `citext`: text that is compared without regard to case. It is stored as written, in UTF-8.

use std::ops::Range;

use arrow::array::{ArrayRef, Int32Array, StringViewArray};
use arrow::datatypes::Int32Type;
use datafusion::logical_expr::ColumnarValue;
use datafusion::scalar::ScalarValue;
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, CastContext, Overload};
use sightline_types::codec::scalar::text_of;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::{Codec, ExtensionType, fold_case};
use sightline_types::sql_type::SqlType::{self, Boolean, Integer, Text};

use crate::delegate::{call_builtin, pass_argument};

const CITEXT: SqlType = ExtensionType::Citext.sql();

pub(crate) fn register(registry: &mut Registry) {
    registry.add(Codec {
        ty: ExtensionType::Citext,
        parse: |text, _, out| {
            out.extend_from_slice(text.as_bytes());
            Ok(())
        },
        format: |value, _, out| out.extend_from_slice(value),
        receive: |bytes, out| text_of(bytes).map(|text| out.extend_from_slice(text.as_bytes())),
        send: |value, out| out.extend_from_slice(value),
        key: Some(fold_case),
        modifier: None,
    });
    registry.add(Overload::cast(CITEXT, Text, CastContext::Implicit, convert_to_text));
    registry.add(Overload::cast(Text, CITEXT, CastContext::Assignment, |call| {
        call.map_values(ExtensionType::Citext, |row, out| {
            out.extend_from_slice(call.text(0, row).as_bytes());
            Ok(true)
        })
    }));

    let texts = SqlType::Array(Box::new(Text));
    let matchers = [
        ("regexp_like", 2, Boolean),
        ("regexp_match", 2, texts.clone()),
        ("regexp_replace", 3, Text),
        ("regexp_split_to_array", 2, texts),
    ];
    for (name, flags_at, result) in matchers {
        for count in [flags_at, flags_at + 1] {
            let arguments = Vec::from_iter((0..count).map(|n| if n == 0 { CITEXT } else { Text }));
            let ty = result.clone();
            let body = move |call: &Call| match_ignoring_case(call, name, flags_at, &ty);
            let function = Overload::function(name, arguments, result.clone(), body);
            registry.add(function.describe("As for text, but ignores case unless the flags contain `c`."));
        }
    }
    for function in [
        Overload::function("strpos", [CITEXT, Text], Integer, find_position),
        Overload::function("replace", [CITEXT, Text, Text], Text, replace_matches),
        Overload::function("split_part", [CITEXT, Text, Integer], Text, select_part),
    ] {
        registry.add(function.describe("As for text, but ignores case."));
    }
}

fn convert_to_text(call: &Call) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| text_of(call.bytes(0, row)).map(Some))
}

/// Calls the function for text with the flag `i` before the others.
fn match_ignoring_case(call: &Call, name: &str, flags_at: usize, result: &SqlType) -> Result<ArrayRef> {
    let mut arguments = vec![ColumnarValue::Array(convert_to_text(call)?)];
    for n in 1..flags_at {
        arguments.push(pass_argument(call, n)?);
    }
    arguments.push(match call.count() > flags_at {
        true => ColumnarValue::Array(
            call.map::<StringViewArray, _>(|row| Ok(Some(format!("i{}", call.text(flags_at, row)))))?,
        ),
        false => ColumnarValue::Scalar(ScalarValue::Utf8View(Some("i".to_string()))),
    });
    call_builtin(name, arguments, call.rows, result)
}

fn fold_text(text: &str) -> String {
    let mut folded = Vec::with_capacity(text.len());
    fold_case(text.as_bytes(), &mut folded);
    String::from_utf8(folded).unwrap_or_default()
}

/// The byte ranges of the text that match a needle, without overlaps. Folding keeps the number of characters, not of bytes.
fn find_matches(text: &str, needle: &str) -> Vec<Range<usize>> {
    let (folded, needle) = (fold_text(text), fold_text(needle));
    let offsets = |text: &str| Vec::from_iter(text.char_indices().map(|(at, _)| at).chain([text.len()]));
    let (original_offsets, folded_offsets) = (offsets(text), offsets(&folded));
    let restore = |at: usize| original_offsets[folded_offsets.partition_point(|offset| *offset < at)];
    folded.match_indices(&needle).map(|(at, _)| restore(at)..restore(at + needle.len())).collect()
}

/// An empty separator splits nothing.
fn split_text<'a>(text: &'a str, separator: &str) -> Vec<&'a str> {
    let (mut parts, mut start) = (Vec::new(), 0);
    for found in find_matches(text, separator).into_iter().filter(|found| !found.is_empty()) {
        parts.push(&text[start..found.start]);
        start = found.end;
    }
    parts.push(&text[start..]);
    parts
}

fn find_position(call: &Call) -> Result<ArrayRef> {
    call.map::<Int32Array, _>(|row| {
        let text = fold_text(text_of(call.bytes(0, row))?);
        let position = text.find(&fold_text(call.text(1, row))).map_or(0, |at| text[..at].chars().count() + 1);
        Ok(i32::try_from(position).ok())
    })
}

fn replace_matches(call: &Call) -> Result<ArrayRef> {
    let mut bytes = 0;
    call.map::<StringViewArray, _>(|row| {
        let (text, replacement) = (text_of(call.bytes(0, row))?, call.text(2, row));
        let parts = split_text(text, call.text(1, row));
        bytes += text.len() + (parts.len() - 1) * replacement.len();
        sightline_functions::check_batch(bytes).map_err(from_datafusion)?;
        Ok(Some(parts.join(replacement)))
    })
}

fn select_part(call: &Call) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| {
        let parts = split_text(text_of(call.bytes(0, row))?, call.text(1, row));
        let position = call.value::<Int32Type>(2, row);
        let distance = position.unsigned_abs() as usize;
        let index = match position {
            0 => return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "field position must not be zero")),
            1.. => Some(distance - 1),
            _ => parts.len().checked_sub(distance),
        };
        Ok(Some(index.and_then(|index| parts.get(index).copied()).unwrap_or_default()))
    })
}
