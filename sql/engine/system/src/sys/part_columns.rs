//! `sys.part_columns`: what is known of each column of each Parquet part before it is opened: the zone maps that parts are left
//! out by. Bounds are printed as values; where long ones were cut they are no values of the column (`is_exact` is false).
//! `decoded_bytes` is the memory that a column takes which is kept decoded.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::derived::hides_rows;
use sightline_context::masking::list_hidden;
use sightline_context::query::QueryContext;
use sightline_types::codec::Cells;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15004\tsys\tpart_columns\tv
    table_oid:oid       The table's OID.
    schema_name:name    The table's schema.
    table_name:name     The table's name.
    path:text           The part's file; NULL if a column of the table is hidden from the role.
    column_name:name    The column's name.
    rows:int8           The rows in the file, including deleted ones.
    null_count:int8     How many of them are NULL in this column.
    min_value:text      The lower bound, as text; NULL if there is none of the column's current type.
    max_value:text      The upper bound, likewise.
    is_exact:bool       False if the bounds were truncated, and so are not values of the column.
    decoded_bytes:int8  The memory that it takes in the column cache.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "table_oid",
            "schema_name",
            "table_name",
            "path",
            "column_name",
            "rows",
            "null_count",
            "min_value",
            "max_value",
            "is_exact",
            "decoded_bytes",
        ],
    );
    let number = |n: u64| i64::try_from(n).unwrap_or(i64::MAX);
    let style = ctx.settings.style();
    for table in objects::tables(ctx).filter(|table| !hides_rows(ctx, table)) {
        let Some(snapshot) = ctx.snapshot.tables.get(&table.id) else { continue };
        let schema = objects::schema_name(ctx, table.schema.0).map(str::to_string);
        // Bounds are values of the table, and so is the partition that a path names.
        let hidden = list_hidden(ctx, table);
        for part in snapshot.parts.iter() {
            // A column that was dropped since has no name any more.
            for stats in &part.meta.columns {
                let column = table.column_by_id(stats.column).filter(|column| !hidden.contains(&column.id));
                let Some(column) = column else { continue };
                let (mut least, mut greatest) = (Value::Null, Value::Null);
                // Those of a type that the column had once stay numbers of that type.
                if let Some(bounds) = stats.bounds.as_ref().filter(|b| *b.data_type() == column.ty.arrow()) {
                    let cells = Cells::new(bounds, &column.ty)?;
                    let text = |row: usize| {
                        let mut bytes = Vec::new();
                        cells.write_text(row, style, &mut bytes);
                        Value::from(String::from_utf8_lossy(&bytes).into_owned())
                    };
                    (least, greatest) = (text(0), text(1));
                }
                rows.push([
                    Value::from(table.id.0),
                    schema.clone().into(),
                    Value::from(&table.name),
                    hidden.is_empty().then_some(&part.meta.path).into(),
                    (&column.name).into(),
                    number(part.meta.rows).into(),
                    number(stats.nulls).into(),
                    least,
                    greatest,
                    stats.exact.into(),
                    number(part.decoded_bytes(column.id)).into(),
                ]);
            }
        }
    }
    rows.finish()
}
