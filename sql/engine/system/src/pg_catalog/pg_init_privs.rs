//! `pg_init_privs`: the access lists that `pg_catalog` has from the start, so that a dump does not take them for grants.
//! Nor is it to grant anything on a chart, an alert or a schedule, which it does not make.

use arrow::array::RecordBatch;
use sightline_context::catalog::access::{of_system, shown};
use sightline_context::catalog::by_oid;
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::access::list_of;
use sightline_types::error::Result;
use sightline_types::ids::PG_CATALOG;
use sightline_types::privileges::Grantable;

use super::pg_description::{PG_CLASS, PG_NAMESPACE};

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let inside = relation::all().iter().filter(|r| r.schema_oid() == PG_CATALOG.0);
    let all =
        inside.map(|r| (r.oid, PG_CLASS, Grantable::Table)).chain([(PG_CATALOG.0, PG_NAMESPACE, Grantable::Schema)]);
    let fixed = all.map(|(oid, class, kind)| {
        Ok(vec![oid.into(), class.into(), 0.into(), "i".into(), shown(ctx, &of_system(kind)).into()])
    });
    let of_objects = by_oid::object_views(ctx).iter().filter_map(|view| {
        let acl = list_of(&ctx.snapshot.catalog.access, view.id.0, view.owner)?;
        Some(Ok(vec![view.id.0.into(), PG_CLASS.into(), 0.into(), "e".into(), shown(ctx, &acl).into()]))
    });
    relation.of(fixed.chain(of_objects))
}
