//! A member's list of compute nodes. It exists only in memory, and their announcements fill it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::FutureExt;
use parking_lot::Mutex;
use sightline_storage::backup::encode_meta;
use sightline_storage::cluster::{NodeDef, NodeId, NodeStatus, all_groups, run_blocking};
use sightline_storage::compute;
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::META_GROUP;
use tokio::runtime::Handle;
use tracing::info;

use super::messages::{ANNOUNCE, Announcement, Contact, Leader, META, MetaCopy, Welcome};
use super::{INTERVAL, SILENCE_MAX, ping};
use crate::cluster::messages::{decode, encode};
use crate::peer::Peers;

/// A node that has been silent for this long leaves the list.
const LISTED_MAX: Duration = Duration::from_secs(30);
/// Each polls all others.
const NODES_MAX: usize = 255;

pub(crate) struct Registry {
    peers: Peers,
    nodes: Mutex<BTreeMap<NodeId, Entry>>,
}

struct Entry {
    announcement: Announcement,
    announced: Instant,
    is_new: bool,
    /// Why this member cannot call it.
    error: Option<String>,
}

impl Entry {
    fn is_reachable(&self) -> bool {
        self.error.is_none() && self.announced.elapsed() < SILENCE_MAX
    }

    fn find_problem(&self) -> Option<String> {
        let state = match () {
            () if self.announced.elapsed() >= SILENCE_MAX => Some("the node does not respond".to_owned()),
            () => self.is_new.then(|| "the node is starting".to_owned()),
        };
        self.error.clone().or_else(|| self.announcement.problem.clone()).or(state)
    }
}

impl Registry {
    pub(crate) fn new(peers: Peers) -> Registry {
        Registry { peers, nodes: Mutex::default() }
    }

    /// Registers the services for compute nodes. Call it on the main runtime.
    pub(crate) fn serve(self: &Arc<Self>, engine: &Arc<Engine>, replication: &Handle) {
        let (registry, own) = (self.clone(), engine.clone());
        self.peers.serve_calls(ANNOUNCE, replication.clone(), move |node, request| {
            let (registry, engine) = (registry.clone(), own.clone());
            async move { Ok(encode(&registry.welcome_node(&engine, node, decode(request)?).await?)) }.boxed()
        });
        let (peers, own) = (self.peers.clone(), engine.clone());
        self.peers.serve_calls(META, Handle::current(), move |_, _| copy_meta(own.clone(), peers.clone()).boxed());
        let own = engine.clone();
        self.peers.serve_calls(compute::SERVICE, Handle::current(), move |_, request| {
            let engine = own.clone();
            async move { compute::serve_request(&engine, &request).await }.boxed()
        });
    }

    async fn welcome_node(&self, engine: &Engine, node: NodeId, announcement: Announcement) -> Result<Welcome> {
        if announcement.has_left {
            if self.nodes.lock().remove(&node).is_some() {
                info!(%node, "a compute node has left");
            }
            return Ok(Welcome::default());
        }
        let address = &announcement.address;
        let error = match ping(&self.peers, node).await {
            Ok(token) if token == announcement.token => None,
            Ok(_) => Some(format!("another compute node answers at {address}; check peer_advertise")),
            Err(error) => Some(format!("node {} cannot reach {address}: {}", engine.node(), error.message())),
        };
        let is_new = self.record_announcement(node, announcement, error.clone())?;
        let (meta, homes) = (engine.meta(), engine.homes());
        let nodes = self.nodes.lock();
        let reachable = nodes.iter().filter(|(_, entry)| entry.is_reachable());
        let contact = |node: NodeId, address: &str| Contact { node: node.0, address: address.to_owned() };
        let homes = all_groups().map(|group| homes.get(group));
        Ok(Welcome {
            is_new,
            problem: error,
            members: meta.cluster.present().map(|def| contact(def.id, &def.address)).collect(),
            compute_nodes: reachable.map(|(node, entry)| contact(*node, &entry.announcement.address)).collect(),
            leaders: homes.map(|home| Leader { term: home.term, node: home.leader.map(|node| node.0) }).collect(),
            meta_index: engine.log().applied(META_GROUP).borrow().0,
            meta_version: meta.version,
            fingerprints: self.peers.list_fingerprints(),
        })
    }

    /// Returns whether the process was unknown, or has been out of contact.
    fn record_announcement(&self, node: NodeId, announcement: Announcement, error: Option<String>) -> Result<bool> {
        let mut nodes = self.nodes.lock();
        let known = nodes.get(&node);
        let is_known = known.is_some_and(|entry| entry.announcement.token == announcement.token);
        if let Some(error) = error.clone().filter(|_| !is_known && known.is_some_and(Entry::is_reachable)) {
            // It must not push out the process that does answer under this id.
            return Err(Error::new(SqlState::OBJECT_IN_USE, error));
        }
        if known.is_none() && nodes.len() >= NODES_MAX {
            let message = format!("a cluster can have at most {NODES_MAX} compute nodes");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        if !is_known {
            info!(%node, address = announcement.address, "a compute node has arrived");
        }
        let is_new = !is_known || known.is_some_and(|entry| !entry.is_reachable());
        nodes.insert(node, Entry { announcement, announced: Instant::now(), is_new, error });
        Ok(is_new)
    }

    /// Removes the nodes that have vanished, until it is dropped.
    pub(crate) async fn sweep(self: Arc<Self>) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            let mut nodes = self.nodes.lock();
            for (node, _) in nodes.extract_if(.., |_, entry| entry.announced.elapsed() > LISTED_MAX) {
                info!(%node, "a compute node has vanished");
            }
            self.peers.forget_compute_nodes(|node| nodes.contains_key(&node));
        }
    }

    pub(crate) fn describe_nodes(&self) -> Vec<NodeStatus> {
        let describe = |(id, entry): (&NodeId, &Entry)| {
            let Announcement { address, version, level, .. } = entry.announcement.clone();
            NodeStatus {
                def: NodeDef { id: *id, address, version, level, ..NodeDef::default() },
                reachable: entry.is_reachable(),
                silence: Some(entry.announced.elapsed()),
                problem: entry.find_problem(),
                ..NodeStatus::default()
            }
        };
        self.nodes.lock().iter().map(describe).collect()
    }
}

async fn copy_meta(engine: Arc<Engine>, peers: Peers) -> Result<Bytes> {
    engine.barrier(&[META_GROUP]).await?;
    let meta = engine.meta();
    let image = run_blocking(move || Ok(encode_meta(&meta))).await?;
    Ok(encode(&MetaCopy { image, fingerprints: peers.list_fingerprints() }))
}
