//! `pg_stat_activity`: the sessions of the tenant; operators see all. What others do is shown to superusers, to the tenant's
//! owner and to members of `pg_read_all_stats` only.

use std::collections::HashMap;

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::database::Activity;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

/// What PostgreSQL shows instead of a statement that is nobody else's business.
const HIDDEN: &str = "<insufficient privilege>";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "datid",
            "datname",
            "pid",
            "usesysid",
            "usename",
            "application_name",
            "client_addr",
            "client_port",
            "backend_start",
            "xact_start",
            "query_start",
            "state_change",
            "wait_event_type",
            "wait_event",
            "state",
            "query_id",
            "query",
            "backend_type",
        ],
    );
    let visible = objects::tenants(ctx).map(|t| t.id).collect::<Vec<_>>();
    let locks = ctx.database.advisory.all();
    let waiting = locks.iter().filter(|l| l.waits_since_us.is_some()).map(|l| (l.request.pid, l.request.key.kind()));
    let waiting = waiting.collect::<HashMap<_, _>>();
    for a in ctx.database.activity().into_iter().filter(|a| visible.contains(&a.info.tenant)) {
        let shown = objects::may_watch_user(ctx, a.info.tenant, a.info.role, a.info.user.as_deref());
        let waits = waits_for(&a, &waiting);
        let time = |us: i64| (us != 0).then_some(us).into();
        let own = |v: Value| if shown { v } else { Value::Null };
        rows.push([
            a.info.tenant.0.into(),
            a.info.tenant_name.into(),
            a.pid.into(),
            a.info.role.0.into(),
            a.info.role_name.into(),
            a.application_name.to_string().into(),
            own(a.info.peer.map(|p| p.ip().to_string()).into()),
            own(a.info.peer.map(|p| i32::from(p.port())).into()),
            own(a.info.connected_us.into()),
            own(time(a.transaction_us)),
            own(time(a.started_us)),
            own(time(a.changed_us)),
            own(waits.map(|(kind, _)| kind).into()),
            own(waits.map(|(_, event)| event).into()),
            own(a.state.into()),
            own((a.query_id != 0).then_some(a.query_id).into()),
            if shown { a.query.into() } else { HIDDEN.into() },
            own("client backend".into()),
        ]);
    }
    rows.finish()
}

/// What a session waits for, in PostgreSQL's words: the client between statements, or a lock.
fn waits_for(a: &Activity, waiting: &HashMap<i32, &'static str>) -> Option<(&'static str, &'static str)> {
    match a.state {
        "active" => waiting.get(&a.pid).map(|kind| ("Lock", *kind)),
        _ => Some(("Client", "ClientRead")),
    }
}
