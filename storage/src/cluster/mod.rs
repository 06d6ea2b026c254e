//! The storage side of a cluster. The crate `replication` orders entries; this module stores and applies them.
//!
//! A node without peers uses none of this except [`Tenure`]: it holds one for every group, in term 1, until it stops.

mod agreement;
mod homes;
mod identity;
pub(crate) mod offline;
pub mod parts;
mod replica;
mod status;

pub use agreement::{
    Agreement, CHECK_CONTEXT, Event, GroupWrite, HardState, LogEntry, Members, SnapshotMeta, StoredGroup, Task,
};
pub use homes::{Home, Homes, Phase, Tenure};
pub use identity::Identity;
pub use offline::{Joining, initialize, recover_alone};
pub use replica::Replica;
pub use status::{ClusterStatus, GroupStatus, NodeStatus, ReplicaStatus};

pub use crate::catalog::cluster::{ClusterChange, ClusterDef, NodeDef, NodeId, NodeState};
use crate::error::{Error, SqlState};
use crate::ids::{DATA_GROUPS, GroupId};

/// The highest feature level that this binary can apply. A new operation, field or rule of apply raises it, and is used only
/// once [`ClusterDef::level`] has reached it.
pub const LEVEL: u32 = 1;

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
