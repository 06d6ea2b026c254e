//! `pg_timezone_names`: all zones that `SET TIME ZONE` takes by name, as they are now.

use arrow::array::RecordBatch;
use sightline_functions::zone;
use sightline_storage::error::Result;

use crate::catalog::relation::Relation;
use crate::catalog::rows::{Rows, Value};
use crate::plan::QueryContext;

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
