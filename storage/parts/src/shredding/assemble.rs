//! Restores documents, or the values at a path, from templates and path columns.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, NullBufferBuilder, StringViewArray, make_view};
use arrow::buffer::Buffer;
use hashbrown::HashMap;
use sightline_catalog::format::damaged;
use sightline_types::error::{Error, Result};
use sightline_types::json::value::write_text;
use sightline_types::json::walk::{Keys, find_member};

use super::{MARKER_BYTES, Marker, PATHS_MAX, ShreddedColumn, VERBATIM, find_marker};

/// The text of a batch is cut into buffers of about this size, like the pages of a column.
const BUFFER_BYTES: usize = 1 << 20;
/// Templates are forgotten once they have so many pieces.
const PIECES_MAX: usize = 8192;
/// Shorter text is copied with a fixed length, which needs no call.
const SHORT_BYTES: usize = 32;
/// A string of up to so many bytes is stored in its view.
const INLINE_BYTES: usize = 12;

/// Computes the `jsonb` values at some keys from columns of a part's file.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Assembly {
    keys: Vec<String>,
    /// Positions in the file.
    templates: usize,
    first_path: usize,
    /// The numbers of the paths that are read, in order. The marker of any other becomes 0.
    paths: Vec<usize>,
}

/// Text of a template, and the value that follows it.
struct Piece<'a> {
    text: &'a [u8],
    /// The same with what follows it in the template, if it is short and that is long enough.
    padded: Option<&'a [u8; SHORT_BYTES]>,
    /// The values of a path, and whether they need quotes and escapes.
    value: Option<(&'a StringViewArray, bool)>,
}

impl Assembly {
    pub(super) fn new(column: &ShreddedColumn<'_>, keys: &[&str], paths: Vec<usize>) -> Assembly {
        let keys = keys.iter().map(|key| key.to_string()).collect();
        Assembly { keys, templates: column.templates, first_path: column.first_path, paths }
    }

    /// How many keys lead to its values.
    pub fn depth(&self) -> usize {
        self.keys.len()
    }

    /// The positions of the file's columns that it needs.
    pub fn list_inputs(&self) -> impl Iterator<Item = usize> + '_ {
        std::iter::once(self.templates).chain(self.paths.iter().map(|path| self.first_path + path))
    }

    /// Its values, given the columns of [`list_inputs`](Assembly::list_inputs).
    ///
    /// # Errors
    /// XX001 if they do not fit together.
    pub fn evaluate(&self, inputs: &[ArrayRef]) -> Result<ArrayRef> {
        let inputs = inputs.iter().map(|input| input.as_string_view_opt()).collect::<Option<Vec<_>>>();
        let (templates, values) = inputs.as_deref().and_then(<[_]>::split_first).ok_or_else(report_damage)?;
        let mut paths = [None; PATHS_MAX];
        for (number, values) in self.paths.iter().zip(values) {
            *paths.get_mut(*number).ok_or_else(report_damage)? = Some(*values);
        }
        let mut output = Output::new(templates.len());
        // Rows that share an entry of a dictionary have the same view.
        let (mut known, mut pieces) = (HashMap::<u128, Range<usize>>::new(), Vec::new());
        for (row, view) in templates.views().iter().enumerate() {
            if templates.is_null(row) {
                output.push_row(&[], row)?;
                continue;
            }
            let range = match known.get(view) {
                Some(range) => range.clone(),
                None => {
                    if pieces.len() > PIECES_MAX {
                        known.clear();
                        pieces.clear();
                    }
                    let start = pieces.len();
                    self.parse_template(templates.value(row), &paths, &mut pieces)?;
                    known.insert(*view, start..pieces.len());
                    start..pieces.len()
                }
            };
            output.push_row(&pieces[range], row)?;
        }
        output.finish()
    }

    /// Adds the pieces of the value at its keys; none if the document has no such value.
    fn parse_template<'a>(
        &self,
        template: &'a str,
        paths: &[Option<&'a StringViewArray>; PATHS_MAX],
        pieces: &mut Vec<Piece<'a>>,
    ) -> Result<()> {
        let verbatim = template.strip_prefix(VERBATIM);
        let mut value = verbatim.unwrap_or(template);
        for key in &self.keys {
            let Some(member) = find_member(value, key, Keys::Unique).map_err(|_| report_damage())? else {
                return Ok(());
            };
            value = member;
        }
        let (text, mut copied, mut at) = (value.as_bytes(), 0, 0);
        while let Some(found) = find_marker(&text[at..]).filter(|_| verbatim.is_none()) {
            let start = (at + found).checked_sub(1).filter(|start| *start >= at).ok_or_else(report_damage)?;
            at = start + MARKER_BYTES;
            let Some(&[_, _, high, low, _]) = text.get(start..at) else { return Err(report_damage()) };
            let [high, low] = [high, low].map(|digit| char::from(digit).to_digit(16));
            let number = high.zip(low).map(|(high, low)| high * 16 + low).ok_or_else(report_damage)?;
            let Some(path) = paths[number as usize] else {
                pieces.extend([Piece::new(text, copied..start, None), Piece::new(b"0", 0..1, None)]);
                copied = at;
                continue;
            };
            // A plain string is written between the quotes of its marker.
            let quotes = usize::from(text[start + 1] == Marker::Quoted as u8);
            let is_escaped = text[start + 1] == Marker::Escaped as u8;
            pieces.push(Piece::new(text, copied..start + quotes, Some((path, is_escaped))));
            copied = at - quotes;
        }
        pieces.push(Piece::new(text, copied..text.len(), None));
        Ok(())
    }
}

impl<'a> Piece<'a> {
    #[inline]
    fn new(template: &'a [u8], range: Range<usize>, value: Option<(&'a StringViewArray, bool)>) -> Piece<'a> {
        let padded = template[range.start..].first_chunk().filter(|_| range.len() <= SHORT_BYTES);
        Piece { text: &template[range], padded, value }
    }
}

/// Builds an array of text. Unlike Arrow's builder, it takes a value in pieces.
struct Output {
    rows: usize,
    views: Vec<u128>,
    nulls: NullBufferBuilder,
    buffers: Vec<Buffer>,
    text: Vec<u8>,
}

impl Output {
    fn new(rows: usize) -> Output {
        let (views, nulls) = (Vec::with_capacity(rows), NullBufferBuilder::new(rows));
        Output { rows, views, nulls, buffers: Vec::new(), text: Vec::new() }
    }

    /// No pieces make a NULL.
    fn push_row(&mut self, pieces: &[Piece<'_>], row: usize) -> Result<()> {
        let start = self.text.len();
        for piece in pieces {
            match piece.padded {
                Some(padded) => self.push_padded(padded, piece.text.len()),
                None => self.text.extend_from_slice(piece.text),
            }
            if let Some((values, is_escaped)) = piece.value {
                self.push_value(values, row, is_escaped)?;
            }
        }
        self.views.push(make_view(&self.text[start..], self.buffers.len() as u32, start as u32));
        self.nulls.append(!pieces.is_empty());
        let length = self.text.len() - start;
        if length <= INLINE_BYTES {
            self.text.truncate(start);
        } else if self.text.len() + length > BUFFER_BYTES {
            self.seal_buffer();
        } else if start == 0 {
            self.text.reserve_exact((length * (self.rows - row)).min(BUFFER_BYTES));
        }
        Ok(())
    }

    #[inline]
    fn push_value(&mut self, values: &StringViewArray, row: usize, is_escaped: bool) -> Result<()> {
        if values.is_null(row) {
            return Err(report_damage());
        }
        let view = values.views()[row];
        let length = view as u32 as usize;
        if is_escaped {
            let mut written = String::with_capacity(length + length / 8);
            write_text(&mut written, values.value(row));
            self.text.extend_from_slice(written.as_bytes());
        } else if length <= INLINE_BYTES {
            self.push_padded(&(view >> u32::BITS).to_le_bytes(), length);
        } else {
            self.text.extend_from_slice(values.value(row).as_bytes());
        }
        Ok(())
    }

    #[inline]
    fn push_padded<const N: usize>(&mut self, padded: &[u8; N], length: usize) {
        let end = self.text.len() + length;
        self.text.extend_from_slice(padded);
        self.text.truncate(end);
    }

    fn seal_buffer(&mut self) {
        let mut text = std::mem::take(&mut self.text);
        text.shrink_to_fit();
        self.buffers.push(text.into());
    }

    fn finish(mut self) -> Result<ArrayRef> {
        if !self.text.is_empty() {
            self.seal_buffer();
        }
        Ok(Arc::new(StringViewArray::try_new(self.views.into(), self.buffers, self.nulls.finish())?))
    }
}

fn report_damage() -> Error {
    damaged("a document of a part")
}
