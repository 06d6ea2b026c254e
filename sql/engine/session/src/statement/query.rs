//! SELECT, VALUES, TABLE and WITH.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use sightline_context::query::QueryContext;
use sightline_plan::cache::small::SmallRun;
use sightline_plan::distribute::Source;
use sightline_plan::{PlanCache, Planned, plan_query, run as run_plan};
use sightline_system::reads_only_catalog;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::answer::{Answer, RowsTag};
use crate::exec::point;
use crate::session::{Prepared, Session};

/// Runs a query: the answer streams.
pub(crate) async fn run(
    session: &mut Session,
    prepared: &Prepared,
    query: &ast::Query,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    if !query.locks.is_empty() {
        return Box::pin(super::lock::select(session, prepared, query, parameters)).await;
    }
    if let Some(answer) = point::answer(session, prepared, &parameters).await? {
        return Ok(answer);
    }
    let ctx = session.context()?;
    if let Some(lookup) = prepared.lookup.as_ref().filter(|_| reads_only_catalog(&ctx, query)) {
        session.inputs().mark_unstable();
        let columns = lookup.columns.clone();
        return match lookup.rows(&ctx)? {
            Some(found) => Ok(Answer::Rows {
                columns,
                rows: Box::pin(futures::stream::iter([Ok(found)])),
                tag: RowsTag::Counted("SELECT"),
            }),
            None => Box::pin(rows(&ctx, Planned { columns, ..plan_query(&ctx, query, &[])? }, parameters)).await,
        };
    }
    prepared.point.renew(session, &ctx, query, &prepared.parameters);
    let source = Source::new(&ctx, &prepared.statement, &prepared.parameters, &parameters);
    if let Some(planned) = session.first_plan(prepared, &ctx) {
        return Box::pin(rows(&ctx, Planned { source, ..planned }, parameters)).await;
    }
    let plans = PlanCache::of(&prepared.statement);
    let declared = prepared.parameters.iter().cloned().map(Some).collect::<Vec<_>>();
    let small = match source.as_ref().is_some_and(|source| source.is_forced) {
        true => SmallRun::NotTried,
        false => plans.run_small(&ctx, &declared, &parameters).await?,
    };
    let bind_plan = || plans.planned(&ctx, query, &declared, || plan_query(&ctx, query, &declared));
    let planned = match small {
        SmallRun::Rows(columns, rows) => return Ok(Answer::Rows { columns, rows, tag: RowsTag::Counted("SELECT") }),
        SmallRun::GaveUp => bind_plan()?.without_pipeline(),
        SmallRun::NotTried => bind_plan()?,
    };
    Box::pin(rows(&ctx, Planned { source, ..planned }, parameters)).await
}

/// Plans with the parameter types found before.
pub(crate) fn plan(ctx: &Arc<QueryContext>, query: &ast::Query, parameters: &[SqlType]) -> Result<Planned> {
    let declared = parameters.iter().cloned().map(Some).collect::<Vec<_>>();
    plan_query(ctx, query, &declared)
}

/// Starts a plan.
async fn rows(ctx: &Arc<QueryContext>, planned: Planned, parameters: Vec<ScalarValue>) -> Result<Answer> {
    let columns = planned.columns.clone();
    let rows = run_plan(ctx, planned, parameters).await?;
    Ok(Answer::Rows { columns, rows, tag: RowsTag::Counted("SELECT") })
}
