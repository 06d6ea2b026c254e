//! What a leader does during one tenure: opens it, adjusts the group's members, and hands the group over.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sightline_storage::cluster::{CHECK_CONTEXT, NodeDef, NodeId, Phase, Tenure};
use sightline_storage::error::Result;
use sightline_storage::ids::{GroupId, Index, META_GROUP};
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use super::{Node, TenureHooks, reports};
use crate::core::GroupView;
use crate::placement::{Candidate, Layout, Step, Target, choose_successor, find_preferred_leader, plan_step};

/// Ticks between looks at the group.
const LOOK_TICKS: u32 = 2;
/// A node gets groups for balance once it has been reachable this long, so that one that crashes repeatedly gets none.
const STEADY_TICKS: u32 = 10;
/// How long a transfer may take before the leader steps down instead.
const TRANSFER_TICKS: u32 = 20;
/// How long a REBALANCE waits for a preferred leader that is catching up. Much later, it would end sessions unexpectedly.
const REBALANCE_TICKS: u32 = 600;
/// Ticks between comparisons of the replicas' states, if the group has changed.
const CHECK_TICKS: u32 = 6000;
/// How long a handover waits for sessions, and then for commands on their way.
const DRAIN_MAX: Duration = Duration::from_secs(13);
const SETTLE_MAX: Duration = Duration::from_secs(2);

/// Leads the group until the tenure closes.
pub(super) async fn run(node: Arc<Node>, tenure: Tenure) {
    let Some(hooks) = node.hooks.get() else { return };
    let leader = Leader { node: &node, tenure: &tenure, hooks: (tenure.group != META_GROUP).then_some(&**hooks) };
    let lead = async {
        // Members are managed while it opens, too: a node that cannot open must still hand over.
        let successor = tokio::select! {
            successor = leader.manage() => successor,
            () = leader.serve() => None,
        };
        leader.drain().await;
        successor
    };
    let Some(successor) = tenure.closed.run_until_cancelled(lead).await else { return };
    let (group, term) = (tenure.group, tenure.term);
    node.link.homes.close_tenure(&tenure);
    // The choice may be seconds old by now.
    if let Some(to) = find_successor(&node, group).filter(|_| !is_usable(&node, successor)).or(successor) {
        info!(%group, %to, "handing the group over");
        node.link.state.lock().handing_over.insert(group);
        node.link.with_core(move |core| core.transfer(group, to)).await;
        node.sleep_ticks(TRANSFER_TICKS).await;
        node.link.state.lock().handing_over.remove(&group);
    }
    // A term has one tenure, so after a failed transfer the group needs a new term.
    node.link.with_core(move |core| (core.view(group).term == term).then(|| core.step_down(group))).await;
}

/// The node that should take over a group that this node leads.
pub(super) fn find_successor(node: &Node, group: GroupId) -> Option<NodeId> {
    let Situation { view, candidates, target } = assess_group(node, group)?;
    choose_successor(group, node.id, &view, &candidates, &target)
}

fn is_usable(node: &Node, successor: Option<NodeId>) -> bool {
    let state = node.link.state.lock();
    let peer = successor.and_then(|successor| state.peers.get(&successor));
    peer.is_some_and(|peer| peer.reachable_since.is_some() && peer.report.can_lead)
}

/// What placement decides on.
struct Situation {
    view: GroupView,
    candidates: Vec<Candidate>,
    target: Target,
}

impl Situation {
    /// Whether a spread group has yet to reach its holders and its leader.
    fn is_moving(&self) -> bool {
        let Some(holders) = &self.target.holders else { return false };
        let is_up = |id: NodeId| self.candidates.iter().any(|node| node.node == id && node.reachable && node.can_lead);
        holders.iter().any(|id| is_up(*id) && !self.view.members.voters.contains(id))
            || (self.target.leader != self.view.leader && self.target.leader.is_some_and(is_up))
    }

    /// Whether the preferred leader is another node, which responds.
    fn prefers_peer(&self, group: GroupId, me: NodeId) -> bool {
        let preferred = find_preferred_leader(group, me, &self.view, &self.candidates, &self.target);
        preferred.is_some_and(|preferred| preferred.node != me && preferred.reachable)
    }
}

fn assess_group(node: &Node, group: GroupId) -> Option<Situation> {
    let (meta, now_us) = (node.engine.meta(), node.engine.clock().now_us());
    let state = node.link.state.lock();
    let (view, is_spread) = (state.view(group)?.clone(), state.should_spread(&meta.cluster));
    let candidate = |def: &NodeDef| {
        let (reachable, can_lead, has_parts) = match state.peers.get(&def.id) {
            _ if def.id == node.id => {
                let missing = if is_spread { node.parts.missing_in(group) } else { node.parts.missing() };
                (true, state.should_lead(now_us), missing == 0)
            }
            Some(peer) => {
                // A node that lacks a group, or has an old copy of it, cannot know which parts it misses.
                let has_parts = if is_spread {
                    peer.group(group).is_some_and(|g| g.applied >= view.members_index.0.max(1) && g.missing_parts == 0)
                } else {
                    let groups = &peer.report.groups;
                    !groups.is_empty() && groups.iter().all(|g| g.applied > 0) && peer.report.missing_parts == 0
                };
                (peer.reachable_since.is_some(), peer.report.can_lead, has_parts)
            }
            None => (false, false, false),
        };
        Candidate { node: def.id, state: def.state, reachable, can_lead, has_parts }
    };
    let (candidates, lost) =
        (meta.cluster.nodes.values().map(candidate).collect(), state.list_lost(node.replace_after));
    drop(state);
    let nodes = meta.cluster.nodes.values().map(|def| (def.id, def.state)).collect::<Vec<_>>();
    let target = if is_spread { Layout::new(&nodes, &lost).target(group) } else { Target::default() };
    Some(Situation { view, candidates, target })
}

struct Leader<'a> {
    node: &'a Node,
    tenure: &'a Tenure,
    /// None for the meta group, which has no tenants.
    hooks: Option<&'a dyn TenureHooks>,
}

impl Leader<'_> {
    /// Opens the tenure, then follows the meta group's list of tenants. It never returns.
    async fn serve(&self) {
        let mut applied = self.node.engine.log().applied(META_GROUP);
        self.retry("could not open the tenure", || self.open()).await;
        if self.phase() == Some(Phase::Opening) {
            self.node.link.homes.set_phase(self.tenure, Phase::Open);
        }
        while self.hooks.is_some() && applied.changed().await.is_ok() {
            self.retry("could not create or purge tenants", || self.node.engine.reconcile_tenants(self.tenure)).await;
            // Thousands of tenants may be created in a row.
            self.node.sleep_ticks(LOOK_TICKS).await;
        }
        std::future::pending().await
    }

    async fn open(&self) -> Result<()> {
        let Some(hooks) = self.hooks else { return Ok(()) };
        self.node.engine.reconcile_tenants(self.tenure).await?;
        hooks.open(self.tenure).await
    }

    async fn retry<F: Future<Output = Result<()>>>(&self, failure: &str, attempt: impl Fn() -> F) {
        let mut failures = 0_u32;
        while let Err(error) = attempt().await {
            failures += 1;
            if failures.is_power_of_two() {
                warn!(group = %self.tenure.group, %error, failures, "{failure}; retrying");
            }
            self.node.sleep_ticks(LOOK_TICKS).await;
        }
    }

    /// Follows the placement until the group must move. Returns the successor, or none to step down.
    async fn manage(&self) -> Option<NodeId> {
        let (node, group, term) = (self.node, self.tenure.group, self.tenure.term);
        let mut rebalances = node.engine.meta().cluster.rebalances;
        let (mut checked, mut requested_at) = ((Instant::now(), Index(0)), Instant::now());
        let mut requested = rebalances;
        loop {
            node.sleep_ticks(LOOK_TICKS).await;
            let latest = node.engine.meta().cluster.rebalances;
            if latest != requested {
                (requested, requested_at) = (latest, Instant::now());
            }
            let Some(situation) = assess_group(node, group) else { continue };
            let Situation { view, candidates, target } = &situation;
            // Before the first node has registered, an empty list would mean that nobody belongs to the group.
            if !candidates.iter().any(|candidate| candidate.node == node.id) {
                continue;
            }
            match plan_step(group, node.id, view, candidates, target) {
                // A leader with an old list of nodes would undo what its predecessor did.
                Some(Step::Members { voters, learners }) if self.is_current(candidates).await => {
                    info!(%group, ?voters, ?learners, "changing the members");
                    node.link.with_core(move |core| core.change_members(group, &voters, &learners)).await;
                }
                Some(Step::HandOver { to, urgent }) => {
                    if self.begin_handover(to, urgent, requested > rebalances).await {
                        return Some(to);
                    }
                }
                Some(Step::Members { .. }) => {}
                None if node.link.state.lock().diverged.contains(&group) => return None,
                // A request outlasts the copying that must precede the handover.
                None if situation.is_moving() => {}
                None if requested_at.elapsed() < node.link.tick * REBALANCE_TICKS
                    && situation.prefers_peer(group, node.id) => {}
                None => rebalances = requested,
            }
            if checked.0.elapsed() > node.link.tick * CHECK_TICKS && view.applied > checked.1 {
                checked = (Instant::now(), Index(view.last.0 + 1));
                let context = Bytes::from_static(CHECK_CONTEXT);
                node.link.with_core(move |core| core.propose(group, Some(term), Bytes::new(), context)).await;
            }
        }
    }

    /// Whether the candidates are the nodes that the meta group lists now.
    async fn is_current(&self, candidates: &[Candidate]) -> bool {
        let engine = &self.node.engine;
        let planned = candidates.iter().map(|candidate| (candidate.node, candidate.state));
        engine.barrier(&[META_GROUP]).await.is_ok()
            && engine.meta().cluster.nodes.values().map(|def| (def.id, def.state)).eq(planned)
    }

    /// Decides whether to hand over now. Sessions are ended only if the move is urgent or was requested.
    async fn begin_handover(&self, to: NodeId, urgent: bool, requested: bool) -> bool {
        let (node, forced) = (self.node, urgent || requested);
        let is_idle = || self.hooks.is_none_or(|hooks| hooks.is_idle(self.tenure.group));
        let since = node.link.state.lock().peers.get(&to).and_then(|peer| peer.reachable_since);
        let steady = since.is_some_and(|since| since.elapsed() > node.link.tick * STEADY_TICKS);
        let unnoticed = steady && self.phase() == Some(Phase::Open) && is_idle();
        if !forced && !unnoticed {
            return false;
        }
        // The successor may have begun to stop since its last report.
        reports::poll(node, to).await;
        if !is_usable(node, Some(to)) {
            return false;
        }
        if !forced {
            // A login that has just seen the open phase needs a moment to register its session.
            node.link.homes.set_phase(self.tenure, Phase::Closing);
            node.sleep_ticks(1).await;
            if !is_idle() {
                node.link.homes.set_phase(self.tenure, Phase::Open);
                return false;
            }
        }
        true
    }

    async fn drain(&self) {
        let (node, group) = (self.node, self.tenure.group);
        node.link.homes.set_phase(self.tenure, Phase::Closing);
        if let Some(hooks) = self.hooks
            && timeout(DRAIN_MAX, hooks.drain(self.tenure)).await.is_err()
        {
            warn!(%group, "sessions did not end in time for the handover");
        }
        let settle = async {
            while node.replica.is_idle(group).await.is_ok_and(|idle| !idle) {
                tokio::time::sleep(node.link.tick / 10).await;
            }
        };
        if timeout(SETTLE_MAX, settle).await.is_err() {
            warn!(%group, "commits did not finish in time for the handover");
        }
    }

    fn phase(&self) -> Option<Phase> {
        self.node.link.homes.get(self.tenure.group).tenure.map(|(_, phase)| phase)
    }
}
