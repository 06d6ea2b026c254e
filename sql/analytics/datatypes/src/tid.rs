//! `tid`, the type of `ctid`: a block and an offset. It is stored in its binary format, whose bytes sort as the values do.

use arrow::array::StringViewArray;
use sightline_context::registry::Registry;
use sightline_passes::overload::{CastContext, Overload};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::{Codec, ExtensionType};
use sightline_types::sql_type::SqlType::{self, Text};

use crate::refuse_binary;

const TID: SqlType = ExtensionType::Tid.sql();

pub(crate) fn register(registry: &mut Registry) {
    registry.add(Codec {
        ty: ExtensionType::Tid,
        parse: |text, _, out| parse_tid(text, out),
        format: |stored, _, out| out.extend_from_slice(format_tid(stored).as_bytes()),
        receive: |data, out| <[u8; 6]>::try_from(data).map(|bytes| out.extend(bytes)).map_err(|_| refuse_binary()),
        send: |stored, out| out.extend_from_slice(stored),
        key: None,
        modifier: None,
    });
    // PostgreSQL wants these casts written out, but released SQL uses `ctid` as a text.
    registry.add(Overload::cast(TID, Text, CastContext::Implicit, |call| {
        call.map::<StringViewArray, _>(|row| Ok(Some(format_tid(call.bytes(0, row)))))
    }));
    registry.add(Overload::cast(Text, TID, CastContext::Assignment, |call| {
        call.map_values(ExtensionType::Tid, |row, out| parse_tid(call.text(0, row), out).map(|()| true))
    }));
}

fn parse_tid(text: &str, out: &mut Vec<u8>) -> Result<()> {
    let (block, offset) = split_tid(text).ok_or_else(|| {
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid input syntax for type tid: \"{text}\""))
    })?;
    out.extend(block.to_be_bytes());
    out.extend(offset.to_be_bytes());
    Ok(())
}

fn split_tid(text: &str) -> Option<(u32, u16)> {
    // PostgreSQL ignores what surrounds the parentheses, and clients send quotes there.
    let (block, offset) = text.split_once('(')?.1.split_once(')')?.0.split_once(',')?;
    let block = block.trim_start();
    // A negative block wraps around, as an `oid` does.
    let block = block.parse().or_else(|_| block.parse().map(i32::cast_unsigned)).ok()?;
    Some((block, offset.trim_start().parse().ok()?))
}

fn format_tid(stored: &[u8]) -> String {
    let [block @ .., high, low] = <[u8; 6]>::try_from(stored).unwrap_or_default();
    format!("({},{})", u32::from_be_bytes(block), u16::from_be_bytes([high, low]))
}
