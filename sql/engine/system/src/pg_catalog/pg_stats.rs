//! `pg_stats`: what is known of the columns of tables that have parts: how much of them is NULL, and how wide a value is if all
//! are. 0 distinct values means that nobody has counted them.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::derived::hides_rows;
use sightline_context::masking::list_hidden;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["schemaname", "tablename", "attname", "inherited", "null_frac", "avg_width", "n_distinct"];
    let mut rows = Rows::new(relation, names);
    let mine = |owner| ctx.identity.superuser || ctx.identity.owner || ctx.identity.role == owner;
    for table in objects::tables(ctx).filter(|t| mine(t.owner) && !hides_rows(ctx, t)) {
        let Some(snapshot) = ctx.snapshot.tables.get(&table.id) else { continue };
        let hidden = list_hidden(ctx, table);
        for column in table.columns.iter().filter(|column| !hidden.contains(&column.id)) {
            let known = snapshot.parts.iter().filter_map(|part| {
                let stats = part.meta.columns.iter().find(|s| s.column == column.id)?;
                Some((part.meta.rows, stats.nulls))
            });
            let (count, nulls) = known.fold((0, 0), |(rows, nulls), (r, n)| (rows + r, nulls + n));
            if count == 0 {
                continue;
            }
            rows.push([
                objects::schema_name(ctx, table.schema.0).map(str::to_string).into(),
                (&table.name).into(),
                (&column.name).into(),
                false.into(),
                Value::Float(nulls as f64 / count as f64),
                column.ty.typlen().max(0).into(),
                Value::Float(0.0),
            ]);
        }
    }
    rows.finish()
}
