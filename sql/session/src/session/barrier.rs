//! The read barrier of a statement in a cluster: it proves that this node still leads the tenant's group, and brings the meta
//! catalog up to date.
//!
//! A barrier covers every statement that had arrived before it began, so statements that arrive together share one.

use sightline_syntax::parser::Body;
use sightline_types::error::Result;

use super::Session;

/// Which of the client's input a barrier has covered.
#[derive(Debug, Default)]
pub(super) struct Input {
    /// None if the caller does not report it: then every statement passes a barrier.
    current: Option<u64>,
    covered: Option<u64>,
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
    pub async fn pass_barrier(&mut self) -> Result<()> {
        let (engine, input) = (&self.database.engine, self.input.current);
        if engine.is_clustered() && (input.is_none() || input != self.input.covered) {
            self.limits().race(engine.tenure_barrier(self.tenure())).await??;
            self.input.covered = input;
        }
        Ok(())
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
