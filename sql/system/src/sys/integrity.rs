//! `sys.scrub` and `sys.damaged_parts`: what each node has checked and found.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_storage::integrity::IntegrityReport;
use sightline_types::error::Result;

use super::cluster::{read_status, to_value};

pub(super) const SCRUB_SHAPE: &str = "15032\tsys\tscrub\tv\tnode_id:int8 scrubbed_parts:int8 scrubbed_bytes:int8 \
                                      last_scrubbed_at:timestamptz damaged_parts:int8 repaired_parts:int8";

pub(super) const DAMAGED_SHAPE: &str = "15033\tsys\tdamaged_parts\tv\tnode_id:int8 tenant:name table_oid:oid \
                                        table_name:name path:text problem:text found_by:text found_at:timestamptz \
                                        repaired_at:timestamptz repair_error:text";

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
