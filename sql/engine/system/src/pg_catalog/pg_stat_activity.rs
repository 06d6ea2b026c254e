//! `pg_stat_activity`: the sessions of the tenant; operators see all. What others do is shown to superusers, to the tenant's
//! owner and to members of `pg_read_all_stats` only.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::TenantId;

use crate::activity::{SessionRecord, gather_sessions};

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
    for session in gather_sessions(ctx)? {
        if ctx.meta.tenant(TenantId(session.owner.tenant)).is_none() {
            continue;
        }
        let shown = session.owner.is_watchable(ctx);
        let (wait_type, wait_event) = describe_wait(&session).unzip();
        let time = |us: i64| (us != 0).then_some(us).into();
        let own = |v: Value| if shown { v } else { Value::Null };
        rows.push([
            session.owner.tenant.into(),
            session.owner.tenant_name.into(),
            session.owner.pid.into(),
            session.owner.role.into(),
            session.owner.role_name.into(),
            session.application_name.into(),
            own(session.peer.map(|p| p.ip().to_string()).into()),
            own(session.peer.map(|p| i32::from(p.port())).into()),
            own(session.connected_us.into()),
            own(time(session.transaction_us)),
            own(time(session.started_us)),
            own(time(session.changed_us)),
            own(wait_type.into()),
            own(wait_event.into()),
            own(session.state.into()),
            own((session.query_id != 0).then_some(session.query_id).into()),
            if shown { session.query.into() } else { HIDDEN.into() },
            own("client backend".into()),
        ]);
    }
    rows.finish()
}

/// What a session waits for, in PostgreSQL's words: the client between statements, or a lock.
fn describe_wait(session: &SessionRecord) -> Option<(&'static str, String)> {
    match session.state.as_str() {
        "active" => session.awaited_lock.clone().map(|kind| ("Lock", kind)),
        _ => Some(("Client", "ClientRead".to_owned())),
    }
}
