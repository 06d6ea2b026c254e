//! Questions about sessions that only the node which runs them can answer.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_macros::boxed;
use sightline_storage::cluster::{NodeId, no_majority};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};

use super::Database;
use super::tenants::Question;

/// The name under which the server registers [`Database::serve_call`].
pub const SERVICE: &str = "sql";

/// Sent as JSON between nodes of different versions: variants and fields are never renamed.
#[derive(Serialize, Deserialize)]
enum Request {
    FindSession { pid: i32 },
    Signal { pid: i32, terminate: bool },
    CountSessions { tenant: u32 },
    StartTime,
    HasUser { pid: i32, user: Option<String> },
}

/// Whose a session is.
#[derive(Clone, Copy, Debug)]
pub struct SessionOwner {
    pub tenant: TenantId,
    pub role: RoleId,
    pub superuser: bool,
}

impl Database {
    /// Handles a request of another node, which has checked the caller's privileges.
    ///
    /// # Errors
    /// 08P01 if the request cannot be decoded.
    pub fn serve_call(&self, request: &[u8]) -> Result<Bytes> {
        match decode(request)? {
            Request::FindSession { pid } => {
                let sessions = self.sessions.lock();
                encode(&sessions.get(&pid).map(|s| (s.info.tenant.0, s.info.role.0, s.info.superuser)))
            }
            Request::Signal { pid, terminate: true } => encode(&self.terminate_backend(pid)),
            Request::Signal { pid, terminate: false } => encode(&self.cancel_backend(pid)),
            Request::CountSessions { tenant } => encode(&self.sessions_in(TenantId(tenant))),
            Request::HasUser { pid, user } => {
                encode(&self.sessions.lock().get(&pid).is_none_or(|s| s.info.user.as_deref() == user.as_deref()))
            }
            Request::StartTime => encode(&self.started_us),
        }
    }

    /// The owner of a session on any node.
    ///
    /// # Errors
    /// 08006 if that node cannot be reached.
    #[boxed]
    pub async fn find_session_owner(&self, pid: i32) -> Result<Option<SessionOwner>> {
        let found: Option<(u32, u32, bool)> = self.call(self.node_of_pid(pid), Request::FindSession { pid }).await?;
        Ok(found.map(|(tenant, role, superuser)| SessionOwner {
            tenant: TenantId(tenant),
            role: RoleId(role),
            superuser,
        }))
    }

    /// Whether a session on any node has this [`UserKey`](crate::login::UserKey), or has ended.
    ///
    /// # Errors
    /// 08006 if that node cannot be reached.
    #[boxed]
    pub async fn has_session_user(&self, pid: i32, user: Option<&str>) -> Result<bool> {
        match self.call(self.node_of_pid(pid), Request::HasUser { pid, user: user.map(str::to_string) }).await {
            // The node runs an older release.
            Err(error) if error.code() == SqlState::PROTOCOL_VIOLATION => Ok(user.is_none()),
            result => result,
        }
    }

    /// Cancels the statement of a session on any node, or terminates the session. Returns false if it does not exist.
    ///
    /// # Errors
    /// 08006 if that node cannot be reached.
    #[boxed]
    pub async fn signal_session(&self, pid: i32, terminate: bool) -> Result<bool> {
        self.call(self.node_of_pid(pid), Request::Signal { pid, terminate }).await
    }

    /// Counts the sessions of a tenant at its home.
    ///
    /// # Errors
    /// 57P03 if its group has no leader, 08006 if the leader cannot be reached.
    #[boxed]
    pub async fn count_sessions_at_home(&self, tenant: TenantId) -> Result<usize> {
        let group = self.engine.group(tenant)?;
        if let Some(def) = self.engine.meta().tenant(tenant).filter(|_| !self.engine.holds_group(group)) {
            return self.ask_home(def, &Question::Sessions).await;
        }
        self.engine.barrier(&[group]).await?;
        let home = self.engine.homes().get(group).leader.ok_or_else(no_majority)?;
        self.call(Some(home), Request::CountSessions { tenant: tenant.0 }).await
    }

    /// When a node started, in microseconds since 1970.
    ///
    /// # Errors
    /// 08006 if it cannot be reached.
    #[boxed]
    pub async fn fetch_start_time(&self, node: NodeId) -> Result<i64> {
        self.call(Some(node), Request::StartTime).await
    }

    /// Sends a request to a node; none stands for this one.
    async fn call<T: DeserializeOwned>(&self, node: Option<NodeId>, request: Request) -> Result<T> {
        let request = encode(&request)?;
        let response = match node.filter(|node| *node != self.engine.node()) {
            Some(node) => self.engine.agreement().ok_or_else(no_majority)?.call(node, SERVICE, request).await?,
            None => self.serve_call(&request)?,
        };
        decode(&response)
    }
}

pub(super) fn encode(message: &impl Serialize) -> Result<Bytes> {
    serde_json::to_vec(message).map(Bytes::from).map_err(|e| Error::internal("could not encode a message").source(e))
}

pub(crate) fn decode<T: DeserializeOwned>(message: &[u8]) -> Result<T> {
    serde_json::from_slice(message)
        .map_err(|e| Error::new(SqlState::PROTOCOL_VIOLATION, "invalid message from another node").source(e))
}
