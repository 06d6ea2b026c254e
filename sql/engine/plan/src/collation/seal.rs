//! Marks a plan whose collations have been applied, and records those of its columns.
//!
//! A view's plan goes through the passes again within each query that reads it, by when its COLLATE clauses are gone. The seal
//! is a filter on `true`: every other step sees through it, and the optimizer removes one that is left.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::{Expr, Filter, LogicalPlan};
use sightline_storage::catalog::TableDef;

use super::{Collations, list_table_collations};

/// The key in the metadata of the literal.
const KEY: &str = "collations";

pub(crate) fn add_seal(plan: LogicalPlan, collations: &[Option<u32>]) -> Result<LogicalPlan> {
    let oids = Vec::from_iter(collations.iter().map(|oid| oid.map(|oid| oid.to_string()).unwrap_or_default()));
    let metadata = BTreeMap::from([(KEY.to_owned(), oids.join(","))]);
    let always = Expr::Literal(ScalarValue::Boolean(Some(true)), Some(metadata.into()));
    Filter::try_new(always, Arc::new(plan)).map(LogicalPlan::Filter)
}

/// Seals a plan that returns columns of a table.
pub(crate) fn seal_table_rows(plan: LogicalPlan, table: &TableDef) -> Result<LogicalPlan> {
    let collations = list_table_collations(table, plan.schema());
    add_seal(plan, &collations)
}

/// The collations of the columns, if the node is a seal.
pub(crate) fn read_seal(plan: &LogicalPlan) -> Option<Collations> {
    let LogicalPlan::Filter(Filter { predicate: Expr::Literal(_, Some(metadata)), .. }) = plan else { return None };
    let mut collations = Vec::from_iter(metadata.inner().get(KEY)?.split(',').map(|oid| oid.parse().ok()));
    // The keys of its order may have been added as columns since.
    collations.resize(plan.schema().fields().len(), None);
    Some(collations)
}

pub(crate) fn remove_seal(plan: LogicalPlan) -> (LogicalPlan, Option<Collations>) {
    match (read_seal(&plan), plan) {
        (Some(collations), LogicalPlan::Filter(seal)) => (Arc::unwrap_or_clone(seal.input), Some(collations)),
        (_, plan) => (plan, None),
    }
}
