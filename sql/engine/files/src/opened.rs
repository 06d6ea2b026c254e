//! A file that was opened to be read, wherever it lies.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use bytes::Bytes;
use parquet::errors::Result as ParquetResult;
use parquet::file::reader::{ChunkReader, Length};
use sightline_storage::encryption::EncryptedReader;
use sightline_types::error::Error;

use crate::bucket::{Faults, Object, report_change};

/// Of the folder, or of a bucket.
#[derive(Debug)]
pub enum Opened {
    Local(File),
    Remote(Object),
    /// An upload on an encrypted node.
    Encrypted(EncryptedReader),
}

impl Opened {
    /// Its size in bytes.
    ///
    /// # Errors
    /// Those of the system.
    pub fn size(&self) -> io::Result<u64> {
        match self {
            Opened::Local(file) => Ok(file.metadata()?.len()),
            Opened::Remote(object) => Ok(object.size()),
            Opened::Encrypted(reader) => Ok(reader.file.size()),
        }
    }

    /// The entity tag of an object; empty for other files.
    pub fn tag(&self) -> &str {
        if let Opened::Remote(object) = self { object.tag() } else { "" }
    }

    /// Checks that an object is the one that was seen with this tag and size. A listing may have no tags.
    ///
    /// # Errors
    /// 58030.
    pub fn check_version(&self, name: &str, tag: &str, bytes: u64) -> Result<(), Error> {
        let is_same = (tag.is_empty() || self.tag() == tag) && self.size()? == bytes;
        if is_same { Ok(()) } else { Err(report_change(name)) }
    }

    /// What goes wrong with it from now on, where errors of readers do not tell.
    pub(crate) fn faults(&self) -> Faults {
        match self {
            Opened::Local(_) | Opened::Encrypted(_) => Faults::default(),
            Opened::Remote(object) => object.faults(),
        }
    }
}

impl Read for Opened {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Opened::Local(file) => file.read(buffer),
            Opened::Remote(object) => object.read(buffer),
            Opened::Encrypted(reader) => reader.read(buffer),
        }
    }
}

impl Seek for Opened {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match self {
            Opened::Local(file) => file.seek(to),
            Opened::Remote(object) => object.seek(to),
            Opened::Encrypted(reader) => reader.seek(to),
        }
    }
}

impl Length for Opened {
    fn len(&self) -> u64 {
        match self {
            Opened::Local(file) => Length::len(file),
            Opened::Remote(object) => object.size(),
            Opened::Encrypted(reader) => reader.file.size(),
        }
    }
}

impl ChunkReader for Opened {
    type T = Box<dyn Read>;

    fn get_read(&self, start: u64) -> ParquetResult<Box<dyn Read>> {
        Ok(match self {
            Opened::Local(file) => Box::new(file.get_read(start)?),
            Opened::Remote(object) => Box::new(object.again(start)),
            Opened::Encrypted(reader) => Box::new(reader.file.open_reader(start)),
        })
    }

    fn get_bytes(&self, start: u64, length: usize) -> ParquetResult<Bytes> {
        match self {
            Opened::Local(file) => file.get_bytes(start, length),
            Opened::Remote(object) => Ok(object.bytes(start, length)?),
            Opened::Encrypted(reader) => Ok(reader.file.read_range(start..start.saturating_add(length as u64))?),
        }
    }
}
