//! The file of a snapshot that waits to be installed. It must be readable after a crash, so the store key encrypts it: as frames
//! that each start with their length. The snapshot's own trailer reveals a missing end.

use std::fs::File;
use std::io::{self, BufReader, Cursor, Read, Write};
use std::path::Path;

use super::Encryption;

const FRAME_BYTES_MAX: usize = 256 << 10;

pub(crate) fn create_spool<'a>(path: &Path, encryption: Option<&'a Encryption>) -> io::Result<Box<dyn Write + 'a>> {
    let file = File::create(path)?;
    Ok(match encryption {
        Some(encryption) => Box::new(Frames::new(file, path, encryption)),
        None => Box::new(file),
    })
}

/// A damaged frame ends the file.
pub(crate) fn open_spool<'a>(path: &Path, encryption: Option<&'a Encryption>) -> io::Result<Box<dyn Read + 'a>> {
    let file = File::open(path)?;
    Ok(match encryption {
        Some(encryption) => Box::new(Frames::new(file, path, encryption)),
        None => Box::new(BufReader::new(file)),
    })
}

struct Frames<'a> {
    file: File,
    name: Vec<u8>,
    encryption: &'a Encryption,
    count: u64,
    unread: Cursor<Vec<u8>>,
}

impl<'a> Frames<'a> {
    fn new(file: File, path: &Path, encryption: &'a Encryption) -> Frames<'a> {
        let name = path.file_name().unwrap_or_default().as_encoded_bytes().to_vec();
        Frames { file, name, encryption, count: 0, unread: Cursor::default() }
    }

    /// Ties the next frame to its file and position.
    fn advance_place(&mut self) -> Vec<u8> {
        self.count += 1;
        [&self.name[..], &self.count.to_be_bytes()].concat()
    }

    fn read_at_most(&self, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(length);
        (&self.file).take(length as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}

impl Write for Frames<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let bytes = &bytes[..bytes.len().min(FRAME_BYTES_MAX)];
        if !bytes.is_empty() {
            let frame = self.encryption.values.encrypt(&self.advance_place(), bytes);
            self.file.write_all(&(frame.len() as u32).to_be_bytes())?;
            self.file.write_all(&frame)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Frames<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unread.position() == self.unread.get_ref().len() as u64 {
            let length = self.read_at_most(4)?.try_into().map_or(0, u32::from_be_bytes) as usize;
            let frame = self.read_at_most(length.min(2 * FRAME_BYTES_MAX))?;
            self.unread =
                Cursor::new(self.encryption.values.decrypt(&self.advance_place(), &frame).unwrap_or_default());
        }
        self.unread.read(buffer)
    }
}
