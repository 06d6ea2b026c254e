//! How far one partition has been fetched, and what a broker's response means for it.

use std::time::Duration;

use sightline_types::error::Result;
use tokio::time::Instant;

use crate::messages::FetchedPartition;
use crate::position::report_truncation;
use crate::records::{RecordBatch, split_batches};
use crate::settings::Address;

/// How long a broker must return nothing below the end before the offsets there count as removed by compaction.
const EMPTY_TAIL_WAIT: Duration = Duration::from_secs(2);

pub(crate) struct Partition {
    /// Where this reader began.
    pub(crate) start: i64,
    /// The epoch of the message before `start`, if it is known.
    pub(crate) start_epoch: Option<i32>,
    /// The last known end of the committed messages.
    pub(crate) end: i64,
    pub(crate) fetch_offset: i64,
    /// The epoch of the message before `fetch_offset`; none if it is unknown, or has just been checked.
    epoch: Option<i32>,
    /// Whether the next fetch includes that message, to see whether a new leader still has it.
    pub(crate) looks_back: bool,
    /// None after a failure, until the metadata is refreshed.
    pub(crate) leader: Option<Address>,
    /// The broker that has a request for it.
    pub(crate) fetching_from: Option<Address>,
    /// Since when the leader has returned nothing, although it had room and the end is further on.
    empty_since: Option<Instant>,
    /// No message is left between `fetch_offset` and this end. Fetching does not move there, in case the broker was only slow.
    empty_end: i64,
}

impl Partition {
    pub(crate) fn new(start: i64, epoch: Option<i32>) -> Partition {
        Partition {
            start,
            start_epoch: epoch,
            end: start,
            fetch_offset: start,
            epoch,
            looks_back: false,
            leader: None,
            fetching_from: None,
            empty_since: None,
            empty_end: 0,
        }
    }

    /// Whether compaction has removed all messages up to the end.
    pub(crate) fn has_empty_tail(&self) -> bool {
        self.fetch_offset < self.end && self.end <= self.empty_end
    }

    /// The offset after the last message that is known to exist.
    pub(crate) fn find_end(&self) -> i64 {
        if self.has_empty_tail() { self.fetch_offset } else { self.end }
    }

    /// Continues at this offset, whose previous message no longer exists.
    pub(crate) fn move_to(&mut self, offset: i64) {
        (self.fetch_offset, self.looks_back, self.epoch, self.empty_since) = (offset, false, None, None);
    }

    /// Returns the new batches. `had_room` tells that no earlier partition of the response had any, so that size limits did not apply.
    pub(crate) fn accept(
        &mut self,
        fetched: FetchedPartition,
        had_room: bool,
        topic: &str,
    ) -> Result<Vec<RecordBatch>> {
        let (index, stable_end, is_empty) = (fetched.partition, fetched.stable_end, fetched.records.is_empty());
        let mut batches = split_batches(fetched)?;
        let Some(first) = batches.first() else {
            if is_empty && had_room {
                self.note_emptiness(stable_end);
            }
            return Ok(batches);
        };
        // A log is only cut back by a new leader, whose messages then begin before the position.
        let is_newer = |batch: &RecordBatch| self.epoch.is_some_and(|known| batch.epoch > Some(known));
        if batches.iter().any(|batch| is_newer(batch) && batch.base_offset < self.fetch_offset) {
            return Err(report_truncation(topic, index, self.fetch_offset));
        }
        if is_newer(first) && !self.looks_back {
            (self.looks_back, self.empty_since, self.empty_end) = (true, None, 0);
            return Ok(Vec::new());
        }
        batches.retain(|batch| batch.next_offset > self.fetch_offset);
        (self.looks_back, self.epoch) = (false, batches.last().and_then(|batch| batch.epoch));
        match batches.last() {
            Some(last) => (self.fetch_offset, self.empty_since, self.empty_end) = (last.next_offset, None, 0),
            None if had_room => self.note_emptiness(stable_end),
            None => {}
        }
        Ok(batches)
    }

    pub(crate) fn note_failure(&mut self) {
        (self.leader, self.empty_since) = (None, None);
    }

    fn note_emptiness(&mut self, stable_end: i64) {
        if stable_end <= self.fetch_offset.max(self.empty_end) {
            self.empty_since = None;
        } else if self.empty_since.get_or_insert_with(Instant::now).elapsed() >= EMPTY_TAIL_WAIT {
            (self.empty_end, self.empty_since) = (stable_end, None);
        }
    }
}
