//! Moves a tenant from one group, the *source*, to another, the *target*.
//!
//! | Step | Group | What happens |
//! |---|---|---|
//! | 1 | Meta | A definition records the [`Move`]. Its OID is the move's id. |
//! | 2 | | The target's home copies the parts under names of its own tenure, while the tenant works. |
//! | 3 | Source | Its home ends the tenant's work. [`MoveStep::Fence`] puts the copy *in transit*: it takes no command, and no reader sees it. |
//! | 4 | Target | Its home copies the remaining parts. [`MoveStep::Import`] creates a second copy, also in transit. |
//! | 5 | Meta | One command drops the definition and sets the tenant's group. |
//! | 6 | Both | Each home [resumes](MoveStep::Resume) its copy if the meta group names its group, and [discards](MoveStep::Discard) it otherwise. |
//!
//! Dropping the definition alone aborts the move, and anybody may do that at any time. Step 5 then fails, and step 6 undoes the
//! rest. So at most one copy is ever out of transit, and it has every commit. Each step names the move, which makes a late
//! command of an earlier one harmless.

mod image;
mod mover;
mod receive;

use bytes::Bytes;
use prost::Message;

pub use mover::{MoveHooks, Mover, SERVICE};

use crate::catalog::tenant::DEFAULT_TENANT;
use crate::catalog::{Definition, MetaCatalog, TenantDef};
use crate::cluster::all_groups;
use crate::command::Op;
use crate::error::{Error, SqlState};
use crate::format::moves::MoveMessage;
use crate::ids::{GroupId, Index, TenantId};

// The kinds of the definitions, whose subject is the tenant.
const MOVE_KIND: &str = "tenant move";
const ISOLATION_KIND: &str = "tenant isolation";
/// It is named after a group that may have had the tenant's rows.
const VISIT_KIND: &str = "tenant group";

const IN_TRANSIT: &str = "the database is being moved to another group";

/// A change of a tenant's copy in one group. It is alone in its command, and `Stale` unless the copy is as it expects.
#[derive(Clone, Debug, PartialEq)]
pub enum MoveStep {
    /// Puts the copy in transit.
    Fence,
    /// Creates a copy in transit. `index` is at least every index in the image.
    Import { image: Bytes, index: Index },
    /// Ends the transit.
    Resume,
    /// Purges a copy in transit.
    Discard,
}

/// A move that is neither committed nor aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    pub id: u32,
    pub tenant: TenantId,
    pub source: GroupId,
    pub target: GroupId,
    /// The term of the target's tenure that carries it out.
    term: u64,
}

impl Move {
    pub fn find(meta: &MetaCatalog, tenant: TenantId) -> Option<Move> {
        Move::decode(meta.definitions.get(MOVE_KIND, tenant.0, "")?)
    }

    pub fn find_by_id(meta: &MetaCatalog, id: u32) -> Option<Move> {
        Move::decode(meta.definitions.get_by_id(id).filter(|definition| definition.kind == MOVE_KIND)?)
    }

    pub fn list(meta: &MetaCatalog) -> impl Iterator<Item = Move> + '_ {
        meta.definitions.list_kind(MOVE_KIND).filter_map(|definition| Move::decode(definition))
    }

    /// Builds the operations that begin a move, for this very version of the catalog. The first gives out its id.
    pub fn plan(meta: &MetaCatalog, tenant: &TenantDef, target: GroupId, term: u64) -> Vec<Op> {
        let value = MoveMessage { source: tenant.group.0, target: target.0, term }.encode_to_vec();
        let visited = list_visited_groups(meta, tenant.id);
        let visits = [tenant.group, target].into_iter().filter(|group| !visited.contains(group));
        let visits = visits.map(|group| Definition::new(VISIT_KIND, tenant.id.0, &group.to_string(), Bytes::new()));
        let definitions = [Definition::new(MOVE_KIND, tenant.id.0, "", value.into())].into_iter().chain(visits);
        definitions.map(Op::PutDefinition).collect()
    }

    fn decode(definition: &Definition) -> Option<Move> {
        let MoveMessage { source, target, term } = MoveMessage::decode(&definition.value[..]).ok()?;
        let (source, target) = (GroupId(source), GroupId(target));
        Some(Move { id: definition.id, tenant: TenantId(definition.subject), source, target, term })
    }
}

/// The source and target of each move of the tenant, even an aborted one.
pub(crate) fn list_visited_groups(meta: &MetaCatalog, tenant: TenantId) -> Vec<GroupId> {
    let visits = meta.definitions.list_subject(VISIT_KIND, tenant.0);
    visits.filter_map(|visit| visit.name.parse().ok().map(GroupId)).collect()
}

/// Whether a move of the tenant has ever begun. A node that lags may then have none of its copies.
pub(crate) fn has_moved(meta: &MetaCatalog, tenant: TenantId) -> bool {
    meta.definitions.list_subject(VISIT_KIND, tenant.0).next().is_some()
}

/// Whether definitions of a kind describe the groups of this cluster, and so belong in no backup.
pub(crate) fn is_placement_kind(kind: &str) -> bool {
    [MOVE_KIND, ISOLATION_KIND, VISIT_KIND].contains(&kind)
}

/// Whether the tenant's group takes no other tenant.
pub fn is_isolated(meta: &MetaCatalog, tenant: TenantId) -> bool {
    meta.definitions.get(ISOLATION_KIND, tenant.0, "").is_some()
}

/// Builds the operation that isolates a tenant or ends that; none if nothing would change.
pub fn plan_isolation(meta: &MetaCatalog, tenant: TenantId, is_wanted: bool) -> Option<Op> {
    match meta.definitions.get(ISOLATION_KIND, tenant.0, "") {
        None if is_wanted => Some(Op::PutDefinition(Definition::new(ISOLATION_KIND, tenant.0, "", Bytes::new()))),
        Some(definition) if !is_wanted => Some(Op::DropDefinition(definition.id)),
        None | Some(_) => None,
    }
}

/// The isolated tenant of a group.
pub fn find_isolated(meta: &MetaCatalog, group: GroupId) -> Option<&TenantDef> {
    let isolated = meta.definitions.list_kind(ISOLATION_KIND).filter_map(|each| meta.tenant(TenantId(each.subject)));
    isolated.map(AsRef::as_ref).find(|tenant| tenant.group == group)
}

/// The data groups that take new tenants.
pub fn list_shared_groups(meta: &MetaCatalog) -> impl Iterator<Item = GroupId> + '_ {
    all_groups().skip(1).filter(|group| find_isolated(meta, *group).is_none())
}

/// The group that the default tenant never leaves.
pub fn find_default_group(meta: &MetaCatalog) -> Option<GroupId> {
    meta.tenants.get(DEFAULT_TENANT).map(|tenant| tenant.group)
}

/// 57P03: nothing was read or written.
pub fn in_transit() -> Error {
    Error::new(SqlState::CANNOT_CONNECT_NOW, IN_TRANSIT).hint("Try again in a moment.").refusal()
}

/// Whether an error is that of [`in_transit`].
pub fn is_in_transit(error: &Error) -> bool {
    error.code() == SqlState::CANNOT_CONNECT_NOW && error.message() == IN_TRANSIT
}

/// 40001: the move was aborted, and the tenant is where it was.
pub fn interrupted() -> Error {
    Error::new(SqlState::SERIALIZATION_FAILURE, "the move was interrupted by a change of leader")
        .hint("Run the statement again.")
}
