//! ALTER CLUSTER. The statement records the request in the meta group; the leaders of the groups carry it out afterwards.

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::find_visible_tenant;
use sightline_context::placement::{isolate_tenant, move_tenant, share_group};
use sightline_context::query::QueryContext;
use sightline_storage::cluster::{ClusterChange, MOVES_LEVEL, NodeId, NodeState, REPLICAS};
use sightline_storage::command::Op;
use sightline_syntax::parser::cluster::ClusterStatement;
use sightline_types::error::{Error, Result, SqlState};

use super::feature::require_level;
use super::tenant::{change_meta, missing};
use super::{changes_node, done};
use crate::answer::Answer;
use crate::session::Session;

const TAG: &str = "ALTER CLUSTER";

pub(super) async fn run(session: &mut Session, statement: ClusterStatement) -> Result<Answer> {
    changes_node(session, TAG)?;
    let ctx = session.write_context()?;
    let allowed = authorize(&ctx.identity, Action::ChangeCluster)?;
    if !ctx.database.engine.is_clustered() {
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "this server is not part of a cluster")
            .hint("Stop it, run \"sightline cluster init\" on its data directory, and start it with --peer-listen."));
    }
    let find_database = |name: &str| {
        require_level(&ctx, MOVES_LEVEL, "moving a database")?;
        find_visible_tenant(&ctx, name).map(|tenant| tenant.id).ok_or_else(|| missing(name))
    };
    let change = match statement {
        ClusterStatement::Move(name, group) => {
            return move_tenant(&ctx, allowed, find_database(&name)?, group).await.map(|()| done(TAG));
        }
        ClusterStatement::Isolate(name) => {
            return isolate_tenant(&ctx, allowed, find_database(&name)?).await.map(|()| done(TAG));
        }
        ClusterStatement::Share(name) => {
            return share_group(&ctx, allowed, find_database(&name)?).await.map(|()| done(TAG));
        }
        ClusterStatement::Drain(node) | ClusterStatement::Resume(node) | ClusterStatement::Remove(node)
            if ctx.database.cluster_status().compute_nodes.iter().any(|known| known.def.id == NodeId(node)) =>
        {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("node {node} is a compute node"))
                .hint("Stop its process. It finishes its work, and leaves the cluster by itself."));
        }
        ClusterStatement::Drain(node) => ClusterChange::SetState(NodeId(node), NodeState::Draining),
        ClusterStatement::Resume(node) => ClusterChange::SetState(NodeId(node), NodeState::Active),
        ClusterStatement::Remove(node) => {
            check_removal(&ctx, NodeId(node))?;
            ClusterChange::SetState(NodeId(node), NodeState::Removing)
        }
        ClusterStatement::Rebalance => ClusterChange::Rebalance,
    };
    change_meta(&ctx, allowed, vec![Op::Cluster(change)]).await?;
    let remaining = ctx.database.engine.meta().cluster.present().filter(|def| def.state.is_member()).count();
    if matches!(statement, ClusterStatement::Remove(_)) && remaining < REPLICAS {
        let message = "fewer than three nodes remain, so the cluster does not survive the loss of another";
        session.notice(Notice::warning(SqlState::new("01000"), message));
    }
    Ok(done(TAG))
}

/// Checks that the other nodes can form a majority and lead the groups.
fn check_removal(ctx: &QueryContext, node: NodeId) -> Result<()> {
    let members = ctx.meta.cluster.present().filter(|def| def.state.is_member());
    let remaining = members.clone().filter(|def| def.id != node).collect::<Vec<_>>();
    // Applying the change reports an unknown node, and the last one.
    if remaining.is_empty() || remaining.len() == members.count() {
        return Ok(());
    }
    let status = ctx.database.cluster_status();
    let is_reachable = |id: NodeId| status.nodes.iter().any(|known| known.def.id == id && known.reachable);
    let reachable = remaining.iter().filter(|def| is_reachable(def.id));
    // Removing a lost node never weakens the cluster, however many others are lost.
    let detail = if is_reachable(node) && 2 * reachable.clone().count() <= remaining.len() {
        format!("Only {} of the {} remaining nodes can be reached.", reachable.count(), remaining.len())
    } else if reachable.clone().all(|def| def.state != NodeState::Active) {
        "None of the remaining nodes is both active and reachable.".to_string()
    } else if let Some(group) = status.groups.iter().find(|group| !group.members.is_majority(is_reachable)) {
        format!("A majority of the voters of group {} cannot be reached.", group.group)
    } else {
        return Ok(());
    };
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("cannot remove node {node}"))
        .detail(detail)
        .hint("Start or resume the other nodes, or remove the lost nodes first. sys.nodes shows their state."))
}
