//! The stored form of the cluster's nodes and of changes to them.

use sightline_types::error::{Error, Result};

use super::{narrow, place, placed, required};
use crate::cluster::{ClusterChange, ClusterDef, NodeDef, NodeId, NodeState};

#[derive(Clone, PartialEq, prost::Message)]
pub struct ClusterMessage {
    #[prost(message, repeated, tag = "1")]
    nodes: Vec<NodeMessage>,
    #[prost(uint32, tag = "2")]
    level: u32,
    #[prost(uint64, tag = "3")]
    rebalances: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct NodeMessage {
    #[prost(uint64, tag = "1")]
    id: u64,
    #[prost(string, tag = "2")]
    token: String,
    #[prost(string, tag = "3")]
    address: String,
    #[prost(uint32, tag = "4")]
    state: u32,
    #[prost(uint32, tag = "5")]
    slot: u32,
    #[prost(uint32, tag = "6")]
    level: u32,
    #[prost(string, tag = "7")]
    version: String,
    #[prost(uint64, tag = "8")]
    hot_bytes_max: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct ChangeMessage {
    #[prost(oneof = "ChangeKind", tags = "1, 2, 3")]
    kind: Option<ChangeKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum ChangeKind {
    #[prost(message, tag = "1")]
    RegisterNode(NodeMessage),
    /// Only id and state are set.
    #[prost(message, tag = "2")]
    SetState(NodeMessage),
    #[prost(bool, tag = "3")]
    Rebalance(bool),
}

impl From<&NodeDef> for NodeMessage {
    fn from(node: &NodeDef) -> NodeMessage {
        NodeMessage {
            id: node.id.0,
            token: node.token.clone(),
            address: node.address.clone(),
            state: place(&NodeState::ALL, &node.state),
            slot: node.slot.into(),
            level: node.level,
            version: node.version.clone(),
            hot_bytes_max: node.hot_bytes_max,
        }
    }
}

impl TryFrom<NodeMessage> for NodeDef {
    type Error = Error;

    fn try_from(node: NodeMessage) -> Result<NodeDef> {
        Ok(NodeDef {
            id: NodeId(node.id),
            token: node.token,
            address: node.address,
            state: placed(&NodeState::ALL, node.state, "the state of a node")?,
            slot: narrow(node.slot, "the slot of a node")?,
            level: node.level,
            version: node.version,
            hot_bytes_max: node.hot_bytes_max,
        })
    }
}

impl From<&ClusterDef> for ClusterMessage {
    fn from(cluster: &ClusterDef) -> ClusterMessage {
        let nodes = cluster.nodes.values().map(NodeMessage::from).collect();
        ClusterMessage { nodes, level: cluster.level, rebalances: cluster.rebalances }
    }
}

impl TryFrom<ClusterMessage> for ClusterDef {
    type Error = Error;

    fn try_from(cluster: ClusterMessage) -> Result<ClusterDef> {
        let nodes = cluster.nodes.into_iter().map(|node| Ok((NodeId(node.id), node.try_into()?)));
        Ok(ClusterDef { nodes: nodes.collect::<Result<_>>()?, level: cluster.level, rebalances: cluster.rebalances })
    }
}

impl From<&ClusterChange> for ChangeMessage {
    fn from(change: &ClusterChange) -> ChangeMessage {
        let kind = match change {
            ClusterChange::RegisterNode(node) => ChangeKind::RegisterNode(node.into()),
            ClusterChange::SetState(id, state) => {
                ChangeKind::SetState((&NodeDef { id: *id, state: *state, ..NodeDef::default() }).into())
            }
            ClusterChange::Rebalance => ChangeKind::Rebalance(true),
        };
        ChangeMessage { kind: Some(kind) }
    }
}

impl TryFrom<ChangeMessage> for ClusterChange {
    type Error = Error;

    fn try_from(change: ChangeMessage) -> Result<ClusterChange> {
        Ok(match required(change.kind, "a change of the cluster")? {
            ChangeKind::RegisterNode(node) => ClusterChange::RegisterNode(node.try_into()?),
            ChangeKind::SetState(node) => {
                let NodeDef { id, state, .. } = node.try_into()?;
                ClusterChange::SetState(id, state)
            }
            ChangeKind::Rebalance(_) => ClusterChange::Rebalance,
        })
    }
}
