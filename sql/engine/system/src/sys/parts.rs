//! `sys.parts`: where the rows of each table lie: one row for each Parquet part and one for the hot rows. Deleted rows lie there
//! until maintenance leaves them out, and as long as the table's history shows them.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::derived::hides_rows;
use sightline_context::masking::list_hidden;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15001\tsys\tparts\tv
    table_oid:oid           The table's OID.
    schema_name:name        The table's schema.
    table_name:name         The table's name.
    tier:text               `cold` for a Parquet part, `hot` for the recent rows.
    partition:text          The partition's name; NULL for hot rows, or if a column is hidden from the role.
    path:text               The part's file; NULL in the same cases.
    rows:int8               Rows that are not deleted.
    deleted_rows:int8       Deleted rows that are still stored.
    bytes:int8              The size of the file, or the memory of the hot rows.
    created_at:timestamptz  When the part was written; NULL for hot rows.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "table_oid",
            "schema_name",
            "table_name",
            "tier",
            "partition",
            "path",
            "rows",
            "deleted_rows",
            "bytes",
            "created_at",
        ],
    );
    let number = |n: u64| i64::try_from(n).unwrap_or(i64::MAX);
    for table in objects::tables(ctx).filter(|table| !hides_rows(ctx, table)) {
        let Some(snapshot) = ctx.snapshot.tables.get(&table.id) else { continue };
        let head = || {
            let schema = objects::schema_name(ctx, table.schema.0).map(str::to_string);
            [Value::from(table.id.0), schema.into(), Value::from(&table.name)]
        };
        // The value of a partition is one of the table.
        let is_open = list_hidden(ctx, table).is_empty();
        for part in snapshot.parts.iter() {
            let [oid, schema, name] = head();
            rows.push([
                oid,
                schema,
                name,
                "cold".into(),
                is_open.then_some(&part.meta.partition).into(),
                is_open.then_some(&part.meta.path).into(),
                number(part.rows()).into(),
                number(part.deleted_rows()).into(),
                number(part.meta.size).into(),
                part.meta.created_at.into(),
            ]);
        }
        let (hot, deleted) = (snapshot.hot_rows(), snapshot.hot_deleted_rows());
        if hot + deleted > 0 {
            let [oid, schema, name] = head();
            rows.push([
                oid,
                schema,
                name,
                "hot".into(),
                Value::Null,
                Value::Null,
                number(hot).into(),
                number(deleted).into(),
                number(snapshot.hot_bytes()).into(),
                Value::Null,
            ]);
        }
    }
    rows.finish()
}
