//! How a session was authenticated, and where login sessions are stored.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::command::Op;
use sightline_storage::records::{Record, RecordKey, RecordKind, Records};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId, TenantId};

/// The values of `sys.claim`, by name.
pub type Claims = BTreeMap<String, String>;

/// See [`Login::identify_user`].
pub type UserKey = Option<Arc<str>>;

/// What the client presented.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Method {
    /// No client: a job, or a session that was opened in process.
    #[default]
    Internal,
    Trust,
    Password,
    ApiKey,
    /// An access or refresh token of a login session.
    Token,
    /// A token of an identity provider.
    Provider,
    /// A chart token or a signed address.
    ChartPass,
}

impl Method {
    pub fn name(self) -> &'static str {
        match self {
            Method::Internal => "internal",
            Method::Trust => "trust",
            Method::Password => "password",
            Method::ApiKey => "api_key",
            Method::Token => "token",
            Method::Provider => "provider",
            Method::ChartPass => "chart_pass",
        }
    }
}

/// The part of its role's privileges that an API key may use. It is stored by name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    #[default]
    All,
    Read,
    /// Reads and changes rows, but no definitions.
    Write,
    /// Adds rows and reads none.
    Ingest,
    /// Charts and dashboards over HTTP.
    Endpoints,
}

impl Scope {
    pub const ALL: [Scope; 5] = [Scope::Read, Scope::Write, Scope::Ingest, Scope::Endpoints, Scope::All];

    pub fn name(self) -> &'static str {
        match self {
            Scope::All => "all",
            Scope::Read => "read",
            Scope::Write => "write",
            Scope::Ingest => "ingest",
            Scope::Endpoints => "endpoints",
        }
    }

    pub fn is_read_only(self) -> bool {
        matches!(self, Scope::Read | Scope::Endpoints)
    }

    /// 42501 for an action outside the scope.
    pub fn refuse(self, action: &str) -> Error {
        let message = format!("{action} is not allowed for an API key with scope \"{}\"", self.name());
        Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
    }
}

/// A user of an identity provider. Many such users may share one role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct External {
    /// The OID of the provider's definition.
    pub provider: u32,
    pub subject: String,
}

/// The origin of a token or signature that a tenant's owner has issued for another role. It ends with the issuer's credential.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Delegation {
    pub role: u32,
    pub issuer: u32,
    pub issuer_name: String,
    /// The issuer's key, login session, identity provider, and the end of that provider's token.
    pub key: Option<String>,
    pub session: Option<String>,
    pub provider: Option<u32>,
    pub expires_us: Option<i64>,
    /// A digest of what must not change about the two roles.
    pub state: String,
}

/// The credential of a session. It is fixed when the session opens, and holds no secret.
#[derive(Clone, Debug, Default)]
pub struct Login {
    pub method: Method,
    /// The id of the API key. The session ends with the key.
    pub key: Option<String>,
    pub key_name: Option<String>,
    pub delegation: Option<Delegation>,
    /// The id of the login session in `sys.sessions`. The session ends with it.
    pub session: Option<String>,
    /// Set if an identity provider authenticated the user.
    pub provider: Option<External>,
    pub scope: Scope,
    pub claims: Claims,
    /// When the session ends, in microseconds since 1970.
    pub expires_us: Option<i64>,
    /// The client's own address, also if the connection is relayed.
    pub address: Option<IpAddr>,
    pub user_agent: Option<String>,
    /// Set for a signed URL: the parameters that its viewer may choose.
    pub free_parameters: Option<Vec<String>>,
}

impl Login {
    /// Whether the session may do or see less than its role.
    pub fn is_narrowed(&self) -> bool {
        self.scope != Scope::All || !self.claims.is_empty()
    }

    /// Tells apart the users who share a role: a digest of the claims and the provider's subject. None without either.
    pub fn identify_user(&self) -> UserKey {
        let is_shared = !self.claims.is_empty() || self.provider.is_some();
        is_shared.then(|| crate::digest::identity(&(&self.claims, &self.provider)).into())
    }

    /// Whether the role needs LOGIN. A key, a provider or a delegation may also stand for a group role.
    pub fn needs_login_attribute(&self) -> bool {
        self.key.is_none() && self.provider.is_none() && self.delegation.is_none()
    }

    /// Refuses an action by which a narrowed session could obtain its role's full privileges.
    ///
    /// # Errors
    /// 42501.
    pub fn require_unnarrowed(&self, action: &str) -> Result<()> {
        self.require_full_scope(action)?;
        if self.claims.is_empty() {
            return Ok(());
        }
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("{action} is not allowed in a session with claims")))
    }

    /// # Errors
    /// 42501 unless the scope is `all`.
    pub fn require_full_scope(&self, action: &str) -> Result<()> {
        if self.scope == Scope::All { Ok(()) } else { Err(self.scope.refuse(action)) }
    }
}

/// What a client did with its credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginAction {
    /// Opened a connection or a login session.
    Login,
    /// Authenticated one HTTP request.
    Request,
    Refresh,
    Logout,
    Register,
}

/// The outcome of an authentication.
pub struct LoginEvent<'a> {
    pub action: LoginAction,
    /// None if there is no such tenant.
    pub tenant: Option<TenantId>,
    /// The role's name or, after a refusal, the name that the client gave. Empty for a token that is not valid.
    pub user: &'a str,
    pub login: &'a Login,
    /// The error that the client receives.
    pub refusal: Option<&'a Error>,
}

/// The names of the records of login sessions: this prefix, then the session's id.
const SESSION_PREFIX: &str = "session/";
const LOGOUT_PREFIX: &str = "logout/";

/// The key of a login session's record.
pub fn make_session_key(id: &str) -> RecordKey {
    RecordKey { kind: RecordKind::Login, object: ObjectId(0), name: format!("{SESSION_PREFIX}{id}") }
}

/// What the id of each login session of a role begins with.
pub fn make_session_prefix(role: RoleId) -> String {
    format!("{:08x}", role.0)
}

/// The records of login sessions, with their ids.
pub fn list_sessions(records: &Records) -> impl Iterator<Item = (&str, &Record)> {
    let all = records.of(RecordKind::Login, ObjectId(0));
    all.filter_map(|(key, record)| Some((key.name.strip_prefix(SESSION_PREFIX)?, record)))
}

/// The key of an empty record whose version counts how often all sessions of a role were ended.
pub fn make_logout_key(role: RoleId) -> RecordKey {
    RecordKey { kind: RecordKind::Login, object: ObjectId(0), name: format!("{LOGOUT_PREFIX}{}", role.0) }
}

/// The roles that have such a record.
pub fn list_logouts(records: &Records) -> impl Iterator<Item = RoleId> {
    let all = records.of(RecordKind::Login, ObjectId(0));
    all.filter_map(|(key, _)| key.name.strip_prefix(LOGOUT_PREFIX)?.parse().ok().map(RoleId))
}

/// The operations that end all login sessions of a role, and the WebSockets that it opened without one.
pub fn end_sessions_of(records: &Records, role: RoleId) -> Vec<Op> {
    let prefix = make_session_prefix(role);
    let own = list_sessions(records).filter(|(id, _)| id.starts_with(&prefix));
    let logout = records.change(make_logout_key(role), Some("null".into()));
    own.map(|(id, _)| records.change(make_session_key(id), None)).chain([logout]).map(Op::PutRecord).collect()
}
