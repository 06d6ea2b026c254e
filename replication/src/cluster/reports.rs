//! Each node asks every other for a [`Report`] twice a second. That shows who is reachable, how far behind, whose clock or
//! state is wrong, and where the groups are that this node does not hold.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::FutureExt;
use sightline_storage::cluster::{NodeId, all_groups};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::task::JoinHandle;
use tracing::{error, info, warn};

use super::Node;
use super::messages::{GroupReport, Report, decode, encode};
use super::state::State;

const SERVICE: &str = "report";
/// Fixed, because relays end sessions by a peer's silence.
const INTERVAL: Duration = Duration::from_millis(500);
/// A peer that takes this many ticks to respond is unreachable.
const TIMEOUT_TICKS: u32 = 20;
/// A disk counts as full for this long, so that groups do not return whenever a flush frees a little space.
const FULL_DISK_HOLD: Duration = Duration::from_secs(10);

pub(super) fn serve(node: &Arc<Node>) {
    let own = node.clone();
    node.link.peers.serve_calls(SERVICE, node.replication.clone(), move |_, _| {
        std::future::ready(Ok(encode(&describe(&own)))).boxed()
    });
}

fn describe(node: &Node) -> Report {
    let (meta, clock_us) = (node.engine.meta(), node.engine.clock().now_us());
    let mut state = node.link.state.lock();
    let (obstacle, unready) = (state.find_obstacle(clock_us), node.link.find_unready(&mut state, &meta.cluster));
    // Parts are counted after the views were taken, so the counts cover the entries that those show.
    let describe_group =
        |(group, view)| GroupReport::new(view, state.checked.get(&group).copied(), node.parts.missing_in(group));
    let groups = all_groups().zip(&state.views).map(describe_group);
    Report {
        clock_us,
        can_lead: state.should_lead(clock_us),
        missing_parts: node.parts.missing(),
        has_failed: state.failure.is_some(),
        replicates_all: state.replicates_all,
        problem: obstacle.or(unready).or_else(|| state.find_impairment()),
        integrity: Some(node.engine.report_integrity()),
        groups: groups.collect(),
        members: state.list_members().into_iter().map(|node| node.0).collect(),
    }
}

/// Polls all peers until the node stops.
pub(super) async fn poll_peers(node: Arc<Node>) {
    let (mut polls, mut skewed) = (BTreeMap::<NodeId, JoinHandle<()>>::new(), false);
    loop {
        polls.retain(|_, poll| !poll.is_finished());
        for peer in node.engine.meta().cluster.present().map(|def| def.id).filter(|id| *id != node.id) {
            let node = node.clone();
            polls.entry(peer).or_insert_with(|| tokio::spawn(async move { poll(&node, peer).await }));
        }
        tokio::time::sleep(INTERVAL.min(node.link.tick * 5)).await;
        let (missing_parts, now_us) = (node.parts.missing(), node.engine.clock().now_us());
        let mut state = node.link.state.lock();
        state.missing_parts = missing_parts;
        find_divergences(&mut state);
        if std::mem::replace(&mut skewed, state.clocks.is_skewed(now_us)) != skewed {
            match state.find_obstacle(now_us).filter(|_| skewed) {
                Some(reason) => error!(reason, "this node neither leads nor proposes until its clock is right"),
                None => info!("the clock agrees with the other nodes again"),
            }
        }
    }
}

/// Follows the free space until the node stops.
pub(super) async fn watch_disk(node: Arc<Node>) {
    let mut full_at = None;
    while let Ok(is_full) = node.replica.is_disk_full().await {
        full_at = is_full.then(Instant::now).or(full_at).filter(|at| at.elapsed() < FULL_DISK_HOLD);
        match (std::mem::replace(&mut node.link.state.lock().is_disk_full, full_at.is_some()), full_at) {
            (false, Some(_)) => error!("the disk is full; this node leads only the groups that no other node can"),
            (true, None) => info!("the disk has space again"),
            _ => {}
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Asks one peer for its report now.
pub(super) async fn poll(node: &Node, id: NodeId) {
    let commits = node.link.state.lock().list_commits();
    let sent = Instant::now();
    let result = request(node, id).await;
    // After `cluster alone` the removed nodes may be a majority of the old cluster. They must not serve beside the new one.
    let removed = node.id.removed_error().message().to_string();
    if result.as_ref().is_err_and(|error| error.message() == removed) {
        node.link.with_driver(|driver| driver.halt(removed)).await;
    }
    let mut state = node.link.state.lock();
    if let Ok(report) = &result {
        state.clocks.record(id, sent, sent.elapsed(), report.clock_us);
    }
    let peer = state.peers.entry(id).or_default();
    peer.detour = node.link.peers.find_detour(id);
    let is_failing = !result.as_ref().is_ok_and(|report| !report.has_failed);
    peer.failing_since = is_failing.then(|| peer.failing_since.unwrap_or(sent));
    match result {
        Ok(report) => {
            if peer.error.take().is_some() {
                info!(node = %id, "the node is reachable");
            }
            peer.views = report.groups.iter().map(GroupReport::to_view).collect();
            (peer.report, peer.reported_at, peer.commits) = (report, Some(Instant::now()), commits);
            peer.reachable_since.get_or_insert(sent);
        }
        Err(error) => {
            if peer.error.replace(error.message().to_string()).is_none() {
                warn!(node = %id, %error, "the node is unreachable");
            }
            peer.reachable_since = None;
        }
    }
}

async fn request(node: &Node, id: NodeId) -> Result<Report> {
    let call = node.link.peers.call(id, SERVICE, Bytes::new());
    let response = tokio::time::timeout(node.link.tick * TIMEOUT_TICKS, call).await;
    decode(response.map_err(|_| Error::new(SqlState::CONNECTION_FAILURE, format!("node {id} does not respond")))??)
}

/// Marks each group whose hash differs from the one that a majority has for the same entry.
fn find_divergences(state: &mut State) {
    for (group, own) in state.checked.clone() {
        let Some(view) = state.view(group) else { continue };
        let checked = |node: NodeId| state.peers.get(&node)?.group(group)?.checked;
        let mut others = view.members.voters.iter().filter_map(|node| checked(*node));
        let outvoted = others.any(|other| {
            other.index == own.index && other != own && view.members.is_majority(|node| checked(node) == Some(other))
        });
        if outvoted && state.diverged.insert(group) {
            state.counts.divergences += 1;
            error!(%group, index = own.index, "the group differs from the majority's; requesting a snapshot");
        }
    }
}
