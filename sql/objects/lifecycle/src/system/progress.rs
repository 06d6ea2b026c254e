//! `sys.progress`: the refreshes and the long statements that are running.

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::progress::ProgressSource;
use sightline_context::query::QueryContext;
use sightline_context::registry;
use sightline_types::error::Result;

use super::number;
use crate::refresh::progress::Refreshes;

pub(super) const PROGRESS: &str = "15121\tsys\tprogress\tv
    run_id:int8             The run of a refresh in `sys.job_runs`; otherwise NULL.
    pid:int4                The session's process ID.
    object:name             What is being refreshed, backed up or restored.
    phase:text              For a refresh `finding changes`, `computing`, `comparing` or `writing`; otherwise the \
                            command and its step.
    done:int8               The units done in this phase.
    total:int8              The units expected; NULL if unknown.
    unit:text               `rows` for a refresh, `bytes` for a backup or restore.
    started_at:timestamptz  When the operation began.";

pub(super) fn progress(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let refreshes = ctx.database.extension::<Refreshes>().of(ctx.identity.tenant).into_iter().filter_map(|p| {
        authorize(&ctx.identity, Action::SeeObject(&p.object)).ok()?;
        Some(Ok(vec![
            p.run_id.into(),
            p.pid.into(),
            (&p.object.name).into(),
            p.phase.into(),
            number(p.done),
            p.total.map(number).into(),
            "rows".into(),
            p.started_at.into(),
        ]))
    });
    let statements = registry::entries::<ProgressSource>().iter().flat_map(|source| (source.0)(ctx)).map(|p| {
        Ok(vec![
            Value::Null,
            p.pid.into(),
            p.object.into(),
            p.phase.into(),
            number(p.done),
            p.total.map(number).into(),
            p.unit.into(),
            p.started_at.into(),
        ])
    });
    relation.of(refreshes.chain(statements))
}
