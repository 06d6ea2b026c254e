//! `pg_stat_statements` and `pg_stat_statements_info`, as version 1.10 of PostgreSQL's extension has them
//! (<https://www.postgresql.org/docs/15/pgstatstatements.html>). What is not measured is 0, as there without `track_io_timing`.
//!
//! Names find them where the extension would put them, in `public` (see `context/src/resolve.rs`).

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::protect::privacy::is_bound_anywhere;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15020\tsys\tpg_stat_statements\tv
    userid:oid                     The OID of the role that ran the statement.
    dbid:oid                       The OID of the tenant.
    toplevel:bool                  Always true.
    queryid:int8                   Identifies the normalized statement; NULL if `query` is hidden.
    query:text                     The text without its constants, or `<insufficient privilege>`.
    plans:int8!                    Not measured; always 0.
    total_plan_time:float8!        Not measured; always 0.
    min_plan_time:float8!          Not measured; always 0.
    max_plan_time:float8!          Not measured; always 0.
    mean_plan_time:float8!         Not measured; always 0.
    stddev_plan_time:float8!       Not measured; always 0.
    calls:int8                     The number of executions.
    total_exec_time:float8         The time of all executions, in milliseconds.
    min_exec_time:float8           The shortest execution, in milliseconds.
    max_exec_time:float8           The longest execution, in milliseconds.
    mean_exec_time:float8          The mean time, in milliseconds.
    stddev_exec_time:float8        The standard deviation of the time, in milliseconds.
    rows:int8                      The total of rows returned or affected.
    shared_blks_hit:int8!          Not measured; always 0.
    shared_blks_read:int8!         Not measured; always 0.
    shared_blks_dirtied:int8!      Not measured; always 0.
    shared_blks_written:int8!      Not measured; always 0.
    local_blks_hit:int8!           Not measured; always 0.
    local_blks_read:int8!          Not measured; always 0.
    local_blks_dirtied:int8!       Not measured; always 0.
    local_blks_written:int8!       Not measured; always 0.
    temp_blks_read:int8!           Not measured; always 0.
    temp_blks_written:int8!        Not measured; always 0.
    blk_read_time:float8!          Not measured; always 0.
    blk_write_time:float8!         Not measured; always 0.
    temp_blk_read_time:float8!     Not measured; always 0.
    temp_blk_write_time:float8!    Not measured; always 0.
    wal_records:int8!              Not measured; always 0.
    wal_fpi:int8!                  Not measured; always 0.
    wal_bytes:numeric              Not measured; always NULL.
    jit_functions:int8!            Not measured; always 0.
    jit_generation_time:float8!    Not measured; always 0.
    jit_inlining_count:int8!       Not measured; always 0.
    jit_inlining_time:float8!      Not measured; always 0.
    jit_optimization_count:int8!   Not measured; always 0.
    jit_optimization_time:float8!  Not measured; always 0.
    jit_emission_count:int8!       Not measured; always 0.
    jit_emission_time:float8!      Not measured; always 0.";

pub(super) const INFO_SHAPE: &str = "15021\tsys\tpg_stat_statements_info\tv
    dealloc:int8             How often entries were evicted to make room.
    stats_reset:timestamptz  The last reset of all statistics, or else the node's start.";

/// What PostgreSQL shows instead of a statement that is nobody else's business.
pub(super) const HIDDEN: &str = "<insufficient privilege>";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "userid",
            "dbid",
            "toplevel",
            "queryid",
            "query",
            "calls",
            "total_exec_time",
            "min_exec_time",
            "max_exec_time",
            "mean_exec_time",
            "stddev_exec_time",
            "rows",
        ],
    );
    let visible = objects::tenants(ctx).map(|t| t.id).collect::<Vec<_>>();
    let is_bound = is_bound_anywhere(ctx);
    for (key, cost) in ctx.database.tally.costs(|tenant| visible.contains(&tenant)) {
        let shown = objects::may_watch(ctx, key.tenant, key.role);
        // Another role's number of rows may be an exact count of private ones.
        if is_bound && !shown {
            continue;
        }
        rows.push([
            key.role.0.into(),
            key.tenant.0.into(),
            true.into(),
            if shown { key.id.into() } else { Value::Null },
            if shown { cost.text.to_string().into() } else { HIDDEN.into() },
            cost.calls.into(),
            Value::Float(cost.total),
            Value::Float(cost.min),
            Value::Float(cost.max),
            Value::Float(cost.mean),
            Value::Float(cost.deviation()),
            cost.rows.into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_info(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["dealloc", "stats_reset"]);
    let (full, reset_us) = ctx.database.tally.since();
    rows.push([full.into(), reset_us.unwrap_or(ctx.database.started_us).into()]);
    rows.finish()
}
