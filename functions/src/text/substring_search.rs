//! Finds the strings of an array that contain a given text. Searching whole buffers is several times faster than starting a search
//! for each string.

use arrow::array::{Array, ByteView, StringViewArray};
use arrow::buffer::BooleanBuffer;
use memchr::memmem::Finder;

use crate::last_parsed::LastParsed;

/// A string of up to so many bytes is stored in its view.
const INLINE_BYTES: usize = 12;
/// Buffers are searched whole if they are at most so many times as large as the strings.
const WASTE_FACTOR: usize = 4;

/// Prepares the search for an argument, which most rows share.
pub(super) fn cache_finders() -> LastParsed<Finder<'static>> {
    LastParsed::new(|text| Ok(Finder::new(text).into_owned()))
}

/// A text to search for.
#[derive(Debug)]
pub struct Needle(Finder<'static>);

impl Needle {
    /// Prepares the search.
    pub fn new(text: &str) -> Needle {
        Needle(Finder::new(text).into_owned())
    }

    /// For each string, whether it contains the text. The result for a NULL is arbitrary.
    pub fn find_in(&self, strings: &StringViewArray) -> BooleanBuffer {
        let contains = |row: usize| self.0.find(strings.value(row).as_bytes()).is_some();
        let Some(matches) = self.find_in_buffers(strings) else {
            return BooleanBuffer::collect_bool(strings.len(), contains);
        };
        let (views, length) = (strings.views(), self.0.needle().len());
        BooleanBuffer::collect_bool(views.len(), |row| {
            let view = ByteView::from(views[row]);
            let (start, bytes) = (view.offset as usize, view.length as usize);
            if bytes <= INLINE_BYTES {
                return bytes >= length && contains(row);
            }
            let Some(offsets) = matches.get(view.buffer_index as usize) else { return false };
            // A match may span two neighbouring strings.
            offsets.get(offsets.partition_point(|at| *at < start)).is_some_and(|at| at + length <= start + bytes)
        })
    }

    /// The offsets of all matches in each buffer, overlapping ones included. `None` if searching each string is faster.
    fn find_in_buffers(&self, strings: &StringViewArray) -> Option<Vec<Vec<usize>>> {
        let buffers = strings.data_buffers();
        if buffers.iter().map(|b| b.len()).sum::<usize>() > strings.total_buffer_bytes_used() * WASTE_FACTOR {
            return None;
        }
        let mut budget = strings.len() / 8;
        let mut matches = Vec::with_capacity(buffers.len());
        for buffer in buffers {
            let (mut offsets, mut from) = (Vec::new(), 0);
            while let Some(at) = buffer.get(from..).and_then(|rest| self.0.find(rest)) {
                budget = budget.checked_sub(1)?;
                offsets.push(from + at);
                from += at + 1;
            }
            matches.push(offsets);
        }
        Some(matches)
    }
}
