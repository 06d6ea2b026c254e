//! A node's state for distributed queries: its transport, its limit as a worker, its running queries, and counters.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sightline_context::database::Database;
use sightline_storage::cluster::{NodeId, NodeState, NodeStatus};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use tokio::sync::Semaphore;

use crate::hash_value;
use crate::runtime::execution::Execution;
use crate::transport::{Channel, Transport};

/// A worker takes part in this many queries for each thread, and at least [`SLOTS_MIN`].
const SLOTS_PER_THREAD: usize = 2;
const SLOTS_MIN: usize = 8;
/// A replica that is further behind, in log entries, is not used.
const LAG_MAX: u64 = 256;
/// How long a busy or lost node is not used.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a node gets no pieces of a tenant after it has failed one. It may be unable to reach the source, and slow to notice.
const LOAD_PAUSE: Duration = Duration::from_secs(60);

/// One for each node.
pub struct Fragments {
    transport: OnceLock<Arc<dyn Transport>>,
    pub(crate) slots: Semaphore,
    slot_count: usize,
    paused: Mutex<HashMap<NodeId, Instant>>,
    /// When each node last failed a piece of a tenant's load.
    failed_loads: Mutex<HashMap<(NodeId, TenantId), Instant>>,
    /// Its own queries and those of other nodes, by their ids.
    pub(crate) executions: Mutex<HashMap<u64, Arc<Execution>>>,
    pub(crate) sent: AtomicU64,
    pub(crate) retried: AtomicU64,
    pub(crate) served: AtomicU64,
    pub(crate) declined: AtomicU64,
    pub(crate) loaded_rows: AtomicU64,
    pub(crate) compactions: AtomicU64,
}

/// Counts since the node's start.
#[derive(Clone, Copy, Debug)]
pub struct FragmentCounts {
    /// Shares that this node has given to workers.
    pub sent: u64,
    /// Those of them whose query then ran again.
    pub retried: u64,
    /// Shares that it has run for other nodes.
    pub served: u64,
    pub declined: u64,
    /// Shares that it runs for other nodes now.
    pub running: u64,
    /// Rows that it has written as its shares of loads, those of attempts that failed later included.
    pub loaded_rows: u64,
    /// Compactions that it has done for other nodes.
    pub compactions: u64,
}

impl Fragments {
    pub(crate) fn new(database: &Database) -> Result<Fragments> {
        let cores = || std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        let threads = NonZeroUsize::new(database.options.threads).map_or_else(cores, NonZeroUsize::get);
        let slot_count = (SLOTS_PER_THREAD * threads).max(SLOTS_MIN);
        Ok(Fragments {
            transport: OnceLock::new(),
            slots: Semaphore::new(slot_count),
            slot_count,
            paused: Mutex::default(),
            failed_loads: Mutex::default(),
            executions: Mutex::default(),
            sent: AtomicU64::new(0),
            retried: AtomicU64::new(0),
            served: AtomicU64::new(0),
            declined: AtomicU64::new(0),
            loaded_rows: AtomicU64::new(0),
            compactions: AtomicU64::new(0),
        })
    }

    /// That of a node.
    pub fn of(database: &Database) -> &Fragments {
        database.extension()
    }

    /// Lets the node reach workers. Only the first call has an effect.
    pub fn set_transport(&self, transport: Arc<dyn Transport>) {
        self.transport.get_or_init(|| transport);
    }

    pub fn counts(&self) -> FragmentCounts {
        let [sent, retried, served, declined, loaded_rows, compactions] =
            [&self.sent, &self.retried, &self.served, &self.declined, &self.loaded_rows, &self.compactions]
                .map(|count| count.load(Ordering::Relaxed));
        let running = (self.slot_count - self.slots.available_permits()) as u64;
        FragmentCounts { sent, retried, served, declined, running, loaded_rows, compactions }
    }

    pub(crate) async fn connect(&self, node: NodeId) -> Result<Box<dyn Channel>> {
        let missing = || Error::new(SqlState::CONNECTION_FAILURE, "this node has no peers");
        self.transport.get().ok_or_else(missing)?.connect(node).await
    }

    /// The other nodes that can work for the tenant, those first that a small query is to use: compute nodes, in an order that
    /// is stable for the tenant, and then its replicas. With `is_forced`, also those that would be slow.
    pub(crate) fn list_workers(&self, database: &Database, tenant: TenantId, is_forced: bool) -> Result<Vec<NodeId>> {
        let (status, group) = (database.cluster_status(), database.engine.group(tenant)?);
        let replicas = status.groups.iter().filter(|each| each.group == group).flat_map(|each| &each.replicas);
        let paused = self.paused.lock();
        let is_fit = |node: &NodeStatus, lag: u64| {
            let is_paused = paused.get(&node.def.id).is_some_and(|since| since.elapsed() < PAUSE);
            is_available(database, node) && (is_forced || (lag <= LAG_MAX && node.missing_parts == 0 && !is_paused))
        };
        let mut workers = Vec::from_iter(status.compute_nodes.iter().filter(|n| is_fit(n, 0)).map(|n| n.def.id));
        workers.sort_by_key(|node| hash_value((tenant.0, node.0)));
        let fit =
            replicas.filter(|replica| status.nodes.iter().any(|n| n.def.id == replica.node && is_fit(n, replica.lag)));
        workers.extend(fit.map(|replica| replica.node).filter(|node| *node != database.engine.node()));
        Ok(workers)
    }

    pub(crate) fn pause_loads(&self, node: NodeId, tenant: TenantId) {
        let mut failed = self.failed_loads.lock();
        failed.retain(|_, since| since.elapsed() < LOAD_PAUSE);
        failed.insert((node, tenant), Instant::now());
    }

    pub(crate) fn has_paused_loads(&self, node: NodeId, tenant: TenantId) -> bool {
        self.failed_loads.lock().get(&(node, tenant)).is_some_and(|since| since.elapsed() < LOAD_PAUSE)
    }

    pub(crate) fn pause_node(&self, node: NodeId) {
        let mut paused = self.paused.lock();
        paused.retain(|_, since| since.elapsed() < PAUSE);
        paused.insert(node, Instant::now());
    }
}

/// Whether a node can be given any work.
pub(crate) fn is_available(database: &Database, node: &NodeStatus) -> bool {
    node.reachable
        && node.problem.is_none()
        && node.def.state == NodeState::Active
        && node.def.version == database.options.version
}

impl std::fmt::Debug for Fragments {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Fragments").field("counts", &self.counts()).finish_non_exhaustive()
    }
}
