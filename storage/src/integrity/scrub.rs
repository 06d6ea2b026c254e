//! Reads each part once in every `scrub_interval`, and retries the repair of damaged ones.
//!
//! A hash gives each part its moment within a period. That spreads the load, and needs no stored position.

use std::collections::HashMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sightline_parts::cluster::name::find_tenant;
use sightline_parts::integrity::{MISSING, PartAccess, Purpose, parse_damage_error, quarantine, split_file};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::ageing::Pace;
use crate::parts::Part;
use crate::published::Published;
use crate::table::PartStore;
use crate::table::partition::hash_bytes;

/// How often due parts are looked for in one period, within the bounds below.
const ROUNDS: u32 = 100;
/// Bounds of the pause between rounds, and between the attempts to repair a part.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(5 * 60);

#[derive(Clone)]
pub(crate) struct Scrubber {
    pub(crate) store: PartStore,
    pub(crate) published: Arc<Published>,
    pub(crate) pace: Arc<Pace>,
    pub(crate) data_dir: PathBuf,
}

impl Scrubber {
    /// Runs until its task is aborted. An interval of zero leaves only the repairs.
    pub(crate) async fn run(self, interval: watch::Receiver<Duration>) {
        tokio::join!(self.scrub_parts(interval), self.retry_repairs());
    }

    async fn scrub_parts(&self, mut setting: watch::Receiver<Duration>) {
        let log = &self.store.integrity.log;
        let mut since_us = log.now_us();
        loop {
            let interval = *setting.borrow_and_update();
            let pause = if interval.is_zero() { PAUSE_MAX } else { (interval / ROUNDS).clamp(PAUSE_MIN, PAUSE_MAX) };
            let round = async {
                tokio::time::sleep(pause).await;
                let (scrubber, now_us) = (self.clone(), log.now_us());
                let due = spawn_blocking(move || scrubber.start_round(interval, since_us..now_us)).await;
                for path in due.unwrap_or_default() {
                    if let Some(bytes) = self.check_part(&path).await {
                        log.record_scrub(bytes);
                    }
                }
                now_us
            };
            since_us = tokio::select! {
                until_us = round => until_us,
                Ok(()) = setting.changed() => log.now_us(),
            };
        }
    }

    /// Deletes outdated files, and returns the paths of the parts that are due.
    fn start_round(&self, interval: Duration, window_us: Range<i64>) -> Vec<String> {
        let tenants = self.published.tenants();
        let tables = || tenants.iter().flat_map(|tenant| tenant.tables.values().map(|table| (tenant.group, table)));
        let parts = || tables().flat_map(|(group, table)| table.parts.iter().map(move |part| (group, &part.meta.path)));
        self.store.integrity.prune_checksums(parts().map(|(_, path)| path.as_str()));
        quarantine::prune_copies(&self.data_dir);
        let node = self.published.identity.as_ref().map_or(0, |identity| identity.node.0);
        let due = parts().filter(|(_, path)| is_due(hash_bytes(path.as_bytes()) ^ node, interval, &window_us));
        // A bucket has one copy for all nodes.
        let own = due.filter(|(group, _)| self.store.bucket.is_none() || self.published.homes.tenure(*group).is_some());
        own.map(|(_, path)| path.clone()).collect()
    }

    async fn retry_repairs(&self) {
        let (log, data_dir) = (&self.store.integrity.log, self.data_dir.clone());
        let mut saved = spawn_blocking(move || quarantine::read_pending(&data_dir)).await.unwrap_or_default();
        saved.iter().for_each(|path| log.add_suspect(path));
        let mut attempts = HashMap::<String, (Instant, Duration)>::new();
        loop {
            for path in log.take_suspects() {
                self.check_part(&path).await;
            }
            let damaged = log.list_damaged();
            if damaged != saved {
                let (data_dir, paths) = (self.data_dir.clone(), damaged.clone());
                drop(spawn_blocking(move || quarantine::write_pending(&data_dir, &paths)).await);
                saved = damaged;
            }
            attempts.retain(|path, _| saved.contains(path));
            for path in &saved {
                let (last, pause) = attempts.entry(path.clone()).or_insert_with(|| (Instant::now(), PAUSE_MIN));
                if self.find_part(path).is_none() {
                    log.forget_damage(path);
                } else if last.elapsed() >= *pause {
                    self.check_part(path).await;
                    (*last, *pause) = (Instant::now(), PAUSE_MAX.min(*pause * 2));
                }
            }
            drop(timeout(if saved.is_empty() { PAUSE_MAX } else { PAUSE_MIN }, log.added.notified()).await);
        }
    }

    /// Reads a whole part, which repairs it if possible. Returns its size, unless it is no longer listed or the store has failed.
    async fn check_part(&self, path: &str) -> Option<u64> {
        let (log, pinned) = (&self.store.integrity.log, self.find_part(path)?);
        let (part, was_damaged) = (PartAccess::from(&*pinned.meta), log.count_damaged(|damaged| damaged == path) > 0);
        for range in split_file(part.size) {
            self.pace.wait(range.end - range.start).await;
            match self.store.read_range(&part, range, Purpose::Scrub).await {
                Ok(_) => continue,
                Err(object_store::Error::NotFound { .. }) => {
                    self.find_part(path)?;
                    log.record_damage(path, MISSING, Purpose::Scrub);
                }
                Err(error) if parse_damage_error(&error.to_string()).is_some() => {}
                Err(error) => {
                    tracing::warn!(part = path, %error, "could not scrub a part");
                    return None;
                }
            }
            return Some(part.size);
        }
        if was_damaged {
            log.record_repair(path);
        }
        Some(part.size)
    }

    fn find_part(&self, path: &str) -> Option<Arc<Part>> {
        self.published.tenant(find_tenant(path)?)?.find_part(path).map(|(_, part)| part.clone())
    }
}

/// Whether the part's moment in some period falls into the window. The moment differs between periods, so that regular downtime
/// does not always skip the same parts.
fn is_due(seed: u64, interval: Duration, window_us: &Range<i64>) -> bool {
    let Ok(length @ 1..) = i64::try_from(interval.as_micros()) else { return false };
    (window_us.start / length..=window_us.end / length).any(|period| {
        let offset = hash_bytes([seed.to_le_bytes(), period.to_le_bytes()].as_flattened()) % length as u64;
        window_us.contains(&(period * length + offset as i64))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_is_due_once_in_a_period() {
        let second = Duration::from_secs(1);
        for seed in 0..100 {
            let windows = (50..80).map(|n| n * 100_000..(n + 1) * 100_000);
            assert_eq!(windows.filter(|window| is_due(seed, second, window)).count(), 3);
            assert!(is_due(seed, second, &(500_000..i64::MAX / 2)));
            assert!(!is_due(seed, Duration::ZERO, &(0..i64::MAX)));
        }
        assert!((50..150).contains(&(0..1000).filter(|seed| is_due(*seed, second, &(0..100_000))).count()));
    }
}
