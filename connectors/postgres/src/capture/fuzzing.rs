//! PostgreSQL's part of the fuzz target `connectors`. See `fuzz/README.md`.

use sightline_connectors::database::{RemoteColumn, RemoteName, RemoteTable};
use sightline_types::error::{Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::pgoutput::{Record, decode_record};
use crate::message::{Row, decode_error};

/// Panics if the input shows a fault. It is the letter of a message, and its body; `w` has a record of `pgoutput`.
pub fn check_message(input: &[u8]) {
    let outcome = match input {
        [b'D', body @ ..] => Row::decode(body).map(drop),
        [b'E', body @ ..] => Err(decode_error(body, false)),
        [b'w', record @ ..] => convert_record(record),
        _ => return,
    };
    assert_ne!(outcome.err().map(|error| error.code()), Some(SqlState::INTERNAL_ERROR));
}

fn convert_record(bytes: &[u8]) -> Result<()> {
    let Record::Change(change) = decode_record(bytes)? else { return Ok(()) };
    let columns = ["id", "name"].map(|name| RemoteColumn { name: name.into(), ty: SqlType::Text, is_nullable: true });
    let name = RemoteName { schema: None, name: "t".into() };
    change.into_event(0, &RemoteTable { name, columns: columns.into(), key: vec![0] }).map(drop)
}
