//! Runs a query from inside a function, with the caller's role, snapshot, limits and cancellation.

use std::sync::Arc;

use futures::TryStreamExt;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::settings::{Settings, at_startup};
use sightline_plan::{plan_query, run};
use sightline_syntax::parser;
use sightline_types::error::{Error, Result, SqlState};

/// Set in the nested query. A row policy that called the function again would recurse without end.
const MARKER: &str = "sightline.in_segment_preview";

/// Returns all rows. The query must limit their number.
pub(crate) fn fetch_rows(ctx: &QueryContext, sql: &str) -> Result<Vec<Vec<Value>>> {
    if ctx.settings.get(MARKER).is_some() {
        let message = "segment_preview and segment_values cannot be called while one of them runs";
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message));
    }
    let mut settings = Settings::clone(&ctx.settings);
    at_startup(&mut settings, MARKER, "on")?;
    let nested =
        Arc::new(QueryContext { settings: Arc::new(settings), ..ctx.with_snapshot(ctx.snapshot.clone(), None) });
    let work = Box::pin(async {
        let mut batches = run(&nested, plan_query(&nested, &parser::query(sql)?, &[])?, Vec::new()).await?;
        let mut rows: Vec<Vec<Value>> = Vec::new();
        while let Some(batch) = batches.try_next().await? {
            let read_row = |row| batch.columns().iter().map(|column| Value::of(column, row)).collect();
            rows.extend((0..batch.num_rows()).map(read_row));
        }
        Ok::<_, Error>(rows)
    });
    ctx.wait_for(work)
}
