//! The target `protocol`: what a client sends, from the startup packet to the values of parameters.
//!
//! An input is a letter for what it is, a letter for the session's settings, and the bytes.

use std::io::Cursor;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use sightline_sql::codec::build::ColumnBuilder;
use sightline_sql::codec::{Cells, Style, from_encoding};
use sightline_sql::password::Verifier;
use sightline_storage::error::{Result, SqlState};
use sightline_storage::types::SqlType;
use tokio::io::sink;

use super::choices;
use crate::pg::message::{self, Frontend};
use crate::pg::wire::{Reader, Writer};
use crate::pg::{sasl, startup_packet};

/// Panics if the input shows a fault of ours.
pub(crate) fn check(input: &[u8]) {
    let [what, style, data @ ..] = input else { return };
    let style = choices::style(*style);
    let outcome = match (what, data) {
        (b'l', _) => log_in(data),
        // No input can guess the nonce of a whole login.
        (b'p', _) => sasl::client_final(&String::from_utf8_lossy(data), "n,,", "nonce").map(drop),
        (b'm', _) => {
            assert_eq!(messages(data, data.len(), style), messages(data, data.len() / 2, style));
            Ok(())
        }
        (b't' | b'b', [ty, value @ ..]) => parameter(&choices::sql_type(*ty), *what == b'b', value, style),
        _ => Ok(()),
    };
    if let Err(e) = outcome {
        assert_ne!(e.code(), SqlState::INTERNAL_ERROR, "{e}");
    }
}

fn log_in(data: &[u8]) -> Result<()> {
    let (mut reader, mut writer) = (reader(data, 0), Writer::new(sink()));
    let Some(packet) = at_once(startup_packet::first_packet(&mut reader, &mut writer))? else { return Ok(()) };
    let said = startup_packet::parse(&packet)?;
    startup_packet::negotiate(&mut writer, &said)?;
    for (_, text) in said.parameters.iter().filter(|(name, _)| name == "options") {
        startup_packet::options(text)?;
    }
    let proved = at_once(sasl::prove(&mut reader, &mut writer, &Verifier::nobody(&[0; 32], "ann"), false))?;
    assert!(!proved, "let in without the password");
    Ok(())
}

fn messages(data: &[u8], cut: usize, style: &Style) -> Vec<std::result::Result<Frontend, SqlState>> {
    let mut reader = reader(data, cut);
    let next = || at_once(reader.message()).ok().flatten();
    let decode = |(kind, body)| message::decode(kind, body, style.encoding).map_err(|e| e.code());
    std::iter::from_fn(next).map(decode).collect()
}

/// A value that is taken can be shown in each form, and its binary form is read as the same value.
fn parameter(ty: &SqlType, binary: bool, data: &[u8], style: &Style) -> Result<()> {
    let shown = |cells: Cells| {
        let (mut text, mut bytes) = (Vec::new(), Vec::new());
        cells.write_text(0, style, &mut text);
        cells.write_binary(0, &mut bytes);
        cells.write_json(0, style, &mut Vec::new());
        (String::from_utf8(text).expect("text is UTF-8"), bytes)
    };
    let (text, bytes) = shown(value(ty, binary, data, style)?);
    let again = value(ty, true, &bytes, style).unwrap_or_else(|e| panic!("{ty} {text} is not read again: {e}"));
    assert_eq!(text, shown(again).0, "{ty}");
    Ok(())
}

fn value(ty: &SqlType, binary: bool, data: &[u8], style: &Style) -> Result<Cells> {
    let mut column = ColumnBuilder::with_capacity(ty, 1);
    match binary {
        true => column.append_binary(data)?,
        false => column.append_text(&from_encoding(style.encoding, data)?, style)?,
    }
    Cells::new(&column.finish()?, ty)
}

/// A client whose bytes come in two pieces.
fn reader(data: &[u8], cut: usize) -> Reader {
    Reader::new(Cursor::new(Bytes::copy_from_slice(&data[cut..])), &data[..cut])
}

fn at_once<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(done) => done,
        Poll::Pending => panic!("waits for a client that has left"),
    }
}
