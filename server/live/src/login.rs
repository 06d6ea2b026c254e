//! Turns the `auth` message into the headers of an HTTP request, so that a socket is admitted by exactly the same rules.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};
use sightline_server_core::authenticate::visit::{Verified, refuse_token};
use sightline_server_http::caller::Caller;
use sightline_server_http::router::Shared;
use sightline_sql::chart::Request;
use sightline_sql::login::LoginAction;
use sightline_sql::session::{Session, Startup};
use sightline_storage::catalog::ObjectKind;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::RoleId;

use crate::protocol::{Auth, SignedPage};

/// A client that wants to log in. It holds the credential, and is the header of a relayed socket.
#[derive(Serialize, Deserialize)]
pub(crate) struct Client {
    peer: SocketAddr,
    pub tenant: String,
    /// Those of the handshake, where a session cookie has become a bearer token already.
    headers: Vec<(String, Vec<u8>)>,
    #[serde(default)]
    pub signed_page: Option<SignedPage>,
    settings: BTreeMap<String, String>,
}

impl Client {
    pub(crate) fn new(peer: SocketAddr, tenant: String, headers: &HeaderMap) -> Client {
        let headers = headers.iter().map(|(name, value)| (name.to_string(), value.as_bytes().to_vec())).collect();
        Client { peer, tenant, headers, signed_page: None, settings: BTreeMap::new() }
    }

    /// A credential in the message replaces that of the handshake.
    ///
    /// # Errors
    /// 28000.
    pub(crate) fn present(&mut self, Auth { token, user, password, signed_page, settings }: Auth) -> Result<()> {
        if signed_page.is_some() {
            // Row policies can read settings, and the holder of a signed URL cannot change any over HTTP either.
            if token.is_some() || user.is_some() || password.is_some() || !settings.is_empty() {
                let message = "\"auth\" with a signature takes no other credential and no settings";
                return Err(Error::new(SqlState::INVALID_AUTHORIZATION, message));
            }
            self.signed_page = signed_page;
            return Ok(());
        }
        self.settings = settings;
        let authorization = match (token, user, password) {
            (None, None, None) => return Ok(()),
            (Some(token), None, None) => format!("Bearer {token}"),
            (None, Some(user), password) => {
                format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{}", password.unwrap_or_default())))
            }
            _ => {
                let message = "\"auth\" takes either a token, or a user and a password";
                return Err(Error::new(SqlState::INVALID_AUTHORIZATION, message));
            }
        };
        // Without the header, the client would be taken for one that asks for trust.
        HeaderValue::try_from(&authorization).map_err(|_| refuse_token())?;
        self.headers.retain(|(name, _)| name != header::AUTHORIZATION.as_str());
        self.headers.push((header::AUTHORIZATION.to_string(), authorization.into_bytes()));
        Ok(())
    }

    pub(crate) fn wants_replica(&self) -> bool {
        Startup { parameters: self.settings.clone().into_iter().collect(), ..Startup::default() }.wants_replica()
    }

    /// Verifies the credential.
    pub(crate) async fn authenticate(&self, shared: &Arc<Shared>) -> Result<Sessions> {
        let mut headers = HeaderMap::new();
        for (name, value) in &self.headers {
            let pair = HeaderName::try_from(name).ok().zip(HeaderValue::from_bytes(value).ok());
            let (name, value) = pair.ok_or_else(refuse_token)?;
            headers.append(name, value);
        }
        let caller = Caller::new(shared, self.peer, &self.tenant, &headers)?.with_action(LoginAction::Login);
        let verified = match &self.signed_page {
            Some(SignedPage { signature, dashboard, params }) => {
                let request = Request::new(ObjectKind::Dashboard, &format!("{dashboard}.html"), params.clone());
                caller.authenticate_viewer(Some(signature), &request).await?
            }
            None => caller.authenticate().await?,
        };
        headers.remove(header::AUTHORIZATION);
        headers.remove(header::COOKIE);
        let (shared, tenant, settings) = (Arc::clone(shared), self.tenant.clone(), self.settings.clone());
        Ok(Sessions { shared, peer: self.peer, tenant, headers, settings, verified })
    }
}

/// Opens the sessions of a verified client. Each counts as a connection.
pub(crate) struct Sessions {
    shared: Arc<Shared>,
    peer: SocketAddr,
    tenant: String,
    headers: HeaderMap,
    settings: BTreeMap<String, String>,
    verified: Verified,
}

impl Sessions {
    fn caller(&self) -> Result<Caller<'_>> {
        Ok(Caller::new(&self.shared, self.peer, &self.tenant, &self.headers)?.with_action(LoginAction::Login))
    }

    /// The role that has logged in, whichever one its settings select.
    pub(crate) fn role(&self) -> Option<RoleId> {
        self.verified.role
    }

    pub(crate) async fn open(&self) -> Result<Session> {
        let (caller, Verified { user, role, login }) = (self.caller()?, &self.verified);
        let startup = Startup { parameters: self.settings.clone().into_iter().collect(), ..caller.startup() };
        let verified = Verified { user: user.clone(), role: *role, login: login.clone() };
        let mut session = caller.visit().open_session(startup, verified).await?;
        session.rest();
        Ok(session)
    }

    /// # Errors
    /// 42501 if the credential is only for endpoints and charts.
    pub(crate) fn check_sql(&self) -> Result<()> {
        if self.verified.login.free_parameters.is_some() {
            return Err(refuse_unsigned());
        }
        self.caller()?.visit().check_sql(&self.verified)
    }
}

/// The error for a request that is not part of the signed page with which the socket has logged in.
pub(crate) fn refuse_unsigned() -> Error {
    Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "a signature only allows subscriptions to its dashboard")
}
