//! Runs the statement of an EXPLAIN ANALYZE that writes, with all of its usual checks.

use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_syntax::parser::Statement;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::answer::Answer;
use crate::session::{Prepared, Session};

pub(super) struct Outcome {
    pub(super) rows: usize,
    /// Without the commit.
    pub(super) elapsed: Duration,
}

pub(super) async fn run(
    session: &mut Session,
    statement: &Arc<Statement>,
    types: &[SqlType],
    parameters: Vec<ScalarValue>,
) -> Result<Outcome> {
    let prepared = Prepared {
        statement: statement.clone(),
        parameters: types.to_vec(),
        columns: None,
        point: Default::default(),
        lookup: None,
        shared: None,
    };
    let started = Instant::now();
    let rows = match Box::pin(crate::statement::run(session, &prepared, parameters)).await? {
        Answer::Rows { rows, .. } => {
            rows.try_fold(0, |count, batch| async move { Ok(count + batch.num_rows()) }).await?
        }
        Answer::Done { tag } => tag.rsplit(' ').next().and_then(|count| count.parse().ok()).unwrap_or_default(),
        _ => 0,
    };
    Ok(Outcome { rows, elapsed: started.elapsed() })
}
