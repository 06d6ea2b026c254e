//! Reads Avro's object container files. The schema gives the columns, and the records pass through the JSON reader.

use std::io::{self, Read};

use sightline_context::answer::Notice;
use sightline_formats::{AvroBlock, AvroContainer};
use sightline_types::error::{Error, Result, SqlState};

use crate::Opened;
use crate::chunks::cannot_read;
use crate::detect::{FileColumn, make_unique};
use crate::json::Shape;

/// The column of a file whose values are not records.
const VALUE: &str = "value";
const READ_BYTES: usize = 256 << 10;
/// Of the header and of a stored block.
const PART_BYTES_MAX: usize = 64 << 20;

/// An open file, which reads as JSON Lines.
pub(crate) struct AvroFile {
    input: Input,
    container: AvroContainer,
    has_records: bool,
    block: Option<AvroBlock>,
    line: String,
    /// How much of `line` has been read.
    position: usize,
}

struct Input {
    file: Opened,
    path: String,
    buffer: Vec<u8>,
    start: usize,
}

impl AvroFile {
    /// # Errors
    /// 22P04 if the header is invalid.
    pub(crate) fn open(file: Opened, path: &str) -> Result<AvroFile> {
        let mut input = Input { file, path: path.to_string(), buffer: Vec::new(), start: 0 };
        let container = input.take_part(AvroContainer::read_header)?;
        let container = container.ok_or_else(|| input.refuse("is empty"))?;
        let has_records = container.list_fields().is_some();
        Ok(AvroFile { input, container, has_records, block: None, line: String::new(), position: 0 })
    }

    pub(crate) fn describe(&self, label: &str, warnings: &mut Vec<Notice>) -> (Shape, Vec<FileColumn>) {
        let fields = self.container.list_fields().unwrap_or_else(|| vec![(VALUE.into(), self.container.choose_type())]);
        let (keys, types): (Vec<_>, Vec<_>) = fields.into_iter().unzip();
        let named = make_unique(&keys, label, warnings).into_iter().zip(types).enumerate();
        let columns = named.map(|(field, (name, ty))| FileColumn::declared(&name, field, &ty)).collect();
        (Shape::Objects { keys, ignore_others: false }, columns)
    }

    /// Replaces `line` with the next value. It is empty at the end of the file.
    fn read_line(&mut self) -> Result<()> {
        self.line.clear();
        self.position = 0;
        loop {
            if let Some(block) = &mut self.block
                && self.container.read_record(block, &mut self.line).map_err(|e| self.input.locate(e))?
            {
                self.line = if self.has_records {
                    format!("{}\n", self.line)
                } else {
                    format!("{{\"{VALUE}\":{}}}\n", self.line)
                };
                return Ok(());
            }
            self.block = self.input.take_part(|data| self.container.read_block(data))?;
            if self.block.is_none() {
                return Ok(());
            }
        }
    }
}

impl Read for AvroFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            if self.position == self.line.len() {
                self.read_line().map_err(io::Error::other)?;
            }
            let count = (&self.line.as_bytes()[self.position..]).read(&mut buffer[filled..])?;
            if count == 0 {
                break;
            }
            (self.position, filled) = (self.position + count, filled + count);
        }
        Ok(filled)
    }
}

impl Input {
    /// Consumes the header or a block; none at the end of the file.
    fn take_part<T>(&mut self, parse: impl Fn(&[u8]) -> Result<Option<(T, usize)>>) -> Result<Option<T>> {
        loop {
            if let Some((part, length)) = parse(&self.buffer[self.start..]).map_err(|e| self.locate(e))? {
                self.start += length;
                return Ok(Some(part));
            }
            self.buffer.drain(..std::mem::take(&mut self.start));
            let held = self.buffer.len();
            if held >= PART_BYTES_MAX {
                return Err(self.refuse(&format!("has a block of more than {} MB", PART_BYTES_MAX >> 20)));
            }
            let mut more = self.file.by_ref().take(held.clamp(READ_BYTES, PART_BYTES_MAX / 4) as u64);
            if more.read_to_end(&mut self.buffer).map_err(cannot_read)? == 0 {
                return if held == 0 { Ok(None) } else { Err(self.refuse("is truncated")) };
            }
        }
    }

    fn locate(&self, error: Error) -> Error {
        error.context(format!("file \"{}\"", self.path))
    }

    fn refuse(&self, problem: &str) -> Error {
        Error::new(SqlState::BAD_COPY_FILE_FORMAT, format!("Avro file \"{}\" {problem}", self.path))
    }
}
