//! One run of an expectation: its query, or its CHECK over the stored rows.

use std::sync::Arc;

use arrow::array::AsArray;
use futures::TryStreamExt;
use sightline_context::authorize::{Action, authorize};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::runner::{Progress, Task};
use sightline_syntax::parser;
use sightline_syntax::words::qualified_ident;
use sightline_types::error::{Error, Result, SqlState};

use super::views::{Counts, record_results};
use super::{OnViolation, find_subject};

pub(super) async fn run_expectation(task: &mut Task) -> Result<()> {
    let mut session = task.open_session().await?;
    let ctx = session.context()?;
    let counts = Box::pin(count_violations(&ctx, &task.object)).await?;
    let allowed = authorize(&ctx.identity, Action::UseObject(&task.object.def))?;
    session.apply(allowed, record_results(&ctx, "run", [(&task.object, counts)].into_iter())?)?;
    let (rows, extra) = (task.progress.rows + counts.checked, counts.violations.into());
    let progress = Progress { rows, extra, ..task.progress.clone() };
    if counts.violations == 0 || OnViolation::of(&task.object) != OnViolation::Fail {
        return task.finish(&mut session, progress).await;
    }
    task.commit(&mut session, progress).await?;
    let (name, Counts { checked, violations }) = (&task.object.def.name, counts);
    let message = format!("expectation \"{name}\" is violated by {violations} of {checked} rows");
    Err(Error::new(SqlState::CHECK_VIOLATION, message))
}

/// The violations that the last run found, if there has been one.
pub(super) fn read_last_violations(progress: &Progress) -> Option<i64> {
    progress.extra.as_i64()
}

/// Returns a query with one boolean column, which is true for each good row.
fn write_query(ctx: &QueryContext, object: &Object) -> Result<String> {
    let catalog = &ctx.snapshot.catalog;
    let Some(condition) = &object.clauses.data.check else { return Ok(object.query(catalog)?.unwrap_or_default()) };
    let table = find_subject(catalog, object)?;
    let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
    Ok(format!("SELECT ({condition}\n) IS NOT FALSE FROM {}", qualified_ident(schema, &table.name)))
}

async fn count_violations(ctx: &Arc<QueryContext>, object: &Object) -> Result<Counts> {
    let query = write_query(ctx, object)?;
    object.check_reads(ctx, &query)?;
    let planned = sightline_plan::plan_query(ctx, &parser::query(&query)?, &[])?;
    let (mut rows, mut counts) = (sightline_plan::run(ctx, planned, Vec::new()).await?, Counts::default());
    while let Some(batch) = rows.try_next().await? {
        let holds = batch.columns().first().and_then(|column| column.as_boolean_opt());
        counts.add(batch.num_rows(), batch.num_rows() - holds.map_or(0, |holds| holds.true_count()));
    }
    Ok(counts)
}
