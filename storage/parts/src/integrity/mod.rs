//! Checks every byte that is read from a part, and repairs damaged copies.
//!
//! | Module | Job |
//! |---|---|
//! | `checksums` | The checksums of a part's blocks, and their table in the file |
//! | `cache` | Keeps them in memory, and on disk for parts without a table |
//! | `read` | One checked read from the disk or the bucket |
//! | `repair` | What follows a failed check |
//! | `object` | A checked part as an object store, for DataFusion |
//! | `report`, `quarantine` | What was found, and the copies that were set aside |
//!
//! The scrub, which reads all parts in turn, needs the manifests and is in `storage`.

mod cache;
pub(crate) mod checksums;
mod object;
pub mod quarantine;
mod read;
mod repair;
mod report;
#[cfg(test)]
mod tests;

use std::fs::DirEntry;
use std::path::Path;
use std::sync::Arc;

pub use checksums::resume_crc;
pub use read::{MISSING, PartAccess, Purpose, split_file};
pub use repair::parse_damage_error;
pub use report::{Damage, DamageLog, IntegrityReport, ReadClock};

use self::cache::ChecksumCache;
use sightline_budget::Budget;

/// Repairs that can run at the same time. Those of one part take turns.
const REPAIR_LOCKS: usize = 16;

/// What the readers of one store share.
#[derive(Debug, Default)]
pub struct Integrity {
    checksums: ChecksumCache,
    pub log: DamageLog,
    repairs: [tokio::sync::Mutex<()>; REPAIR_LOCKS],
}

impl Integrity {
    pub fn new(data_dir: &Path, memory: &Arc<Budget>, clock: ReadClock) -> Integrity {
        Integrity { checksums: ChecksumCache::new(data_dir, memory), log: DamageLog::new(clock), ..Self::default() }
    }

    /// Deletes the saved checksums of all parts but these. It blocks.
    pub fn prune_checksums<'a>(&self, listed: impl Iterator<Item = &'a str>) {
        self.checksums.prune_saved(listed);
    }
}

/// The last segment of a part's path, which is unique.
pub fn extract_file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// Shortens a part's path in an error for a client. Unless `is_hidden` decides, it does so if the path has a partition's value.
pub(crate) fn hide_folders(message: &str, path: &str, is_hidden: Option<bool>) -> String {
    match is_hidden.unwrap_or_else(|| path.contains('=')) {
        true => message.replace(path, &format!("…/{}", extract_file_name(path))),
        false => message.to_string(),
    }
}

/// Empty if the folder cannot be read.
fn list_folder(folder: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    std::fs::read_dir(folder).into_iter().flatten().flatten()
}
