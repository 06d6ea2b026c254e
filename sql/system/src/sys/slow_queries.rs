//! `sys.slow_queries`. Visibility follows `pg_stat_statements`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::statements::HIDDEN;

pub(super) const SHAPE: &str = "15340\tsys\tslow_queries\tv
    ended_at:timestamptz  When the statement ended.
    tenant:name           The tenant in which it ran.
    role_name:name        The role that ran it.
    pid:int4              The session's process ID.
    duration_ms:float8    The elapsed time in milliseconds.
    rows:int8             Rows returned or affected; NULL if it failed or `query` is hidden.
    sqlstate:text         The error code; NULL if it succeeded or `query` is hidden.
    queryid:int8          As in `pg_stat_statements`; NULL if `query` is hidden.
    query:text            The text without its constants, or `<insufficient privilege>`.
    request_id:text       The ID of its HTTP request; NULL without one, or if `query` is hidden.
    trace_id:text         The ID of its trace; NULL without one, or if `query` is hidden.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "ended_at",
            "tenant",
            "role_name",
            "pid",
            "duration_ms",
            "rows",
            "sqlstate",
            "queryid",
            "query",
            "request_id",
            "trace_id",
        ],
    );
    for tenant in objects::tenants(ctx) {
        for query in ctx.database.slow_queries.list(tenant.id) {
            let visible =
                Some(&query).filter(|query| objects::may_watch_user(ctx, tenant.id, query.role, query.user.as_deref()));
            rows.push([
                query.ended_us.into(),
                (&tenant.name).into(),
                (&query.role_name).into(),
                query.pid.into(),
                Value::Float(query.duration.as_secs_f64() * 1e3),
                visible.and_then(|query| query.outcome.ok()).into(),
                visible.and_then(|query| Some(query.outcome.err()?.to_string())).into(),
                visible.map(|query| query.query_id).into(),
                visible.map_or_else(|| HIDDEN.into(), |query| (&query.text).into()),
                visible.and_then(|query| query.origin.request_id.as_deref().map(str::to_owned)).into(),
                visible.and_then(|query| Some(query.origin.trace?.trace_id.to_string())).into(),
            ]);
        }
    }
    rows.finish()
}
