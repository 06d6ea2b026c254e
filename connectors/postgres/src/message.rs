//! The server's messages, and bounds-checked access to their fields.

use std::str::FromStr;

use bytes::Bytes;
use sightline_connectors::failure::{POSITION_LOST, REMOTE_ERROR, report_bad_response};
use sightline_types::error::{Error, Result, SqlState};

pub(crate) struct Message {
    pub(crate) tag: u8,
    pub(crate) body: Bytes,
}

impl Message {
    pub(crate) fn report_unexpected(&self) -> Error {
        report_bad_response(format!("unexpected message of type {:?}", char::from(self.tag)))
    }
}

/// The unread part of a message.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

impl<'a> Fields<'a> {
    pub(crate) fn read_bytes(&mut self, length: usize) -> Result<&'a [u8]> {
        let (bytes, rest) = self.0.split_at_checked(length).ok_or_else(report_truncated)?;
        self.0 = rest;
        Ok(bytes)
    }

    pub(crate) fn read_array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (bytes, rest) = self.0.split_first_chunk::<N>().ok_or_else(report_truncated)?;
        self.0 = rest;
        Ok(*bytes)
    }

    pub(crate) fn read_u8(&mut self) -> Result<u8> {
        self.read_array().map(u8::from_be_bytes)
    }

    pub(crate) fn read_u16(&mut self) -> Result<u16> {
        self.read_array().map(u16::from_be_bytes)
    }

    pub(crate) fn read_u32(&mut self) -> Result<u32> {
        self.read_array().map(u32::from_be_bytes)
    }

    pub(crate) fn read_i32(&mut self) -> Result<i32> {
        self.read_array().map(i32::from_be_bytes)
    }

    pub(crate) fn read_u64(&mut self) -> Result<u64> {
        self.read_array().map(u64::from_be_bytes)
    }

    /// Reads a NUL-terminated string. Errors during login are in the server's encoding, so it may not be UTF-8.
    pub(crate) fn read_string(&mut self) -> Result<String> {
        let length = self.0.iter().position(|byte| *byte == 0).ok_or_else(report_truncated)?;
        Ok(String::from_utf8_lossy(&self.read_bytes(length + 1)?[..length]).into_owned())
    }

    /// Reads a value of a `DataRow`.
    pub(crate) fn read_value(&mut self) -> Result<Option<&'a str>> {
        let Ok(length) = usize::try_from(self.read_i32()?) else { return Ok(None) };
        std::str::from_utf8(self.read_bytes(length)?).map(Some).map_err(report_bad_response)
    }
}

fn report_truncated() -> Error {
    report_bad_response("a message is truncated")
}

/// A row of a catalog query.
pub(crate) struct Row(Vec<Option<String>>);

impl Row {
    pub(crate) fn decode(body: &[u8]) -> Result<Row> {
        let mut fields = Fields(body);
        let values = (0..fields.read_u16()?).map(|_| Ok(fields.read_value()?.map(str::to_string)));
        values.collect::<Result<_>>().map(Row)
    }

    pub(crate) fn get(&self, column: usize) -> Option<&str> {
        self.0.get(column)?.as_deref()
    }

    pub(crate) fn is_true(&self, column: usize) -> bool {
        self.get(column) == Some("t")
    }

    pub(crate) fn parse<T: FromStr>(&self, column: usize) -> Result<T> {
        let value = self.get(column).and_then(|text| text.parse().ok());
        value.ok_or_else(|| report_bad_response("a catalog query returned an unexpected value"))
    }
}

/// Converts an `ErrorResponse`.
pub(crate) fn decode_error(body: &[u8], is_writer: bool) -> Error {
    let mut fields = Fields(body);
    let (mut code, mut message, mut detail, mut hint) = (String::new(), String::new(), None, None);
    while let (Ok(kind), Ok(text)) = (fields.read_u8(), fields.read_string()) {
        match kind {
            b'C' => code = text,
            b'M' => message = text,
            b'D' => detail = Some(text),
            b'H' => hint = Some(text),
            _ => {}
        }
    }
    let mut error =
        Error::new(translate_code(&code, is_writer), message).context("reported by the remote PostgreSQL server");
    if let Some(detail) = detail {
        error = error.detail(detail);
    }
    if let Some(hint) = hint {
        error = error.hint(hint);
    }
    error
}

/// Replaces the codes that a client would take for the state of its own session, such as a shutdown or a cancel.
fn translate_code(code: &str, is_writer: bool) -> SqlState {
    if code.len() != 5 || !code.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return REMOTE_ERROR;
    }
    match (code, &code[..2]) {
        ("53300" | "57P03", _) => SqlState::UNABLE_TO_CONNECT,
        ("57P01" | "57P02", _) | (_, "08") => SqlState::CONNECTION_FAILURE,
        ("25006", _) | (_, "0A" | "21" | "22" | "28" | "3D" | "3F" | "42" | "54" | "55" | "P0") => SqlState::new(code),
        // To a reader, a violated constraint would look like a bad row of its own.
        (_, "23") if is_writer => SqlState::new(code),
        // A WAL segment was removed.
        ("58P01", _) => POSITION_LOST,
        _ => REMOTE_ERROR,
    }
}
