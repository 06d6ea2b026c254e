//! The [`Agreement`] of a compute node, which agrees on nothing: it calls members, and copies their meta catalog and keys.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Instant;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use sightline_storage::backup::decode_meta;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::cluster::{
    Agreement, ClusterStatus, Event, NodeId, Premise, no_majority, not_held, run_blocking,
};
use sightline_storage::encryption::Key;
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{GroupId, META_GROUP};
use tracing::info;

use super::discovery::find_members;
use super::messages::{Announcement, META, MetaCopy, Welcome};
use super::{KeySource, SILENCE_MAX};
use crate::cluster::messages::decode;
use crate::peer::{Greeting, Peers};

/// The node's own settings are at fault.
const MISCONFIGURED: SqlState = SqlState::new("F0000");

pub(super) struct Link {
    pub(super) peers: Peers,
    pub(super) greeting: Greeting,
    pub(super) engine: OnceLock<Weak<Engine>>,
    pub(super) state: Mutex<State>,
    seeds: Vec<String>,
    keys: Arc<dyn KeySource>,
    announcement: Announcement,
    /// When the last refresh of the meta catalog began. It is held during one, so that an older copy never replaces a newer.
    refreshed: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Default)]
pub(super) struct State {
    /// Each member's last answer, and when it arrived.
    pub(super) members: BTreeMap<NodeId, Option<(Result<Welcome>, Instant)>>,
    /// What the key source listed last.
    listed_keys: Vec<Key>,
    /// Those of the member whose keys this node follows.
    pub(super) fingerprints: Vec<String>,
    /// Why it cannot follow them.
    pub(super) key_problem: Option<String>,
    pub(super) is_stopping: bool,
}

impl State {
    /// The recent answers, that with the newest meta catalog first.
    pub(super) fn list_welcomes(&self) -> Vec<(NodeId, &Welcome)> {
        let recent = self.members.iter().filter_map(|(member, answer)| {
            let (welcome, arrived) = answer.as_ref()?;
            Some((*member, welcome.as_ref().ok().filter(|_| arrived.elapsed() < SILENCE_MAX)?))
        });
        let mut welcomes = Vec::from_iter(recent);
        welcomes.sort_by_key(|(_, welcome)| Reverse(welcome.meta_index));
        welcomes
    }

    fn find_problem(&self) -> Option<String> {
        self.is_stopping.then(|| "the node is stopping".to_owned()).or_else(|| self.key_problem.clone())
    }

    /// Why no member can give it work.
    fn find_unready(&self) -> Option<String> {
        let welcomes = self.list_welcomes();
        if welcomes.iter().any(|(_, welcome)| !welcome.is_new && welcome.problem.is_none()) {
            return self.find_problem();
        }
        let failure = self.members.values().flatten().find_map(|(answer, _)| answer.as_ref().err());
        Some(match (welcomes.first(), failure) {
            (Some((_, welcome)), _) => welcome.problem.clone().unwrap_or_else(|| "starting".to_owned()),
            (None, Some(error)) => format!("no member can be reached: {}", error.message()),
            (None, None) => "no member has answered".to_owned(),
        })
    }
}

impl Link {
    pub(super) fn new(
        peers: Peers,
        greeting: Greeting,
        seeds: Vec<String>,
        keys: Arc<dyn KeySource>,
        listed_keys: Vec<Key>,
        announcement: Announcement,
    ) -> Link {
        let state = Mutex::new(State { listed_keys, ..State::default() });
        Link {
            peers,
            greeting,
            engine: OnceLock::new(),
            state,
            seeds,
            keys,
            announcement,
            refreshed: Default::default(),
        }
    }

    pub(super) fn find_engine(&self) -> Result<Arc<Engine>> {
        self.engine.get().and_then(Weak::upgrade).ok_or_else(no_majority)
    }

    pub(super) fn describe_node(&self) -> Announcement {
        Announcement { problem: self.state.lock().find_problem(), ..self.announcement.clone() }
    }

    /// Adds the members that answer at the addresses of `join`, and returns them.
    ///
    /// # Errors
    /// 3D000 if they are of another cluster; those of [`find_members`].
    pub(super) async fn discover_members(&self) -> Result<Vec<NodeId>> {
        let listed = self.state.lock().listed_keys.clone();
        let (members, key) = match find_members(&self.seeds, &listed, &self.greeting).await {
            // The key has been rotated while this node was cut off.
            Err(error) if error.code() == SqlState::INVALID_AUTHORIZATION => {
                find_members(&self.seeds, &self.reload_keys().await?, &self.greeting).await?
            }
            found => found?,
        };
        if members.iter().all(|member| member.cluster != self.greeting.cluster) {
            let message = format!("the node at {} belongs to another cluster than before", members[0].address);
            return Err(Error::new(SqlState::INVALID_CATALOG_NAME, message).hint("Start the compute node again."));
        }
        let mut state = self.state.lock();
        if !self.peers.list_fingerprints().starts_with(&[key.fingerprint()]) {
            self.peers.set_keys(key.reveal(), &reveal_keys(&state.listed_keys))?;
            state.fingerprints.clear();
        }
        for member in &members {
            // An address from an earlier greeting would win.
            self.peers.forget(member.node);
            self.peers.set_address(member.node, &member.address);
            state.members.entry(member.node).or_default();
        }
        Ok(members.into_iter().map(|member| member.node).collect())
    }

    /// Copies the meta catalog of the first of these members that has a majority, and uses that member's keys from now on.
    pub(super) async fn fetch_meta(&self, members: Vec<NodeId>) -> Result<MetaCatalog> {
        let mut response = Err(no_majority());
        for member in members {
            response = self.peers.call(member, META, Bytes::new()).await;
            if response.is_ok() {
                break;
            }
        }
        let MetaCopy { image, fingerprints } = decode(response?)?;
        // First, since the catalog may have secrets under a new key.
        let is_current = self.state.lock().fingerprints == fingerprints;
        let followed = if is_current { Ok(()) } else { self.follow_keys(fingerprints).await };
        self.state.lock().key_problem = followed.as_ref().err().map(|error| error.message().to_owned());
        followed?;
        run_blocking(move || decode_meta(&image)).await
    }

    /// Accepts no key that the members have given up, even if the key source still lists it.
    async fn follow_keys(&self, fingerprints: Vec<String>) -> Result<()> {
        let listed = self.reload_keys().await?;
        let find_key = |fingerprint: &String| listed.iter().find(|key| key.fingerprint() == *fingerprint).cloned();
        let current = fingerprints.first().and_then(find_key).ok_or_else(|| {
            Error::new(MISCONFIGURED, "the cluster uses a secret key that this node does not list")
                .hint("Give all nodes the same keys.")
        })?;
        let others = Vec::from_iter(fingerprints[1..].iter().filter_map(find_key));
        self.peers.set_keys(current.reveal(), &reveal_keys(&others))?;
        self.keys.use_keys(&current, &others);
        info!(current = current.fingerprint(), others = others.len(), "using the cluster's master keys");
        self.state.lock().fingerprints = fingerprints;
        Ok(())
    }

    async fn reload_keys(&self) -> Result<Vec<Key>> {
        let listed = read_keys(&self.keys).await?;
        self.state.lock().listed_keys.clone_from(&listed);
        Ok(listed)
    }

    /// Returns when the meta catalog has all that was committed before the call. Concurrent callers share a copy.
    pub(super) async fn refresh_meta(&self) -> Result<()> {
        let called = Instant::now();
        let mut refreshed = self.refreshed.lock().await;
        if refreshed.is_some_and(|began| began > called) {
            return Ok(());
        }
        let (began, engine) = (Instant::now(), self.find_engine()?);
        let members = Vec::from_iter(self.state.lock().list_welcomes().into_iter().map(|(member, _)| member));
        let meta = self.fetch_meta(members).await?;
        engine.copies().ok_or_else(no_majority)?.replace_meta(meta);
        *refreshed = Some(began);
        Ok(())
    }
}

pub(super) async fn read_keys(source: &Arc<dyn KeySource>) -> Result<Vec<Key>> {
    let source = source.clone();
    run_blocking(move || source.read_keys()).await
}

fn reveal_keys(keys: &[Key]) -> Vec<[u8; 32]> {
    keys.iter().map(|key| *key.reveal()).collect()
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").field("me", &self.greeting.node).finish_non_exhaustive()
    }
}

// A command passes `check_time` before it is proposed, and the node has no writer, so nothing calls the first six methods.
#[async_trait]
impl Agreement for Link {
    fn propose(&self, _: GroupId, _: Option<u64>, _: u64, _: Bytes) {}

    fn propose_on(&self, _: Premise, _: GroupId, _: u64, _: u64, _: Bytes) {}

    fn withdraw(&self, _: GroupId, _: u64) -> bool {
        true
    }

    fn reserve_barrier(&self, _: GroupId, _: bool) -> u64 {
        0
    }

    fn size_second_entry(&self, in_flight: usize) -> usize {
        in_flight
    }

    fn report(&self, _: Event) {}

    async fn barrier(&self, groups: &[GroupId]) -> Result<()> {
        match groups.iter().find(|group| **group != META_GROUP) {
            Some(group) => Err(not_held(*group)),
            None => self.refresh_meta().await,
        }
    }

    fn check_time(&self, _: i64) -> Result<()> {
        Err(Error::new(SqlState::new("25006"), "a compute node cannot write").refusal())
    }

    fn status(&self) -> ClusterStatus {
        ClusterStatus { unready: self.state.lock().find_unready(), ..ClusterStatus::default() }
    }

    async fn call(&self, node: NodeId, service: &'static str, request: Bytes) -> Result<Bytes> {
        self.peers.call(node, service, request).await
    }
}
