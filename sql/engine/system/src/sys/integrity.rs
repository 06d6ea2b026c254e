//! `sys.scrub` and `sys.damaged_parts`: what each node has checked and found.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_storage::integrity::IntegrityReport;
use sightline_types::error::Result;

use super::cluster::{read_status, to_value};

pub(super) const SCRUB_SHAPE: &str = "15032\tsys\tscrub\tv
    node_id:int8                  The node, as in `sys.nodes`.
    scrubbed_parts:int8           Parts checked since the node started.
    scrubbed_bytes:int8           The size of those parts.
    last_scrubbed_at:timestamptz  When it last checked a part; NULL if it has checked none.
    damaged_parts:int8            Parts that are known to be damaged now.
    repaired_parts:int8           Parts repaired since the node started.";

pub(super) const DAMAGED_SHAPE: &str = "15033\tsys\tdamaged_parts\tv
    node_id:int8             The node that found the damage.
    tenant:name              The part's tenant; NULL if it no longer exists.
    table_oid:oid            The OID of the part's table; NULL if this node finds none.
    table_name:name          That table's name.
    path:text                The part's file, as in `sys.parts`.
    problem:text             What is wrong with the file.
    found_by:text            `read`, `backup` or `scrub`.
    found_at:timestamptz     When the damage was detected.
    repaired_at:timestamptz  When it was repaired; NULL while it is damaged.
    repair_error:text        The error of the last attempt to repair it, or NULL.";

pub(super) fn build_scrub(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns =
        ["node_id", "scrubbed_parts", "scrubbed_bytes", "last_scrubbed_at", "damaged_parts", "repaired_parts"];
    let mut rows = Rows::new(relation, columns);
    for node in read_status(ctx).nodes {
        rows.push([
            to_value(node.def.id.0),
            to_value(node.integrity.scrubbed_parts),
            to_value(node.integrity.scrubbed_bytes),
            node.integrity.last_scrubbed_at.into(),
            to_value(node.integrity.damaged_parts),
            to_value(node.integrity.repaired_parts),
        ]);
    }
    rows.finish()
}

pub(super) fn build_damaged(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = [
        "node_id",
        "tenant",
        "table_oid",
        "table_name",
        "path",
        "problem",
        "found_by",
        "found_at",
        "repaired_at",
        "repair_error",
    ];
    let mut rows = Rows::new(relation, columns);
    // Paths contain the values of partitions, from any tenant.
    for node in read_status(ctx).nodes.into_iter().filter(|_| ctx.identity.superuser) {
        for damage in node.integrity.damages {
            let tenant = damage.tenant().and_then(|id| ctx.meta.tenant(id));
            let snapshot = tenant.and_then(|tenant| ctx.database.engine.snapshot(tenant.id).ok());
            let table = snapshot.as_ref().and_then(|snapshot| Some(snapshot.find_part(&damage.path)?.0));
            rows.push([
                to_value(node.def.id.0),
                tenant.map(|tenant| &tenant.name).into(),
                table.map(|table| table.id.0).into(),
                table.map(|table| &table.name).into(),
                damage.path.into(),
                damage.problem.into(),
                damage.found_by.into(),
                damage.found_at.into(),
                damage.repaired_at.into(),
                damage.repair_error.into(),
            ]);
        }
    }
    rows.finish()
}

/// The text for `sys.nodes.problem`.
pub(super) fn describe_damage(report: &IntegrityReport) -> Option<String> {
    (report.damaged_parts > 0).then(|| "the node has damaged parts; see sys.damaged_parts".to_string())
}
