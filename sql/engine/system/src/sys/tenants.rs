//! `sys.tenants`: tenants and where they live; all of them for an operator, else the own one.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_storage::moves::{Move, is_isolated};
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15002\tsys\ttenants\tv
    oid:oid                 The tenant's OID, as in `pg_database`.
    name:name               The tenant's name.
    owner:name              The role that owns it.
    replication_group:int4  The group that stores it, as in `sys.groups`.
    created_at:timestamptz  When the tenant was created.
    comment:text            Its comment, or NULL.
    is_isolated:bool        Whether its group takes no other tenant.
    moving_to:int4          The group that it is being moved to, or NULL.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        ["oid", "name", "owner", "replication_group", "created_at", "comment", "is_isolated", "moving_to"],
    );
    for tenant in objects::tenants(ctx) {
        rows.push([
            tenant.id.0.into(),
            (&tenant.name).into(),
            objects::role_name(ctx, objects::map_tenant_role(ctx, tenant, tenant.owner).0).into_owned().into(),
            tenant.group.0.into(),
            tenant.created_at.into(),
            tenant.comment.clone().into(),
            is_isolated(&ctx.meta, tenant.id).into(),
            Move::find(&ctx.meta, tenant.id).map(|each| each.target.0).into(),
        ]);
    }
    rows.finish()
}
