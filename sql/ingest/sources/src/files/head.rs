//! The first bytes of a log, by which it and its copies are recognised.
//!
//! After `copytruncate`, a writer that does not append continues at its old offset. The file then starts with a *hole* of zero
//! bytes, which may have gigabytes and is no part of the text.

use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};

use sightline_connectors::failure::is_row_error;
use sightline_files::feed::{FileStatus, convert_read_error};
use sightline_types::error::Result;

use super::tracker::Files;

const BLOCK_BYTES: usize = 256 << 10;

#[derive(Clone, Default)]
pub(super) struct Head {
    /// The number of zero bytes before the text.
    pub(super) hole: u64,
    pub(super) text: Vec<u8>,
}

impl Head {
    /// Returns at most `length` bytes of text; none of a damaged file. `known_hole` is what the file had earlier, or 0.
    ///
    /// # Errors
    /// 58P01 if the path no longer leads to this file.
    pub(super) fn read(files: &Files, file: &FileStatus, known_hole: u64, length: usize) -> Result<Head> {
        files.cancellation.check()?;
        let mut head = Head::default();
        match head.fill(files, &file.path, known_hole, length) {
            Err(error) if !is_row_error(&error) => Err(error),
            _ => files.check_unchanged(file).map(|()| head),
        }
    }

    fn fill(&mut self, files: &Files, path: &str, known_hole: u64, length: usize) -> Result<()> {
        let mut text = files.root.open_text(path, files.settings.encoding.as_deref(), false)?;
        if known_hole > 0 && text.stored_at == Some(0) {
            let mut stored = files.root.open(path)?;
            if is_zero_at(&mut stored, 0)? && is_zero_at(&mut stored, known_hole - 1)? {
                text.reader = Box::new(stored);
                self.hole = known_hole;
            }
        }
        let mut reader = BufReader::with_capacity(BLOCK_BYTES, text.reader);
        loop {
            let zeros = reader.fill_buf().map_err(convert_read_error)?.iter().take_while(|byte| **byte == 0).count();
            if zeros == 0 {
                return reader.take(length as u64).read_to_end(&mut self.text).map(drop).map_err(convert_read_error);
            }
            reader.consume(zeros);
            self.hole += zeros as u64;
            files.cancellation.check()?;
        }
    }

    pub(super) fn starts_with(&self, other: &Head) -> bool {
        self.hole == other.hole && self.text.starts_with(&other.text)
    }
}

/// Leaves the file after that byte.
pub(super) fn is_zero_at(file: &mut (impl Read + Seek), offset: u64) -> Result<bool> {
    let mut byte = [1];
    file.seek(SeekFrom::Start(offset))?;
    Ok(file.read(&mut byte)? == 1 && byte == [0])
}
