//! The [`Agreement`] that storage and SQL call. It only queues inputs for the driver and reads shared state.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::clock::Clock;
use sightline_storage::cluster::{
    Agreement, ClusterDef, ClusterStatus, Event, Homes, NodeId, Replica, all_groups, no_majority,
};
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::GroupId;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::oneshot;

use super::driver::{Driver, Input};
use super::state::State;
use crate::core::Core;
use crate::peer::Peers;

/// Ticks without a leader after which an election is no longer expected to end soon.
const LEADERLESS_TICKS: u32 = 50;
/// The longest wait at a barrier.
const BARRIER_TICKS: u32 = 100;
const BARRIER_MIN: Duration = Duration::from_secs(10);

pub(super) struct Link {
    me: NodeId,
    pub(super) tick: Duration,
    pub(super) homes: Arc<Homes>,
    pub(super) peers: Peers,
    pub(super) state: Mutex<State>,
    clock: Arc<dyn Clock>,
    read_meta: Box<dyn Fn() -> Arc<MetaCatalog> + Send + Sync>,
    inputs: UnboundedSender<Input>,
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").field("me", &self.me).finish_non_exhaustive()
    }
}

impl Link {
    pub(super) fn new(
        engine: &Engine,
        replica: &Replica,
        peers: Peers,
        inputs: UnboundedSender<Input>,
        tick: Duration,
    ) -> Link {
        Link {
            me: engine.node(),
            tick,
            homes: replica.homes(),
            peers,
            state: Mutex::new(State { failure: Some("starting".to_string()), ..State::default() }),
            clock: engine.clock().clone(),
            read_meta: Box::new(replica.meta_reader()),
            inputs,
        }
    }

    /// Runs `f` on the replication thread. None if replication has stopped.
    pub(super) async fn with_driver<T: Send + 'static>(
        &self,
        f: impl FnOnce(&mut Driver) -> T + Send + 'static,
    ) -> Option<T> {
        let (reply, result) = oneshot::channel();
        self.send(Input::Call(Box::new(move |driver| drop(reply.send(f(driver))))));
        result.await.ok()
    }

    /// Runs `f` on the core. None if that is not running.
    pub(super) async fn with_core<T: Send + 'static>(
        &self,
        f: impl FnOnce(&mut Core) -> T + Send + 'static,
    ) -> Option<T> {
        self.with_driver(|driver| driver.core.as_mut().map(f)).await.flatten()
    }

    /// Whether the group has had no leader for longer than an election takes.
    pub(super) fn is_leaderless(&self, group: GroupId) -> bool {
        let home = self.homes.get(group);
        home.leader.is_none() && home.since.elapsed() > self.tick * LEADERLESS_TICKS
    }

    /// Why this node cannot serve clients. An election or handover in progress does not count: logins wait for those.
    pub(super) fn find_unready(&self, state: &mut State, cluster: &ClusterDef) -> Option<String> {
        if state.failure.is_some() {
            return state.failure.clone();
        }
        if cluster.nodes.get(&self.me).is_some_and(|own| !own.state.is_member()) {
            return Some(self.me.removed_error().message().to_string());
        }
        for (group, view) in all_groups().zip(&state.views) {
            if !view.members.all().contains(&self.me) {
                return Some(format!(
                    "joining: group {group} has not arrived yet; other nodes must reach this one's peer address"
                ));
            }
            if !view.members.is_majority(|node| node == self.me || state.is_reachable(node)) {
                let mut errors = state.peers.iter().filter_map(|(node, peer)| Some((node, peer.error.as_ref()?)));
                let cause = errors.next().map(|(node, error)| format!(" (node {node}: {error})")).unwrap_or_default();
                return Some(format!("no majority of the cluster is reachable{cause}"));
            }
            if self.is_leaderless(group) || (view.leader.is_none() && !state.has_served) {
                return Some(format!("group {group} has no leader"));
            }
        }
        if !cluster.nodes.contains_key(&self.me) {
            return Some("the node is not registered yet".to_string());
        }
        state.has_served = true;
        None
    }

    fn send(&self, input: Input) {
        // After a stop every tenure is closed, which ends all waits.
        drop(self.inputs.send(input));
    }
}

#[async_trait]
impl Agreement for Link {
    fn propose(&self, group: GroupId, term: Option<u64>, ticket: u64, data: Bytes) {
        self.send(Input::Propose { group, term, ticket, data });
    }

    fn allows_second_entry(&self, in_flight: usize, waiting: usize) -> bool {
        // An entry costs every replica a sync and an apply, so it must be worth as much as the first.
        waiting >= in_flight
    }

    fn report(&self, event: Event) {
        self.send(Input::Event(event));
    }

    async fn barrier(&self, groups: &[GroupId]) -> Result<()> {
        let channel = |group: &GroupId| {
            let (reply, passed) = oneshot::channel();
            ((*group, reply), passed)
        };
        let (replies, waits): (Vec<_>, Vec<_>) = groups.iter().map(channel).unzip();
        self.send(Input::Read(replies));
        let limit = (self.tick * BARRIER_TICKS).max(BARRIER_MIN);
        match tokio::time::timeout(limit, futures::future::try_join_all(waits)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(no_majority()),
        }
    }

    fn check_time(&self, at: i64) -> Result<()> {
        // A command may be older than the clock because it has waited, but never newer.
        if !self.state.lock().clocks.is_skewed(at.max(self.clock.now_us())) {
            return Ok(());
        }
        let message = format!("the clock of node {} is more than 1 s off the other nodes' clocks", self.me);
        Err(Error::new(SqlState::CANNOT_CONNECT_NOW, message).hint("Synchronize the clocks, with NTP.").refusal())
    }

    fn status(&self) -> ClusterStatus {
        let (meta, mut state) = ((self.read_meta)(), self.state.lock());
        ClusterStatus {
            unready: self.find_unready(&mut state, &meta.cluster),
            nodes: state.describe_nodes(self.me, &meta.cluster, self.clock.now_us()),
            groups: state.describe_groups(self.me),
            elections: state.counts.elections,
            handovers: state.counts.handovers,
            snapshots_sent: state.counts.snapshots_sent,
            snapshots_installed: state.counts.snapshots_installed,
            divergences: state.counts.divergences,
        }
    }

    async fn call(&self, node: NodeId, service: &'static str, request: Bytes) -> Result<Bytes> {
        self.peers.call(node, service, request).await
    }
}
