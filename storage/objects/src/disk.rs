//! The free space of a local disk, of which the cache and the tables leave a reserve.

use std::path::Path;

use sightline_types::error::{Error, SqlState};

/// Room on the disk that rows leave free, beside what is still to be written: definitions and deletes need some.
const RESERVE_BYTES: u64 = 32 << 20;
/// The same on a small disk: one part in so many of it.
const RESERVE_FRACTION: u64 = 16;

/// Bytes that rows may still take of the disk that holds `path`; none if its reserve is touched. Where the system does not
/// tell there is always room.
pub fn spare_bytes(path: &Path) -> Option<u64> {
    let Ok(disk) = fs4::statvfs(path) else { return Some(u64::MAX) };
    disk.available_space().checked_sub(RESERVE_BYTES.min(disk.total_space() / RESERVE_FRACTION))
}

/// The error of a write that the disk has no room for, made before anything is written.
pub fn disk_full() -> Error {
    Error::new(SqlState::DISK_FULL, "could not write rows: no space left on device")
        .hint("Free some space; reads, TRUNCATE and DROP still work.")
        .refusal()
}
