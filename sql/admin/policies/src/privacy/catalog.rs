//! `sys.privacy_policies`, and the policies in a logical dump.

use arrow::array::RecordBatch;
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{objects, relation_shown};
use sightline_context::protect::policy::{PUBLIC, is_owner};
use sightline_context::protect::privacy::TablePrivacy;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_storage::catalog::TableDef;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;

use super::budget::{Spending, to_epsilon};
use crate::rows::dump::write_roles;

pub(super) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15224\tsys\tprivacy_policies\tv
    name:name              The policy's name.
    schema_name:name       The table's schema.
    table_name:name        The table's name.
    unit:name              The column that identifies a person.
    roles:_text            The roles that it binds, which share the budget.
    epsilon:float8         The cost of one query.
    budget:float8          How much epsilon may be spent in a period.
    per:interval           The length of a period; NULL if the budget never renews.
    spent:float8           The epsilon spent in this period.
    remaining:float8       What is left of the budget.
    renews_at:timestamptz  The end of this period; NULL if nothing is spent or the budget never renews.",
    list_policies,
    "The [privacy policies](privacy.md) that bind the current role or are on its tables, with their budgets.",
);

fn name_unit(privacy: &TablePrivacy) -> String {
    privacy.table.column_by_id(ColumnId(privacy.policy.unit)).map(|column| column.name.clone()).unwrap_or_default()
}

fn list_policies(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    // Charges are not part of a transaction's snapshot.
    let (latest, now_us) = (ctx.database.engine.snapshot(ctx.identity.tenant)?, ctx.database.engine.clock().now_us());
    let name_role =
        |role: &u32| if *role == PUBLIC { "public".to_owned() } else { objects::role_name(ctx, *role).into_owned() };
    let to_value = |millionths| Value::Float(to_epsilon(millionths));
    let all = TablePrivacy::list(&ctx.snapshot.catalog, None)?;
    let visible = all.iter().filter(|found| found.binds(&ctx.identity) || is_owner(&ctx.identity, found.table.owner));
    relation.of(visible.map(|found| {
        let (policy, spending) = (&found.policy, Spending::load(&latest, found, now_us)?);
        Ok(vec![
            found.name.clone().into(),
            objects::schema_name(ctx, found.table.schema.0).map(str::to_owned).into(),
            found.table.name.clone().into(),
            name_unit(found).into(),
            Vec::from_iter(policy.roles.iter().map(name_role)).into(),
            to_value(policy.epsilon),
            to_value(policy.budget),
            policy.period_us.into(),
            to_value(spending.spent),
            to_value(policy.budget.saturating_sub(spending.spent)),
            spending.find_renewal(policy).into(),
        ])
    }))
}

pub(super) fn write_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    let Some(table) = table else { return Ok(Vec::new()) };
    let write = |found: &TablePrivacy| {
        let (name, unit, table) = (ident(&found.name), ident(&name_unit(found)), relation_shown(ctx, table.id.0));
        let [epsilon, budget] = [found.policy.epsilon, found.policy.budget].map(to_epsilon);
        let per = found.policy.period_us.map_or("never".to_owned(), |us| format!("{us} microseconds"));
        let roles = write_roles(ctx, &found.policy.roles);
        DumpedStatement::from(format!(
            "CREATE PRIVACY POLICY IF NOT EXISTS {name} ON {table} UNIT ({unit}) TO {roles} \
             WITH (epsilon = {epsilon}, budget = {budget}, per = '{per}')"
        ))
    };
    Ok(TablePrivacy::list(&ctx.snapshot.catalog, Some(table.id))?.iter().map(write).collect())
}
