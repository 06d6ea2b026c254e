//! Changes to the nodes of the cluster.

use crate::cluster::{ClusterChange, ClusterDef, NodeDef, NodeId, NodeState};
use crate::error::{Error, Result, SqlState};

/// Applies the change, and raises the feature level if every node supports a higher one.
pub(super) fn apply_change(cluster: &mut ClusterDef, change: &ClusterChange) -> Result<()> {
    match change {
        ClusterChange::RegisterNode(node) => register_node(cluster, node)?,
        ClusterChange::SetState(id, state) => set_state(cluster, *id, *state)?,
        ClusterChange::Rebalance => cluster.rebalances += 1,
    }
    cluster.level = cluster.level.max(cluster.present().map(|node| node.level).min().unwrap_or(0));
    Ok(())
}

fn register_node(cluster: &mut ClusterDef, node: &NodeDef) -> Result<()> {
    cluster.check_level(node.level)?;
    let (id, slot, state) = match cluster.nodes.values().find(|known| known.token == node.token) {
        Some(known) if known.state == NodeState::Removed => return Err(known.id.removed_error()),
        Some(known) => (known.id, known.slot, known.state),
        None => {
            if let Some(other) = cluster.present().find(|other| other.address == node.address) {
                let id = other.id;
                let hint = format!("If its data is lost, run ALTER CLUSTER REMOVE NODE {id}, then join as a new node.");
                return Err(refusal(format!("address {} belongs to node {id}", node.address)).hint(hint));
            }
            let free = (1..=u8::MAX).find(|slot| cluster.present().all(|other| other.slot != *slot));
            let full = || Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a cluster can have at most 255 nodes");
            let last = cluster.nodes.keys().next_back().map_or(0, |id| id.0);
            (NodeId(last + 1), free.ok_or_else(full)?, NodeState::Active)
        }
    };
    cluster.nodes.insert(id, NodeDef { id, slot, state, ..node.clone() });
    Ok(())
}

fn set_state(cluster: &mut ClusterDef, id: NodeId, state: NodeState) -> Result<()> {
    let others_active = cluster.nodes.values().any(|node| node.id != id && node.state == NodeState::Active);
    let Some(node) = cluster.nodes.get_mut(&id).filter(|node| node.state != NodeState::Removed) else {
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("node {id} does not exist")));
    };
    if node.state == NodeState::Removing && state.is_member() {
        return Err(refusal(format!("node {id} is being removed")));
    }
    if state != NodeState::Active && !others_active {
        return Err(refusal(format!("node {id} is the only active node")).hint("Add or resume another node first."));
    }
    node.state = state;
    Ok(())
}

fn refusal(message: String) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn register(cluster: &mut ClusterDef, token: &str, address: &str, level: u32) -> Result<()> {
        let node = NodeDef { token: token.into(), address: address.into(), level, ..NodeDef::default() };
        apply_change(cluster, &ClusterChange::RegisterNode(node))
    }

    #[test]
    fn ids_are_not_reused_but_slots_and_addresses_are() {
        let mut cluster = ClusterDef::default();
        register(&mut cluster, "a", "a:1", 1).unwrap();
        register(&mut cluster, "b", "b:1", 1).unwrap();
        register(&mut cluster, "b", "b:1", 1).unwrap();
        assert_eq!(register(&mut cluster, "wiped", "b:1", 1).unwrap_err().message(), "address b:1 belongs to node 2");
        apply_change(&mut cluster, &ClusterChange::SetState(NodeId(2), NodeState::Removed)).unwrap();
        assert!(register(&mut cluster, "b", "b:1", 1).is_err());
        register(&mut cluster, "wiped", "b:1", 1).unwrap();
        assert_eq!(cluster.present().map(|node| (node.id.0, node.slot)).collect::<Vec<_>>(), [(1, 1), (3, 2)]);
    }

    #[test]
    fn the_level_rises_with_the_last_node_and_never_falls() {
        let mut cluster = ClusterDef::default();
        register(&mut cluster, "a", "a:1", 1).unwrap();
        register(&mut cluster, "b", "b:1", 2).unwrap();
        assert_eq!(cluster.level, 1);
        register(&mut cluster, "a", "a:1", 2).unwrap();
        assert_eq!(cluster.level, 2);
        assert!(register(&mut cluster, "a", "a:1", 1).is_err());
    }

    #[test]
    fn one_node_stays_active() {
        let mut cluster = ClusterDef::default();
        register(&mut cluster, "a", "a:1", 1).unwrap();
        register(&mut cluster, "b", "b:1", 1).unwrap();
        apply_change(&mut cluster, &ClusterChange::SetState(NodeId(1), NodeState::Draining)).unwrap();
        let last = apply_change(&mut cluster, &ClusterChange::SetState(NodeId(2), NodeState::Removing));
        assert_eq!(last.unwrap_err().message(), "node 2 is the only active node");
    }
}
