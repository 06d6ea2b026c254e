//! The storage side of a cluster. The crate `replication` orders entries; this module stores and applies them.
//!
//! A node without peers uses none of this except [`Tenure`]: it holds one for every group, in term 1, until it stops.

mod agreement;
mod homes;
mod identity;
pub(crate) mod offline;
pub mod parts;
mod recovery;
mod replica;
mod status;
mod stays;

pub use agreement::{
    Agreement, CHECK_CONTEXT, Event, GroupWrite, HardState, LogEntry, Members, Premise, SnapshotMeta, StoredGroup, Task,
};
pub use homes::{Holders, Home, Homes, Phase, Tenure};
pub use identity::Identity;
pub use offline::{Joining, initialize, take_over_parts};
pub use recovery::{Recovery, RecoveryOptions, recover_alone};
pub use replica::Replica;
pub use status::{ClusterStatus, GroupStatus, NodeStatus, ReplicaStatus};

// Released paths.
pub use sightline_catalog::cluster::{ClusterChange, ClusterDef, NodeDef, NodeId, NodeState};
pub use sightline_catalog::level::*;
pub use sightline_parts::run_blocking;

use crate::error::{Error, SqlState};
use crate::ids::{DATA_GROUPS, GroupId};

/// How many nodes hold a data group in a cluster that [spreads](ClusterDef::can_spread) them.
pub const REPLICAS: usize = 3;

/// All groups, the meta group first.
pub fn all_groups() -> impl Iterator<Item = GroupId> + Clone {
    (0..=DATA_GROUPS).map(GroupId)
}

/// 57P03: nothing was read or written.
pub fn no_majority() -> Error {
    Error::new(SqlState::CANNOT_CONNECT_NOW, "this node cannot reach a majority of the cluster")
        .hint("Connect to another node, or try again later.")
        .refusal()
}

/// 57P03: other nodes hold the group.
pub fn not_held(group: GroupId) -> Error {
    Error::new(SqlState::CANNOT_CONNECT_NOW, format!("this node holds no replica of group {group}"))
        .hint("Connect again, to any node.")
        .refusal()
}

/// 57P01: the tenure has closed, and nothing was written.
pub fn home_moved() -> Error {
    Error::new(SqlState::ADMIN_SHUTDOWN, "terminating connection because this node no longer leads the database")
        .hint("Connect again, to any node.")
        .refusal()
}

/// 08007: the command may or may not be committed. It is no refusal, so its parts must stay.
pub fn outcome_unknown() -> Error {
    Error::new(SqlState::TRANSACTION_RESOLUTION_UNKNOWN, "the outcome of the commit is unknown")
        .detail("The node lost its leadership or its majority before the commit was confirmed.")
        .hint("Connect again and check whether the changes are there.")
}
