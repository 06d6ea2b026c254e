//! `information_schema.enabled_roles`, roles whose rights the session has, all for a superuser; and `applicable_roles` and
//! `administrable_role_authorizations`, through which memberships it has them.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::yes_no;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["role_name"]);
    for role in objects::roles(ctx).filter(|r| ctx.identity.superuser || ctx.identity.roles.contains(&r.id)) {
        rows.push([(&role.name).into()]);
    }
    rows.finish()
}

pub(super) fn build_memberships(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let only_grantable = relation.name == "administrable_role_authorizations";
    let mut rows = Rows::new(relation, ["grantee", "role_name", "is_grantable"]);
    for role in objects::roles(ctx).filter(|r| ctx.identity.superuser || ctx.identity.roles.contains(&r.id)) {
        for of in role.member_of.iter().filter_map(|of| objects::role(ctx, of.0)) {
            let grantable = role.admin_of.contains(&of.id);
            if grantable || !only_grantable {
                rows.push([(&role.name).into(), (&of.name).into(), yes_no(grantable).into()]);
            }
        }
    }
    rows.finish()
}
