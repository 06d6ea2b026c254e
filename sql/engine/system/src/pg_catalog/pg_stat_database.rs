//! `pg_stat_database` and what else there is one row of for each tenant or session: how many sessions a tenant has. Nothing
//! ever waits for a recovery, and nobody logs in by GSSAPI.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["datid", "datname", "numbackends"]);
    let sessions = ctx.database.activity();
    for tenant in objects::tenants(ctx) {
        let count = sessions.iter().filter(|a| a.info.tenant == tenant.id).count();
        let count = i64::try_from(count).unwrap_or(i64::MAX);
        rows.push([tenant.id.0.into(), (&tenant.name).into(), count.into()]);
    }
    // For what all databases share.
    rows.push([0.into(), None::<String>.into(), 0.into()]);
    rows.finish_counters()
}

pub(super) fn build_conflicts(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names =
        ["datid", "datname", "confl_tablespace", "confl_lock", "confl_snapshot", "confl_bufferpin", "confl_deadlock"];
    let mut rows = Rows::new(relation, names);
    for tenant in objects::tenants(ctx) {
        let none = || 0.into();
        rows.push([tenant.id.0.into(), (&tenant.name).into(), none(), none(), none(), none(), none()]);
    }
    rows.finish()
}

pub(super) fn build_gssapi(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["pid", "gss_authenticated", "encrypted"]);
    let visible = objects::tenants(ctx).map(|t| t.id).collect::<Vec<_>>();
    for session in ctx.database.activity().into_iter().filter(|a| visible.contains(&a.info.tenant)) {
        rows.push([session.pid.into(), false.into(), false.into()]);
    }
    rows.finish()
}
