//! `pg_timezone_names`: all zones that `SET TIME ZONE` takes by name, as they are now.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::zone;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["name", "abbrev", "utc_offset", "is_dst"]);
    for (folder, zone) in
        ["", "posix/"].into_iter().flat_map(|folder| zone::all_at(ctx.now_us).map(move |zone| (folder, zone)))
    {
        rows.push([
            format!("{folder}{}", zone.name).into(),
            zone.abbreviation.into_owned().into(),
            Value::Int(i64::from(zone.offset) * 1_000_000),
            zone.daylight.into(),
        ]);
    }
    rows.finish()
}
