//! Binary forms of types that only the system catalog has. Their values are held as texts, and whoever asks for the binary
//! form gets the bytes that PostgreSQL sends.

use std::net::IpAddr;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;

use crate::error::{Error, Result, SqlState};

const INT2VECTOR: u32 = 22;
const TID: u32 = 27;
const OIDVECTOR: u32 = 30;
const NODE_TREE: u32 = 194;
const INET: u32 = 869;
const LSN: u32 = 3220;

/// Texts of the type with this OID as the bytes of their binary form.
///
/// # Errors
/// 42883 for a type that has none, such as `aclitem`.
pub fn binary_form(texts: &ArrayRef, type_oid: u32) -> Result<ArrayRef> {
    let texts = cast(texts, &DataType::Utf8View)?;
    let bytes = texts.as_string_view().iter().map(|text| text.map(|t| bytes_of(t, type_oid)).transpose());
    Ok(Arc::new(BinaryArray::from_iter(bytes.collect::<Result<Vec<_>>>()?)))
}

fn bytes_of(text: &str, type_oid: u32) -> Result<Vec<u8>> {
    let known = match type_oid {
        INT2VECTOR => vector(text, 21, |n: i16| n.to_be_bytes().to_vec()),
        OIDVECTOR => vector(text, 26, |n: u32| n.to_be_bytes().to_vec()),
        TID => row_place(text),
        NODE_TREE => Some(text.as_bytes().to_vec()),
        INET => address(text),
        LSN => position(text),
        _ => None,
    };
    known.ok_or_else(|| {
        let message = format!("no binary output function available for type with OID {type_oid}");
        Error::new(SqlState::UNDEFINED_FUNCTION, message)
    })
}

/// `1 2` as an array whose subscripts start at 0.
fn vector<T: std::str::FromStr>(text: &str, item: u32, bytes: impl Fn(T) -> Vec<u8>) -> Option<Vec<u8>> {
    let items = text.split_whitespace().map(|n| n.parse().ok().map(&bytes)).collect::<Option<Vec<_>>>()?;
    let mut out = Vec::new();
    for number in [1, 0, item, items.len() as u32, 0] {
        out.extend_from_slice(&number.to_be_bytes());
    }
    for value in items {
        out.extend_from_slice(&(value.len() as u32).to_be_bytes());
        out.extend_from_slice(&value);
    }
    Some(out)
}

/// `(7,2)`: a block, and a row in it.
fn row_place(text: &str) -> Option<Vec<u8>> {
    let (block, row) = text.strip_prefix('(')?.strip_suffix(')')?.split_once(',')?;
    Some([&block.parse::<u32>().ok()?.to_be_bytes()[..], &row.parse::<u16>().ok()?.to_be_bytes()].concat())
}

/// Family, bits of the network, whether it is a `cidr`, and the address with its length in front.
fn address(text: &str) -> Option<Vec<u8>> {
    let (address, bits) = match text.split_once('/') {
        Some((address, bits)) => (address, Some(bits.parse::<u8>().ok()?)),
        None => (text, None),
    };
    let (family, all, bytes) = match address.parse().ok()? {
        IpAddr::V4(v4) => (2, 32, v4.octets().to_vec()),
        IpAddr::V6(v6) => (3, 128, v6.octets().to_vec()),
    };
    Some([vec![family, bits.unwrap_or(all), 0, bytes.len() as u8], bytes].concat())
}

/// `16/B374D848`: a place in the log.
fn position(text: &str) -> Option<Vec<u8>> {
    let (file, offset) = text.split_once('/')?;
    let half = |digits: &str| u32::from_str_radix(digits, 16).ok().map(u32::to_be_bytes);
    Some([half(file)?, half(offset)?].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `encode(int2vectorsend('1 2'), 'hex')` and the like, from PostgreSQL 15.
    #[test]
    fn as_postgresql_sends_them() {
        for (oid, text, hex) in [
            (INT2VECTOR, "1 2", "000000010000000000000015000000020000000000000002000100000002 0002"),
            (OIDVECTOR, "25", "00000001000000000000001a00000001000000000000000400000019"),
            (TID, "(7,2)", "000000070002"),
            (INET, "127.0.0.1", "022000047f000001"),
            (INET, "::1/64", "0340001000000000000000000000000000000001"),
            (LSN, "16/B374D848", "00000016b374d848"),
        ] {
            let shown = bytes_of(text, oid).unwrap().iter().map(|b| format!("{b:02x}")).collect::<String>();
            assert_eq!(shown, hex.replace(' ', ""), "{text}");
        }
        assert_eq!(bytes_of("{a=r/b}", 1034).unwrap_err().code(), SqlState::UNDEFINED_FUNCTION);
    }
}
