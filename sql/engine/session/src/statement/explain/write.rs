//! Runs the statement of an EXPLAIN ANALYZE that writes, with all of its usual checks.

use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::physical_plan::ExecutionPlan;
use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_context::database::Registered;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::Statement;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::answer::Answer;
use crate::session::{Prepared, Session};

pub(super) struct Outcome {
    pub(super) rows: usize,
    /// Without the commit.
    pub(super) elapsed: Duration,
    /// The plan that ran, if several nodes wrote the rows.
    pub(super) load: Option<Arc<dyn ExecutionPlan>>,
}

/// Ends the session's recording of plans however the statement ends, since a plan holds its session.
struct Recording<'a>(&'a Registered);

impl Drop for Recording<'_> {
    fn drop(&mut self) {
        drop(self.0.load_plans.lock().take());
    }
}

pub(super) async fn run(
    session: &mut Session,
    ctx: &QueryContext,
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
    let (started, recording) = (Instant::now(), Recording(&ctx.limits.0));
    *recording.0.load_plans.lock() = Some(Vec::new());
    let rows = match Box::pin(crate::statement::run(session, &prepared, parameters)).await? {
        Answer::Rows { rows, .. } => {
            rows.try_fold(0, |count, batch| async move { Ok(count + batch.num_rows()) }).await?
        }
        Answer::Done { tag } => tag.rsplit(' ').next().and_then(|count| count.parse().ok()).unwrap_or_default(),
        _ => 0,
    };
    let load = recording.0.load_plans.lock().as_mut().and_then(Vec::pop);
    Ok(Outcome { rows, elapsed: started.elapsed(), load })
}
