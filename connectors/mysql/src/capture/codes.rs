//! Character sets that the server maps differently from the web's standard, which `encoding_rs` implements.
//!
//! Changes must have the same text as copied rows, so the server is asked once to convert each code.

use std::collections::HashMap;

use sightline_connectors::failure::report_bad_response;
use sightline_types::error::Result;
use sightline_types::hex::push_hex;

use crate::connection::Connection;

pub(super) const ASKED_CHARACTER_SETS: &[&str] = &["big5", "gb2312", "sjis"];

/// The character for each code of one or two bytes.
pub(super) struct Codes(HashMap<Vec<u8>, char>);

impl Codes {
    /// `name` is one of [`ASKED_CHARACTER_SETS`].
    pub(super) async fn read(connection: &mut Connection, name: &str) -> Result<Codes> {
        let (codes, mut hex) = (list_codes(name), String::new());
        push_hex(&mut hex, &codes.concat());
        let text = connection.query_value(&format!("SELECT CONVERT(_{name} x'{hex}' USING utf8mb4)")).await?;
        if text.chars().count() != codes.len() {
            return Err(report_bad_response(format!("character set {name} has other codes than expected")));
        }
        Ok(Codes(codes.into_iter().zip(text.chars()).collect()))
    }

    pub(super) fn decode(&self, mut bytes: &[u8]) -> Option<String> {
        let mut text = String::new();
        while !bytes.is_empty() {
            let (width, found) = (1..=2).find_map(|width| Some((width, self.0.get(bytes.get(..width)?)?)))?;
            text.push(*found);
            bytes = &bytes[width..];
        }
        Some(text)
    }
}

/// Lists all that the server accepts, assigned or not.
fn list_codes(name: &str) -> Vec<Vec<u8>> {
    let is_pair = |[first, second]: &[u8; 2]| match name {
        "big5" => matches!((first, second), (0xa1..=0xf9, 0x40..=0x7e | 0xa1..=0xfe)),
        "gb2312" => matches!((first, second), (0xa1..=0xf7, 0xa1..=0xfe)),
        _ => matches!((first, second), (0x81..=0x9f | 0xe0..=0xfc, 0x40..=0x7e | 0x80..=0xfc)),
    };
    let singles = (0..=0x7f_u8).chain((0xa1..=0xdf).filter(|_| name == "sjis")).map(|byte| vec![byte]);
    singles.chain((0..=u16::MAX).map(u16::to_be_bytes).filter(is_pair).map(Vec::from)).collect()
}
