//! A window on the bytes of a file, which grows until it holds a whole record.

use std::io::{Read, Seek, SeekFrom};

use memchr::memchr;
use sightline_connectors::memory::{MESSAGE_BYTES_MAX, Reservation};
use sightline_files::Root;
use sightline_files::feed::{Cancellation, convert_read_error};
use sightline_types::error::{Error, Result};

use super::head::is_zero_at;

const BLOCK_BYTES: usize = 256 << 10;

pub(super) struct Input {
    reader: Box<dyn Read + Send>,
    /// Where offset 0 is in the file, if the bytes are stored unchanged.
    stored_at: Option<u64>,
    buffer: Vec<u8>,
    /// The window is `buffer[start..]`, and begins at `offset`.
    start: usize,
    offset: u64,
    has_ended: bool,
    /// The error that follows the window.
    failure: Option<Error>,
    /// For a log: whether the start of its text has become a hole.
    is_emptied: Option<Box<dyn FnMut() -> Result<bool> + Send>>,
    memory: Box<dyn Reservation>,
    cancellation: Cancellation,
}

impl Input {
    pub(super) fn new(
        reader: Box<dyn Read + Send>,
        stored_at: Option<u64>,
        memory: Box<dyn Reservation>,
        cancellation: Cancellation,
    ) -> Input {
        let buffer = Vec::new();
        Input {
            reader,
            stored_at,
            buffer,
            start: 0,
            offset: 0,
            has_ended: false,
            failure: None,
            is_emptied: None,
            memory,
            cancellation,
        }
    }

    /// Starts after the hole of a log. If the log is truncated and gets another, the input ends, since the rest is in a copy.
    pub(super) fn start_log(&mut self, hole: u64, root: &Root, path: &str) -> Result<()> {
        if let Some(stored_at) = self.stored_at {
            let mut file = root.open(path)?;
            self.is_emptied = Some(Box::new(move || is_zero_at(&mut file, stored_at + hole)));
        }
        self.skip_to(hole, root, path)
    }

    pub(super) fn get_window(&self) -> &[u8] {
        &self.buffer[self.start..]
    }

    pub(super) fn get_offset(&self) -> u64 {
        self.offset
    }

    /// Whether the window reaches the end of the file.
    pub(super) fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Whether the window has the size of the largest record.
    pub(super) fn is_full(&self) -> bool {
        self.get_window().len() >= MESSAGE_BYTES_MAX
    }

    pub(super) fn consume(&mut self, length: usize) {
        self.start += length;
        self.offset += length as u64;
    }

    /// Enlarges the window. Doubling keeps the repeated scans of a long record linear.
    pub(super) fn fill(&mut self) -> Result<()> {
        self.cancellation.check()?;
        if let Some(failure) = self.failure.take() {
            return Err(failure);
        }
        self.buffer.drain(..std::mem::take(&mut self.start));
        let length = self.buffer.len();
        let wanted = length.min(MESSAGE_BYTES_MAX.saturating_sub(length)).max(BLOCK_BYTES);
        // A record is copied once more when it is decoded.
        self.memory.resize(2 * (length + wanted))?;
        self.buffer.shrink_to(length + wanted);
        match self.reader.by_ref().take(wanted as u64).read_to_end(&mut self.buffer) {
            Ok(read) => self.has_ended = read < wanted,
            Err(error) => self.failure = Some(convert_read_error(error)),
        }
        if let Some(is_emptied) = &mut self.is_emptied
            && memchr(0, &self.buffer[length..]).is_some()
            && is_emptied()?
        {
            self.buffer.truncate(length);
            self.has_ended = true;
        }
        Ok(())
    }

    /// Enlarges the window to at least this length, or as far as the file can be read.
    pub(super) fn fill_to(&mut self, length: usize) -> Result<()> {
        while self.get_window().len() < length && !self.has_ended && self.failure.is_none() {
            self.fill()?;
        }
        Ok(())
    }

    /// Moves the window forward to an offset, which may be beyond the end.
    pub(super) fn skip_to(&mut self, offset: u64, root: &Root, path: &str) -> Result<()> {
        while self.offset < offset {
            let (distance, available) = (offset - self.offset, self.get_window().len());
            self.consume(distance.min(available as u64) as usize);
            if self.offset == offset || self.has_ended {
                self.offset = offset;
            } else if let Some(stored_at) = self.stored_at {
                let mut file = root.open(path)?;
                file.seek(SeekFrom::Start(stored_at + offset))?;
                (self.reader, self.offset) = (Box::new(file), offset);
            } else {
                self.fill()?;
            }
        }
        Ok(())
    }
}
