//! `sys.live_queries`: the subscriptions of WebSocket clients that run on this node.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::may_watch_user;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::database::SessionInfo;
use sightline_context::live::LiveQueries;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15310\tsys\tlive_queries\tv\tpid:int4 database_name:name role_name:name \
                                client_address:text id:text kind:text query:text subscribed_at:timestamptz \
                                last_run_at:timestamptz timed:bool runs:int8 updates:int8";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = [
        "pid",
        "database_name",
        "role_name",
        "client_address",
        "id",
        "kind",
        "query",
        "subscribed_at",
        "last_run_at",
        "timed",
        "runs",
        "updates",
    ];
    let mut rows = Rows::new(relation, columns);
    let all = ctx.database.extension::<LiveQueries>().list();
    let is_visible = |session: &SessionInfo| may_watch_user(ctx, session.tenant, session.role, session.user.as_deref());
    for query in all.into_iter().filter(|query| is_visible(&query.session)) {
        rows.push([
            query.pid.into(),
            query.session.tenant_name.into(),
            query.session.role_name.into(),
            query.session.peer.map(|peer| peer.ip().to_canonical().to_string()).into(),
            query.id.into(),
            query.kind.into(),
            query.query.into(),
            query.subscribed_us.into(),
            query.last_run_us.into(),
            query.is_timed.into(),
            query.runs.cast_signed().into(),
            query.updates.cast_signed().into(),
        ]);
    }
    rows.finish()
}
