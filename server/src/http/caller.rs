//! Who sends a request is asked as on the wire: on trust from this machine while nobody has a password, otherwise by basic
//! authentication against the role's verifier, with the same waiting after wrong ones.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::http::{HeaderMap, HeaderName, header};
use base64::prelude::{BASE64_STANDARD, Engine};
use sightline_sql::database::Database;
use sightline_sql::session::{Session, Startup};
use sightline_storage::error::{Error, Result, SqlState};

use super::router::Shared;
use super::upload::Uploads;
use crate::authenticate::{Demand, Door, is_this_machine, wrong_password};

/// The user on trust, if the request names none.
const SUPERUSER: &str = "sightline";

/// What endpoints need once clients are let in.
#[derive(Debug)]
pub struct Open {
    pub door: Door,
    /// The node's settings for sessions.
    pub defaults: Vec<(String, String)>,
    pub uploads: Uploads,
}

/// The sender of a request to a tenant.
pub(super) struct Caller<'a> {
    pub database: &'a Arc<Database>,
    pub open: &'a Open,
    peer: SocketAddr,
    tenant: &'a str,
    headers: &'a HeaderMap,
}

impl<'a> Caller<'a> {
    /// # Errors
    /// 57P03 while the node starts.
    pub(super) fn new(
        shared: &'a Shared,
        peer: SocketAddr,
        tenant: &'a str,
        headers: &'a HeaderMap,
    ) -> Result<Caller<'a>> {
        let starting = || Error::new(SqlState::new("57P03"), "the database system is starting up");
        let (database, open) = shared.database.get().zip(shared.open.get()).ok_or_else(starting)?;
        Ok(Caller { database, open, peer, tenant, headers })
    }

    pub(super) fn header(&self, name: HeaderName) -> Option<&'a str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// What stands behind `Authorization: scheme`.
    pub(super) fn authorization(&self, scheme: &str) -> Option<&'a str> {
        let (said, rest) = self.header(header::AUTHORIZATION)?.split_once(' ')?;
        said.eq_ignore_ascii_case(scheme).then(|| rest.trim())
    }

    /// Who speaks, if that is proved.
    pub(super) async fn authenticate(&self) -> Result<String> {
        let names_nobody = !self.headers.contains_key(header::AUTHORIZATION);
        let (user, password) = match self.basic() {
            Some(pair) => pair,
            None if names_nobody => (SUPERUSER.to_string(), String::new()),
            None => return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "basic authentication is needed")),
        };
        let (credential, door) = (self.database.credential(&self.startup(user.clone()))?, &self.open.door);
        let Demand::Password { verifier, hopeless } = door.demand(self.peer, &user, self.tenant, credential)? else {
            return self.check_host().map(|()| user);
        };
        if names_nobody {
            return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "a user and a password are needed"));
        }
        // It takes thousands of hashes.
        let knows = tokio::task::spawn_blocking(move || verifier.knows(&password));
        let knows = knows.await.map_err(|e| Error::internal(format!("a check of a password ended early: {e}")))?;
        if !knows || hopeless {
            door.failed(self.peer).await;
            return Err(wrong_password(&user));
        }
        door.succeeded(self.peer);
        Ok(user)
    }

    /// A browser on this machine also asks for any site whose name is made to resolve to it (DNS rebinding).
    fn check_host(&self) -> Result<()> {
        let host = self.header(header::HOST).and_then(|host| host.split(':').next()).unwrap_or_default();
        let is_domain = host.contains('.') && host.parse::<Ipv4Addr>().is_err() && !host.ends_with(".localhost");
        if is_domain && is_this_machine(self.peer.ip()) {
            return Err(Error::new(
                SqlState::INVALID_AUTHORIZATION,
                format!("nobody is trusted by the name \"{host}\""),
            )
            .hint("Ask for localhost, or set a password."));
        }
        Ok(())
    }

    /// It counts as a connection.
    pub(super) async fn session(&self, user: String) -> Result<Session> {
        self.database.connect(self.startup(user)).await
    }

    fn startup(&self, user: String) -> Startup {
        Startup {
            user,
            database: self.tenant.to_string(),
            peer: Some(self.peer),
            defaults: self.open.defaults.clone(),
            ..Startup::default()
        }
    }

    fn basic(&self) -> Option<(String, String)> {
        let text = String::from_utf8(BASE64_STANDARD.decode(self.authorization("basic")?).ok()?).ok()?;
        text.split_once(':').map(|(user, password)| (user.to_string(), password.to_string()))
    }
}
