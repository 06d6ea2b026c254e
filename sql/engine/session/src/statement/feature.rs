//! Hands a statement to the feature that runs it.

use datafusion::scalar::ScalarValue;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_types::codec::Cells;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::no_block;
use crate::answer::Answer;
use crate::hooks::FeatureStatements;
use crate::session::Session;

pub(super) async fn run(
    session: &mut Session,
    statement: &dyn FeatureStatement,
    types: &[SqlType],
    parameters: &[ScalarValue],
) -> Result<Answer> {
    if statement.runs_alone() {
        no_block(session, statement.command())?;
    }
    let format = |(value, ty): (&ScalarValue, &SqlType)| {
        let (array, mut text) = (value.to_array().map_err(from_datafusion)?, Vec::new());
        if value.is_null() {
            return Ok(None);
        }
        Cells::new(&array, ty)?.write_text(0, session.settings().style(), &mut text);
        Ok(Some(String::from_utf8_lossy(&text).into_owned()))
    };
    let values = parameters.iter().zip(types).take(statement.count_parameters()).map(format);
    let bound = statement.bind_parameters(&values.collect::<Result<Vec<_>>>()?)?;
    let statement = bound.as_deref().unwrap_or(statement);
    (FeatureStatements::find(statement)?.run)(session, statement).await
}

/// # Errors
/// 55000 until every node of the cluster has this feature level.
pub fn require_level(ctx: &QueryContext, level: u32, action: &str) -> Result<()> {
    if ctx.meta.supports(level) {
        return Ok(());
    }
    let message = format!("{action} needs every node of the cluster to be upgraded");
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
}
