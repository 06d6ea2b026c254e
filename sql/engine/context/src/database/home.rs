//! This node as the home of tenants: admission to a tenure, read barriers, and the start and end of a tenure.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_storage::catalog::TenantDef;
use sightline_storage::cluster::{
    ClusterStatus, GroupStatus, LEVEL, Members, NodeDef, NodeId, NodeStatus, Phase, ReplicaStatus, Tenure, all_groups,
};
use sightline_storage::moves::Move;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{GroupId, META_GROUP, TenantId};
use tokio::time::{Instant, sleep};

use super::{Database, Registered, find_tenant};

/// In a cluster, the bits of a process id below the node's slot.
const COUNTER_BITS: u32 = 23;
/// How long transactions, runs and deliveries may continue when their group is handed over.
const DRAIN_GRACE: Duration = Duration::from_secs(10);
/// How long terminated sessions then get to finish a commit and leave.
const EXIT_GRACE: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The number of runs and deliveries in progress, by group and tenant.
#[derive(Debug, Default)]
pub(super) struct BackgroundWork(Mutex<BTreeMap<(GroupId, TenantId), usize>>);

/// Marks a group as busy until it is dropped.
#[derive(Debug)]
pub struct WorkGuard {
    work: Arc<BackgroundWork>,
    key: (GroupId, TenantId),
}

impl Drop for WorkGuard {
    fn drop(&mut self) {
        if let Entry::Occupied(mut count) = self.work.0.lock().entry(self.key) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

impl Database {
    /// The group of the database with this name, as this node knows it.
    pub fn home_group(&self, database_name: &str) -> Option<GroupId> {
        find_tenant(&self.engine.meta(), database_name).map(|tenant| tenant.group)
    }

    /// Whether the database with this name is being moved to another group, as this node knows it.
    pub fn is_moving(&self, database_name: &str) -> bool {
        let meta = self.engine.meta();
        find_tenant(&meta, database_name).is_some_and(|tenant| Move::find(&meta, tenant.id).is_some())
    }

    /// The tenure in which new work of a group starts.
    ///
    /// # Errors
    /// 57P03 unless it is open on this node.
    pub fn find_open_tenure(&self, group: GroupId) -> Result<Tenure> {
        self.engine.homes().open_tenure(group).ok_or_else(not_home)
    }

    /// The tenure of a client's new session.
    pub(super) fn choose_tenure(&self, tenant: &TenantDef, on_replica: bool) -> Result<Tenure> {
        match on_replica {
            true => Ok(Tenure::for_replica(tenant.group)),
            false => self.engine.homes().open_stay(tenant.group, tenant.id).ok_or_else(not_home),
        }
    }

    /// The tenure in which work of a tenant continues, also during a handover.
    ///
    /// # Errors
    /// 57P03 if this node has none, 3D000 if the tenant is gone.
    pub fn find_tenure(&self, tenant: TenantId) -> Result<Tenure> {
        let home = self.engine.homes().get(self.engine.group(tenant)?);
        let tenure = home.tenure.filter(|(_, phase)| *phase != Phase::Opening);
        tenure.and_then(|(tenure, _)| self.engine.homes().find_stay(&tenure, tenant)).ok_or_else(not_home)
    }

    /// Brings the database's definition and its roles up to date before a login reads them. An unknown name is no error here.
    ///
    /// # Errors
    /// 57P03 without a majority, or unless this node is the database's home or, with `on_replica`, holds it.
    #[boxed]
    pub async fn pass_login_barrier(&self, database_name: &str, on_replica: bool) -> Result<()> {
        if !self.engine.is_clustered() {
            return Ok(());
        }
        let known = self.home_group(database_name);
        self.engine.barrier(&known.into_iter().chain([META_GROUP]).collect::<Vec<_>>()).await?;
        let Some(tenant) = find_tenant(&self.engine.meta(), database_name).cloned() else { return Ok(()) };
        if known != Some(tenant.group) {
            self.engine.barrier(&[tenant.group]).await?;
        }
        self.choose_tenure(&tenant, on_replica)?;
        let starting = |_| Error::new(SqlState::CANNOT_CONNECT_NOW, "the database is being created, moved or dropped");
        self.engine.snapshot(tenant.id).map(drop).map_err(starting)
    }

    /// Whether an error comes from a failover, handover or move rather than from the work that it stopped.
    pub fn is_interruption(&self, tenure: &Tenure, error: &Error) -> bool {
        let code = error.code();
        let homes = self.engine.homes();
        let is_draining = || homes.open_tenure(tenure.group).is_none() || homes.has_departure(tenure.group);
        self.engine.is_clustered()
            && (tenure.closed.is_cancelled()
                || code == SqlState::CANNOT_CONNECT_NOW
                || code == SqlState::TRANSACTION_RESOLUTION_UNKNOWN
                || (code == SqlState::ADMIN_SHUTDOWN && is_draining()))
    }

    /// Turns a counter into a process id, which in a cluster also identifies this node.
    pub(super) fn make_pid(&self, counter: i32) -> i32 {
        if !self.engine.is_clustered() {
            return counter & i32::MAX;
        }
        let slot = self.engine.meta().cluster.nodes.get(&self.engine.node()).map_or(0, |node| node.slot);
        (i32::from(slot) << COUNTER_BITS) | (counter & ((1 << COUNTER_BITS) - 1))
    }

    /// The node that issued a process id, unless it is this one.
    pub fn node_of_pid(&self, pid: i32) -> Option<NodeId> {
        let meta = self.engine.meta();
        let node = meta.cluster.present().find(|node| i32::from(node.slot) == pid >> COUNTER_BITS)?;
        Some(node.id).filter(|id| *id != self.engine.node())
    }

    /// Registers a run or delivery, so that a handover waits for it.
    pub fn track_work(&self, group: GroupId) -> WorkGuard {
        self.track_tenant_work(group, TenantId(0))
    }

    /// As [`track_work`](Database::track_work), and a move of the tenant waits for it too.
    pub fn track_tenant_work(&self, group: GroupId, tenant: TenantId) -> WorkGuard {
        *self.background.0.lock().entry((group, tenant)).or_default() += 1;
        WorkGuard { work: self.background.clone(), key: (group, tenant) }
    }

    /// Whether the group has no session, run or delivery on this node.
    pub fn is_group_idle(&self, group: GroupId) -> bool {
        self.is_idle(group, None)
    }

    fn is_idle(&self, group: GroupId, only: Option<TenantId>) -> bool {
        let is_chosen = |(of, tenant): &(GroupId, TenantId)| *of == group && only.is_none_or(|only| only == *tenant);
        let has_work = self.background.0.lock().keys().any(is_chosen);
        !has_work && self.sessions.lock().values().all(|session| !is_at_home(session, group, only))
    }

    /// Forgets what a restart would forget of these tenants.
    pub fn reset_tenants(&self, tenants: &[TenantId]) {
        self.sequences.forget_tenants(tenants);
        self.transaction_ids.forget_tenants(tenants);
        self.tended.forget_tenants(tenants);
    }

    /// Prepares a handover: ends each session of the group once it is idle or its time is up, then returns the unused numbers
    /// of sequences.
    #[boxed]
    pub async fn drain_group(self: &Arc<Self>, tenure: &Tenure) {
        self.drain(tenure, None).await;
    }

    /// As [`drain_group`](Database::drain_group), for one tenant that is about to move.
    #[boxed]
    pub async fn drain_tenant(self: &Arc<Self>, tenure: &Tenure, tenant: TenantId) {
        self.drain(tenure, Some(tenant)).await;
    }

    async fn drain(self: &Arc<Self>, tenure: &Tenure, only: Option<TenantId>) {
        let deadline = Instant::now() + DRAIN_GRACE;
        while !self.is_idle(tenure.group, only) && !tenure.closed.is_cancelled() {
            let now = Instant::now();
            self.end_sessions(|s| is_at_home(s, tenure.group, only) && (now >= deadline || s.running.lock().is_idle));
            if now >= deadline + EXIT_GRACE {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        let (database, tenure) = (self.clone(), tenure.clone());
        let settled =
            tokio::task::spawn_blocking(move || database.sequences.settle_group(&database.engine, &tenure, only));
        if let Err(error) = settled.await {
            tracing::warn!(%error, "sequences were not settled before a handover");
        }
    }

    /// Ends the sessions of tenants that have been dropped, or have moved to another group.
    pub fn end_orphaned_sessions(&self) {
        // The catalog is read under the lock of the sessions, so it is at least as new as their tenants.
        self.end_sessions(|session| {
            self.engine.meta().tenant(session.info.tenant).is_none_or(|tenant| tenant.group != session.tenure.group)
        });
    }

    /// Ends the replica sessions of groups that this node no longer holds.
    pub fn end_stranded_sessions(&self) {
        let sessions = self.sessions.lock();
        let tenures = sessions.values().map(|session| &session.tenure).filter(|tenure| tenure.is_replica());
        tenures.filter(|tenure| !self.engine.holds_group(tenure.group)).for_each(|tenure| tenure.closed.cancel());
    }

    fn end_sessions(&self, chosen: impl Fn(&Registered) -> bool) {
        self.sessions.lock().values().filter(|session| chosen(session)).for_each(|session| session.end.cancel());
    }

    /// The nodes and groups. A node without peers reports itself as the only member of every group.
    pub fn cluster_status(&self) -> ClusterStatus {
        if self.engine.is_clustered() {
            return self.engine.agreement().map(|agreement| agreement.status()).unwrap_or_default();
        }
        let node = self.engine.node();
        let def = NodeDef { id: node, level: LEVEL, version: self.options.version.clone(), ..NodeDef::default() };
        let describe_group = |group| {
            let commit = *self.engine.log().applied(group).borrow();
            let replicas = vec![ReplicaStatus { node, applied: commit, lag: 0 }];
            GroupStatus { group, leader: Some(node), term: 1, members: Members::alone(node), commit, replicas }
        };
        let (silence, clock_offset_us) = (Some(Duration::ZERO), Some(0));
        ClusterStatus {
            nodes: vec![NodeStatus { def, reachable: true, silence, clock_offset_us, ..NodeStatus::default() }],
            groups: all_groups().map(describe_group).collect(),
            ..ClusterStatus::default()
        }
    }
}

/// The most entries by which a node is behind in any group.
pub fn find_largest_lag(status: &ClusterStatus, node: NodeId) -> u64 {
    let replicas = status.groups.iter().flat_map(|group| &group.replicas);
    replicas.filter(|replica| replica.node == node).map(|replica| replica.lag).max().unwrap_or_default()
}

fn is_at_home(session: &Registered, group: GroupId, only: Option<TenantId>) -> bool {
    session.tenure.group == group && !session.tenure.is_replica() && only.is_none_or(|only| only == session.info.tenant)
}

fn not_home() -> Error {
    Error::new(SqlState::CANNOT_CONNECT_NOW, "this node does not lead the database at the moment")
        .hint("Connect again, to any node.")
        .refusal()
}
