//! Counts of the rows that were pushed to this node.

use std::sync::atomic::{AtomicU64, Ordering};

use sightline_context::database::Database;

use crate::statement::Outcome;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Lines,
    Samples,
    Webhook,
}

/// In the order of the variants.
const PROTOCOLS: [&str; 3] = ["line_protocol", "remote_write", "webhook"];
const OUTCOMES: [&str; 3] = ["stored", "skipped", "rejected"];

impl Protocol {
    pub(crate) fn name(self) -> &'static str {
        PROTOCOLS[self as usize]
    }
}

#[derive(Default)]
pub(crate) struct Counts([[AtomicU64; OUTCOMES.len()]; PROTOCOLS.len()]);

pub(crate) fn record_outcome(database: &Database, protocol: Protocol, outcome: &Outcome) {
    let counts = &database.extension::<Counts>().0[protocol as usize];
    for (count, rows) in counts.iter().zip([outcome.stored, outcome.skipped, outcome.rejects.len() as u64]) {
        count.fetch_add(rows, Ordering::Relaxed);
    }
}

/// The number of rows by protocol and outcome.
pub fn count_pushed_rows(database: &Database) -> Vec<(&'static str, &'static str, u64)> {
    let mut rows = Vec::new();
    for (protocol, counts) in PROTOCOLS.into_iter().zip(&database.extension::<Counts>().0) {
        let counts = OUTCOMES.into_iter().zip(counts);
        rows.extend(counts.map(|(outcome, count)| (protocol, outcome, count.load(Ordering::Relaxed))));
    }
    rows
}
