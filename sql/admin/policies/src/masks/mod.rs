//! Masking policies, data classes and the other attributes of columns.
//!
//! `sightline_context::masking` has their stored form, and is what the planner and the statements call. This module has the
//! statements, the expressions of the masks, and the views and functions of `sys`.

mod columns;
mod detect;
mod dump;
mod hash;
mod pii;
mod plan;
mod policy;
mod system;

use sightline_context::catalog::dump::DumpStatements;
use sightline_context::masking::MaskPlanner;
use sightline_context::registry::{Exposure, FunctionFamily, Registry};
use sightline_session::answer::Answer;
use sightline_session::hooks::{FeatureStatements, RelationChangeCheck};
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_session::statement::stored_sql::StoredSql;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::mask::MaskStatement;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

/// Plans the masks of a table's columns.
pub const MASK_PLANNER: MaskPlanner = MaskPlanner(plan::plan_masks);

pub(crate) fn register(registry: &mut Registry) {
    registry.add(StoredSql(policy::rewrite_stored_sql));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<MaskStatement>().is_some(),
        run: |session, statement| Box::pin(run_statement(session, statement)),
        columns: |_| None,
    });
    registry.add(RelationChangeCheck(columns::check_masked_columns));
    registry.add(DumpStatements(dump::write_statements));
    registry.add(FunctionFamily {
        in_sys: true,
        argument_type: |name, _| (name == hash::NAME).then_some(SqlType::Text),
        ..FunctionFamily::new([hash::NAME], hash::bind_function)
    });
    sightline_system::functions::declare_sets_in_sys(registry, Exposure::Arguments, detect::FUNCTIONS);
    registry.add(hash::DESCRIPTIONS);
    registry.add(detect::DESCRIPTIONS);
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
}

async fn run_statement(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    session.writable()?;
    match statement.downcast().ok_or_else(|| Error::internal("the statement is not about masks"))? {
        MaskStatement::Create(create) => policy::create_policy(session, create)?,
        MaskStatement::Alter { name, if_exists, change } => policy::alter_policy(session, name, *if_exists, change)?,
        MaskStatement::Drop { names, if_exists, cascade } => {
            names.iter().try_for_each(|name| policy::drop_policy(session, name, *if_exists, *cascade))?;
        }
        MaskStatement::AlterColumns { table, if_exists, changes } => {
            columns::alter_columns(session, table, *if_exists, changes).await?;
        }
    }
    Ok(done(statement.command()))
}
