//! Where a group's voters and leader should be, and the leader's next step towards that. Pure functions of what it knows.

mod layout;
mod spread;
mod survey;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use sightline_storage::cluster::{Members, NodeId, NodeState};
use sightline_storage::ids::GroupId;

pub use self::layout::{Layout, Target};
pub use self::survey::{Sighting, find_release, locate_group};
use crate::core::GroupView;

const MAX_VOTERS: usize = 5;
/// A replica counts as caught up within this many entries of the commit index. Under load it is always a few behind.
const MAX_LAG: u64 = 64;

/// A node of the cluster, as the leader knows it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    pub node: NodeId,
    pub state: NodeState,
    pub reachable: bool,
    /// Its clock is right, its disk has space, and it is not stopping.
    pub can_lead: bool,
    /// It holds every listed part.
    pub has_parts: bool,
}

impl Candidate {
    fn should_lead(&self) -> bool {
        self.state == NodeState::Active && self.can_lead
    }
}

/// What a leader should do next.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// Change the members to these.
    Members { voters: BTreeSet<NodeId>, learners: BTreeSet<NodeId> },
    /// Hand over. It is `urgent` if this node is drained, is leaving or cannot lead; otherwise it only improves the balance.
    HandOver { to: NodeId, urgent: bool },
}

/// Returns the next step of `me`; none if it does not lead, must wait, or has nothing to do.
///
/// `nodes` includes removed nodes. While a member is missing from it, the meta catalog is behind and the members stay.
pub fn plan_step(group: GroupId, me: NodeId, view: &GroupView, nodes: &[Candidate], target: &Target) -> Option<Step> {
    let planner = Planner { group, me, view, nodes, target };
    if view.leader != Some(me) || view.changing {
        return None;
    }
    if !planner.find(me)?.should_lead()
        && let Some(to) = choose_successor(group, me, view, nodes, target)
    {
        return Some(Step::HandOver { to, urgent: true });
    }
    if let Some(holders) = &target.holders {
        return planner.plan_spread(holders);
    }
    if let Some(sole) = planner.find_sole_voter().filter(|sole| sole.node != me) {
        return planner.can_succeed(sole).then_some(Step::HandOver { to: sole.node, urgent: true });
    }
    planner.plan_members().or_else(|| {
        let preferred = planner.find_preferred_leader().filter(|node| node.has_parts && planner.can_succeed(node))?;
        Some(Step::HandOver { to: preferred.node, urgent: false })
    })
}

/// Returns an active, reachable voter that has caught up: one with all parts, and the preferred leader, if possible.
pub fn choose_successor(
    group: GroupId,
    me: NodeId,
    view: &GroupView,
    nodes: &[Candidate],
    target: &Target,
) -> Option<NodeId> {
    let planner = Planner { group, me, view, nodes, target };
    if let Some(preferred) = planner.find_preferred_leader().filter(|node| node.has_parts && planner.can_succeed(node))
    {
        return Some(preferred.node);
    }
    // The groups of one leader are congruent modulo the number of voters. The quotient spreads them over the others.
    let mut able: Vec<&Candidate> = planner.list_voters().filter(|node| planner.can_succeed(node)).collect();
    if able.iter().any(|node| node.has_parts) {
        able.retain(|node| node.has_parts);
    }
    let stays = |node: &&Candidate| target.holders.as_ref().is_none_or(|holders| holders.contains(&node.node));
    if able.iter().any(stays) {
        able.retain(stays);
    }
    let turn = planner.ordinal() / planner.list_active_voters().count().max(1);
    able.get(turn.checked_rem(able.len())?).map(|node| node.node)
}

/// Returns the voter that should lead for balance, whether or not it is ready to.
pub(crate) fn find_preferred_leader(
    group: GroupId,
    me: NodeId,
    view: &GroupView,
    nodes: &[Candidate],
    target: &Target,
) -> Option<Candidate> {
    Planner { group, me, view, nodes, target }.find_preferred_leader().copied()
}

struct Planner<'a> {
    group: GroupId,
    me: NodeId,
    view: &'a GroupView,
    nodes: &'a [Candidate],
    target: &'a Target,
}

impl Planner<'_> {
    fn plan_members(&self) -> Option<Step> {
        let current = &self.view.members;
        if !self.can_change_members() {
            return None;
        }
        let voters = self.choose_voters().unwrap_or_else(|| current.voters.clone());
        let learners = self.list_wanted().map(|node| node.node).filter(|node| !voters.contains(node)).collect();
        (voters != current.voters || learners != current.learners).then_some(Step::Members { voters, learners })
    }

    fn can_change_members(&self) -> bool {
        let current = &self.view.members;
        current.all().iter().all(|node| self.find(*node).is_some()) && current.is_majority(|node| self.responds(node))
    }

    /// Returns the best voters; none if the present ones must stay for now.
    fn choose_voters(&self) -> Option<BTreeSet<NodeId>> {
        let (mut pool, unready): (Vec<&Candidate>, Vec<&Candidate>) =
            self.list_wanted().partition(|node| self.is_voter(node.node) || self.is_promotable(node));
        let count_voters = |nodes| if nodes == 2 && self.keeps_two_voters() { 2 } else { count_voters(nodes) };
        let count = count_voters(pool.len());
        // A leaving voter waits for its replacement, unless that is down and three voters remain without it.
        let shrinks_early =
            count < count_voters(pool.len() + unready.len()).min(count_voters(self.view.members.voters.len()));
        if count == 0 || (shrinks_early && (count < 3 || unready.iter().any(|node| node.reachable))) {
            return None;
        }
        pool.sort_by_key(|node| {
            let (is_me, is_active) = (node.node == self.me, node.state == NodeState::Active);
            let is_up = is_me || node.reachable || self.is_heard(node.node);
            (Reverse((is_up, is_me && is_active, self.is_voter(node.node), is_active, node.has_parts)), node.node)
        });
        if pool[..count].iter().all(|node| node.state != NodeState::Active)
            && let Some(position) = pool.iter().position(|node| node.should_lead() && self.responds(node.node))
        {
            pool.swap(count - 1, position);
        }
        pool.truncate(count);
        if pool.iter().all(|node| node.node != self.me) {
            // A leader never removes itself: it only adds a voter to hand over to. Nobody leaves, so it needs no parts itself.
            // It may never get them, since the groups that it has already left still list parts that are deleted by now.
            let successor = pool.iter().find(|node| node.should_lead() && self.responds(node.node))?;
            let voters = self.view.members.voters.iter().copied().chain([successor.node]).collect();
            return Some(voters);
        }
        let next = Members { voters: pool.iter().map(|node| node.node).collect(), ..Members::default() };
        let is_sound =
            |node| self.responds(node) && self.is_caught_up(node) && self.find(node).is_some_and(|n| n.has_parts);
        // A follower may not have applied the latest parts yet, so only the leader's `has_parts` covers them all.
        (is_sound(self.me) && next.is_majority(is_sound)).then_some(next.voters)
    }

    /// Of two nodes, the one that should be the only voter. If each group chose its own leader, both would be indispensable.
    fn find_sole_voter(&self) -> Option<&Candidate> {
        let is_able = |node: &&Candidate| node.should_lead() && node.has_parts && self.responds(node.node);
        self.list_voters().find(is_able).filter(|_| self.list_wanted().count() == 2 && !self.keeps_two_voters())
    }

    /// Whether the cluster has shrunk. With one voter, a commit would then be on fewer disks than while the third node was down.
    fn keeps_two_voters(&self) -> bool {
        self.nodes.len() > 2 && self.view.members.voters.len() > 1
    }

    /// Depends only on replicated state. Leaders that disagreed on who is reachable would pass a group back and forth.
    fn find_preferred_leader(&self) -> Option<&Candidate> {
        let chosen = self.list_active_voters().find(|node| Some(node.node) == self.target.leader);
        if chosen.is_some() || self.target.holders.is_some() {
            return chosen;
        }
        let position = self.ordinal().checked_rem(self.list_active_voters().count())?;
        self.list_active_voters().nth(position)
    }

    /// The meta group shares its leader with group 1, so that the default tenant's barriers are local.
    fn ordinal(&self) -> usize {
        self.group.0.saturating_sub(1) as usize
    }

    fn can_succeed(&self, node: &Candidate) -> bool {
        node.node != self.me && node.should_lead() && self.responds(node.node) && self.is_caught_up(node.node)
    }

    fn is_promotable(&self, node: &Candidate) -> bool {
        self.view.members.learners.contains(&node.node) && self.is_complete(node)
    }

    /// Whether the node is a full copy. Once it has the entry that added it, it cannot vacate the group for an earlier removal.
    fn is_complete(&self, node: &Candidate) -> bool {
        let progress = self.view.progress.get(&node.node);
        let knows_members = progress.is_some_and(|progress| progress.matched >= self.view.members_index);
        knows_members && node.has_parts && self.responds(node.node) && self.is_caught_up(node.node)
    }

    fn responds(&self, node: NodeId) -> bool {
        node == self.me || (self.is_heard(node) && self.find(node).is_some_and(|node| node.reachable))
    }

    fn is_heard(&self, node: NodeId) -> bool {
        self.view.progress.get(&node).is_some_and(|progress| progress.active)
    }

    fn is_caught_up(&self, node: NodeId) -> bool {
        let matched = self.view.progress.get(&node).map_or(0, |progress| progress.matched.0);
        matched > 0 && matched + MAX_LAG >= self.view.commit.0
    }

    fn is_voter(&self, node: NodeId) -> bool {
        self.view.members.voters.contains(&node)
    }

    fn find(&self, node: NodeId) -> Option<&Candidate> {
        self.nodes.iter().find(|candidate| candidate.node == node)
    }

    fn list_wanted(&self) -> impl Iterator<Item = &Candidate> {
        self.nodes.iter().filter(|node| node.state.is_member())
    }

    fn list_voters(&self) -> impl Iterator<Item = &Candidate> {
        self.view.members.voters.iter().filter_map(|node| self.find(*node))
    }

    fn list_active_voters(&self) -> impl Iterator<Item = &Candidate> {
        self.list_voters().filter(|node| node.state == NodeState::Active)
    }
}

/// How many of so many nodes vote: 1, 3 or 5. An even number tolerates no more failures than one fewer.
fn count_voters(nodes: usize) -> usize {
    if nodes == 0 { 0 } else { ((nodes - 1) | 1).min(MAX_VOTERS) }
}

#[cfg(test)]
mod tests {
    use sightline_storage::ids::Index;

    use super::*;
    use crate::core::Progress;

    /// A group whose members have all caught up, led by node 1.
    struct Scene {
        view: GroupView,
        nodes: Vec<Candidate>,
        target: Target,
    }

    fn ids(nodes: &[u64]) -> BTreeSet<NodeId> {
        nodes.iter().copied().map(NodeId).collect()
    }

    fn members(voters: &[u64], learners: &[u64]) -> Option<Step> {
        Some(Step::Members { voters: ids(voters), learners: ids(learners) })
    }

    fn hand_over(to: u64, urgent: bool) -> Option<Step> {
        Some(Step::HandOver { to: NodeId(to), urgent })
    }

    impl Scene {
        fn new(count: u64, voters: &[u64], learners: &[u64]) -> Scene {
            let state = NodeState::Active;
            let node = |id| Candidate { node: NodeId(id), state, reachable: true, can_lead: true, has_parts: true };
            let view = GroupView { leader: Some(NodeId(1)), commit: Index(1000), ..GroupView::default() };
            let mut scene = Scene { view, nodes: (1..=count).map(node).collect(), target: Target::default() };
            scene.set_members(ids(voters), ids(learners));
            scene
        }

        fn set_members(&mut self, voters: BTreeSet<NodeId>, learners: BTreeSet<NodeId>) {
            self.view.members = Members { voters, learners, ..Members::default() };
            let progress = Progress { matched: Index(1000), active: true };
            self.view.progress = self.view.members.all().into_iter().map(|node| (node, progress)).collect();
        }

        fn with(mut self, node: u64, change: impl FnOnce(&mut Candidate, &mut Progress)) -> Scene {
            change(&mut self.nodes[node as usize - 1], self.view.progress.get_mut(&NodeId(node)).unwrap());
            self
        }

        fn with_state(self, node: u64, state: NodeState) -> Scene {
            self.with(node, |node, _| node.state = state)
        }

        fn spread(self, holders: [u64; 3], leader: u64) -> Scene {
            let target = Target { holders: Some(holders.map(NodeId).to_vec()), leader: Some(NodeId(leader)) };
            Scene { target, ..self }
        }

        fn without(self, node: u64) -> Scene {
            self.with(node, |node, progress| (node.reachable, progress.active) = (false, false))
        }

        fn plan(&self, group: u32) -> Option<Step> {
            plan_step(GroupId(group), self.view.leader?, &self.view, &self.nodes, &self.target)
        }

        /// Takes steps until none is left.
        fn run(mut self) -> Vec<Option<Step>> {
            let take_step = || {
                let step = self.plan(1)?;
                match step.clone() {
                    Step::Members { voters, learners } => self.set_members(voters, learners),
                    Step::HandOver { to, .. } => self.view.leader = Some(to),
                }
                Some(Some(step))
            };
            std::iter::from_fn(take_step).take(10).collect()
        }
    }

    #[test]
    fn new_nodes_learn_first_and_voters_are_one_three_or_five() {
        assert_eq!(Scene::new(2, &[1], &[]).run(), [members(&[1], &[2])]);
        assert_eq!(Scene::new(4, &[1], &[]).run(), [members(&[1], &[2, 3, 4]), members(&[1, 2, 3], &[4])]);
        assert_eq!(Scene::new(7, &[1, 6, 7], &[2, 3, 4, 5]).run(), [members(&[1, 2, 3, 6, 7], &[4, 5])]);
    }

    #[test]
    fn only_ready_learners_are_promoted() {
        let scene = || Scene::new(3, &[1], &[2, 3]);
        assert_eq!(scene().with(3, |_, progress| progress.matched = Index(990)).plan(1), members(&[1, 2, 3], &[]));
        assert_eq!(scene().with(3, |_, progress| progress.matched = Index(10)).plan(1), None);
        assert_eq!(scene().with(3, |_, progress| progress.active = false).plan(1), None);
        assert_eq!(scene().with(3, |node, _| node.reachable = false).plan(1), None);
        assert_eq!(scene().with(3, |node, _| node.has_parts = false).plan(1), None);
        assert_eq!(scene().with(1, |node, _| node.has_parts = false).plan(1), None);
    }

    #[test]
    fn a_learner_replaces_a_lost_or_leaving_voter() {
        let scene = || Scene::new(4, &[1, 2, 3], &[4]);
        assert_eq!(scene().plan(1), None);
        assert_eq!(scene().without(2).run(), [members(&[1, 3, 4], &[2])]);
        assert_eq!(scene().with_state(2, NodeState::Removing).run(), [members(&[1, 3, 4], &[])]);
        assert_eq!(scene().with_state(2, NodeState::Removing).with(4, |node, _| node.has_parts = false).plan(1), None);
        assert_eq!(scene().with_state(4, NodeState::Removing).run(), [members(&[1, 2, 3], &[])]);
    }

    #[test]
    fn old_and_new_voters_need_a_reachable_majority() {
        assert_eq!(Scene::new(5, &[1, 2, 3], &[4, 5]).without(2).without(3).plan(1), None);
        let scene = || Scene::new(5, &[1, 2, 3, 4, 5], &[]).without(2).without(3).with_state(4, NodeState::Removing);
        assert_eq!(scene().with_state(5, NodeState::Removing).plan(1), None);
        assert_eq!(scene().plan(1), members(&[1, 2, 5], &[3]));
        assert_eq!(scene().with(5, |node, _| node.has_parts = false).plan(1), None);
    }

    #[test]
    fn a_leader_hands_over_before_it_leaves() {
        let alone = |state| Scene::new(2, &[1], &[2]).with_state(1, state).run();
        assert_eq!(alone(NodeState::Removing), [members(&[1, 2], &[]), hand_over(2, true), members(&[2], &[])]);
        assert_eq!(alone(NodeState::Draining), [members(&[1, 2], &[]), hand_over(2, true), members(&[2], &[1])]);
        let without_parts = Scene::new(2, &[1], &[2]).with(1, |node, _| node.has_parts = false);
        assert_eq!(without_parts.with_state(1, NodeState::Removing).run(), alone(NodeState::Removing));
        let of_three = Scene::new(3, &[1, 2, 3], &[]).with_state(1, NodeState::Removing);
        assert_eq!(of_three.run(), [hand_over(2, true), members(&[2, 3], &[])]);
        assert_eq!(Scene::new(2, &[1], &[2]).with(1, |node, _| node.can_lead = false).plan(1), None);
    }

    #[test]
    fn groups_spread_over_active_voters_that_are_ready() {
        let scene = || Scene::new(3, &[1, 2, 3], &[]);
        let steps: Vec<_> = (0..5).map(|group| scene().plan(group)).collect();
        assert_eq!(steps, [None, None, hand_over(2, false), hand_over(3, false), None]);
        assert_eq!(scene().without(2).plan(2), None);
        assert_eq!(scene().with(2, |_, progress| progress.matched = Index(10)).plan(2), None);
        assert_eq!(scene().with_state(2, NodeState::Draining).plan(2), hand_over(3, false));
        let stopping = || scene().with(1, |node, _| node.can_lead = false);
        assert_eq!((stopping().plan(1), stopping().plan(4)), (hand_over(2, true), hand_over(3, true)));
        assert_eq!(stopping().without(2).with_state(3, NodeState::Draining).plan(1), None);
    }

    #[test]
    fn a_spread_group_adds_a_learner_before_a_voter_leaves() {
        let steps = Scene::new(5, &[1, 2, 3], &[]).spread([1, 2, 5], 1).run();
        assert_eq!(steps, [members(&[1, 2, 3], &[5]), members(&[1, 2, 5], &[])]);
        assert_eq!(Scene::new(5, &[1, 2, 3, 4, 5], &[]).spread([1, 4, 5], 1).run(), [members(&[1, 4, 5], &[])]);
        let steps = Scene::new(6, &[1, 2, 3], &[4, 5, 6]).spread([4, 5, 6], 6).run();
        assert_eq!(steps, [members(&[1, 4, 6], &[5]), hand_over(6, false), members(&[4, 5, 6], &[])]);
    }

    #[test]
    fn a_voter_leaves_a_spread_group_only_for_three_complete_copies() {
        let scene = || Scene::new(5, &[1, 2, 3], &[5]).spread([1, 2, 5], 1);
        assert_eq!(scene().with(5, |node, _| node.has_parts = false).plan(1), None);
        assert_eq!(scene().with(1, |node, _| node.has_parts = false).plan(1), None);
        assert_eq!(scene().with(2, |node, _| node.has_parts = false).plan(1), None);
        assert_eq!(scene().without(2).plan(1), members(&[1, 3, 5], &[2]));
        assert_eq!(scene().without(3).plan(1), members(&[1, 2, 5], &[]));
        // It is close to the commit index, but its entries may be from before an earlier removal.
        let mut added_again = scene().with(5, |_, progress| progress.matched = Index(990));
        added_again.view.members_index = Index(995);
        assert_eq!(added_again.plan(1), None);
    }

    #[test]
    fn nothing_changes_during_a_change_or_with_an_old_catalog() {
        assert_eq!(Scene::new(2, &[1, 2, 3], &[]).plan(1), None);
        let mut scene = Scene::new(3, &[1], &[]);
        scene.view.changing = true;
        assert_eq!(scene.plan(1), None);
    }

    #[test]
    fn when_three_nodes_become_two_both_vote() {
        assert_eq!(
            Scene::new(3, &[1, 2, 3], &[]).without(3).with_state(3, NodeState::Removing).run(),
            [members(&[1, 2], &[])]
        );
        let replaced = || {
            let mut scene = Scene::new(4, &[1, 2], &[4]);
            scene.nodes[2].state = NodeState::Removed;
            scene
        };
        assert_eq!(replaced().with(4, |node, _| node.has_parts = false).plan(1), None);
        assert_eq!(replaced().run(), [members(&[1, 2, 4], &[])]);
        assert_eq!(replaced().with_state(2, NodeState::Removing).run(), [members(&[1, 4], &[])]);
    }

    #[test]
    fn a_successor_with_all_parts_is_preferred() {
        let scene = || {
            Scene::new(3, &[1, 2, 3], &[])
                .with(1, |node, _| node.can_lead = false)
                .with(2, |node, _| node.has_parts = false)
        };
        assert_eq!((scene().plan(1), scene().plan(2)), (hand_over(3, true), hand_over(3, true)));
        assert_eq!(scene().without(3).plan(1), hand_over(2, true));
    }
}
