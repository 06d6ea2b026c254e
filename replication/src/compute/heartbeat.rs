//! Announces a compute node to each member, and follows what they answer. A node that hangs delays no other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use sightline_storage::cluster::{NodeId, all_groups};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use super::link::Link;
use super::messages::{ANNOUNCE, Announcement, Contact, Welcome};
use super::{INTERVAL, SILENCE_MAX, ping};
use crate::cluster::messages::{decode, encode};

/// The pause after the members or their keys could not be found. Each attempt may run the key command.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Runs until the addresses of `join` turn out to belong to another cluster.
pub(super) async fn run(link: Arc<Link>) -> Error {
    tokio::select! {
        error = poll_nodes(&link) => error,
        error = follow_cluster(&link) => error,
    }
}

/// Has one task for each node. The pings tell a query that waits for a compute node whether that is still alive.
async fn poll_nodes(link: &Arc<Link>) -> Error {
    let (mut tasks, mut polls) = (JoinSet::new(), BTreeMap::<NodeId, AbortHandle>::new());
    loop {
        let nodes = update_nodes(link);
        polls.extract_if(.., |node, _| !nodes.contains(node)).for_each(|(_, poll)| poll.abort());
        while tasks.try_join_next().is_some() {}
        for node in &nodes {
            polls.entry(*node).or_insert_with(|| tasks.spawn(poll_node(link.clone(), *node)));
        }
        link.peers.forget_compute_nodes(|node| nodes.contains(&node));
        sleep(INTERVAL / 5).await;
    }
}

/// Takes the members, the leaders and the other compute nodes from the latest answers. Returns all nodes.
fn update_nodes(link: &Link) -> BTreeSet<NodeId> {
    let mut state = link.state.lock();
    let welcomes = state.list_welcomes();
    if let Ok(engine) = link.find_engine() {
        for (position, group) in all_groups().enumerate() {
            let newest = welcomes.iter().filter_map(|(_, welcome)| welcome.leaders.get(position)).max();
            newest.iter().for_each(|leader| engine.homes().set_leader(group, leader.term, leader.node.map(NodeId)));
        }
    }
    let mut nodes = record_addresses(link, welcomes.iter().flat_map(|(_, welcome)| &welcome.compute_nodes));
    // A member that is still joining lists nobody.
    let members = welcomes.first().map(|(_, newest)| record_addresses(link, &newest.members));
    if let Some(members) = members.filter(|members| !members.is_empty()) {
        state
            .members
            .extract_if(.., |member, _| !members.contains(member))
            .for_each(|(gone, _)| link.peers.forget(gone));
        for member in members {
            state.members.entry(member).or_default();
        }
    }
    nodes.extend(state.members.keys());
    nodes
}

/// Returns their ids, without this node's.
fn record_addresses<'a>(link: &Link, contacts: impl IntoIterator<Item = &'a Contact>) -> BTreeSet<NodeId> {
    let others = contacts.into_iter().filter(|contact| contact.node != link.greeting.node.0);
    let record = |contact: &Contact| {
        link.peers.set_address(NodeId(contact.node), &contact.address);
        NodeId(contact.node)
    };
    others.map(record).collect()
}

async fn poll_node(link: Arc<Link>, node: NodeId) {
    loop {
        if node.is_compute() {
            drop(ping(&link.peers, node).await);
        } else if poll_member(&link, node).await {
            continue;
        }
        sleep(INTERVAL).await;
    }
}

/// Returns whether the member waits for a second announcement.
async fn poll_member(link: &Link, member: NodeId) -> bool {
    let answer = announce(link, member, link.describe_node()).await;
    let first = answer.as_ref().ok().filter(|welcome| welcome.is_new && welcome.problem.is_none()).cloned();
    let mut was_new = false;
    if let Some(last) = link.state.lock().members.get_mut(&member) {
        let previous = last.as_ref().map(|(previous, _)| previous);
        was_new = previous.is_some_and(|previous| previous.as_ref().is_ok_and(|welcome| welcome.is_new));
        if let Some(problem) = describe_problem(&answer).filter(|now| previous.and_then(describe_problem) != Some(now))
        {
            warn!(%member, problem, "a member cannot use this node");
        }
        *last = Some((answer, Instant::now()));
    }
    let Some(welcome) = first else { return false };
    if let Ok(engine) = link.find_engine() {
        engine.copies().iter().for_each(|copies| copies.forget_catalogs());
    }
    let unknown = record_addresses(link, &welcome.compute_nodes);
    // Without a majority this fails, and queries then refresh it themselves.
    let refresh = timeout(SILENCE_MAX / 2, link.refresh_meta());
    drop(tokio::join!(join_all(unknown.into_iter().map(|node| ping(&link.peers, node))), refresh));
    !was_new
}

fn describe_problem(answer: &Result<Welcome>) -> Option<&str> {
    answer.as_ref().map_or_else(|error| Some(error.message()), |welcome| welcome.problem.as_deref())
}

async fn announce(link: &Link, member: NodeId, announcement: Announcement) -> Result<Welcome> {
    let response = timeout(SILENCE_MAX, link.peers.call(member, ANNOUNCE, encode(&announcement))).await;
    decode(response.map_err(|_| Error::new(SqlState::CONNECTION_FAILURE, format!("node {member} does not respond")))??)
}

/// Announces a change at once. A member that misses it notices the silence.
pub(super) async fn announce_to_all(link: &Link, has_left: bool) {
    let members = Vec::from_iter(link.state.lock().list_welcomes().into_iter().map(|(member, _)| member));
    let announcement = Announcement { has_left, ..link.describe_node() };
    join_all(members.into_iter().map(|member| announce(link, member, announcement.clone()))).await;
}

/// Copies the meta catalog and the keys when they change, and returns to the addresses of `join` when no member answers.
async fn follow_cluster(link: &Link) -> Error {
    let mut heard = Instant::now();
    loop {
        sleep(INTERVAL).await;
        let version = link.find_engine().map(|engine| engine.meta().version).ok();
        let has_changed = {
            let state = link.state.lock();
            let differs =
                |newest: &Welcome| Some(newest.meta_version) != version || newest.fingerprints != state.fingerprints;
            state.list_welcomes().first().map(|(_, newest)| differs(newest) || state.key_problem.is_some())
        };
        if has_changed.is_some() {
            heard = Instant::now();
        }
        let result = match has_changed {
            Some(true) => link.refresh_meta().await,
            None if heard.elapsed() > SILENCE_MAX => link.discover_members().await.map(|_| heard = Instant::now()),
            Some(false) | None => Ok(()),
        };
        match result {
            Ok(()) => {}
            Err(error) if error.code() == SqlState::INVALID_CATALOG_NAME => return error,
            Err(error) => {
                debug!(%error, "could not follow the cluster; retrying");
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}
