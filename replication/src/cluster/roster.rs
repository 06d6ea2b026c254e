//! Follows the meta group's list of nodes, keeps this node's entry current, and completes removals.

use std::collections::BTreeSet;
use std::sync::Arc;

use sightline_storage::cluster::{ClusterChange, NodeDef, NodeId, NodeState};
use sightline_storage::command::Op;
use sightline_storage::error::Result;
use sightline_storage::ids::META_GROUP;
use tracing::{debug, info};

use super::Node;

const LOOK_TICKS: u32 = 3;

/// Runs until the node stops.
pub(super) async fn maintain(node: Arc<Node>) {
    // Separate, so that a proposal without a majority does not hold back addresses that could restore it.
    let follow = async {
        let (mut applied, mut forgotten) = (node.engine.log().applied(META_GROUP), BTreeSet::new());
        while applied.changed().await.is_ok() {
            publish_addresses(&node);
            let meta = node.engine.meta();
            let removed = meta.cluster.nodes.values().filter(|def| def.state == NodeState::Removed);
            for id in removed.map(|def| def.id).filter(|id| forgotten.insert(*id)) {
                node.link.peers.forget(id);
                let mut state = node.link.state.lock();
                state.peers.remove(&id);
                state.clocks.forget(id);
            }
        }
    };
    let propose = async {
        loop {
            if let Err(error) = register(&node).await.and(complete_removals(&node).await) {
                debug!(%error, "could not update the list of nodes; retrying");
            }
            node.sleep_ticks(LOOK_TICKS).await;
        }
    };
    tokio::join!(follow, propose);
}

pub(super) fn publish_addresses(node: &Node) {
    for def in node.engine.meta().cluster.present().filter(|def| def.id != node.id) {
        node.link.peers.set_address(def.id, &def.address);
    }
}

/// Records this node's address, version and limit if they have changed.
async fn register(node: &Node) -> Result<()> {
    let known = node.engine.meta().cluster.nodes.get(&node.id).cloned();
    // Any other node was registered when it joined, and has yet to receive the list.
    let Some(known) = known.or_else(|| (node.id == NodeId::FIRST).then(NodeDef::default)) else { return Ok(()) };
    let current = NodeDef {
        token: node.engine.identity().map(|identity| identity.token.clone()).unwrap_or_default(),
        address: node.greeting.address.clone(),
        level: node.greeting.level,
        version: node.version.clone(),
        hot_bytes_max: node.replica.hot_bytes_max().await?,
        ..known.clone()
    };
    if current != known {
        node.engine.propose_meta(vec![Op::Cluster(ClusterChange::RegisterNode(current))]).await?;
    }
    Ok(())
}

/// On the leader of the meta group: marks a node as removed once no group has it.
async fn complete_removals(node: &Node) -> Result<()> {
    if node.link.homes.open_tenure(META_GROUP).is_none() {
        return Ok(());
    }
    let meta = node.engine.meta();
    for id in meta.cluster.present().filter(|def| def.state == NodeState::Removing).map(|def| def.id) {
        if !node.link.state.lock().is_needed(id) {
            node.engine.propose_meta(vec![Op::Cluster(ClusterChange::SetState(id, NodeState::Removed))]).await?;
            info!(node = %id, "the node is removed");
        }
    }
    Ok(())
}
