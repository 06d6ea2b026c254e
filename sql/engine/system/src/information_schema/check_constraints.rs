//! `information_schema.check_constraints`: CHECKs, those of domains included, and NOT NULLs.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::{not_nulls, shown, system_not_nulls};
use crate::indexdef;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["constraint_catalog", "constraint_schema", "constraint_name", "check_clause"]);
    for table in super::base_tables(ctx).filter(|t| shown(ctx, t.owner)) {
        let schema = objects::schema_name(ctx, table.schema.0).map(str::to_string);
        let checks =
            table.checks.iter().map(|c| (c.name.clone(), format!("({})", indexdef::expression(table, &c.expr, false))));
        let not_nulls = not_nulls(table).map(|(name, column)| (name, format!("{column} IS NOT NULL")));
        for (name, clause) in checks.chain(not_nulls) {
            rows.push([Value::from(&ctx.identity.tenant_name), schema.clone().into(), name.into(), clause.into()]);
        }
    }
    for (_, def, check) in objects::domain_checks(ctx).filter(|(_, def, _)| shown(ctx, def.owner)) {
        let schema = objects::schema_name(ctx, def.schema.0).map(str::to_string);
        let clause = format!("({})", indexdef::condition(ctx, def, check, false));
        rows.push([Value::from(&ctx.identity.tenant_name), schema.into(), (&check.name).into(), clause.into()]);
    }
    for (table, name, column) in system_not_nulls() {
        let clause = format!("{column} IS NOT NULL");
        rows.push([Value::from(&ctx.identity.tenant_name), table.schema.into(), name.into(), clause.into()]);
    }
    rows.finish()
}
