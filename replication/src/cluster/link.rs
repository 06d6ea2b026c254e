//! The [`Agreement`] that storage and SQL call. It only feeds the driver and reads shared state.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::clock::Clock;
use sightline_storage::cluster::{
    Agreement, ClusterDef, ClusterStatus, Event, Homes, NodeId, Premise, Replica, all_groups, no_majority,
};
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{GroupId, META_GROUP};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{Notify, oneshot};

use super::driver::{Driver, Input};
use super::state::State;
use crate::compute::Registry;
use crate::core::Core;
use crate::peer::Peers;

/// Ticks without a leader after which an election is no longer expected to end soon.
const LEADERLESS_TICKS: u32 = 50;
/// The longest wait at a barrier.
const BARRIER_TICKS: u32 = 100;
const BARRIER_MIN: Duration = Duration::from_secs(10);
/// The fewest commands that leave while another entry of their group is on its way.
const SECOND_ENTRY_MIN: usize = 32;

pub(super) struct Link {
    me: NodeId,
    pub(super) tick: Duration,
    pub(super) homes: Arc<Homes>,
    pub(super) peers: Peers,
    pub(super) state: Mutex<State>,
    pub(super) compute_nodes: Arc<Registry>,
    /// Set while replication runs. Its lock is taken before that of `state`.
    pub(super) driver: Mutex<Option<Box<Driver>>>,
    /// Of the last barrier. Only the driver raises it, before it sends the request.
    pub(super) last_ticket: AtomicU64,
    /// Starts the timer of the next release.
    pub(super) pacing: Notify,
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
            compute_nodes: Arc::new(Registry::new(peers.clone())),
            peers,
            state: Mutex::new(State { failure: Some("starting".to_string()), ..State::default() }),
            driver: Mutex::default(),
            last_ticket: AtomicU64::new(0),
            pacing: Notify::new(),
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
        // A stray node must not make a grown cluster unready.
        if let Some(address) = self.peers.find_foreign_caller().filter(|_| cluster.nodes.len() <= 1) {
            return Some(format!(
                "the node at {address} takes this address for a member of its cluster; if this node has lost its disk, \
                 start it with an empty data directory and --join"
            ));
        }
        let is_spread = state.should_spread(cluster);
        for (group, own) in all_groups().zip(&state.views) {
            let view = state.elsewhere.get(&group).unwrap_or(own);
            if is_spread && group != META_GROUP {
                // Two lost nodes can stop one group. Every node would report that, though all serve the other groups.
                if view.leader.is_none() && !state.has_served && !self.is_leaderless(group) {
                    return Some(format!("group {group} has no leader"));
                }
                continue;
            }
            // A cluster that shrinks to four nodes goes on serving while each copies the groups that it lacks.
            if !(own.members.contains(self.me) || (state.has_served && state.elsewhere.contains_key(&group))) {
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

    /// Feeds the driver on this thread, which may block.
    fn feed(&self, input: Input) {
        self.feed_locked(&mut self.driver.lock(), input);
    }

    /// Feeds the driver on this thread if it is free, and otherwise on its own.
    fn offer(&self, input: Input) {
        match self.driver.try_lock() {
            Some(mut driver) => self.feed_locked(&mut driver, input),
            None => self.send(input),
        }
    }

    fn feed_locked(&self, driver: &mut Option<Box<Driver>>, input: Input) {
        if driver.is_some() {
            Driver::drive(driver, |driver| driver.handle(input));
        } else {
            self.send(input);
        }
    }

    fn send(&self, input: Input) {
        // After a stop every tenure is closed, which ends all waits.
        drop(self.inputs.send(input));
    }
}

#[async_trait]
impl Agreement for Link {
    fn propose(&self, group: GroupId, term: Option<u64>, ticket: u64, data: Bytes) {
        match term {
            Some(term) => self.feed(Input::Propose { group, term, ticket, data, premise: None }),
            None => self.send(Input::Forward { group, data }),
        }
    }

    fn propose_on(&self, premise: Premise, group: GroupId, term: u64, ticket: u64, data: Bytes) {
        self.feed(Input::Propose { group, term, ticket, data, premise: Some(premise) });
    }

    fn withdraw(&self, group: GroupId, ticket: u64) -> bool {
        self.driver.lock().as_mut().is_some_and(|driver| driver.premises.withdraw(group, ticket))
    }

    fn reserve_barrier(&self, group: GroupId, at_once: bool) -> u64 {
        let next = self.last_ticket.load(Ordering::SeqCst) + 1;
        if at_once {
            self.offer(Input::Confirm(group));
        }
        next
    }

    fn size_second_entry(&self, in_flight: usize) -> usize {
        // An entry costs every replica a sync and an apply, so it must be worth as much as the first.
        in_flight.max(SECOND_ENTRY_MIN)
    }

    fn report(&self, event: Event) {
        self.feed(Input::Event(event));
    }

    async fn barrier(&self, groups: &[GroupId]) -> Result<()> {
        let channel = |group: &GroupId| {
            let (reply, passed) = oneshot::channel();
            ((*group, reply), passed)
        };
        let (replies, waits): (Vec<_>, Vec<_>) = groups.iter().map(channel).unzip();
        self.offer(Input::Read(replies));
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
            compute_nodes: self.compute_nodes.describe_nodes(),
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
