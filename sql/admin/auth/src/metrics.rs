//! Counts of the credentials that this node has accepted and refused.

use std::sync::atomic::{AtomicU64, Ordering};

use sightline_context::database::Database;
use sightline_context::login::LoginObserver;
use sightline_context::registry::{NodeState, Registry};

#[derive(Default)]
struct LoginCounts {
    accepted: AtomicU64,
    refused: AtomicU64,
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(LoginCounts::default())));
    registry.add(LoginObserver(|database, event| {
        let counts = database.extension::<LoginCounts>();
        let count = if event.refusal.is_some() { &counts.refused } else { &counts.accepted };
        count.fetch_add(1, Ordering::Relaxed);
    }));
}

/// The counts by outcome.
pub fn count_logins(database: &Database) -> [(&'static str, u64); 2] {
    let LoginCounts { accepted, refused } = database.extension();
    [("accepted", accepted.load(Ordering::Relaxed)), ("refused", refused.load(Ordering::Relaxed))]
}
