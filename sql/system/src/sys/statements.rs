//! `pg_stat_statements` and `pg_stat_statements_info`, as version 1.10 of PostgreSQL's extension has them
//! (<https://www.postgresql.org/docs/15/pgstatstatements.html>). What is not measured is 0, as there without `track_io_timing`.
//!
//! Names find them where the extension would put them, in `public` (see `plan/names.rs`).

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15020\tsys\tpg_stat_statements\tv\tuserid:oid dbid:oid toplevel:bool queryid:int8 \
    query:text plans:int8! total_plan_time:float8! min_plan_time:float8! max_plan_time:float8! mean_plan_time:float8! \
    stddev_plan_time:float8! calls:int8 total_exec_time:float8 min_exec_time:float8 max_exec_time:float8 \
    mean_exec_time:float8 stddev_exec_time:float8 rows:int8 shared_blks_hit:int8! shared_blks_read:int8! \
    shared_blks_dirtied:int8! shared_blks_written:int8! local_blks_hit:int8! local_blks_read:int8! \
    local_blks_dirtied:int8! local_blks_written:int8! temp_blks_read:int8! temp_blks_written:int8! \
    blk_read_time:float8! blk_write_time:float8! temp_blk_read_time:float8! temp_blk_write_time:float8! \
    wal_records:int8! wal_fpi:int8! wal_bytes:numeric jit_functions:int8! jit_generation_time:float8! \
    jit_inlining_count:int8! jit_inlining_time:float8! jit_optimization_count:int8! jit_optimization_time:float8! \
    jit_emission_count:int8! jit_emission_time:float8!";

pub(super) const INFO_SHAPE: &str = "15021\tsys\tpg_stat_statements_info\tv\tdealloc:int8 stats_reset:timestamptz";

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
    for (key, cost) in ctx.database.tally.costs(|tenant| visible.contains(&tenant)) {
        let shown = objects::may_watch(ctx, key.tenant, key.role);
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
