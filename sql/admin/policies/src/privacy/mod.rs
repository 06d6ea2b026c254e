//! Differential privacy: the policies, their budgets, and the aggregates `dp_count`, `dp_sum` and `dp_avg`.
//!
//! `sightline_context::protect::privacy` decides whom a policy binds. `docs/internals/policies.md` describes the mechanism.

mod allowed;
mod budget;
mod catalog;
mod functions;
mod mechanism;
mod noise;
mod plan;
mod statement;

use sightline_context::catalog::dump::DumpStatements;
use sightline_context::registry::Registry;
use sightline_plan::protect::privacy::PrivacyPass;
use sightline_session::hooks::{FeatureStatements, RelationChangeCheck};
use sightline_syntax::parser::feature::privacy::PrivacyStatement;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<PrivacyStatement>().is_some(),
        run: |session, statement| Box::pin(std::future::ready(statement::run_statement(session, statement))),
        columns: |_| None,
    });
    registry.add(RelationChangeCheck(statement::check_units));
    registry.add(PrivacyPass(plan::replace_aggregates));
    registry.add(DumpStatements(catalog::write_statements));
    registry.add(catalog::RELATION);
    functions::register(registry);
}
