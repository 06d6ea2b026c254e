//! Functions of one session. One runs before the query that calls it, as a DO does; the query then reads the row that it has left.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_plan::{plan_query, run as run_plan, table_alias};
use sightline_syntax::parser::function::{Function, FunctionStatement, first_relation};
use sightline_syntax::parser::{self, Statement};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Query, TableFactor};

use super::returning::Returned;
use super::{done, plpgsql, query};
use crate::answer::Answer;
use crate::session::{Described, Prepared, Session};

/// They lie in the session's memory, which no pool counts.
const FUNCTIONS_MAX: usize = 100;

pub(super) async fn run(
    session: &mut Session,
    prepared: &Prepared,
    statement: &FunctionStatement,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    match statement {
        FunctionStatement::Create { function, or_replace } => create(session, function, *or_replace)?,
        FunctionStatement::Drop { name, if_exists } => match session.functions().remove(name) {
            Some(_) => {}
            None if *if_exists => {
                session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", missing(name).message())));
            }
            None => return Err(missing(name)),
        },
        FunctionStatement::Call { name, query } => {
            // The query does not see what the function writes.
            let (function, ctx) = (find(session, name)?, session.context()?);
            let row = plpgsql::call(session, &function).await?;
            let planned = query::plan(&ctx, &over_row(query, &function, &row)?, &prepared.parameters)?;
            // Read to the end before anything is committed: an error in it undoes what the function has done.
            let mut returned = Returned::new(&ctx, planned.columns.clone());
            let mut rows = run_plan(&ctx, planned, parameters).await?;
            while let Some(batch) = rows.try_next().await? {
                returned.push(batch)?;
            }
            return Ok(returned.answer("SELECT"));
        }
    }
    Ok(done(statement.command()))
}

fn create(session: &mut Session, function: &Function, or_replace: bool) -> Result<()> {
    let (ctx, name) = (session.context()?, &function.name);
    session.writable()?;
    authorize(&ctx.identity, Action::CreateTemporary)?;
    for (n, (column, _)) in function.columns.iter().enumerate() {
        if function.columns[..n].iter().any(|(other, _)| other == column) {
            return Err(Error::new(SqlState::new("42P13"), format!("parameter name \"{column}\" used more than once")));
        }
    }
    plan_query(&ctx, &row_of(function, &[])?, &[])?;
    parser::plpgsql::parse(&function.code)?;
    let all = session.functions();
    if all.contains_key(name) && !or_replace {
        let text = format!("function \"{name}\" already exists with same argument types");
        return Err(Error::new(SqlState::new("42723"), text));
    }
    if !all.contains_key(name) && all.len() == FUNCTIONS_MAX {
        let text = format!("a session can have at most {FUNCTIONS_MAX} functions");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text));
    }
    all.insert(name.clone(), Arc::new(function.clone()));
    Ok(())
}

/// The types of the parameters and columns of a query that calls the function of this name.
///
/// # Errors
/// 42883; whatever analysis finds wrong.
pub(crate) fn describe(
    session: &mut Session,
    statement: &Statement,
    (name, query): (&str, &Query),
    declared: &[Option<SqlType>],
) -> Result<Described> {
    let (function, ctx) = (find(session, name)?, session.context()?);
    let query = over_row(query, &function, &[])?;
    let planned = plan_query(&ctx, &query, &sightline_analysis::check_query(&ctx, statement, &query, declared)?)?;
    Ok((planned.parameters, Some(planned.columns)))
}

fn find(session: &mut Session, name: &str) -> Result<Arc<Function>> {
    session.functions().get(name).cloned().ok_or_else(|| missing(name))
}

fn missing(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function pg_temp.{name}() does not exist"))
}

/// A query of one row with these texts, and NULL where there are no more.
fn row_of(function: &Function, row: &[Option<String>]) -> Result<Query> {
    let items = function.columns.iter().zip(row.iter().chain(std::iter::repeat(&None))).map(|((name, ty), text)| {
        let value = text.as_ref().map_or_else(|| "NULL".to_string(), |text| format!("'{}'", text.replace('\'', "''")));
        format!("CAST({value} AS {ty}) AS {}", ident(name))
    });
    parser::query(&format!("SELECT {}", items.collect::<Vec<_>>().join(", ")))
}

/// The query with that row in the place of the call.
fn over_row(query: &Query, function: &Function, row: &[Option<String>]) -> Result<Query> {
    let subquery = Box::new(row_of(function, row)?);
    let mut query = query.clone();
    if let Some(call) = first_relation(&mut query)
        && let TableFactor::Table { alias, .. } = call
    {
        let alias = alias.take().or_else(|| Some(table_alias(&function.name)));
        *call = TableFactor::Derived { lateral: false, subquery, alias, sample: None };
    }
    Ok(query)
}
