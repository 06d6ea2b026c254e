//! Runs the [`Core`]. It never syncs or applies, so a large commit delays no heartbeat.
//!
//! The replication thread feeds it ticks and messages. Waking that thread costs more than a step of the core, so the writer
//! and sessions take the driver's lock and feed it themselves.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use raft::eraftpb::{Message, MessageType};
use sightline_storage::cluster::{Event, NodeDef, NodeId, NodeState, Premise, StoredGroup, Task, all_groups};
use sightline_storage::ids::{GroupId, META_GROUP};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::oneshot;
use tokio::time::MissedTickBehavior;
use tracing::{error, info, warn};

use super::link::Link;
use super::messages::{Checked, pop_raft, push_raft};
use super::premises::{Held, Premises, Verdict};
use super::{Node, holdings, leader, snapshot};
use crate::core::{Config, Core, Output};
use crate::peer::Lane;

/// Inputs that share one round of outputs.
const INPUTS_MAX: usize = 512;
/// Messages to one node are sent together up to this size.
const BATCH_BYTES: usize = 1 << 20;
/// Ticks between attempts to load after a failed write.
const RELOAD_TICKS: u64 = 10;
/// A node whose writer has not synced for this many ticks gives up its groups.
const STALL_TICKS: u64 = 100;
/// How often in a tick the core releases the work that it batches.
const RELEASES_PER_TICK: u32 = 10;

/// What other threads send to the driver.
pub(super) enum Input {
    Propose {
        group: GroupId,
        term: u64,
        ticket: u64,
        data: Bytes,
        premise: Option<Premise>,
    },
    /// An entry for the group's leader, whichever node that is.
    Forward {
        group: GroupId,
        data: Bytes,
    },
    Event(Event),
    /// Barriers. A dropped sender means that there is no majority.
    Read(Vec<(GroupId, oneshot::Sender<()>)>),
    /// A barrier of this group and the meta group, for entries with a premise.
    Confirm(GroupId),
    Messages(Bytes),
    Call(Box<dyn FnOnce(&mut Driver) + Send>),
}

pub(super) struct Driver {
    node: Arc<Node>,
    /// None until the groups are loaded, and after a failure.
    pub(super) core: Option<Core>,
    groups: Vec<Group>,
    ticks: u64,
    /// The tick at which to ask the writer for the groups.
    load_at: Option<u64>,
    pub(super) premises: Premises,
    /// Whether the timer of the next release runs.
    is_pacing: bool,
    /// Sequence numbers of writes that are not synced yet, each with the tick at which it was submitted.
    unsynced: VecDeque<(u64, u64)>,
}

#[derive(Default)]
struct Group {
    /// Barriers by ticket, oldest first.
    readers: VecDeque<(u64, oneshot::Sender<()>)>,
    /// The last term that had a known leader.
    led_term: u64,
    /// The last term that began with a handover.
    transfer_term: u64,
}

/// Drops the driver when its task ends, which closes every tenure.
struct Running(Arc<Link>);

impl Drop for Running {
    fn drop(&mut self) {
        drop(self.0.driver.lock().take());
    }
}

impl Driver {
    pub(super) fn new(node: Arc<Node>) -> Driver {
        let groups = all_groups().map(|_| Group::default()).collect();
        Driver {
            node,
            core: None,
            groups,
            ticks: 0,
            load_at: Some(0),
            premises: Premises::default(),
            is_pacing: false,
            unsynced: VecDeque::new(),
        }
    }

    pub(super) async fn run(self, mut inputs: UnboundedReceiver<Input>) {
        let link = self.node.link.clone();
        *link.driver.lock() = Some(Box::new(self));
        let _running = Running(link.clone());
        let ticking = async {
            let mut ticks = tokio::time::interval(link.tick);
            // Ticks that were missed must not be made up: they would time out a leader that is alive.
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            ticks.tick().await;
            while Driver::drive(&mut link.driver.lock(), Driver::tick) {
                ticks.tick().await;
            }
        };
        let pacing = async {
            loop {
                link.pacing.notified().await;
                tokio::time::sleep(link.tick / RELEASES_PER_TICK).await;
                Driver::drive(&mut link.driver.lock(), |driver| {
                    driver.is_pacing = false;
                    driver.core.iter_mut().for_each(Core::release);
                });
            }
        };
        let receiving = async {
            let mut batch = Vec::new();
            while inputs.recv_many(&mut batch, INPUTS_MAX).await > 0 {
                Driver::drive(&mut link.driver.lock(), |driver| batch.drain(..).for_each(|input| driver.handle(input)));
            }
        };
        tokio::select! {
            biased;
            () = ticking => {}
            () = pacing => {}
            () = receiving => {}
        }
    }

    /// Feeds the driver and carries out what follows. Returns false if it does not run; a panic drops it.
    pub(super) fn drive(slot: &mut Option<Box<Driver>>, feed: impl FnOnce(&mut Driver)) -> bool {
        let Some(mut driver) = slot.take() else { return false };
        feed(&mut driver);
        driver.flush();
        *slot = Some(driver);
        true
    }

    fn tick(&mut self) {
        self.ticks += 1;
        if self.load_at.take_if(|at| *at <= self.ticks).is_some() {
            self.node.replica.submit(Task::Load);
        }
        for (id, group) in all_groups().zip(&mut self.groups).filter(|(_, group)| !group.readers.is_empty()) {
            let hopeless = self.node.link.is_leaderless(id) || self.node.link.state.lock().elsewhere.contains_key(&id);
            group.readers.retain(|(_, reader)| !hopeless && !reader.is_closed());
        }
        let Some(core) = &mut self.core else { return };
        let (meta, now_us) = (self.node.engine.meta(), self.node.engine.clock().now_us());
        let mut state = self.node.link.state.lock();
        state.stalled = self.unsynced.front().is_some_and(|(_, at)| self.ticks - at > STALL_TICKS);
        core.set_eligible(state.find_obstacle(now_us).is_none());
        let is_drained = meta.cluster.nodes.get(&self.node.id).is_some_and(|own| own.state != NodeState::Active);
        core.set_reluctant(is_drained || state.is_disk_full);
        let is_unfit = |def: &&NodeDef| {
            def.state != NodeState::Active || state.peers.get(&def.id).is_some_and(|peer| !peer.report.can_lead)
        };
        core.set_unfit(meta.cluster.present().filter(is_unfit).map(|def| def.id).collect());
        for group in &state.diverged {
            core.request_snapshot(*group);
        }
        core.tick();
        holdings::update(&self.node, core, &mut state, &meta.cluster);
    }

    pub(super) fn handle(&mut self, input: Input) {
        match input {
            Input::Propose { group, term, ticket, data, premise } => {
                if self.premises.hold(Held { group, term, ticket, data, premise, since: self.ticks }) {
                    self.handle(Input::Confirm(group));
                }
                self.propose_due();
            }
            Input::Forward { group, data } => {
                if let Some(core) = &mut self.core {
                    core.propose(group, None, data, Bytes::new());
                }
            }
            Input::Confirm(group) => {
                let ticket = self.draw_ticket();
                self.read(META_GROUP, ticket);
                self.read(group, ticket);
            }
            Input::Event(event) => self.handle_event(event),
            Input::Read(readers) => {
                let ticket = self.draw_ticket();
                for (group, reader) in readers {
                    self.groups[group.0 as usize].readers.push_back((ticket, reader));
                    self.read(group, ticket);
                }
            }
            Input::Messages(mut batch) => {
                while !batch.is_empty() {
                    match pop_raft(&mut batch) {
                        Ok((group, message)) => self.step(group, message),
                        Err(error) => return warn!(%error, "dropped raft messages"),
                    }
                }
            }
            Input::Call(call) => {
                // Each call sees the effects of earlier inputs, and has its own before later ones.
                self.flush();
                call(self);
                self.flush();
            }
        }
    }

    fn draw_ticket(&self) -> u64 {
        self.node.link.last_ticket.fetch_add(1, Ordering::SeqCst) + 1
    }

    fn read(&mut self, group: GroupId, ticket: u64) {
        if let Some(core) = &mut self.core {
            core.read(group, ticket);
            self.premises.requested.raise(group, ticket);
        }
    }

    /// Proposes or rejects the entries whose wait is over. Returns whether there were any.
    fn propose_due(&mut self) -> bool {
        let mut found = false;
        while let Some((entry, verdict)) = self.premises.take_due(self.ticks, || self.node.engine.meta().version) {
            let Held { group, term, ticket, data, .. } = entry;
            if verdict == Verdict::Reject {
                self.node.replica.submit(Task::Reject { group, ticket });
            } else if self.core.as_mut().is_some_and(|core| core.propose(group, Some(term), data, Bytes::new())) {
                self.premises.appended.raise(group, ticket);
            } else {
                self.node.replica.submit(Task::Refuse { group, ticket });
            }
            found = true;
        }
        found
    }

    fn step(&mut self, group: GroupId, message: Message) {
        let transfer_term = &mut self.groups[group.0 as usize].transfer_term;
        match message.get_msg_type() {
            MessageType::MsgTimeoutNow => *transfer_term = message.term + 1,
            MessageType::MsgRequestVote if message.context == raft::CAMPAIGN_TRANSFER => *transfer_term = message.term,
            _ => {}
        }
        if let Some(core) = &mut self.core {
            core.step(group, message);
        }
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::Loaded(groups) => self.load(groups),
            Event::Failed(error) => {
                self.halt(format!("the log cannot be written: {}", error.message()));
                self.load_at = Some(self.ticks + RELOAD_TICKS);
            }
            Event::Hashed { group, index, hash } => {
                self.node.link.state.lock().checked.insert(group, Checked { index: index.0, hash });
            }
            event => {
                if let Event::Persisted { sequence } = event {
                    self.unsynced.retain(|(submitted, _)| *submitted > sequence);
                }
                if let Some(core) = &mut self.core {
                    core.report(event);
                }
            }
        }
    }

    fn load(&mut self, groups: Vec<StoredGroup>) {
        let config = Config { node: self.node.id, seed: RandomState::new().hash_one(self.ticks) };
        let mut core = match Core::new(config, groups) {
            Ok(core) => core,
            Err(error) => return self.halt(format!("replication cannot start: {}", error.message())),
        };
        for (id, group) in all_groups().zip(&self.groups) {
            if let Some((ticket, _)) = group.readers.back() {
                core.read(id, *ticket);
            }
        }
        let mut state = self.node.link.state.lock();
        state.failure = None;
        holdings::update(&self.node, &mut core, &mut state, &self.node.engine.meta().cluster);
        self.core = Some(core);
    }

    /// Drops the core and closes every tenure.
    pub(super) fn halt(&mut self, reason: String) {
        self.core = None;
        self.unsynced.clear();
        self.premises.requested = self.premises.passed;
        let link = &self.node.link;
        all_groups().for_each(|group| link.homes.set_leader(group, link.homes.get(group).term, None));
        let mut state = link.state.lock();
        state.views.iter_mut().for_each(|view| view.leader = None);
        state.elsewhere.values_mut().for_each(|view| view.leader = None);
        if state.failure.as_ref() != Some(&reason) && !self.node.stop.is_cancelled() {
            error!(reason, "this node has stopped replicating");
        }
        state.failure = Some(reason);
    }

    /// Carries out everything that the core wants done.
    fn flush(&mut self) {
        self.poll();
        while self.propose_due() {
            self.poll();
        }
        if !self.is_pacing && self.core.as_ref().is_some_and(Core::is_pacing) {
            self.is_pacing = true;
            self.node.link.pacing.notify_one();
        }
    }

    fn poll(&mut self) {
        let mut batches = BTreeMap::<(NodeId, bool), Vec<u8>>::new();
        for output in self.core.as_mut().map(Core::poll).unwrap_or_default() {
            if self.core.is_none() {
                return;
            }
            let Output::Send { group, message } = output else {
                self.carry_out(output);
                continue;
            };
            // Entries have a connection of their own, so that votes and heartbeats never queue behind them.
            let bulky = matches!(message.get_msg_type(), MessageType::MsgAppend | MessageType::MsgPropose);
            let key = (NodeId(message.to), bulky);
            let batch = batches.entry(key).or_default();
            push_raft(batch, group, &message);
            if batch.len() >= BATCH_BYTES {
                self.send(key, std::mem::take(batch));
            }
        }
        batches.into_iter().filter(|(_, batch)| !batch.is_empty()).for_each(|(key, batch)| self.send(key, batch));
    }

    fn send(&mut self, (to, bulky): (NodeId, bool), batch: Vec<u8>) {
        let sent = self.node.link.peers.send(to, if bulky { Lane::Append } else { Lane::Control }, batch.into());
        if let Some(core) = self.core.as_mut().filter(|_| bulky && !sent) {
            core.unreachable(to);
        }
    }

    fn carry_out(&mut self, output: Output) {
        let node = &self.node;
        match output {
            Output::Send { .. } => unreachable!("messages are batched"),
            Output::Task(task) => {
                match &task {
                    Task::Persist { sequence, .. } => self.unsynced.push_back((*sequence, self.ticks)),
                    Task::Install { meta, .. } => {
                        info!(group = %meta.group, index = %meta.index, "installing a snapshot");
                        let mut state = node.link.state.lock();
                        state.counts.snapshots_installed += 1;
                        state.diverged.remove(&meta.group);
                        state.checked.remove(&meta.group);
                    }
                    _ => {}
                }
                if !node.replica.submit(task) {
                    self.halt("the writer of the log has ended".to_string());
                }
            }
            Output::SendSnapshot { group, to, term } => {
                node.spawn(&node.main, snapshot::send(node.clone(), group, to, term));
            }
            Output::Leader { group, term, leader } => self.change_leader(group, term, leader),
            Output::Lead { group, term } => {
                node.spawn(&node.main, leader::run(node.clone(), node.link.homes.begin_tenure(group, term)));
            }
            Output::Read { group, ticket } => {
                self.premises.passed.raise(group, ticket);
                let readers = &mut self.groups[group.0 as usize].readers;
                while let Some((_, reader)) = readers.pop_front_if(|(own, _)| *own <= ticket) {
                    // The statement may have been cancelled.
                    reader.send(()).unwrap_or(());
                }
            }
            Output::Forgot { group } => self.halt(format!(
                "node {id} has lost entries of group {group} that it had acknowledged, as after a restore from an old copy; \
                 run ALTER CLUSTER REMOVE NODE {id} on another node, and join with an empty data directory",
                id = node.id
            )),
        }
    }

    fn change_leader(&mut self, id: GroupId, term: u64, leader: Option<NodeId>) {
        let (link, group) = (&self.node.link, &mut self.groups[id.0 as usize]);
        let mut state = link.state.lock();
        if leader != Some(self.node.id) && state.elsewhere.contains_key(&id) {
            // The holders' reports say who leads.
            return;
        }
        state.elsewhere.remove(&id);
        link.homes.set_leader(id, term, leader);
        if let Some(view) = state.views.get_mut(id.0 as usize) {
            (view.term, view.leader) = (term, leader);
        }
        let Some(leader) = leader.filter(|_| term > group.led_term) else { return };
        state.handing_over.remove(&id);
        let handover = term == group.transfer_term;
        // The first leader that this process sees may have been elected long ago.
        if std::mem::replace(&mut group.led_term, term) > 0 {
            *if handover { &mut state.counts.handovers } else { &mut state.counts.elections } += 1;
        }
        drop(state);
        if leader == self.node.id {
            info!(group = %id, term, handover, "this node leads the group");
        }
    }
}

impl Drop for Driver {
    /// Also after a panic no tenure may stay open.
    fn drop(&mut self) {
        self.halt("replication has stopped".to_string());
    }
}
