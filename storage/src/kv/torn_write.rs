//! Removes a torn last write from RocksDB's write-ahead log.
//!
//! A power failure can leave a write at its full length but with some of its pages missing. RocksDB tolerates only a short
//! record, and reports this as corruption. Each write is synced before the next begins, so damage that no later write
//! follows is in the last write. The format: <https://github.com/facebook/rocksdb/wiki/Write-Ahead-Log-File-Format>.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

const BLOCK_BYTES: usize = 32 << 10;
/// Checksum (4 bytes), length (2) and type (1).
const HEADER_BYTES: usize = 7;
const FULL: u8 = 1;
const FIRST: u8 = 2;
const MIDDLE: u8 = 3;
const LAST: u8 = 4;

/// Cuts a torn write off the newest log in `directory` and saves its bytes beside it. Returns whether there was one.
pub(super) fn truncate_torn_write(directory: &Path) -> io::Result<bool> {
    let mut logs = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let number = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".log")?.parse::<u64>().ok());
        if number.is_some() && path.metadata()?.len() > 0 {
            logs.push((number, path));
        }
    }
    let Some((_, path)) = logs.into_iter().max() else { return Ok(false) };
    let bytes = fs::read(&path)?;
    let Some(start) = find_torn_write(&bytes) else { return Ok(false) };
    // RocksDB ignores this name.
    let saved = path.with_extension("torn");
    let mut copy = File::create(&saved)?;
    copy.write_all(&bytes[start..])?;
    copy.sync_all()?;
    let log = File::options().write(true).open(&path)?;
    log.set_len(start as u64)?;
    log.sync_all()?;
    tracing::warn!(bytes = bytes.len() - start, saved = %saved.display(), "discarded the incomplete last write of the log");
    Ok(true)
}

/// Where the first damaged write starts, provided that no intact write starts after the damage.
fn find_torn_write(log: &[u8]) -> Option<usize> {
    let (mut position, mut complete) = (0, 0);
    loop {
        // A block's last bytes are padding if no header fits.
        if BLOCK_BYTES - position % BLOCK_BYTES < HEADER_BYTES {
            position = position.next_multiple_of(BLOCK_BYTES);
        }
        let Some((kind, end)) = read_record(log, position) else { break };
        position = end;
        if !matches!(kind, FIRST | MIDDLE) {
            complete = end;
        }
    }
    let has_type = |at: usize, kinds: &[u8]| {
        log.get(at + HEADER_BYTES - 1).is_some_and(|kind| kinds.contains(kind)) && read_record(log, at).is_some()
    };
    let followed = (position..log.len()).any(|at| has_type(at, &[FULL, FIRST]));
    // Anything after the damaged write's last fragment would be a second damaged write.
    let last = (position..log.len()).find(|at| at % BLOCK_BYTES == 0 && has_type(*at, &[LAST]));
    let trailing = last.and_then(|at| read_record(log, at)).is_some_and(|(_, end)| end < log.len());
    (complete < log.len() && !followed && !trailing).then_some(complete)
}

/// The type and the end of the record at `position`, if its checksum is right.
fn read_record(log: &[u8], position: usize) -> Option<(u8, usize)> {
    let &[a, b, c, d, low, high, kind] = log.get(position..position + HEADER_BYTES)? else { return None };
    let length = HEADER_BYTES + usize::from(u16::from_le_bytes([low, high]));
    if position % BLOCK_BYTES + length > BLOCK_BYTES {
        return None;
    }
    let covered = log.get(position + HEADER_BYTES - 1..position + length)?;
    let masked = compute_crc32c(covered).rotate_right(15).wrapping_add(0xa282_ead8);
    (masked == u32::from_le_bytes([a, b, c, d])).then_some((kind, position + length))
}

fn compute_crc32c(bytes: &[u8]) -> u32 {
    static TABLE: std::sync::LazyLock<Vec<u32>> = std::sync::LazyLock::new(|| {
        (0..256).map(|byte: u32| (0..8).fold(byte, |crc, _| (crc >> 1) ^ (0x82f6_3b78 * (crc & 1)))).collect()
    });
    let table = &*TABLE;
    !bytes.iter().fold(!0, |crc: u32, byte| (crc >> 8) ^ table[usize::from(crc as u8 ^ byte)])
}
