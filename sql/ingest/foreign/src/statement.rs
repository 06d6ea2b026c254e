//! Dispatches the statements about foreign servers and foreign tables.

mod import;
mod server;
mod table;

use sightline_context::answer::Notice;
use sightline_context::registry::Registry;
use sightline_session::answer::Answer;
use sightline_session::hooks::{BeforeDrop, FeatureStatements};
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::foreign::{ForeignStatement, OptionChange};
use sightline_types::error::{Error, Result, SqlState};

use crate::server::find_wrapper;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<ForeignStatement>().is_some(),
        run: |session, statement| Box::pin(run(session, statement)),
        columns: |statement| {
            matches!(statement.downcast::<ForeignStatement>(), Some(ForeignStatement::ExecuteServer(_)))
                .then(server::list_probe_columns)
        },
    });
    registry.add(BeforeDrop(server::refuse_used_secrets));
}

async fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let parsed = statement.downcast::<ForeignStatement>().ok_or_else(|| Error::internal("not about foreign data"))?;
    if !matches!(parsed, ForeignStatement::ExecuteServer(_)) {
        session.writable()?;
        session.transaction().keep_catalog();
    }
    match parsed {
        ForeignStatement::ExecuteServer(name) => return Box::pin(server::probe_server(session, name)).await,
        ForeignStatement::CreateServer(create) => server::create_server(session, create)?,
        ForeignStatement::AlterServer { name, change } => server::alter_server(session, name, change)?,
        ForeignStatement::DropServers { names, if_exists, cascade } => {
            server::drop_servers(session, names, *if_exists, *cascade)?;
        }
        ForeignStatement::CreateTable(create) => Box::pin(table::create_table(session, create)).await?,
        ForeignStatement::AlterTable { name, if_exists, change } => {
            Box::pin(table::alter_table(session, name, *if_exists, change)).await?;
        }
        ForeignStatement::DropTables { names, if_exists, cascade } => {
            table::drop_tables(session, names, *if_exists, *cascade)?;
        }
        ForeignStatement::CommentOnTable { name, text } => table::set_comment(session, name, text.clone())?,
        ForeignStatement::Import(import) => Box::pin(import::import_schema(session, import)).await?,
        ForeignStatement::Wrapper { name, command: _ } => {
            find_wrapper(name)?;
            report_skipped(session, format!("foreign-data wrapper \"{name}\" is built in"));
        }
    }
    Ok(done(statement.command()))
}

fn report_skipped(session: &mut Session, reason: String) {
    session.notice(Notice::new(SqlState::new("00000"), format!("{reason}, skipping")));
}

/// Refuses SET and DROP of an option that is not set.
fn check_present(changes: &[OptionChange], is_set: impl Fn(&str) -> bool) -> Result<()> {
    match changes.iter().find(|change| change.must_exist && !is_set(&change.name)) {
        Some(change) => Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("option \"{}\" not found", change.name))),
        None => Ok(()),
    }
}
