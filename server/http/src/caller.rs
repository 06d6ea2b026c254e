//! The sender of a request. It passes the same door as a connection: on trust, by basic authentication, or with a bearer token.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, header};
use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use sightline_auth::keys;
use sightline_auth::oidc::ExternalUser;
use sightline_auth::sessions::{Lifetimes, SessionIssuer};
use sightline_macros::boxed;
use sightline_server_core::authenticate::visit::{Verified, Visit};
use sightline_server_core::authenticate::{Door, is_this_machine};
use sightline_server_core::metrics::Statements;
use sightline_sql::chart::Request;
use sightline_sql::database::Database;
use sightline_sql::login::{LoginAction, Method};
use sightline_sql::session::{Session, Startup};
use sightline_storage::error::{Error, Result, SqlState};

use crate::edge::check_trust;
use crate::router::Shared;
use crate::upload::Uploads;

/// The user on trust, if the request names none.
const SUPERUSER: &str = "sightline";
const ZONE_HEADER: &str = "x-sightline-time-zone";

/// What endpoints need once clients are let in.
#[derive(Debug)]
pub struct Open {
    pub door: Door,
    /// The node's settings for sessions.
    pub defaults: Vec<(String, String)>,
    pub uploads: Uploads,
}

/// The sender of a request to a tenant.
pub struct Caller<'a> {
    pub database: &'a Arc<Database>,
    pub open: &'a Open,
    statements: &'a Statements,
    peer: SocketAddr,
    tenant: &'a str,
    headers: &'a HeaderMap,
    action: LoginAction,
}

/// # Errors
/// 57P03 while the node starts.
pub fn find_open(shared: &Shared) -> Result<(&Arc<Database>, &Open)> {
    let starting = || Error::new(SqlState::new("57P03"), "the database system is starting up");
    shared.database.get().zip(shared.open.get()).ok_or_else(starting)
}

/// What follows `Authorization: scheme`.
pub fn read_authorization<'a>(headers: &'a HeaderMap, scheme: &str) -> Option<&'a str> {
    let (given, rest) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    given.eq_ignore_ascii_case(scheme).then(|| rest.trim())
}

impl<'a> Caller<'a> {
    /// # Errors
    /// 57P03 while the node starts.
    pub fn new(shared: &'a Shared, peer: SocketAddr, tenant: &'a str, headers: &'a HeaderMap) -> Result<Caller<'a>> {
        let (database, open) = find_open(shared)?;
        Ok(Caller {
            database,
            open,
            statements: &shared.statements,
            peer,
            tenant,
            headers,
            action: LoginAction::Request,
        })
    }

    /// Names what the request does with its credential, for the audit log.
    pub fn with_action(self, action: LoginAction) -> Caller<'a> {
        Caller { action, ..self }
    }

    pub fn visit(&self) -> Visit<'a> {
        let Caller { database, open, statements: _, peer, tenant, headers, action } = *self;
        let user_agent = headers.get(header::USER_AGENT).and_then(|agent| std::str::from_utf8(agent.as_bytes()).ok());
        Visit { door: &open.door, database, tenant, peer, user_agent, action }
    }

    pub fn header(&self, name: HeaderName) -> Option<&'a str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// What stands behind `Authorization: scheme`.
    pub fn authorization(&self, scheme: &str) -> Option<&'a str> {
        read_authorization(self.headers, scheme)
    }

    /// Verifies the request's credential.
    #[boxed]
    pub async fn authenticate(&self) -> Result<Verified> {
        let visit = self.visit();
        if let Some(token) = self.authorization("bearer") {
            return visit.verify_token(token).await;
        }
        let names_nobody = !self.headers.contains_key(header::AUTHORIZATION);
        let (user, password) = match self.basic() {
            Some(pair) => pair,
            None if names_nobody => (SUPERUSER.to_string(), String::new()),
            None => return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "basic authentication is needed")),
        };
        let challenge = visit.challenge(&user)?;
        if challenge.verifier.is_none() {
            check_trust(self.headers).and(self.check_host()).map_err(|e| visit.refuse(&user, Method::Trust, e))?;
        } else if names_nobody {
            return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "a user and a password are needed"));
        }
        let proved = challenge.check_repeated_password(&self.open.door, password).await?;
        visit.conclude(challenge, proved).await
    }

    /// As [`authenticate`](Caller::authenticate), for a chart: it also accepts a chart token, or a signature of the address.
    #[boxed]
    pub async fn authenticate_viewer(&self, signature: Option<&str>, request: &Request) -> Result<Verified> {
        let is_chart_token = |token: &&str| !token.contains('.') && keys::read_tenant(token).is_none();
        match (signature, self.authorization("bearer").filter(is_chart_token)) {
            (Some(signature), _) => self.visit().verify_pass(signature, Some(request)),
            (None, Some(token)) => self.visit().verify_pass(token, None),
            (None, None) => self.authenticate().await,
        }
    }

    /// Opens a login session for a user of an identity provider. Returns an access token that lasts as long as the session.
    #[boxed]
    pub async fn start_external_session(&self, user: ExternalUser, lifetime: Duration) -> Result<String> {
        let visit = Visit { action: LoginAction::Login, ..self.visit() };
        let issuer = SessionIssuer { lifetimes: Lifetimes { access: lifetime, session: lifetime }, ..visit.issuer() };
        Ok(visit.log_in_external(user, &issuer).await?.access_token.reveal().to_string())
    }

    /// Reports that a login at an identity provider has failed.
    pub fn report_refusal(&self, error: &Error) {
        let visit = Visit { action: LoginAction::Login, ..self.visit() };
        visit.report("", &visit.describe_method(Method::Provider), Some(error));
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
    #[boxed]
    pub async fn session(&self, verified: Verified) -> Result<Session> {
        Ok(self.statements.observe(self.visit().open_session(self.startup(), verified).await?))
    }

    /// Authenticates the request, and opens a session for statements. Only such a client may choose the time zone, as it could with SET.
    #[boxed]
    pub async fn open_sql_session(&self) -> Result<Session> {
        let zone = self.headers.get(ZONE_HEADER).map(|zone| String::from_utf8_lossy(zone.as_bytes()).into_owned());
        let parameters = Vec::from_iter(zone.map(|zone| ("TimeZone".to_string(), zone)));
        let startup = Startup { parameters, ..self.startup() };
        Ok(self.statements.observe(self.visit().open_sql_session(startup, self.authenticate().await?).await?))
    }

    pub fn startup(&self) -> Startup {
        Startup {
            database: self.tenant.to_string(),
            peer: Some(self.peer),
            defaults: self.open.defaults.clone(),
            ..Startup::default()
        }
    }

    fn basic(&self) -> Option<(String, String)> {
        // Arrow's Flight client for Go omits the padding.
        let encoded = self.authorization("basic")?.trim_end_matches('=');
        let text = String::from_utf8(BASE64_STANDARD_NO_PAD.decode(encoded).ok()?).ok()?;
        text.split_once(':').map(|(user, password)| (user.to_string(), password.to_string()))
    }
}
