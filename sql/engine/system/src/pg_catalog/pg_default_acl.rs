//! `pg_default_acl`: what ALTER DEFAULT PRIVILEGES has said of objects that are to be made.

use arrow::array::RecordBatch;
use sightline_context::catalog::access;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["oid", "defaclrole", "defaclnamespace", "defaclobjtype", "defaclacl"];
    let mut rows = Rows::new(relation, names);
    for def in ctx.snapshot.catalog.access.values() {
        let (Some(default), Some(acl)) = (&def.default_for, &def.acl) else { continue };
        rows.push([
            def.object.into(),
            default.owner.0.into(),
            default.schema.map_or(0, |s| s.0).into(),
            default.kind.letter().map(String::from).into(),
            access::shown(ctx, acl).into(),
        ]);
    }
    rows.finish()
}
