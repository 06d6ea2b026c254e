//! Checked reads that replace a damaged copy, from the bucket or a peer, and then go on.

use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use object_store::Result;
use sightline_macros::boxed;
use sightline_types::error::{Error, SqlState};

use super::read::{Failure, PartAccess, Purpose, Source};
use super::{REPAIR_LOCKS, hide_folders};
use crate::PartStore;
use crate::store::object_path;

const STORE: &str = "checksum";

impl PartStore {
    /// Reads ranges of a part. This is the only way in which its bytes are used.
    pub(crate) async fn read_ranges(
        &self,
        access: &PartAccess,
        ranges: &[Range<u64>],
        purpose: Purpose,
    ) -> Result<Vec<Bytes>> {
        let part = &access.file;
        let source = Source { store: self, part, cipher: access.cipher.as_ref(), purpose };
        let read = match source.read_checked(ranges).await {
            Err(Failure::Damaged(problem)) => Box::pin(source.repair_and_read(ranges, &problem)).await,
            read => read,
        };
        read.map_err(|failure| match failure {
            Failure::Damaged(problem) => {
                let message = format!("part \"{}\" is damaged: {problem}", part.path);
                let message = hide_folders(&message, &part.path, self.hides_partitions);
                object_store::Error::Generic { store: STORE, source: message.into() }
            }
            Failure::Store(error) => error,
        })
    }

    #[boxed]
    pub async fn read_range(&self, part: &PartAccess, range: Range<u64>, purpose: Purpose) -> Result<Bytes> {
        Ok(self.read_ranges(part, std::slice::from_ref(&range), purpose).await?.swap_remove(0))
    }
}

impl Source<'_> {
    async fn repair_and_read(self, ranges: &[Range<u64>], problem: &str) -> Result<Vec<Bytes>, Failure> {
        let (Source { store, part, purpose, cipher: _ }, found) = (self, Instant::now());
        let _turn = store.integrity.repairs[part.crc32 as usize % REPAIR_LOCKS].lock().await;
        if let Some(cache) = store.cache.clone().filter(|_| purpose == Purpose::Read) {
            let path = object_path(&part.path);
            tokio::task::spawn_blocking(move || cache.forget_part(&path)).await?;
        }
        // The fault may have been in the cache or in transit, or another reader has repaired it.
        let problem = match self.read_checked(ranges).await {
            Err(Failure::Damaged(problem)) => problem,
            read => {
                tracing::warn!(part = part.path, problem, "read a part again after a failed check");
                return read;
            }
        };
        let log = &store.integrity.log;
        log.record_damage(&part.path, &problem, purpose);
        let Some(peers) = store.find_peers() else { return Err(Failure::Damaged(problem)) };
        // Readers that waited for a failed repair do not repeat it.
        let reason = match log.find_failure_since(&part.path, found) {
            Some(reason) => reason,
            None => match peers.replace(part).await {
                Ok(()) => {
                    log.record_repair(&part.path);
                    return self.read_checked(ranges).await;
                }
                Err(error) => {
                    log.record_failure(&part.path, error.message());
                    error.message().to_string()
                }
            },
        };
        Err(Failure::Damaged(format!("{problem}; {reason}")))
    }
}

/// Recognizes damage in an error that a Parquet reader has turned into text.
pub fn parse_damage_error(text: &str) -> Option<Error> {
    let (_, message) = text.split_once(&format!("Generic {STORE} error: "))?;
    let hint = "Replace the file with an intact copy, or restore a backup. See sys.damaged_parts.";
    Some(Error::new(SqlState::DATA_CORRUPTED, message).hint(hint))
}
