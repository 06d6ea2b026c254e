//! Reads the client's own SQL and its parameters from a request.

use sightline_sql::session::Session;
use sightline_storage::error::{Error, SqlState};

use crate::envelope::Failure;
use crate::json::{Fields, Json};
use crate::work::{Step, Values};

pub(crate) const STATEMENTS_MAX: usize = 1000;

/// The statements of a body that has `sql` and `params`, or `statements`.
pub fn parse_request(session: &Session, body: Json) -> Result<Vec<Step>, Failure> {
    let mut fields = Fields::new(body, "", &["sql", "params", "statements"])?;
    let Some(statements) = fields.take_array("statements")? else { return parse_statements(session, &mut fields) };
    if fields.take("sql").or_else(|| fields.take("params")).is_some() {
        return Err(Failure::invalid("statements", "cannot be combined with sql or params"));
    }
    if statements.is_empty() {
        return Err(Failure::invalid("statements", "must not be empty"));
    }
    let mut steps = Vec::new();
    for (n, statement) in statements.into_iter().enumerate() {
        let mut fields = Fields::new(statement, &format!("statements[{n}]"), &["sql", "params"])?;
        steps.extend(parse_statements(session, &mut fields)?);
        check_count(&steps, "statements")?;
    }
    Ok(steps)
}

fn parse_statements(session: &Session, fields: &mut Fields) -> Result<Vec<Step>, Failure> {
    let (sql, field) = (fields.require_text("sql")?, fields.name("sql"));
    let mut params = fields.take_array("params")?.unwrap_or_default();
    let statements = session.parse_for_client(&sql, false).map_err(|e| Failure::from(e).with_field(&field))?;
    if statements.is_empty() {
        return Err(Failure::invalid(field, "has no statement"));
    }
    if statements.len() > 1 && !params.is_empty() {
        let error = Error::new(SqlState::SYNTAX_ERROR, "a text with parameters must be one statement");
        return Err(Failure::from(error.hint("Use the list \"statements\".")).with_field(field));
    }
    let to_step = |statement| Step {
        statement,
        values: Values::Listed { prefix: fields.name(""), params: std::mem::take(&mut params) },
    };
    let steps = statements.into_iter().map(to_step).collect::<Vec<_>>();
    check_count(&steps, &field).map(|()| steps)
}

fn check_count(steps: &[Step], field: &str) -> Result<(), Failure> {
    if steps.len() <= STATEMENTS_MAX {
        return Ok(());
    }
    let message = format!("a request can have at most {STATEMENTS_MAX} statements");
    Err(Failure::from(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)).with_field(field))
}
