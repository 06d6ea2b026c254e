//! The checksums of recently read parts. Those of a part without a table cost a read of the whole file, so they are also saved
//! in `checksums/`.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_budget::{Budget, Hold, Holder};
use tokio::sync::OnceCell;

use super::checksums::{Checksums, estimate_table_bytes};
use super::{extract_file_name, list_folder};
use crate::cluster::name::PartId;

/// Each of the two generations takes at most this fraction of the memory limit, and then covers 8 times the limit in parts.
const MEMORY_FRACTION: u64 = 512;
/// The size of a generation in a store without a memory limit.
const DEFAULT_GENERATION_BYTES: u64 = 16 << 20;
/// An entry without its path and values.
const ENTRY_BYTES: u64 = 160;

/// Filled by the first reader, while the others wait.
pub(super) type Slot = Arc<OnceCell<Checksums>>;

#[derive(Debug, Default)]
pub(super) struct ChecksumCache {
    folder: Option<PathBuf>,
    generation_bytes: Option<u64>,
    generations: Mutex<Generations>,
}

/// A use moves an entry to the young generation. When that is full, it replaces the old one.
#[derive(Debug, Default)]
struct Generations {
    young: Generation,
    old: Generation,
    hold: Option<Hold>,
}

#[derive(Debug, Default)]
struct Generation {
    slots: HashMap<String, Slot>,
    bytes: u64,
}

impl ChecksumCache {
    pub(super) fn new(data_dir: &Path, memory: &Arc<Budget>) -> ChecksumCache {
        let generations = Generations { hold: Some(memory.hold(Holder::Caches, 0)), ..Generations::default() };
        ChecksumCache {
            folder: Some(data_dir.join("checksums")),
            generation_bytes: Some(memory.limit() / MEMORY_FRACTION),
            generations: Mutex::new(generations),
        }
    }

    pub(super) fn find_slot(&self, part: &PartId) -> Slot {
        let Generations { young, old, hold } = &mut *self.generations.lock();
        if let Some(slot) = young.slots.get(&part.path) {
            return slot.clone();
        }
        let bytes = ENTRY_BYTES + part.path.len() as u64 + estimate_table_bytes(part.size);
        let slot = old.slots.remove(&part.path).inspect(|_| old.bytes -= bytes).unwrap_or_default();
        if young.bytes + bytes > self.generation_bytes.unwrap_or(DEFAULT_GENERATION_BYTES) {
            *old = std::mem::take(young);
        }
        young.slots.insert(part.path.clone(), slot.clone());
        young.bytes += bytes;
        if let Some(hold) = hold {
            hold.resize(young.bytes + old.bytes);
        }
        slot
    }

    pub(super) async fn load_saved(&self, part: &PartId) -> Option<Checksums> {
        let file = self.folder.as_ref()?.join(extract_file_name(&part.path));
        Checksums::decode(part, &tokio::fs::read(file).await.ok()?)
    }

    /// Not synced: a lost or torn file is computed again.
    pub(super) async fn save(&self, part: &PartId, checksums: &Checksums) {
        let Some(folder) = &self.folder else { return };
        let write = async {
            tokio::fs::create_dir_all(folder).await?;
            tokio::fs::write(folder.join(extract_file_name(&part.path)), checksums.encode()).await
        };
        if let Err(error) = write.await {
            tracing::warn!(part = part.path, %error, "could not save the checksums of a part");
        }
    }

    /// Deletes the saved checksums of all parts but these. It blocks.
    pub(super) fn prune_saved<'a>(&self, listed: impl Iterator<Item = &'a str>) {
        let Some(folder) = &self.folder else { return };
        let names = list_folder(folder).filter_map(|entry| entry.file_name().into_string().ok());
        let mut unlisted = names.collect::<HashSet<_>>();
        for path in listed {
            unlisted.remove(extract_file_name(path));
        }
        unlisted.into_iter().for_each(|name| drop(std::fs::remove_file(folder.join(name))));
    }
}
