//! The target `formats`: the decoders of sources. An input is a letter that chooses one, and a message.

use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::failure::is_row_error;
use sightline_connectors::stream::{SourceColumn, SourceSpec};
use sightline_formats::{AvroContainer, Decoder, JsonPath};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{Check, split_input};

/// The letters from `a` on choose these. The list grows only at its end.
const FORMATS: [(&str, &[(&str, &str)]); 8] = [
    ("json", &[]),
    ("json", &[("epoch_unit", "ms"), ("date_order", "dmy"), ("json_schema", r#"{"required": ["message"]}"#)]),
    ("csv", &[]),
    ("csv", &[("delimiter", ";"), ("escape", "\\"), ("null_padding", "true"), ("date_order", "mdy")]),
    ("pattern", &[("preset", "combined")]),
    ("pattern", &[("preset", "nginx_error")]),
    ("pattern", &[("preset", "syslog")]),
    ("pattern", &[("preset", "rfc5424")]),
];
/// A block may hold millions of empty records.
const RECORDS_MAX: usize = 100;

pub(super) fn start() -> Check {
    let mut decoders = FORMATS.map(|(format, options)| build_decoder(format, options).expect("the format is valid"));
    Box::new(move |input| match input {
        [b'S', rest @ ..] => {
            let (schema, message) = split_input(rest);
            if let Ok(mut decoder) = build_decoder("avro", &[("schema", &String::from_utf8_lossy(schema))]) {
                check_message(&mut decoder, message);
            }
        }
        [b'O', file @ ..] => {
            if let Err(error) = check_container(file) {
                assert!(is_row_error(&error), "{error}");
            }
        }
        [b'P', rest @ ..] => {
            let [path, json] = <[_; 2]>::from(split_input(rest)).map(String::from_utf8_lossy);
            if let Err(error) = JsonPath::parse(&path).and_then(|path| path.select_text(&json)) {
                assert!(is_row_error(&error), "{error}");
            }
        }
        [letter @ b'a'..=b'h', message @ ..] => check_message(&mut decoders[usize::from(letter - b'a')], message),
        _ => {}
    })
}

/// Each decoder has three columns.
fn build_decoder(format: &str, options: &[(&str, &str)]) -> Result<Decoder> {
    let [text, number] = match options {
        [("preset", "combined")] => [("request", SqlType::Text), ("bytes", SqlType::BigInt)],
        [("preset", _)] => [("message", SqlType::Text), ("pid", SqlType::BigInt)],
        [] if format == "json" => [("message", SqlType::Array(Box::new(SqlType::Text))), ("n", SqlType::Jsonb)],
        _ => [("message", SqlType::Text), ("n", SqlType::Numeric(None))],
    };
    let columns = [("time", SqlType::TimestampTz), text, number];
    let columns = columns.map(|(name, ty)| SourceColumn { name: name.into(), ty, path: None }).into();
    let mut spec = SourceSpec { columns, format: Some(format.into()), ..SourceSpec::default() };
    options.iter().for_each(|(name, value)| spec.format_options.set(*name, *value));
    Decoder::new(&spec)
}

/// No message is lost: each becomes a row or a dead letter.
fn check_message(decoder: &mut Decoder, message: &[u8]) {
    let mut builder = ChunkBuilder::new(3);
    decoder.decode(message, "value", &[], &mut builder);
    decoder.decode_tombstone(message, Some(1), "key", &[], &mut builder);
    assert_eq!(builder.count_entries(), 2);
    for reject in builder.finish().rejects {
        assert!(is_row_error(&reject.error), "{}", reject.error);
        assert_eq!(reject.raw, message);
    }
}

fn check_container(file: &[u8]) -> Result<()> {
    let Some((container, length)) = AvroContainer::read_header(file)? else { return Ok(()) };
    let Some((mut block, _)) = container.read_block(&file[length..])? else { return Ok(()) };
    let mut record = String::new();
    for _ in 0..RECORDS_MAX {
        if !container.read_record(&mut block, &mut record)? {
            break;
        }
        let parsed = serde_json::from_str::<serde::de::IgnoredAny>(&record);
        assert!(parsed.is_ok(), "a record is not JSON: {record}");
    }
    Ok(())
}
