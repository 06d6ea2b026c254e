//! Histograms of how long statements and commits take.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use sightline_syntax::parser::Body;

/// The upper bounds of the buckets, in microseconds. One more bucket has no bound.
const BOUNDS_US: [u64; 17] = [
    100,
    250,
    500,
    1_000,
    2_500,
    5_000,
    10_000,
    25_000,
    50_000,
    100_000,
    250_000,
    500_000,
    1_000_000,
    2_500_000,
    10_000_000,
    30_000_000,
    120_000_000,
];

/// Counts durations by bucket, without a lock.
#[derive(Debug, Default)]
pub struct Histogram {
    buckets: [AtomicU64; BOUNDS_US.len() + 1],
    sum_us: AtomicU64,
}

impl Histogram {
    pub fn record(&self, duration: Duration) {
        let us = u64::try_from(duration.as_nanos().div_ceil(1000)).unwrap_or(u64::MAX);
        self.buckets[BOUNDS_US.partition_point(|bound| *bound < us)].fetch_add(1, Ordering::Relaxed);
        self.sum_us.fetch_add(us, Ordering::Relaxed);
    }

    /// Each upper bound in seconds, with the number of durations up to it. The last bound is infinite.
    pub fn list_buckets(&self) -> Vec<(f64, u64)> {
        let bounds = BOUNDS_US.iter().map(|us| *us as f64 / 1e6).chain([f64::INFINITY]);
        let counts = self.buckets.iter().scan(0, |total, bucket| {
            *total += bucket.load(Ordering::Relaxed);
            Some(*total)
        });
        bounds.zip(counts).collect()
    }

    pub fn sum(&self) -> Duration {
        Duration::from_micros(self.sum_us.load(Ordering::Relaxed))
    }
}

/// The groups of statements that have a histogram each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatementKind {
    Select,
    Insert,
    Update,
    Delete,
    Merge,
    Copy,
    Transaction,
    Ddl,
    Other,
}

impl StatementKind {
    /// In the order of the variants.
    const NAMES: [&str; 9] = ["select", "insert", "update", "delete", "merge", "copy", "transaction", "ddl", "other"];

    pub fn of(body: &Body) -> StatementKind {
        match body {
            Body::Query(_) | Body::Fetch(_) => StatementKind::Select,
            Body::Insert(_) => StatementKind::Insert,
            Body::Feature(statement) if statement.inserts_rows() => StatementKind::Insert,
            Body::Change(_) if body.command() == "DELETE" => StatementKind::Delete,
            Body::Change(_) => StatementKind::Update,
            Body::Merge(_) => StatementKind::Merge,
            Body::Chain(chain) => StatementKind::of(&chain.last),
            Body::Copy(_) | Body::Load(_) => StatementKind::Copy,
            Body::Transaction(_) => StatementKind::Transaction,
            _ => match body.command().split(' ').next() {
                Some("CREATE" | "ALTER" | "DROP" | "TRUNCATE" | "GRANT" | "REVOKE" | "COMMENT") => StatementKind::Ddl,
                _ => StatementKind::Other,
            },
        }
    }
}

/// The histograms of a node.
#[derive(Debug, Default)]
pub struct Latencies {
    statements: [Histogram; StatementKind::NAMES.len()],
    /// Commits of transactions that write.
    pub commits: Histogram,
}

impl Latencies {
    pub fn record_statement(&self, kind: StatementKind, duration: Duration) {
        self.statements[kind as usize].record(duration);
    }

    /// The name of each kind of statement, with its histogram.
    pub fn list_statements(&self) -> impl Iterator<Item = (&'static str, &Histogram)> {
        StatementKind::NAMES.into_iter().zip(&self.statements)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_belongs_to_its_bucket() {
        let histogram = Histogram::default();
        for nanoseconds in [100_000, 100_001, 500_000_000_000] {
            histogram.record(Duration::from_nanos(nanoseconds));
        }
        let buckets = histogram.list_buckets();
        assert_eq!(buckets[..2], [(0.0001, 1), (0.00025, 2)]);
        assert_eq!(buckets[16..], [(120.0, 2), (f64::INFINITY, 3)]);
    }
}
