//! Runs the pipeline of a cached plan without binding the plan itself, which would copy all its nodes.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_context::answer::RowStream;
use sightline_context::audit::reads::may_need_event;
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::plans::PlanCache;
use crate::{Planned, PlannerRuntime};

/// The outcome of [`PlanCache::run_small`].
pub enum SmallRun {
    Rows(Arc<[Column]>, RowStream),
    /// The query is not small this time: see [`Planned::without_pipeline`].
    GaveUp,
    NotTried,
}

impl PlanCache {
    /// Answers the query from the result cache or by its pipeline, if its plan is cached and has one.
    ///
    /// # Errors
    /// 57014.
    #[boxed]
    pub async fn run_small(
        &self,
        ctx: &QueryContext,
        declared: &[Option<SqlType>],
        parameters: &[ScalarValue],
    ) -> Result<SmallRun> {
        // The audit log takes its columns from the bound plan.
        let cached = self.find(ctx, declared).filter(|_| PlanCache::may_share(ctx) && !may_need_event(ctx));
        let Some(made) = cached.as_ref().and_then(|cached| cached.made.as_ref()) else { return Ok(SmallRun::NotTried) };
        let Some(pipeline) = &made.pipeline else { return Ok(SmallRun::NotTried) };
        let Some(mut values) = made.evaluate_hidden(ctx) else { return Ok(SmallRun::NotTried) };
        let parameters = match values.is_empty() {
            true => parameters,
            false => {
                values.splice(..0, parameters.iter().take(made.parameters.len()).cloned());
                &values
            }
        };
        pipeline.tables.iter().flatten().for_each(|table| ctx.limits.0.inputs.add_table(*table));
        let results = &PlannerRuntime::of(&ctx.database).results;
        let list_tables = || {
            pipeline.tables.iter().map(|table| ctx.snapshot.tables.get(table.as_ref()?).map(Arc::downgrade)).collect()
        };
        let gathering = match results.find(made.find_result_key(), list_tables, parameters) {
            Ok(rows) => return Ok(SmallRun::Rows(made.columns.clone(), rows)),
            Err(gathering) => gathering,
        };
        Ok(match ctx.limits.race(pipeline.run(ctx, parameters)).await? {
            Some(rows) => SmallRun::Rows(made.columns.clone(), results.gathered(gathering, rows)),
            None => SmallRun::GaveUp,
        })
    }
}

impl Planned {
    /// The plan for a statement whose pipeline has given up already.
    #[must_use]
    pub fn without_pipeline(mut self) -> Planned {
        if let Some(generic) = &mut self.generic {
            generic.pipeline = None;
        }
        self
    }
}
