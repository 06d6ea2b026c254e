//! The only way to the rows of a table for a role that a privacy policy binds.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, ident};
use sightline_context::protect::policy::is_owner;
use sightline_context::protect::privacy::TablePrivacy;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_functions::error::to_datafusion;
use sightline_types::ids::ColumnId;

use super::barrier::Barrier;
use super::find_protected;
use crate::audit::find_scanned_table;

/// The hidden column with the unit. The reader may see the unit's own column masked, or not at all.
pub(super) const STORED_UNIT: &str = "\u{2}unit";

/// Replaces the aggregations that privacy policies allow.
pub struct PrivacyPass(pub fn(&Arc<QueryContext>, LogicalPlan) -> Result<LogicalPlan>);

impl ExtensionPoint for PrivacyPass {}

pub(crate) fn plan_private_aggregates(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    registry::entries::<PrivacyPass>().iter().try_fold(plan, |plan, pass| (pass.0)(ctx, plan))
}

/// The rows of a table with a privacy policy, under the reader's row policies and masks.
pub struct PrivateRows {
    pub plan: LogicalPlan,
    pub unit: Expr,
    pub privacy: TablePrivacy,
    /// If not, the reader could also select the rows themselves.
    pub is_bound: bool,
    /// The columns that the reader has no privilege on.
    pub refused: Vec<ColumnId>,
}

impl PrivateRows {
    /// Returns none unless `relation` is such a table, at most under an alias.
    ///
    /// # Errors
    /// Those of planning its row policies.
    pub fn open(ctx: &Arc<QueryContext>, relation: &LogicalPlan) -> Result<Option<PrivateRows>> {
        let (node, alias) = match relation {
            LogicalPlan::SubqueryAlias(aliased) => (aliased.input.as_ref(), Some(&aliased.alias)),
            other => (other, None),
        };
        let LogicalPlan::TableScan(scan) = node else { return Ok(None) };
        let protected = find_protected(&scan.source);
        let table = protected.map(|protected| protected.protection.table.id).or_else(|| find_scanned_table(scan));
        let Some(table) = table else { return Ok(None) };
        let first = TablePrivacy::list(&ctx.snapshot.catalog, Some(table)).map_err(to_datafusion)?.into_iter().next();
        let Some(first) = first else { return Ok(None) };
        let refused = protected.map(|protected| protected.protection.refused.clone()).unwrap_or_default();
        if let Some(protected) = protected
            && let Some(privacy) = protected.protection.privacy.clone()
        {
            let rows = protected.protection.expand(ctx, scan.clone(), protected.rows.clone())?;
            let plan = LogicalPlanBuilder::from(rows).alias(alias.unwrap_or(&scan.table_name).clone())?.build()?;
            return Ok(Some(PrivateRows { plan, unit: ident(STORED_UNIT), privacy, is_bound: true, refused }));
        }
        let unit = first.table.column_by_id(ColumnId(first.policy.unit)).map(|column| ident(&column.name));
        Ok(unit.map(|unit| PrivateRows { plan: relation.clone(), unit, privacy: first, is_bound: false, refused }))
    }

    /// Keeps the query's other expressions, and EXPLAIN, away from what is below the noisy result.
    pub fn add_barrier(&self, ctx: &QueryContext, result: LogicalPlan) -> LogicalPlan {
        let TablePrivacy { name, table, .. } = &self.privacy;
        let policies = Vec::from_iter(self.is_bound.then(|| format!("{}.{name}", table.name)));
        Barrier::wrap(result, &table.name, policies, !is_owner(&ctx.identity, table.owner))
    }
}
