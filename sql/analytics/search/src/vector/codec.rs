//! `vector`: 1 to 16,000 finite reals, in the text and binary formats of pgvector.
//!
//! A stored value is its elements, four little-endian bytes each.

use sightline_types::codec::INCORRECT_BINARY;
use sightline_types::codec::float::write_f32;
use sightline_types::codec::scalar::invalid_syntax;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::{Codec, ExtensionType, Modifier};

/// The most elements of a vector.
const DIMENSIONS_MAX: usize = 16_000;

pub(super) const CODEC: Codec = Codec {
    ty: ExtensionType::Vector,
    parse: |text, _, out| parse_text(text, out),
    format: |value, _, out| write_text(value, out),
    receive: parse_binary,
    send: write_binary,
    key: Some(write_key),
    modifier: Some(Modifier {
        parse: parse_modifier,
        apply: |value, dimensions| check_dimensions(value, dimensions.unsigned_abs() as usize),
    }),
};

/// An error with pgvector's usual SQLSTATE, 22000.
pub(super) fn data_exception(message: impl Into<String>) -> Error {
    Error::new(SqlState::new("22000"), message)
}

/// The number of elements of a stored value.
pub(super) fn count_dimensions(value: &[u8]) -> usize {
    value.len() / 4
}

/// The elements of a stored value.
pub(super) fn elements(value: &[u8]) -> impl ExactSizeIterator<Item = f32> + '_ {
    value.as_chunks::<4>().0.iter().map(|bytes| f32::from_le_bytes(*bytes))
}

/// Appends the stored value with these elements.
///
/// # Errors
/// 22000 for NaN, infinity or no elements; 54000 for too many.
pub(super) fn encode(elements: impl IntoIterator<Item = f32>, out: &mut Vec<u8>) -> Result<()> {
    let mut count = 0;
    for element in elements {
        count += 1;
        check_count(count)?;
        if !element.is_finite() {
            let what = if element.is_nan() { "NaN" } else { "infinite value" };
            return Err(data_exception(format!("{what} not allowed in vector")));
        }
        out.extend(element.to_le_bytes());
    }
    check_count(count)
}

fn check_count(count: usize) -> Result<()> {
    match count {
        0 => Err(data_exception("vector must have at least 1 dimension")),
        1..=DIMENSIONS_MAX => Ok(()),
        _ => {
            let text = format!("vector cannot have more than {DIMENSIONS_MAX} dimensions");
            Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text))
        }
    }
}

/// Checks a stored value against the modifier of `vector(n)`.
///
/// # Errors
/// 22000.
pub(super) fn check_dimensions(value: &[u8], expected: usize) -> Result<()> {
    match count_dimensions(value) {
        found if found == expected => Ok(()),
        found => Err(data_exception(format!("expected {expected} dimensions, not {found}"))),
    }
}

/// Appends the value that a text such as `[1,2.5]` stands for.
///
/// # Errors
/// 22P02, 22003, and those of [`encode`].
fn parse_text(text: &str, out: &mut Vec<u8>) -> Result<()> {
    let invalid = || invalid_syntax("vector", text);
    let Some(inner) = text.trim_ascii_start().strip_prefix('[') else {
        return Err(invalid().detail("Vector contents must start with \"[\"."));
    };
    let (list, after) = inner.split_once(']').ok_or_else(invalid)?;
    let mut elements = Vec::new();
    if !list.trim_ascii().is_empty() {
        for item in list.split(',').map(str::trim_ascii) {
            let element = item.parse::<f32>().map_err(|_| invalid())?;
            if element.is_infinite() && item.bytes().any(|b| b.is_ascii_digit()) {
                let text = format!("\"{item}\" is out of range for type vector");
                return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, text));
            }
            elements.push(element);
            check_count(elements.len())?;
        }
    }
    if !after.trim_ascii().is_empty() {
        return Err(invalid().detail("Junk after closing right brace."));
    }
    encode(elements, out)
}

/// Appends the text of a stored value.
fn write_text(value: &[u8], out: &mut Vec<u8>) {
    out.push(b'[');
    for (n, element) in elements(value).enumerate() {
        if n > 0 {
            out.push(b',');
        }
        write_f32(out, element, 1);
    }
    out.push(b']');
}

/// Appends the value that the binary format stands for: the number of elements, two zero bytes, and the elements.
///
/// # Errors
/// 22P03, and those of [`encode`].
fn parse_binary(bytes: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let invalid = || Error::new(SqlState::INVALID_BINARY_REPRESENTATION, INCORRECT_BINARY);
    let (header, body) = bytes.split_first_chunk::<4>().ok_or_else(invalid)?;
    let count = usize::from(u16::from_be_bytes([header[0], header[1]]));
    check_count(count)?;
    let unused = i16::from_be_bytes([header[2], header[3]]);
    if unused != 0 {
        return Err(data_exception(format!("expected unused to be 0, not {unused}")));
    }
    if body.len() != 4 * count {
        return Err(invalid());
    }
    encode(body.as_chunks::<4>().0.iter().map(|bytes| f32::from_be_bytes(*bytes)), out)
}

/// Appends a stored value in the binary format.
fn write_binary(value: &[u8], out: &mut Vec<u8>) {
    out.extend((count_dimensions(value) as u16).to_be_bytes());
    out.extend([0, 0]);
    out.extend(elements(value).flat_map(f32::to_be_bytes));
}

/// Appends bytes that sort as vectors do: by their elements, and then by length.
fn write_key(value: &[u8], out: &mut Vec<u8>) {
    for element in elements(value) {
        // Setting the sign bit also makes -0 equal to 0.
        let bits = if element < 0.0 { !element.to_bits() } else { element.to_bits() | (1 << 31) };
        out.extend(bits.to_be_bytes());
    }
}

/// The `n` of `vector(n)`.
fn parse_modifier(arguments: &[String]) -> Result<i32> {
    let invalid = |text: String| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
    let [argument] = arguments else { return invalid("invalid type modifier".to_string()) };
    match argument.parse::<i32>().map_err(|_| invalid_syntax("integer", argument))? {
        ..1 => invalid("dimensions for type vector must be at least 1".to_string()),
        n if n as usize > DIMENSIONS_MAX => {
            invalid(format!("dimensions for type vector cannot exceed {DIMENSIONS_MAX}"))
        }
        n => Ok(n),
    }
}
