//! A second form of numerics, which one step of a computation hands to the next.
//!
//! The stored form has decimal digits, so that its bytes have the order of the values. Packing and unpacking them takes
//! longer than most arithmetic. An unpacked value is a marker, the scale and the 128-bit integer that it divides. An array
//! may mix both forms. Only [`Numbers`](super::Numbers) reads it: it must never be compared, stored or sent.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, Int64Array, LargeBinaryArray};
use arrow::buffer::OffsetBuffer;
use sightline_numeric::{Numeric, Short, bytes};

/// No stored value starts with it.
const MARKER: u8 = 0x01;
pub(super) const UNPACKED_BYTES: usize = 19;

/// The form in which a function returns its numerics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Packing {
    Stored,
    Unpacked,
}

/// In two pieces, each of which is later read as it was written: anything else stalls the processor.
#[inline]
pub(super) fn write_short(value: Short, out: &mut Vec<u8>) {
    let [low, high] = value.scale.to_le_bytes();
    out.extend_from_slice(&[MARKER, low, high]);
    out.extend_from_slice(&value.int.to_le_bytes());
}

/// Appends a value, unpacked if it has at most 128 bits.
#[inline]
pub(super) fn write(value: &Numeric, out: &mut Vec<u8>) {
    match value.to_short() {
        Some(short) => write_short(short, out),
        None => bytes::encode(value, out),
    }
}

/// Reads an unpacked value, or a short one that is stored.
#[inline]
pub(super) fn read_short(value: &[u8]) -> Option<Short> {
    match value {
        [MARKER, low, high, int @ ..] => {
            Some(Short { int: i128::from_le_bytes(int.try_into().ok()?), scale: u16::from_le_bytes([*low, *high]) })
        }
        _ => bytes::decode_short(value),
    }
}

/// Reads a value in either form.
#[inline]
pub(super) fn read(value: &[u8]) -> Numeric {
    read_short(value).map_or_else(|| bytes::decode(value), Numeric::from)
}

/// The numerics `value / 10^scale`, unpacked. The ends of `bigint` stand for the infinities.
pub fn unpack_scaled(values: &Int64Array, scale: u16) -> ArrayRef {
    let (mut out, mut offsets) =
        (Vec::with_capacity(values.len() * UNPACKED_BYTES), Vec::with_capacity(values.len() + 1));
    offsets.push(0);
    for value in values.values() {
        match *value {
            i64::MAX => bytes::encode(&Numeric::Infinity, &mut out),
            i64::MIN => bytes::encode(&Numeric::NegativeInfinity, &mut out),
            finite => write_short(Short { int: finite.into(), scale }, &mut out),
        }
        offsets.push(out.len() as i64);
    }
    Arc::new(LargeBinaryArray::new(OffsetBuffer::new(offsets.into()), out.into(), values.nulls().cloned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_are_read_alike() {
        let long = "1234567890".repeat(3);
        let texts = ["0", "-0.00", "1.50", "-7", "1e-4000", "-1e3000", "1e40", "NaN", "-Infinity", &long];
        for value in texts.map(|text| Numeric::parse(text).unwrap()) {
            let (mut stored, mut unpacked) = (Vec::new(), Vec::new());
            bytes::encode(&value, &mut stored);
            write(&value, &mut unpacked);
            assert_ne!(stored[0], MARKER);
            assert_eq!(
                [read(&stored).to_string(), read(&unpacked).to_string()],
                [value.to_string(), value.to_string()]
            );
        }
    }
}
