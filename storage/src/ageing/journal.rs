//! What maintenance does and did lately, for people: `sys.maintenance`. Nothing depends on it, so it is kept in memory.

use std::collections::{HashSet, VecDeque};

use parking_lot::Mutex;

use crate::cluster::NodeId;
use crate::ids::{TableId, TenantId};
use crate::snapshot::TenantSnapshot;

/// So many are remembered.
const RUNS_MAX: usize = 1000;

/// One piece of maintenance.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    /// `flush`, `compaction`, `encryption`, `erasure`, `retention` or `drop partition`.
    pub kind: &'static str,
    pub tenant: TenantId,
    pub table: TableId,
    /// None for a flush, which writes all at once.
    pub partition: Option<String>,
    pub parts_in: u64,
    /// Bytes of those parts; of a flush the memory of its rows.
    pub bytes_in: u64,
    pub parts_out: u64,
    pub bytes_out: u64,
    /// Rows that are nowhere any more.
    pub rows_dropped: u64,
    /// Microseconds since 1970, as the next.
    pub started_at: i64,
    /// None while it runs.
    pub ended_at: Option<i64>,
    pub error: Option<String>,
    /// The node that has merged the parts, unless it is this one.
    pub worker: Option<NodeId>,
}

impl Run {
    pub(crate) fn new(kind: &'static str, tenant: TenantId, table: TableId, started_at: i64) -> Run {
        Run {
            kind,
            tenant,
            table,
            partition: None,
            parts_in: 0,
            bytes_in: 0,
            parts_out: 0,
            bytes_out: 0,
            rows_dropped: 0,
            started_at,
            ended_at: None,
            error: None,
            worker: None,
        }
    }
}

/// The last runs, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Journal(Mutex<VecDeque<(u64, Run)>>);

impl Journal {
    /// Notes that something begins; the answer names it.
    pub(crate) fn begin(&self, run: Run) -> u64 {
        let mut runs = self.0.lock();
        let number = runs.back().map_or(0, |(last, _)| last + 1);
        runs.push_back((number, run));
        if runs.len() > RUNS_MAX {
            runs.pop_front();
        }
        number
    }

    /// Notes what became of it.
    pub(crate) fn end(&self, number: u64, change: impl FnOnce(&mut Run)) {
        let mut runs = self.0.lock();
        if let Ok(at) = runs.binary_search_by_key(&number, |(n, _)| *n) {
            change(&mut runs[at].1);
        }
    }

    /// It changed nothing, so there is nothing to tell.
    pub(crate) fn forget(&self, number: u64) {
        self.0.lock().retain(|(n, _)| *n != number);
    }

    /// Forgets a tenant's runs on partitions that no longer exist, whose names hold values.
    pub(crate) fn retain_partitions(&self, tenant: &TenantSnapshot) {
        let parts = tenant.tables.values().flat_map(|table| table.parts.iter());
        let names = HashSet::<_>::from_iter(parts.map(|part| &part.meta.partition));
        let is_gone = |name: &String| name.contains('=') && !names.contains(name);
        self.0.lock().retain(|(_, run)| run.tenant != tenant.tenant || !run.partition.as_ref().is_some_and(is_gone));
    }

    pub(crate) fn runs(&self) -> Vec<Run> {
        self.0.lock().iter().map(|(_, run)| run.clone()).collect()
    }
}
