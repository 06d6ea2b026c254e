//! What the tasks of one socket share: the way to the client, the reason for closing, and the cancelling of requests.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::ws::Message;
use futures::SinkExt;
use parking_lot::Mutex;
use sightline_auth::{Realm, revocation};
use sightline_server_core::metrics::TenantStatements;
use sightline_sql::database::Database;
use sightline_sql::live::RetainedMemory;
use sightline_sql::login::Login;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{RoleId, TenantId};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::shared::Audiences;
use crate::socket::{FAREWELL_TIMEOUT, Output};

/// A message on its way to the client.
pub(crate) struct Outgoing {
    pub text: String,
    /// A ping with this number follows it. The pong shows that the client has read this far.
    pub receipt: Option<u64>,
    pub memory: Option<RetainedMemory>,
}

impl From<String> for Outgoing {
    fn from(text: String) -> Outgoing {
        Outgoing { text, receipt: None, memory: None }
    }
}

pub(crate) struct Link {
    pub database: Arc<Database>,
    pub tenant: TenantId,
    pub login: Arc<Login>,
    pub role: RoleId,
    /// As of the login.
    pub account: Option<revocation::AccountState>,
    /// The signature with which the socket has logged in. It must cover every run.
    pub signature: Option<String>,
    pub audiences: Arc<Audiences>,
    pub counters: Arc<TenantStatements>,
    pub outgoing: mpsc::Sender<Outgoing>,
    pub closing: CancellationToken,
    /// None if the client has closed the socket.
    pub reason: Mutex<Option<Error>>,
    /// The highest number that the client has returned in a pong.
    pub receipts: watch::Sender<u64>,
    /// `idle_session_timeout`; none in a transaction block.
    pub idle_limit: Mutex<Option<Duration>>,
}

impl Link {
    /// Waits until the message is next in line. It is lost only if the socket is closing.
    pub(crate) async fn send(&self, message: impl Into<Outgoing>) {
        let _sent = self.outgoing.send(message.into()).await;
    }

    /// Starts to close the socket. The first reason is the one that is reported.
    pub(crate) fn close(&self, reason: Option<Error>) {
        let mut stored = self.reason.lock();
        if !self.closing.is_cancelled() {
            *stored = reason;
            self.closing.cancel();
        }
    }

    /// The node's periodic check would leave a revoked credential time for several more results.
    ///
    /// # Errors
    /// 28000, and the socket closes.
    pub(crate) fn check_credential(&self) -> Result<()> {
        let is_current = Realm::load(&self.database, self.tenant).and_then(|realm| {
            Ok(revocation::read_account(&realm, self.role, &self.login)? == self.account
                && (!revocation::is_revocable(&self.login) || revocation::is_current(&realm, &self.login)?))
        });
        if is_current.inspect_err(|e| self.close(Some(e.again())))? {
            return Ok(());
        }
        let error = Error::new(SqlState::INVALID_AUTHORIZATION, "the credential has expired or was revoked");
        self.close(Some(error.again()));
        Err(error)
    }

    /// Writes messages and pings until `finished`. A client that reads nothing for `limit` is disconnected.
    pub(crate) async fn write_messages(
        &self,
        output: &mut Output,
        mut messages: mpsc::Receiver<Outgoing>,
        finished: &CancellationToken,
        limit: Duration,
    ) {
        let mut pings = interval_at(Instant::now() + limit / 3, limit / 3);
        pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // A client may answer only the latest ping, so each repeats the last number.
        let mut receipt = 0_u64;
        loop {
            let next = tokio::select! {
                biased;
                _ = pings.tick() => None,
                Some(message) = messages.recv() => Some(message),
                () = finished.cancelled() => return,
            };
            let writing = async {
                if let Some(Outgoing { text, receipt: wanted, memory: _memory }) = next {
                    output.send(Message::text(text)).await?;
                    let Some(wanted) = wanted else { return Ok(()) };
                    receipt = wanted;
                }
                output.send(Message::Ping(receipt.to_be_bytes().to_vec().into())).await
            };
            let abandoned = async {
                self.closing.cancelled().await;
                sleep(FAREWELL_TIMEOUT).await;
            };
            tokio::select! {
                biased;
                written = timeout(limit, writing) => match written {
                    Ok(Ok(())) => {}
                    Ok(Err(_)) => return self.close(None),
                    Err(_) => return self.close(Some(unresponsive())),
                },
                () = abandoned => return,
            }
        }
    }
}

pub(crate) fn unresponsive() -> Error {
    Error::new(SqlState::CONNECTION_FAILURE, "terminating connection because the client does not respond")
}

/// Cancels one query or subscription. It is called from another task, since planning may block the one that runs it.
#[derive(Default)]
pub(crate) struct Interrupt {
    /// Also cancelled when the request has ended, which frees its id.
    pub token: CancellationToken,
    /// The cancel key of the session, while that works on this request.
    running: Mutex<Option<(i32, [u8; 32])>>,
}

impl Interrupt {
    pub(crate) fn cancel(&self, database: &Database) {
        self.token.cancel();
        if let Some((pid, secret)) = &*self.running.lock() {
            database.cancel(*pid, secret);
        }
    }

    pub(crate) fn attach(&self, session: &Session) {
        *self.running.lock() = Some(session.cancel_key());
    }

    pub(crate) fn detach(&self) {
        *self.running.lock() = None;
    }

    /// # Errors
    /// 57014.
    pub(crate) fn check(&self) -> Result<()> {
        if self.token.is_cancelled() { Err(cancelled()) } else { Ok(()) }
    }
}

pub(crate) fn cancelled() -> Error {
    Error::new(SqlState::QUERY_CANCELED, "canceling statement due to user request")
}
