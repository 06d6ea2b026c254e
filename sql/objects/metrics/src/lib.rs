//! Metrics: measures that are declared once, and recomputed for each grouping.
//!
//! CREATE METRICS makes a view whose query groups by all dimensions and selects all measures (`statement`). So privileges,
//! dependencies, renames, lineage and the system catalog need no special case. A stored `definition` says which columns are
//! measures. That query never runs: `expand` takes its plan apart, and moves the aggregates into the query that reads it.

mod definition;
mod expand;
mod explain;
mod formula;
mod function;
mod statement;
mod system;
mod written;

use sightline_context::catalog::dump::DumpViewStatements;
use sightline_context::registry::Registry;
use sightline_plan::metrics::MetricsPass;
use sightline_session::hooks::{FeatureStatements, RelationChangeCheck};
use sightline_syntax::parser::feature::metrics::{ChangeMetrics, CreateMetrics};

/// Registers the statements, `measure`, `explain_change` and the views of `sys`.
pub fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |given| given.downcast::<CreateMetrics>().is_some() || given.downcast::<ChangeMetrics>().is_some(),
        run: |session, given| Box::pin(statement::run_statement(session, given)),
        columns: |_| None,
    });
    registry.add(MetricsPass(expand::expand_metrics));
    registry.add(RelationChangeCheck(statement::check_keys));
    registry.add(DumpViewStatements(written::list_dumped_statements));
    registry.add(function::declare_measure());
    explain::register(registry);
    system::register(registry);
}
