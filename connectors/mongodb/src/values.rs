//! Converts documents to text. JSON is plain: a type that JSON lacks becomes a string or a number, without a wrapper.

use std::fmt::Display;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bson::spec::BinarySubtype;
use bson::{RawBsonRef, RawDocument};
use sightline_connectors::database::RemoteColumn;
use sightline_types::civil::civil_from_days;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::encode_hex;
use sightline_types::sql_type::SqlType;

pub(crate) const ID: &str = "_id";
/// The name of the column that distinguishes keys with the same text, such as `1` and `"1"`.
pub(crate) const ID_TYPE: &str = "_id_type";
/// The name of the column that has the whole document.
pub(crate) const WHOLE_DOCUMENT: &str = "doc";
/// MongoDB's own limit.
const DEPTH_MAX: usize = 200;
const DAY_MS: i64 = 86_400_000;

/// An error is of class 22.
pub(crate) fn read_row(document: &RawDocument, columns: &[RemoteColumn]) -> Result<Vec<Option<String>>> {
    columns.iter().map(|column| read_column(document, column)).collect()
}

pub(crate) fn read_column(document: &RawDocument, column: &RemoteColumn) -> Result<Option<String>> {
    if column.name == ID_TYPE {
        return find_path(document, ID)?.map(|id| name_type(id, 0)).transpose();
    }
    let text = match find_path(document, &column.name)? {
        // It is a valid key, which a NULL is not.
        Some(RawBsonRef::Null) if column.name == ID && !column.is_nullable => "null".to_string(),
        None | Some(RawBsonRef::Null | RawBsonRef::Undefined) => return Ok(None),
        Some(value) => write_value(value, &column.ty)?,
    };
    Ok(Some(text))
}

/// Uses the names of MongoDB's `$type`. Those of a document's fields follow in parentheses.
fn name_type(value: RawBsonRef<'_>, depth: usize) -> Result<String> {
    if depth > DEPTH_MAX {
        return Err(report_bad_document("it is nested too deeply"));
    }
    let name = match value {
        RawBsonRef::Document(fields) => {
            let types = fields.iter().map(|field| name_type(field.map_err(report_bad_document)?.1, depth + 1));
            return Ok(format!("object({})", types.collect::<Result<Vec<_>>>()?.join(",")));
        }
        RawBsonRef::Binary(binary) => return Ok(format!("binData({})", u8::from(binary.subtype))),
        RawBsonRef::ObjectId(_) => "objectId",
        RawBsonRef::String(_) => "string",
        RawBsonRef::Int32(_) => "int",
        RawBsonRef::Int64(_) => "long",
        RawBsonRef::Double(_) => "double",
        RawBsonRef::Decimal128(_) => "decimal",
        RawBsonRef::Boolean(_) => "bool",
        RawBsonRef::DateTime(_) => "date",
        RawBsonRef::Timestamp(_) => "timestamp",
        RawBsonRef::Null => "null",
        other => return Ok((other.element_type() as u8).to_string()),
    };
    Ok(name.to_string())
}

pub(crate) fn describe_origin(document: &RawDocument) -> String {
    let id = document.get(ID).ok().flatten().and_then(|id| write_value(id, &SqlType::Text).ok());
    id.map_or_else(|| "a document".to_string(), |id| format!("_id {id}"))
}

/// A number selects an element of an array. A name finds nothing in one.
fn find_path<'a>(document: &'a RawDocument, path: &str) -> Result<Option<RawBsonRef<'a>>> {
    let mut value = Some(RawBsonRef::Document(document));
    if path == WHOLE_DOCUMENT {
        return Ok(value);
    }
    for step in path.split('.') {
        value = match (value, step.parse::<usize>()) {
            (Some(RawBsonRef::Document(document)), _) => document.get(step).map_err(report_bad_document)?,
            (Some(RawBsonRef::Array(array)), Ok(index)) => array.get(index).map_err(report_bad_document)?,
            _ => None,
        };
    }
    Ok(value)
}

fn write_value(value: RawBsonRef<'_>, ty: &SqlType) -> Result<String> {
    match (value, ty) {
        (_, SqlType::Json | SqlType::Jsonb) => write_json(value),
        (RawBsonRef::Array(array), SqlType::Array(element)) => {
            let mut items = Vec::new();
            for item in array {
                items.push(match item.map_err(report_bad_document)? {
                    RawBsonRef::Null | RawBsonRef::Undefined => "NULL".to_string(),
                    item => format!("\"{}\"", write_value(item, element)?.replace('\\', "\\\\").replace('"', "\\\"")),
                });
            }
            Ok(format!("{{{}}}", items.join(",")))
        }
        (RawBsonRef::Binary(binary), SqlType::Bytea) => Ok(format!("\\x{}", encode_hex(binary.bytes))),
        (RawBsonRef::Document(_) | RawBsonRef::Array(_), _) => write_json(value),
        _ => Ok(write_scalar(value)),
    }
}

fn write_scalar(value: RawBsonRef<'_>) -> String {
    match value {
        RawBsonRef::String(text) | RawBsonRef::Symbol(text) | RawBsonRef::JavaScriptCode(text) => text.to_string(),
        RawBsonRef::JavaScriptCodeWithScope(script) => script.code.to_string(),
        RawBsonRef::Int32(number) => number.to_string(),
        RawBsonRef::Int64(number) => number.to_string(),
        RawBsonRef::Double(number) if number.is_infinite() => number.to_string().replace("inf", "Infinity"),
        RawBsonRef::Double(number) => number.to_string(),
        RawBsonRef::Decimal128(number) => number.to_string(),
        RawBsonRef::Boolean(flag) => flag.to_string(),
        RawBsonRef::ObjectId(id) => id.to_hex(),
        RawBsonRef::DateTime(time) => write_time(time.timestamp_millis()),
        RawBsonRef::Timestamp(time) => ((u64::from(time.time) << 32) | u64::from(time.increment)).to_string(),
        RawBsonRef::Binary(binary) if binary.subtype == BinarySubtype::Uuid && binary.bytes.len() == 16 => {
            [0..4, 4..6, 6..8, 8..10, 10..16].map(|group| encode_hex(&binary.bytes[group])).join("-")
        }
        RawBsonRef::Binary(binary) => STANDARD.encode(binary.bytes),
        RawBsonRef::RegularExpression(regex) => format!("/{}/{}", regex.pattern.as_str(), regex.options.as_str()),
        other => format!("{other:?}"),
    }
}

fn write_time(milliseconds: i64) -> String {
    let ((year, month, day), time) =
        (civil_from_days(milliseconds.div_euclid(DAY_MS)), milliseconds.rem_euclid(DAY_MS));
    let (hour, minute, second, fraction) = (time / 3_600_000, time / 60_000 % 60, time / 1000 % 60, time % 1000);
    let (year, era) = if year > 0 { (year, "") } else { (1 - year, " BC") };
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{fraction:03}Z{era}")
}

fn write_json(value: RawBsonRef<'_>) -> Result<String> {
    let mut out = Vec::new();
    push_json(&mut out, value, 0)?;
    String::from_utf8(out).map_err(report_bad_document)
}

fn push_json(out: &mut Vec<u8>, value: RawBsonRef<'_>, depth: usize) -> Result<()> {
    if depth > DEPTH_MAX {
        return Err(report_bad_document("it is nested too deeply"));
    }
    match value {
        RawBsonRef::Document(document) => {
            out.push(b'{');
            for (index, entry) in document.iter().enumerate() {
                let (key, value) = entry.map_err(report_bad_document)?;
                out.extend((index > 0).then_some(b','));
                push_string(out, key.as_str())?;
                out.push(b':');
                push_json(out, value, depth + 1)?;
            }
            out.push(b'}');
        }
        RawBsonRef::Array(array) => {
            out.push(b'[');
            for (index, item) in array.into_iter().enumerate() {
                out.extend((index > 0).then_some(b','));
                push_json(out, item.map_err(report_bad_document)?, depth + 1)?;
            }
            out.push(b']');
        }
        RawBsonRef::Null | RawBsonRef::Undefined => out.extend(b"null"),
        RawBsonRef::String(text) => push_string(out, text)?,
        RawBsonRef::Boolean(flag) => out.extend(flag.to_string().bytes()),
        _ => {
            let text = write_scalar(value);
            let is_number = matches!(
                value,
                RawBsonRef::Int32(_)
                    | RawBsonRef::Int64(_)
                    | RawBsonRef::Double(_)
                    | RawBsonRef::Decimal128(_)
                    | RawBsonRef::Timestamp(_)
            );
            // NaN and the infinities are strings.
            if is_number && text.ends_with(|last: char| last.is_ascii_digit()) {
                out.extend(text.bytes());
            } else {
                push_string(out, &text)?;
            }
        }
    }
    Ok(())
}

fn push_string(out: &mut Vec<u8>, text: &str) -> Result<()> {
    serde_json::to_writer(out, text).map_err(report_bad_document)
}

fn report_bad_document(cause: impl Display) -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, format!("invalid document: {cause}"))
}
