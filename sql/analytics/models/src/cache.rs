//! The decoded models of a node.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use sightline_storage::budget::{Budget, Hold, Holder};
use sightline_types::ids::{ObjectId, TenantId};

use crate::model::Model;

/// The cache takes at most one part in this many of the node's memory.
const MEMORY_FRACTION: u64 = 8;

pub(crate) type CacheKey = (TenantId, ObjectId);

/// Holds the most recently loaded version of each model, and evicts those that were used least recently.
#[derive(Default)]
pub(crate) struct ModelCache(Mutex<HashMap<CacheKey, Entry>>);

struct Entry {
    training_id: String,
    model: Arc<Model>,
    used_at: Instant,
    memory: Hold,
}

impl ModelCache {
    pub(crate) fn get(&self, key: CacheKey, training_id: &str) -> Option<Arc<Model>> {
        let mut entries = self.0.lock();
        let entry = entries.get_mut(&key).filter(|entry| entry.training_id == training_id)?;
        entry.used_at = Instant::now();
        Some(entry.model.clone())
    }

    /// Returns false if the model is too large.
    pub(crate) fn insert(&self, key: CacheKey, training_id: &str, model: Arc<Model>, budget: &Arc<Budget>) -> bool {
        let bytes = model.bytes as u64;
        let Some(room) = (budget.limit() / MEMORY_FRACTION).checked_sub(bytes) else { return false };
        let mut entries = self.0.lock();
        entries.remove(&key);
        while entries.values().map(|entry| entry.memory.bytes()).sum::<u64>() > room
            && let Some(oldest) = entries.iter().min_by_key(|(_, entry)| entry.used_at).map(|(key, _)| *key)
        {
            entries.remove(&oldest);
        }
        let memory = budget.hold(Holder::Caches, bytes);
        entries.insert(key, Entry { training_id: training_id.to_string(), model, used_at: Instant::now(), memory });
        true
    }
}
