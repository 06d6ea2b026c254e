//! The sessions and slow queries of the nodes. A server-wide role sees those of all nodes, and a tenant's role those of its own.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::catalog::objects::may_watch_user;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::cluster::NodeStatus;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};

/// The name under which the server registers [`serve_request`].
pub const SERVICE: &str = "activity";
/// These views are read when a node is in trouble, so they wait only briefly for one.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// It and the records are sent as JSON between nodes of different versions: variants and fields are never renamed.
#[derive(Clone, Copy, Serialize, Deserialize)]
enum Request {
    Sessions,
    SlowQueries,
}

/// Who runs a session. Times in the records are microseconds since 1970.
#[derive(Serialize, Deserialize)]
pub(crate) struct Owner {
    pub(crate) tenant: u32,
    pub(crate) tenant_name: String,
    pub(crate) role: u32,
    pub(crate) role_name: String,
    pub(crate) user: Option<String>,
    pub(crate) pid: i32,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SessionRecord {
    pub(crate) owner: Owner,
    pub(crate) application_name: String,
    pub(crate) peer: Option<SocketAddr>,
    pub(crate) connected_us: i64,
    pub(crate) transaction_us: i64,
    pub(crate) started_us: i64,
    pub(crate) changed_us: i64,
    /// The kind of the lock that it waits for.
    pub(crate) awaited_lock: Option<String>,
    pub(crate) state: String,
    pub(crate) query_id: i64,
    pub(crate) query: String,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SlowQueryRecord {
    pub(crate) owner: Owner,
    pub(crate) ended_us: i64,
    pub(crate) duration: Duration,
    pub(crate) rows: Option<i64>,
    pub(crate) sqlstate: Option<String>,
    pub(crate) query_id: i64,
    pub(crate) query: String,
    pub(crate) request_id: Option<String>,
    pub(crate) trace_id: Option<String>,
}

/// Handles a request of another node, which hides what its caller may not see.
///
/// # Errors
/// XX001 for an unknown request.
pub fn serve_request(database: &Database, request: &[u8]) -> Result<Bytes> {
    Ok(match decode_value(request)? {
        Request::Sessions => encode_value(&list_sessions(database, None)),
        Request::SlowQueries => encode_value(&list_slow_queries(database, None)),
    })
}

pub(crate) fn gather_sessions(ctx: &QueryContext) -> Result<Vec<SessionRecord>> {
    gather(ctx, Request::Sessions, list_sessions)
}

pub(crate) fn gather_slow_queries(ctx: &QueryContext) -> Result<Vec<SlowQueryRecord>> {
    gather(ctx, Request::SlowQueries, list_slow_queries)
}

fn gather<T: DeserializeOwned>(
    ctx: &QueryContext,
    request: Request,
    list: fn(&Database, Option<TenantId>) -> Vec<T>,
) -> Result<Vec<T>> {
    let (database, is_operator) = (&ctx.database, ctx.identity.role.is_operator());
    let mut records = list(database, (!is_operator).then_some(ctx.identity.tenant));
    if !is_operator || !database.engine.is_clustered() {
        return Ok(records);
    }
    let mut others = database.cluster_status().nodes;
    others.retain(|node| node.def.id != database.engine.node());
    let answers =
        ctx.wait_for(async { Ok(join_all(others.iter().map(|node| ask_node(database, node, request))).await) })?;
    for (node, answer) in others.iter().zip(answers) {
        match answer.and_then(|bytes| decode_value::<Vec<T>>(&bytes).ok()) {
            Some(found) => records.extend(found),
            None => {
                let message = format!("node {} did not answer, so its rows are missing", node.def.id);
                ctx.limits.push_notice_once(Notice::warning(SqlState::new("01000"), message));
            }
        }
    }
    Ok(records)
}

async fn ask_node(database: &Database, node: &NodeStatus, request: Request) -> Option<Bytes> {
    let agreement = database.engine.agreement().filter(|_| node.reachable)?;
    tokio::time::timeout(ANSWER_TIMEOUT, agreement.call(node.def.id, SERVICE, encode_value(&request))).await.ok()?.ok()
}

/// Those of this node in one tenant, or in all.
fn list_sessions(database: &Database, tenant: Option<TenantId>) -> Vec<SessionRecord> {
    let locks = database.advisory.all();
    let waiting = locks.iter().filter(|lock| lock.waits_since_us.is_some());
    let waiting = waiting.map(|lock| (lock.request.pid, lock.request.key.kind())).collect::<HashMap<_, _>>();
    let sessions = database.activity().into_iter().filter(|session| tenant.is_none_or(|id| id == session.info.tenant));
    let records = sessions.map(|session| SessionRecord {
        owner: Owner {
            tenant: session.info.tenant.0,
            tenant_name: session.info.tenant_name,
            role: session.info.role.0,
            role_name: session.info.role_name,
            user: session.info.user.as_deref().map(str::to_owned),
            pid: session.pid,
        },
        application_name: session.application_name.to_string(),
        peer: session.info.peer,
        connected_us: session.info.connected_us,
        transaction_us: session.transaction_us,
        started_us: session.started_us,
        changed_us: session.changed_us,
        awaited_lock: waiting.get(&session.pid).map(ToString::to_string),
        state: session.state.to_owned(),
        query_id: session.query_id,
        query: session.query,
    });
    records.collect()
}

fn list_slow_queries(database: &Database, tenant: Option<TenantId>) -> Vec<SlowQueryRecord> {
    let (meta, mut records) = (database.engine.meta(), Vec::new());
    for def in meta.tenants.values().filter(|def| tenant.is_none_or(|id| id == def.id)) {
        records.extend(database.slow_queries.list(def.id).iter().map(|query| SlowQueryRecord {
            owner: Owner {
                tenant: def.id.0,
                tenant_name: def.name.clone(),
                role: query.role.0,
                role_name: query.role_name.clone(),
                user: query.user.as_deref().map(str::to_owned),
                pid: query.pid,
            },
            ended_us: query.ended_us,
            duration: query.duration,
            rows: query.outcome.ok(),
            sqlstate: query.outcome.err().map(|code| code.to_string()),
            query_id: query.query_id,
            query: query.text.clone(),
            request_id: query.origin.request_id.as_deref().map(str::to_owned),
            trace_id: query.origin.trace.map(|trace| trace.trace_id.to_string()),
        }));
    }
    records
}

impl Owner {
    /// Whether the session may see what this one does.
    pub(crate) fn is_watchable(&self, ctx: &QueryContext) -> bool {
        may_watch_user(ctx, TenantId(self.tenant), RoleId(self.role), self.user.as_deref())
    }
}
