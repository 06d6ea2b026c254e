//! Keys packed into rows of 64-bit words.
//!
//! Small values and NULL flags share words. A string takes two: its view if it has at most 12 bytes, otherwise its
//! length, prefix and hash. The bytes of a row's long strings are stored together, so they are only read when all words
//! are equal.

use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryViewArray, MAX_INLINE_VIEW_LEN};
use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer};
use arrow::compute::cast;
use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::hash_utils::RandomState;
use datafusion::common::{Result, exec_datafusion_err, internal_err};

use super::column::{Column, Form, build_array, with_integers};

/// The first word of a NULL string. No view has it: an empty string has no prefix.
const NULL_TEXT: u64 = 1 << 32;

#[derive(Debug)]
pub(crate) struct KeyRows {
    width: usize,
    pub(crate) words: Vec<u64>,
    text: Vec<u8>,
    /// Where the text of each row ends. The rows after the last one with text may be missing.
    ends: Vec<usize>,
}

impl KeyRows {
    pub(crate) fn with_capacity(width: usize, rows: usize) -> KeyRows {
        KeyRows { width, words: Vec::with_capacity(width * rows), text: Vec::new(), ends: Vec::new() }
    }

    pub(crate) fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn len(&self) -> usize {
        self.words.len() / self.width
    }

    pub(crate) fn size(&self) -> usize {
        (self.words.capacity() + self.ends.capacity()) * size_of::<u64>() + self.text.capacity()
    }

    /// The bytes in use, without spare capacity.
    pub(crate) fn used_bytes(&self) -> usize {
        (self.words.len() + self.ends.len()) * size_of::<u64>() + self.text.len()
    }

    pub(crate) fn clear(&mut self) {
        self.words.clear();
        self.text.clear();
        self.ends.clear();
    }

    pub(crate) fn reserve(&mut self, rows: usize, text_bytes: usize) {
        self.words.reserve(rows * self.width);
        self.text.reserve(text_bytes);
        self.ends.reserve(if text_bytes > 0 { rows } else { 0 });
    }

    pub(crate) fn text_bytes(&self, rows: Range<usize>) -> usize {
        let start = |row: usize| row.checked_sub(1).map_or(0, |n| self.ends.get(n).copied().unwrap_or(self.text.len()));
        start(rows.end) - start(rows.start)
    }

    pub(crate) fn has_text(&self) -> bool {
        !self.text.is_empty()
    }

    #[inline]
    pub(crate) fn text(&self, row: usize) -> &[u8] {
        let Some(end) = self.ends.get(row) else { return &[] };
        &self.text[row.checked_sub(1).map_or(0, |previous| self.ends[previous])..*end]
    }

    /// Reads the first and the last byte of a row's text, so that the CPU fetches them.
    #[inline]
    pub(crate) fn touch_text(&self, row: usize) -> u8 {
        let text = self.text(row);
        text.first().zip(text.last()).map_or(0, |(first, last)| first | last)
    }

    /// Sets the text of a row. No later row may have text yet.
    #[inline]
    pub(crate) fn push_text(&mut self, row: usize, text: &[u8]) {
        if !text.is_empty() {
            debug_assert!(self.ends.len() <= row, "texts are appended in the order of their rows");
            self.ends.resize(row, self.text.len());
            self.text.extend_from_slice(text);
            self.ends.push(self.text.len());
        }
    }

    /// A copy with the rows in another order.
    pub(crate) fn permute(&self, order: &[u32]) -> KeyRows {
        fn gather<const WIDTH: usize>(words: &[u64], order: &[u32]) -> Vec<u64> {
            let rows = words.as_chunks::<WIDTH>().0;
            order.iter().map(|row| rows[*row as usize]).collect::<Vec<_>>().into_flattened()
        }
        let mut copy = KeyRows::with_capacity(self.width, 0);
        match self.width {
            1 => copy.words = gather::<1>(&self.words, order),
            2 => copy.words = gather::<2>(&self.words, order),
            3 => copy.words = gather::<3>(&self.words, order),
            4 => copy.words = gather::<4>(&self.words, order),
            width => {
                copy.words.reserve_exact(self.words.len());
                for row in order {
                    copy.words.extend_from_slice(&self.words[*row as usize * width..][..width]);
                }
            }
        }
        if self.has_text() {
            copy.text.reserve_exact(self.text.len());
            copy.ends.reserve_exact(order.len());
            for row in order {
                copy.text.extend_from_slice(self.text(*row as usize));
                copy.ends.push(copy.text.len());
            }
        }
        copy
    }
}

#[derive(Clone, Copy, Debug)]
struct Position {
    word: usize,
    shift: u32,
}

#[derive(Debug)]
struct Key {
    data_type: DataType,
    form: Form,
    value: Position,
    /// None for strings, and for a column without NULLs.
    null_flag: Option<Position>,
}

/// Where each key is in a row.
#[derive(Debug)]
pub(crate) struct Layout {
    keys: Vec<Key>,
    width: usize,
}

impl Layout {
    /// None if some type is not supported.
    pub(crate) fn new(fields: &[FieldRef]) -> Option<Layout> {
        // The bits that are taken in each word.
        let mut used: Vec<u32> = Vec::new();
        let mut place = |bits: u32| {
            let word = used.iter().position(|used| used + bits <= u64::BITS).unwrap_or(used.len());
            used.resize(used.len().max(word + bits.div_ceil(u64::BITS) as usize), 0);
            let shift = used[word];
            used[word..][..bits.div_ceil(u64::BITS) as usize].iter_mut().for_each(|used| *used += bits.min(u64::BITS));
            Position { word, shift }
        };
        let mut keys = Vec::new();
        for field in fields {
            let form = Form::of(field.data_type())?;
            let (value, null_flag) = match form {
                Form::Bits(bits) => (place(bits), field.is_nullable().then(|| place(1))),
                Form::Text => (place(u128::BITS), None),
            };
            keys.push(Key { data_type: field.data_type().clone(), form, value, null_flag });
        }
        Some(Layout { keys, width: used.len().max(1) })
    }

    pub(crate) fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn has_wide_numbers(&self) -> bool {
        self.keys.iter().any(|key| matches!(key.form, Form::Bits(65..)))
    }

    /// Appends rows.
    pub(crate) fn encode(&self, columns: &[Column], rows: usize, target: &mut KeyRows) -> Result<()> {
        let first = target.len();
        self.encode_words(columns, rows, target)?;
        let strings = self.keys.iter().zip(columns);
        let strings: Vec<_> =
            strings.filter_map(|(key, column)| Some((key.value.word, column.long_strings()?))).collect();
        if strings.is_empty() {
            return Ok(());
        }
        let hasher = RandomState::with_seed(0);
        target.ends.resize(first, target.text.len());
        for (row, words) in target.words[first * self.width..].chunks_exact_mut(self.width).enumerate() {
            for (word, views) in &strings {
                if words[*word] as u32 > MAX_INLINE_VIEW_LEN {
                    let bytes = views.value(row);
                    // The second word of a view is a buffer position, which differs among equal strings.
                    words[word + 1] = hasher.hash_one(bytes);
                    target.text.extend_from_slice(bytes);
                }
            }
            target.ends.push(target.text.len());
        }
        Ok(())
    }

    /// Appends rows in which long strings are still views. Within one batch, equal rows are equal keys, but not the
    /// reverse.
    pub(crate) fn encode_words(&self, columns: &[Column], rows: usize, target: &mut KeyRows) -> Result<()> {
        debug_assert_eq!(target.width, self.width, "the rows have this layout");
        let (start, width) = (target.words.len(), self.width);
        target.words.resize(start + rows * width, 0);
        let words = &mut target.words[start..];
        for (key, column) in self.keys.iter().zip(columns) {
            let Position { word, shift } = key.value;
            let mask = match key.form {
                Form::Bits(bits @ ..64) => (1 << bits) - 1,
                _ => u64::MAX,
            };
            with_integers!(&column.values, values => write_integers(words, width, key.value, mask, values), {
                let pairs = column.pairs();
                if width == 2 {
                    words.copy_from_slice(pairs.as_flattened());
                } else {
                    for (row, pair) in words.chunks_exact_mut(width).zip(pairs) {
                        row[word..word + 2].copy_from_slice(pair);
                    }
                }
            });
            // The value under a NULL is arbitrary. It must be cleared, or two NULLs would be different keys.
            let Some(nulls) = &column.nulls else { continue };
            for row in (!nulls.inner()).set_indices() {
                let row = &mut words[row * width..][..width];
                row[word] &= !(mask << shift);
                if matches!(key.form, Form::Text | Form::Bits(128)) {
                    row[word + 1] = 0;
                }
                match (key.form, key.null_flag) {
                    (Form::Text, _) => row[word] = NULL_TEXT,
                    (_, Some(flag)) => row[flag.word] |= 1 << flag.shift,
                    (_, None) => return internal_err!("a key that cannot be NULL is NULL"),
                }
            }
        }
        Ok(())
    }

    /// The key columns of some rows, in buffers of their own.
    pub(crate) fn decode(&self, source: &KeyRows, rows: &[u32]) -> Result<Vec<ArrayRef>> {
        let read = |row: u32, word: usize| source.words[row as usize * self.width + word];
        // How much of each row's text belongs to earlier keys.
        let mut consumed = vec![0; if source.has_text() { rows.len() } else { 0 }];
        let mut columns = Vec::new();
        for key in &self.keys {
            let Position { word, shift } = key.value;
            let values = rows.iter().map(|row| read(*row, word) >> shift);
            let buffer = match key.form {
                Form::Text => {
                    columns.push(self.decode_text(key, source, rows, &mut consumed)?);
                    continue;
                }
                Form::Bits(8) => Buffer::from_iter(values.map(|value| value as u8)),
                Form::Bits(16) => Buffer::from_iter(values.map(|value| value as u16)),
                Form::Bits(32) => Buffer::from_iter(values.map(|value| value as u32)),
                Form::Bits(64) => Buffer::from_iter(values),
                Form::Bits(_) => Buffer::from_iter(rows.iter().map(|row| join(read(*row, word), read(*row, word + 1)))),
            };
            let nulls = key
                .null_flag
                .and_then(|flag| find_nulls(rows.len(), |n| read(rows[n], flag.word) >> flag.shift & 1 == 0));
            columns.push(match &key.data_type {
                DataType::Boolean => cast(&build_array(&DataType::Int8, buffer, rows.len(), nulls)?, &key.data_type)?,
                other => build_array(other, buffer, rows.len(), nulls)?,
            });
        }
        Ok(columns)
    }

    #[expect(unsafe_code, reason = "checking the UTF-8 of keys again takes a tenth of a GROUP BY of text")]
    fn decode_text(&self, key: &Key, source: &KeyRows, rows: &[u32], consumed: &mut [usize]) -> Result<ArrayRef> {
        let words = |row: u32| &source.words[row as usize * self.width + key.value.word..][..2];
        let lengths = rows.iter().map(|row| words(*row)[0] as u32).filter(|length| *length > MAX_INLINE_VIEW_LEN);
        let total: usize = lengths.map(|length| length as usize).sum();
        u32::try_from(total).map_err(|_| exec_datafusion_err!("the keys of a batch of groups exceed 4 GB"))?;
        let (mut views, mut bytes) = (Vec::with_capacity(rows.len()), Vec::with_capacity(total));
        for (n, row) in rows.iter().enumerate() {
            let (first, second) = (words(*row)[0], words(*row)[1]);
            views.push(if first as u32 > MAX_INLINE_VIEW_LEN {
                let (offset, length) = (bytes.len() as u64, first as u32 as usize);
                bytes.extend_from_slice(&source.text(*row as usize)[consumed[n]..][..length]);
                consumed[n] += length;
                join(first, offset << 32)
            } else if first == NULL_TEXT {
                0
            } else {
                join(first, second)
            });
        }
        let nulls = find_nulls(rows.len(), |n| words(rows[n])[0] != NULL_TEXT);
        let buffers = if bytes.is_empty() { Vec::new() } else { vec![Buffer::from_vec(bytes)] };
        let array = BinaryViewArray::try_new(views.into(), buffers, nulls)?;
        let array: ArrayRef = match key.data_type {
            DataType::Utf8 | DataType::Utf8View => {
                debug_assert!(array.clone().to_string_view().is_ok(), "the keys of a column of text are UTF-8");
                // SAFETY: each value is a copy of a whole string that `encode` was given for this key, which is text.
                Arc::new(unsafe { array.to_string_view_unchecked() })
            }
            _ => Arc::new(array),
        };
        Ok(cast(&array, &key.data_type)?)
    }
}

fn write_integers<T: Copy + Into<i64>>(words: &mut [u64], width: usize, at: Position, mask: u64, values: &[T]) {
    let bits = |value: &T| ((*value).into().cast_unsigned() & mask) << at.shift;
    if width == 1 {
        words.iter_mut().zip(values).for_each(|(word, value)| *word |= bits(value));
    } else {
        words.chunks_exact_mut(width).zip(values).for_each(|(row, value)| row[at.word] |= bits(value));
    }
}

fn join(low: u64, high: u64) -> u128 {
    u128::from(low) | u128::from(high) << 64
}

fn find_nulls(rows: usize, is_valid: impl FnMut(usize) -> bool) -> Option<NullBuffer> {
    Some(NullBuffer::new(BooleanBuffer::collect_bool(rows, is_valid))).filter(|nulls| nulls.null_count() > 0)
}
