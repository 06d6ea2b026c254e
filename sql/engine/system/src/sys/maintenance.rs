//! `sys.maintenance`: what the storage does to tables by itself, or because somebody asked for it, and what it did lately:
//! rows that go to parts, parts that are written anew, rows and partitions that are dropped. A restart forgets it.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::derived::hides_rows;
use sightline_context::masking::list_hidden;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15010\tsys\tmaintenance\tv
    kind:text               `flush`, `compaction`, `encryption`, `erasure`, `retention` or `drop partition`.
    table_oid:oid           The table's OID.
    schema_name:name        The table's schema.
    table_name:name         The table's name.
    partition:text          The partition's name; NULL for a flush, or if a column is hidden from the role.
    parts_in:int8           The number of parts replaced or dropped.
    bytes_in:int8           Their size; for a flush, the memory of the rows.
    parts_out:int8          The number of parts written.
    bytes_out:int8          Their size.
    rows_dropped:int8       Rows removed permanently.
    started_at:timestamptz  When the task began.
    ended_at:timestamptz    When it ended; NULL while it runs.
    error:text              Why it failed, or NULL.
    worker:int8             The node that merged the parts; NULL if it was the tenant's home.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "kind",
            "table_oid",
            "schema_name",
            "table_name",
            "partition",
            "parts_in",
            "bytes_in",
            "parts_out",
            "bytes_out",
            "rows_dropped",
            "started_at",
            "ended_at",
            "error",
            "worker",
        ],
    );
    let number = |n: u64| Value::from(i64::try_from(n).unwrap_or(i64::MAX));
    for run in ctx.database.engine.maintenance() {
        // Of a table that is gone nobody could say whose it was.
        let table = ctx.snapshot.catalog.table(run.table).filter(|_| run.tenant == ctx.identity.tenant);
        let Some(table) = table.filter(|table| !hides_rows(ctx, table)) else { continue };
        // The value of a partition is one of the table.
        let is_open = list_hidden(ctx, table).is_empty();
        rows.push([
            run.kind.into(),
            table.id.0.into(),
            objects::schema_name(ctx, table.schema.0).map(str::to_string).into(),
            (&table.name).into(),
            if is_open { run.partition.into() } else { Value::Null },
            number(run.parts_in),
            number(run.bytes_in),
            number(run.parts_out),
            number(run.bytes_out),
            number(run.rows_dropped),
            run.started_at.into(),
            run.ended_at.map_or(Value::Null, Value::from),
            run.error.into(),
            run.worker.map_or(Value::Null, |node| number(node.0)),
        ]);
    }
    rows.finish()
}
