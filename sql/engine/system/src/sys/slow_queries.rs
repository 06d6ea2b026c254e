//! `sys.slow_queries`. Visibility follows `pg_stat_statements`.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::statements::HIDDEN;
use crate::activity::gather_slow_queries;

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
    for query in gather_slow_queries(ctx)? {
        let is_shown = query.owner.is_watchable(ctx);
        let show = |value: Value| if is_shown { value } else { Value::Null };
        rows.push([
            query.ended_us.into(),
            query.owner.tenant_name.into(),
            query.owner.role_name.into(),
            query.owner.pid.into(),
            Value::Float(query.duration.as_secs_f64() * 1e3),
            show(query.rows.into()),
            show(query.sqlstate.into()),
            show(query.query_id.into()),
            if is_shown { query.query.into() } else { HIDDEN.into() },
            show(query.request_id.into()),
            show(query.trace_id.into()),
        ]);
    }
    rows.finish()
}
