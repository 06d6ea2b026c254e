//! `sys.live_queries`: the subscriptions of WebSocket clients that run on this node.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::may_watch_user;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::database::SessionInfo;
use sightline_context::live::LiveQueries;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15310\tsys\tlive_queries\tv
    pid:int4                   The session's process ID.
    database_name:name         The session's tenant.
    role_name:name             The session's role.
    client_address:text        The client's IP address, if known.
    id:text                    The identifier that the client chose.
    kind:text                  `sql`, `endpoint`, `chart` or `dashboard`.
    query:text                 The start of the SQL text, or the object's name.
    subscribed_at:timestamptz  When the client subscribed.
    last_run_at:timestamptz    When the query last ran; NULL before the first run.
    timed:bool                 Whether a timer reruns it, because its result can change without a commit.
    runs:int8                  How often the query has run.
    updates:int8               How many runs produced an update for the client.";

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
