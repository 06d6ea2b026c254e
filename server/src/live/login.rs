//! Turns the `auth` message into the headers of an HTTP request, so that a socket is admitted by exactly the same rules.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};
use sightline_sql::login::LoginAction;
use sightline_sql::session::{Session, Startup};
use sightline_storage::error::{Error, Result, SqlState};

use super::protocol::Auth;
use crate::authenticate::visit::{Verified, refuse_token};
use crate::http::caller::Caller;
use crate::http::router::Shared;

/// A client that wants to log in. It holds the credential, and is the header of a relayed socket.
#[derive(Serialize, Deserialize)]
pub(super) struct Client {
    peer: SocketAddr,
    pub tenant: String,
    /// Those of the handshake, where a session cookie has become a bearer token already.
    headers: Vec<(String, Vec<u8>)>,
    settings: BTreeMap<String, String>,
}

impl Client {
    pub(super) fn new(peer: SocketAddr, tenant: String, headers: &HeaderMap) -> Client {
        let headers = headers.iter().map(|(name, value)| (name.to_string(), value.as_bytes().to_vec())).collect();
        Client { peer, tenant, headers, settings: BTreeMap::new() }
    }

    /// A credential in the message replaces that of the handshake.
    ///
    /// # Errors
    /// 28000.
    pub(super) fn present(&mut self, Auth { token, user, password, settings }: Auth) -> Result<()> {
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

    pub(super) fn wants_replica(&self) -> bool {
        Startup { parameters: self.settings.clone().into_iter().collect(), ..Startup::default() }.wants_replica()
    }

    /// Verifies the credential.
    pub(super) async fn authenticate(&self, shared: &Arc<Shared>) -> Result<Sessions> {
        let mut headers = HeaderMap::new();
        for (name, value) in &self.headers {
            let pair = HeaderName::try_from(name).ok().zip(HeaderValue::from_bytes(value).ok());
            let (name, value) = pair.ok_or_else(refuse_token)?;
            headers.append(name, value);
        }
        let caller = Caller::new(shared, self.peer, &self.tenant, &headers)?.with_action(LoginAction::Login);
        let verified = caller.authenticate().await?;
        headers.remove(header::AUTHORIZATION);
        headers.remove(header::COOKIE);
        let (shared, tenant, settings) = (Arc::clone(shared), self.tenant.clone(), self.settings.clone());
        Ok(Sessions { shared, peer: self.peer, tenant, headers, settings, verified })
    }
}

/// Opens the sessions of a verified client. Each counts as a connection.
pub(super) struct Sessions {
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

    pub(super) async fn open(&self) -> Result<Session> {
        let (caller, Verified { user, role, login }) = (self.caller()?, &self.verified);
        let startup = Startup { parameters: self.settings.clone().into_iter().collect(), ..caller.startup() };
        let verified = Verified { user: user.clone(), role: *role, login: login.clone() };
        let mut session = Box::pin(caller.visit().open_session(startup, verified)).await?;
        session.rest();
        Ok(session)
    }

    /// # Errors
    /// 42501 if the credential is only for endpoints and charts.
    pub(super) fn check_sql(&self) -> Result<()> {
        self.caller()?.visit().check_sql(&self.verified)
    }
}
