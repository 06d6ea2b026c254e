//! What producers put around the messages of a topic: the header of a schema registry, and Debezium's envelope.

use sightline_connectors::options::refuse_option;
use sightline_connectors::stream::SourceSpec;
use sightline_types::codec::scalar::text_of;
use sightline_types::error::{Error, Result};

use crate::path::{Child, read_document, take_value, visit_children};
use crate::refuse_message;
use crate::row::Row;

/// The member of a change event that has the new row.
pub(crate) const NEW_ROW: &str = "after";
/// What Debezium sends for a large value that an update has not changed: as text, in Base64, and as `bytea`.
const PLACEHOLDERS: [&str; 3] = [
    "__debezium_unavailable_value",
    "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
    "\\x5f5f646562657a69756d5f756e617661696c61626c655f76616c7565",
];

/// The default is for files and APIs, which have none of this.
#[derive(Clone, Copy, Default)]
pub(crate) struct Wrapping {
    may_have_header: bool,
    /// Whether every key has one. The header before a short value also looks like a binary number.
    has_key_header: bool,
    pub(crate) has_envelope: bool,
}

impl Wrapping {
    pub(crate) fn parse(spec: &SourceSpec, has_fields: bool) -> Result<Wrapping> {
        let has_envelope = spec.options.choose("envelope", &["none", "debezium"])? == Some("debezium");
        if has_envelope && !has_fields {
            return Err(refuse_option("envelope", "used with FORMAT json or avro"));
        }
        let has_key_header = spec.options.get("key_format").is_some_and(|name| name.eq_ignore_ascii_case("registry"));
        Ok(Wrapping { may_have_header: true, has_key_header, has_envelope })
    }

    /// JSON cannot start with a zero byte, so that is a header.
    pub(crate) fn read_json(self, message: &[u8]) -> Result<&str> {
        text_of(split_header(message).filter(|_| self.may_have_header).map_or(message, |(_, json)| json))
    }

    pub(crate) fn read_key(self, key: &[u8]) -> Result<&str> {
        let is_object = |json: &[u8]| json.starts_with(b"{") && key.len() > size_of::<i64>();
        let json = split_header(key).filter(|(_, json)| self.has_key_header || self.may_have_header && is_object(json));
        text_of(json.map_or(key, |(_, json)| json)).map_err(advise_key_format)
    }

    /// Returns the row that a message has; none if it reports a deletion.
    pub(crate) fn open_value(self, json: &str) -> Result<Option<&str>> {
        if !self.has_envelope {
            return Ok(Some(json));
        }
        let [mut operation, mut row, payload] = read_members(json, ["op", NEW_ROW, "payload"])?;
        match payload.filter(|_| operation.is_none()) {
            Some("null") => return Ok(None),
            Some(payload) => [operation, row] = read_members(payload, ["op", NEW_ROW])?,
            None => {}
        }
        match (operation.map(|operation| operation.trim_matches('"')), row) {
            (Some("c" | "r" | "u"), Some(row)) if row.starts_with('{') => Ok(Some(row)),
            (Some("d"), _) => Ok(None),
            (Some("t"), _) => Err(refuse_message("the table was truncated at the source, which is not repeated here")
                .hint("Delete the earlier rows from the target.")),
            _ => Err(report_no_event()),
        }
    }

    /// Kafka Connect's JSON has the schema beside the value, unless that is turned off.
    pub(crate) fn open_key(self, key: &str) -> Result<&str> {
        if self.has_envelope
            && key.starts_with('{')
            && let [Some(schema), Some(payload)] = read_members(key, ["schema", "payload"])?
            && schema.starts_with('{')
        {
            return Ok(payload);
        }
        Ok(key)
    }

    /// Refuses a row that would replace a stored value by Debezium's placeholder.
    pub(crate) fn check_row(self, row: &Row) -> Result<()> {
        let is_placeholder = |value: &str| PLACEHOLDERS.contains(&value.trim_matches(['"', '{', '}']));
        if self.has_envelope && row.list_values().any(is_placeholder) {
            return Err(refuse_message("the change event lacks a large value that the update did not change")
                .hint("Set REPLICA IDENTITY FULL on the table at the source."));
        }
        Ok(())
    }
}

/// Returns the schema id and the rest of a message.
pub(crate) fn split_header(message: &[u8]) -> Option<(u32, &[u8])> {
    let (id, rest) = message.strip_prefix(&[0])?.split_first_chunk()?;
    Some((u32::from_be_bytes(*id), rest))
}

pub(crate) fn advise_key_format(error: Error) -> Error {
    error.hint("If the keys are binary, set the source's option key_format to 'integer' or 'registry'.")
}

fn read_members<'a, const N: usize>(json: &'a str, names: [&str; N]) -> Result<[Option<&'a str>; N]> {
    let mut values = [None; N];
    read_document(json, |lexer| {
        let visited = visit_children(lexer, |lexer, child| {
            let value = take_value(lexer)?;
            if let Child::Key(key) = child
                && let Some(at) = names.iter().position(|name| *name == &*key)
            {
                values[at] = Some(value);
            }
            Ok(())
        });
        visited.map(drop)
    })?;
    Ok(values)
}

fn report_no_event() -> Error {
    refuse_message("the message is not a change event of Debezium")
        .hint("An event has the members op and after. If the connector flattens events, reset the option envelope.")
}
