//! Normalised sort keys: each row is a sequence of 64-bit codes, and rows compare as those sequences do.
//!
//! Each key starts with a code that says whether it is NULL. The codes of its value follow, unless it is:
//!
//! | Type | Codes |
//! |---|---|
//! | Integers, booleans, dates, times, floats | One, transformed so that it compares as an unsigned integer |
//! | 128-bit decimals | Two: the high half, then the low half |
//! | Text and bytes | One for each 7 bytes, computed only when it is read |
//! | Others | Arrow's row format, read as bytes |
//!
//! A descending key has the bits of its value's codes inverted. Sequences differ in length, so a [`Position`] is only
//! meaningful among rows whose earlier codes are equal.

use arrow::array::{Array, ArrayRef, AsArray, BinaryViewArray, MAX_INLINE_VIEW_LEN, RecordBatch};
use arrow::buffer::NullBuffer;
use arrow::compute::{SortOptions, cast};
use arrow::datatypes::{DataType, Decimal128Type, Float64Type, UInt64Type};
use arrow::row::{RowConverter, SortField};
use datafusion::common::{Result, internal_err};
use datafusion::physical_expr::PhysicalSortExpr;
use sightline_functions::simd::map_values;

use crate::evaluate_in_pieces;
use crate::keys::column::{Column, with_integers};

const SIGN: u64 = 1 << 63;
/// A code of a text has this many of its bytes, padded with zeros. Its lowest byte is the length that remained, which
/// sorts `a` before `a\0`. That is capped at [`MORE`], which means that another code follows.
const TEXT_BYTES: usize = 7;
const MORE: u64 = 8;

/// A column of codes. A key has several.
enum Word {
    /// A NULL has no codes in the next `skipped` words.
    Nulls {
        nulls: Option<NullBuffer>,
        null_code: u64,
        skipped: u32,
    },
    Fixed(Vec<u64>),
    /// `flip` inverts the codes of a descending key.
    Text {
        views: BinaryViewArray,
        flip: u64,
    },
}

/// Names one code of the rows whose earlier codes are equal.
#[derive(Clone, Copy, Default)]
pub(super) struct Position {
    word: u32,
    /// In a text, the first byte.
    offset: u32,
}

pub(super) struct SortKeys {
    words: Vec<Word>,
}

impl SortKeys {
    /// The codes of equal values are the same in all batches.
    pub(super) fn new(order: &[PhysicalSortExpr], batch: &RecordBatch) -> Result<SortKeys> {
        let mut words = Vec::new();
        for key in order {
            let values = evaluate_in_pieces(&key.expr, std::slice::from_ref(batch))?;
            let own = encode_values(&values, key.options)?;
            let nulls = values.logical_nulls().filter(|nulls| nulls.null_count() > 0);
            let null_code = u64::from(!key.options.nulls_first);
            words.push(Word::Nulls { nulls, null_code, skipped: own.len() as u32 });
            words.extend(own);
        }
        Ok(SortKeys { words })
    }

    /// Where rows that have the same code at `position` may differ next. None if they are equal.
    #[inline]
    pub(super) fn advance(&self, position: Position, code: u64) -> Option<Position> {
        let word = match &self.words[position.word as usize] {
            Word::Text { flip, .. } if (code ^ flip) & 0xff == MORE => {
                return Some(Position { offset: position.offset + TEXT_BYTES as u32, ..position });
            }
            Word::Nulls { null_code, skipped, .. } if code == *null_code => position.word + 1 + skipped,
            _ => position.word + 1,
        };
        ((word as usize) < self.words.len()).then_some(Position { word, offset: 0 })
    }

    /// Whether no row has a code after this one.
    pub(super) fn is_last(&self, position: Position) -> bool {
        matches!(self.words[position.word as usize..], [Word::Fixed(_)])
    }

    /// The code of all rows, if it is the NULL flag of a key without NULLs.
    pub(super) fn find_constant(&self, position: Position) -> Option<u64> {
        matches!(self.words[position.word as usize], Word::Nulls { nulls: None, .. })
            .then(|| self.read_code(position, 0))
    }

    /// Passes over the NULL flag of a key without NULLs.
    #[inline]
    pub(super) fn skip_constant(&self, position: Position) -> Position {
        match self.words[position.word as usize] {
            Word::Nulls { nulls: None, .. } => Position { word: position.word + 1, offset: 0 },
            _ => position,
        }
    }

    #[inline(always)]
    pub(super) fn read_code(&self, position: Position, row: usize) -> u64 {
        match &self.words[position.word as usize] {
            Word::Fixed(codes) => codes[row],
            Word::Nulls { nulls, null_code, .. } => {
                null_code ^ u64::from(nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)))
            }
            Word::Text { views, flip } => encode_text(views, row, position.offset as usize) ^ flip,
        }
    }

    /// Replaces `codes` by those of some rows.
    #[inline]
    pub(super) fn read_codes(&self, position: Position, rows: impl Iterator<Item = usize>, codes: &mut Vec<u64>) {
        codes.clear();
        match &self.words[position.word as usize] {
            Word::Fixed(all) => codes.extend(rows.map(|row| all[row])),
            _ => codes.extend(rows.map(|row| self.read_code(position, row))),
        }
    }
}

fn encode_values(values: &ArrayRef, options: SortOptions) -> Result<Vec<Word>> {
    let flip = if options.descending { u64::MAX } else { 0 };
    let signed = move |value: i64| value.cast_unsigned() ^ SIGN ^ flip;
    Ok(match values.data_type() {
        DataType::Float32 | DataType::Float64 => {
            let encode = |value: f64| {
                let bits = value.to_bits().cast_signed();
                // Negative floats are ordered by magnitude, so all their bits but the sign are inverted.
                signed(bits ^ (bits >> 63 & i64::MAX))
            };
            let floats = cast(values, &DataType::Float64)?;
            vec![Word::Fixed(map_values(floats.as_primitive::<Float64Type>().values(), encode))]
        }
        ty if ty.is_unsigned_integer() => {
            let wide = cast(values, &DataType::UInt64)?;
            vec![Word::Fixed(map_values(wide.as_primitive::<UInt64Type>().values(), |value| value ^ flip))]
        }
        ty if ty.is_signed_integer()
            || matches!(ty, DataType::Boolean | DataType::Date32 | DataType::Time64(_) | DataType::Timestamp(..)) =>
        {
            let codes = with_integers!(
                &Column::new(values)?.values,
                integers => encode_integers(integers, signed),
                return internal_err!("{ty} is not an integer")
            );
            vec![Word::Fixed(codes)]
        }
        DataType::Decimal128(..) => {
            let decimals = values.as_primitive::<Decimal128Type>().values();
            let high = map_values(decimals, |value| signed((value >> 64) as i64));
            vec![Word::Fixed(high), Word::Fixed(map_values(decimals, |value| value as u64 ^ flip))]
        }
        DataType::Utf8 | DataType::Utf8View => {
            let views = cast(values, &DataType::Utf8View)?.as_string_view().clone().to_binary_view();
            vec![Word::Text { views, flip }]
        }
        DataType::Binary | DataType::LargeBinary | DataType::BinaryView => {
            vec![Word::Text { views: cast(values, &DataType::BinaryView)?.as_binary_view().clone(), flip }]
        }
        other => {
            let converter = RowConverter::new(vec![SortField::new_with_options(other.clone(), options)])?;
            let rows = converter.convert_columns(std::slice::from_ref(values))?;
            vec![Word::Text { views: BinaryViewArray::from_iter_values(rows.iter().map(|row| row.data())), flip: 0 }]
        }
    })
}

fn encode_integers<T: Copy + Into<i64>>(values: &[T], encode: impl Fn(i64) -> u64) -> Vec<u64> {
    map_values(values, |value| encode(value.into()))
}

#[inline(always)]
fn encode_text(views: &BinaryViewArray, row: usize, offset: usize) -> u64 {
    let view = views.views()[row];
    let left = view as u32 as usize - offset;
    let bytes = if view as u32 <= MAX_INLINE_VIEW_LEN {
        // An inline view has the text after its 32-bit length, padded with zeros.
        ((view >> (32 + 8 * offset)) as u64).swap_bytes()
    } else {
        // If fewer than eight bytes remain, the last eight are read, and those before `offset` are shifted out.
        let (text, missing) = (views.value(row), 8_usize.saturating_sub(left));
        let word = text[offset - missing..].first_chunk().copied().unwrap_or_default();
        u64::from_be_bytes(word) << (8 * missing)
    };
    bytes & !0xff | (left as u64).min(MORE)
}
