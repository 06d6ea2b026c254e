//! The read barrier of a statement in a cluster: it proves that this node still leads the tenant's group, and brings the meta
//! catalog up to date.
//!
//! A barrier covers every statement that had arrived before it began, so statements that arrive together share one.

use std::time::{Duration, Instant};

use sightline_macros::boxed;
use sightline_storage::cluster::home_moved;
use sightline_syntax::parser::Body;
use sightline_types::error::Result;

use super::Session;

/// Which of the client's input a barrier has covered.
#[derive(Debug, Default)]
pub(super) struct Input {
    /// None if the caller does not report it: then every statement passes a barrier.
    current: Option<u64>,
    covered: Option<u64>,
    /// An input, and the barrier that was reserved for its speculative statements.
    reserved: Option<(u64, u64)>,
    /// `replica_lag`: for how long after it began a barrier covers all input.
    pub(super) lag: Duration,
    /// When the last barrier began, if there is a lag.
    began: Option<Instant>,
}

impl Session {
    /// Identifies the input that the next statements come from. The number must change whenever more has been read from the
    /// client.
    pub fn note_input(&mut self, number: u64) {
        self.input.current = Some(number);
    }

    /// Passes a barrier unless one has covered the current input.
    ///
    /// # Errors
    /// 57P03 without a majority, 57P01 if the tenure has closed, 57014.
    #[boxed]
    pub async fn pass_barrier(&mut self) -> Result<()> {
        if self.database.engine.is_clustered() && !self.is_covered() {
            let began = (!self.input.lag.is_zero()).then(Instant::now);
            self.limits().race(self.database.engine.tenure_barrier(self.tenure())).await??;
            // The barrier says nothing about a group that the tenant has moved to.
            if self.database.engine.group(self.identity.tenant).is_ok_and(|group| group != self.tenure().group) {
                return Err(home_moved());
            }
            (self.input.covered, self.input.began) = (self.input.current, began);
        }
        Ok(())
    }

    pub(super) fn is_covered(&self) -> bool {
        let Input { current, covered, lag, began, .. } = self.input;
        (current.is_some() && current == covered) || began.is_some_and(|began| began.elapsed() < lag)
    }

    /// The barrier that must pass before a speculative statement commits.
    pub(super) fn reserve_barrier(&mut self) -> Option<u64> {
        if let Some((_, barrier)) = self.input.reserved.filter(|(input, _)| Some(*input) == self.input.current) {
            return Some(barrier);
        }
        let barrier = self.database.engine.reserve_barrier(self.tenure().group)?;
        self.input.reserved = self.input.current.map(|input| (input, barrier));
        Some(barrier)
    }

    /// Whether a statement reads state that may be outdated on this node.
    pub(super) fn needs_barrier(&self, body: &Body) -> bool {
        if !self.database.engine.is_clustered() {
            return false;
        }
        let has_fixed_snapshot = || {
            self.transaction.as_ref().is_some_and(|transaction| transaction.is_confirmed)
                && matches!(self.settings.get("transaction_isolation"), Some("repeatable read" | "serializable"))
        };
        reads_state(body) && !has_fixed_snapshot()
    }
}

fn reads_state(body: &Body) -> bool {
    match body {
        Body::Set(set) => matches!(set.name.as_str(), "role" | "session_authorization"),
        Body::Transaction(_)
        | Body::Show(_)
        | Body::Reset(_)
        | Body::Discard(_)
        | Body::Deallocate(_)
        | Body::Fetch(_)
        | Body::Close(_)
        | Body::Nothing(_)
        | Body::Unsupported(..) => false,
        _ => true,
    }
}
