//! Leaves out the parts of `PARTITION BY hash(…)` whose bucket has none of the values that a filter asks for.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::logical_expr::Operator;
use sightline_storage::catalog::PartitionExpr;
use sightline_storage::parts::Part;
use sightline_storage::table::partition::name_bucket;

use crate::Request;
use crate::bounds::Bounds;

pub(crate) fn retain_matching(request: &Request<'_>, parts: &mut Vec<Arc<Part>>) {
    let def = &request.snapshot.def;
    for (position, key) in def.partition_by.iter().enumerate() {
        if let PartitionExpr::Hash(id, buckets) = key
            && let Some(column) = def.columns.iter().position(|column| column.id == *id)
            && let Some(bounds) = Bounds::all(&request.predicate, request.schema)
            && let Some(wanted) = list_buckets(&bounds, column, *buckets)
        {
            // A table that became a hypertable may have parts without buckets in its history.
            parts.retain(|part| {
                let bucket = part.meta.partition.split('/').nth(position);
                bucket.is_none_or(|name| !name.starts_with("hash=") || wanted.contains(name))
            });
        }
    }
}

/// The names of the buckets in which rows may pass; none if that is all of them.
fn list_buckets(bounds: &Bounds<'_>, hashed: usize, buckets: u32) -> Option<HashSet<String>> {
    let list = |inner| list_buckets(inner, hashed, buckets);
    match bounds {
        Bounds::All(all) => all.iter().filter_map(list).reduce(|a, b| &a & &b),
        Bounds::Any(any) => any.iter().try_fold(HashSet::new(), |mut names, inner| {
            names.extend(list(inner)?);
            Some(names)
        }),
        Bounds::Compare { column, op: Operator::Eq, value } if *column == hashed => {
            Some(HashSet::from([name_bucket(&value.to_array().ok()?, buckets).ok()?]))
        }
        Bounds::Compare { .. } => None,
    }
}
