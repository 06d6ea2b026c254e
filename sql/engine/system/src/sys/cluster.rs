//! `sys.nodes` and `sys.groups`: the cluster as this node sees it, for superusers and members of `pg_monitor`.

use std::collections::BTreeSet;

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::database::home::find_largest_lag;
use sightline_context::query::QueryContext;
use sightline_storage::cluster::{ClusterStatus, NodeId, NodeState};
use sightline_types::error::Result;
use sightline_types::ids::MONITOR;

use super::integrity::describe_damage;

pub(super) const NODES_SHAPE: &str = "15030\tsys\tnodes\tv
    node_id:int8              The number that ALTER CLUSTER takes.
    address:text              Where peers connect to it; NULL on a server without peers.
    state:text                `active`, `draining` or `removing`; `compute` for a compute node.
    is_self:bool              Whether it is the node that runs this query.
    reachable:bool            Whether this node is in contact with it.
    version:text              The version of its binary.
    level:int4                The feature level of its binary.
    groups_led:int4           The number of groups that it leads.
    voter_groups:int4         The number of groups in which it votes.
    lag:int8                  The most log entries that it is behind in any group.
    missing_parts:int8        Parts that it still has to fetch.
    clock_offset:interval     How far its clock is ahead of the cluster's median; NULL if unknown.
    last_contact:timestamptz  When it last reported; NULL if never.
    problem:text              Why it is unreachable or not ready, or that it has damaged parts; else NULL.";

pub(super) const GROUPS_SHAPE: &str = "15031\tsys\tgroups\tv
    group_id:int4      The replication group's number.
    leader:int8        The `node_id` of its leader; NULL if none is known.
    term:int8          The Raft term.
    voters:_int8       The nodes that vote.
    learners:_int8     The nodes that replicate without a vote.
    commit_index:int8  The index of the last committed log entry.
    lag:int8           How many log entries its slowest replica is behind.
    tenants:_name      Its tenants that the role may see.";

pub(super) fn build_nodes(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "node_id",
            "address",
            "state",
            "is_self",
            "reachable",
            "version",
            "level",
            "groups_led",
            "voter_groups",
            "lag",
            "missing_parts",
            "clock_offset",
            "last_contact",
            "problem",
        ],
    );
    let (status, engine) = (read_status(ctx), &ctx.database.engine);
    let now_us = engine.clock().now_us();
    for node in status.nodes.iter().chain(&status.compute_nodes) {
        // The catalog is newer than the status, and already shows the session's own ALTER CLUSTER.
        let def = ctx.meta.cluster.nodes.get(&node.def.id).unwrap_or(&node.def);
        if def.state == NodeState::Removed {
            continue;
        }
        let led = status.groups.iter().filter(|group| group.leader == Some(def.id)).count();
        let voting = status.groups.iter().filter(|group| group.members.voters.contains(&def.id)).count();
        let silence_us = node.silence.and_then(|silence| i64::try_from(silence.as_micros()).ok());
        rows.push([
            to_value(def.id.0),
            Some(&def.address).filter(|address| !address.is_empty()).into(),
            if def.id.is_compute() { "compute" } else { def.state.name() }.into(),
            (def.id == engine.node()).into(),
            node.reachable.into(),
            (&def.version).into(),
            def.level.into(),
            to_value(led),
            to_value(voting),
            to_value(find_largest_lag(&status, def.id)),
            to_value(node.missing_parts),
            node.clock_offset_us.into(),
            silence_us.map(|us| now_us - us).into(),
            node.problem.clone().or_else(|| describe_damage(&node.integrity)).into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_groups(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = ["group_id", "leader", "term", "voters", "learners", "commit_index", "lag", "tenants"];
    let mut rows = Rows::new(relation, columns);
    let list_ids = |nodes: &BTreeSet<NodeId>| Value::List(nodes.iter().map(|node| to_value(node.0)).collect());
    for group in read_status(ctx).groups {
        let tenants = objects::tenants(ctx).filter(|tenant| tenant.group == group.group);
        rows.push([
            group.group.0.into(),
            group.leader.map(|node| to_value(node.0)).into(),
            to_value(group.term),
            list_ids(&group.members.voters),
            list_ids(&group.members.learners),
            to_value(group.commit.0),
            to_value(group.replicas.iter().map(|replica| replica.lag).max().unwrap_or_default()),
            Value::List(tenants.map(|tenant| (&tenant.name).into()).collect()),
        ]);
    }
    rows.finish()
}

/// Empty for a role that may not see the cluster.
pub(super) fn read_status(ctx: &QueryContext) -> ClusterStatus {
    let may_see = ctx.identity.superuser || objects::is_member(ctx, &[MONITOR]);
    let mut status = if may_see { ctx.database.cluster_status() } else { ClusterStatus::default() };
    if let Some(own) = status.nodes.iter_mut().find(|node| node.def.id == ctx.database.engine.node()) {
        own.integrity = ctx.database.engine.report_integrity();
    }
    status
}

pub(super) fn to_value(number: impl TryInto<i64>) -> Value {
    number.try_into().unwrap_or(i64::MAX).into()
}
