//! The loop of one socket that has logged in: it reads requests, enforces their limits, and passes them to the workers.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::ws::Message;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use serde_json::json;
use sightline_auth::Realm;
use sightline_auth::revocation::read_account;
use sightline_server_core::logging;
use sightline_server_http::router::Shared;
use sightline_sql::session::Session;
use sightline_storage::cluster::{Tenure, home_moved};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tracing::{Instrument, info};

use crate::editor::Job;
use crate::link::{Interrupt, Link, Outgoing, unresponsive};
use crate::login::{Client, Sessions};
use crate::protocol::{Id, Invalid, Query, Request, Subscribe, Target, parse_request, write_error, write_ready};
use crate::socket::{Input, Socket};
use crate::subscriptions::Command;
use crate::{Sockets, editor, shutdown, subscriptions};

const SUBSCRIPTIONS_MAX: usize = 100;
/// The messages of open subscriptions and unfinished queries together.
const HELD_BYTES_MAX: usize = 4 << 20;
/// A shorter message counts as this long, which bounds their number.
const HELD_BYTES_MIN: usize = 4 << 10;
/// How often the idle limits are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A socket that has logged in.
pub(crate) struct Connection {
    outgoing: mpsc::Receiver<Outgoing>,
    reader: Reader,
}

struct Reader {
    shared: Arc<Shared>,
    link: Arc<Link>,
    sessions: Sessions,
    /// The session of the login, until a worker takes it.
    spare: Option<Session>,
    session_ends: FuturesUnordered<WaitForCancellationFutureOwned>,
    tenure: Tenure,
    workers: JoinSet<()>,
    editor: Option<mpsc::UnboundedSender<Job>>,
    subscriber: Option<mpsc::UnboundedSender<Command>>,
    queries: HashMap<Id, Arc<Interrupt>>,
    subscriptions: HashMap<Id, Arc<Interrupt>>,
    held_bytes: Arc<Semaphore>,
}

impl Connection {
    /// Logs in on this node.
    pub(crate) async fn open(shared: &Arc<Shared>, client: &Client) -> Result<Connection> {
        let sessions = client.authenticate(shared).await?;
        let session = sessions.open().await?;
        let (identity, (pid, _)) = (session.identity(), session.cancel_key());
        logging::record_connection(pid);
        info!(role = identity.role_name, tenant = identity.tenant_name, "logged in by WebSocket");
        let (sender, outgoing) = mpsc::channel(1);
        let (database, role) =
            (shared.database.get().expect("a session is open"), sessions.role().unwrap_or(identity.role));
        let link = Arc::new(Link {
            database: Arc::clone(database),
            role,
            account: read_account(&Realm::load(database, identity.tenant)?, role, session.credential())?,
            tenant: identity.tenant,
            login: Arc::clone(session.credential()),
            signature: client.signed_page.as_ref().map(|page| page.signature.clone()),
            audiences: Arc::clone(&Sockets::of(shared).audiences),
            counters: shared.statements.of(identity.tenant),
            outgoing: sender,
            closing: CancellationToken::new(),
            reason: Mutex::default(),
            receipts: watch::Sender::new(0),
            idle_limit: Mutex::new(session.settings().idle_timeout(false)),
        });
        let greeting = json!({ "type": "authenticated", "user": identity.role_name, "tenant": identity.tenant_name });
        link.send(greeting.to_string()).await;
        let reader = Reader {
            shared: Arc::clone(shared),
            link,
            sessions,
            session_ends: FuturesUnordered::from_iter([session.end_token().clone().cancelled_owned()]),
            tenure: session.tenure().clone(),
            spare: Some(session),
            workers: JoinSet::new(),
            editor: None,
            subscriber: None,
            queries: HashMap::new(),
            subscriptions: HashMap::new(),
            held_bytes: Arc::new(Semaphore::new(HELD_BYTES_MAX)),
        };
        Ok(Connection { outgoing, reader })
    }

    /// Serves the client until one side closes.
    pub(crate) async fn serve(self, mut socket: Socket) {
        let Connection { outgoing, mut reader } = self;
        let (link, shared) = (Arc::clone(&reader.link), Arc::clone(&reader.shared));
        let (finished, limit) = (CancellationToken::new(), Sockets::of(&shared).options().timeout);
        let reading = async {
            tokio::select! {
                biased;
                () = link.closing.cancelled() => {}
                () = Sockets::of(&shared).stop.cancelled() => link.close(Some(shutdown())),
                reason = reader.read_requests(&mut socket.input, limit) => link.close(reason.err()),
            }
            reader.finish().await;
            finished.cancel();
        };
        tokio::join!(reading, link.write_messages(&mut socket.output, outgoing, &finished, limit));
        let reason = link.reason.lock().take();
        socket.close(reason).await;
    }
}

impl Reader {
    /// Returns when the client has left, or with the reason for which the socket must close.
    async fn read_requests(&mut self, input: &mut Input, limit: Duration) -> Result<()> {
        let mut checks = interval(CHECK_INTERVAL.min(limit / 3));
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut heard, mut busy) = (Instant::now(), Instant::now());
        loop {
            let message = tokio::select! {
                biased;
                Some(()) = self.session_ends.next() => return Err(self.explain_end()),
                // A worker ends by itself only if it panics or the client is gone.
                Some(ended) = self.workers.join_next() => return ended.map_err(|_| Error::internal("internal error")),
                message = input.next() => message,
                _ = checks.tick() => {
                    self.link.check_credential()?;
                    self.check_idle(&mut busy)?;
                    if heard.elapsed() > limit {
                        return Err(unresponsive());
                    }
                    continue;
                }
            };
            heard = Instant::now();
            match message.transpose()? {
                Some(Message::Text(text)) => {
                    busy = heard;
                    self.handle(&text).await?;
                }
                Some(Message::Pong(payload)) => {
                    let number = <[u8; 8]>::try_from(&payload[..]).map_or(0, u64::from_be_bytes);
                    self.link.receipts.send_modify(|highest| *highest = number.max(*highest));
                }
                Some(Message::Ping(_)) => {}
                Some(Message::Binary(_)) => return Err(Error::unsupported("messages must be JSON text")),
                Some(Message::Close(_)) | None => return Ok(()),
            }
        }
    }

    fn explain_end(&self) -> Error {
        if self.tenure.closed.is_cancelled() {
            return home_moved();
        }
        self.link.check_credential().err().unwrap_or_else(shutdown)
    }

    fn forget_finished(&mut self) {
        self.queries.retain(|_, request| !request.token.is_cancelled());
        self.subscriptions.retain(|_, request| !request.token.is_cancelled());
    }

    /// Applies `idle_session_timeout`. `busy` is when the socket last had something to do.
    fn check_idle(&mut self, busy: &mut Instant) -> Result<()> {
        self.forget_finished();
        let limit = self.link.idle_limit.lock().filter(|_| self.queries.is_empty() && self.subscriptions.is_empty());
        match limit {
            Some(limit) if busy.elapsed() > limit => {
                return Err(Error::new(SqlState::new("57P05"), "terminating connection due to idle-session timeout"));
            }
            Some(_) => {}
            None => *busy = Instant::now(),
        }
        Ok(())
    }

    /// An error closes the socket. Refusing only the request could take a statement out of the middle of a transaction.
    async fn handle(&mut self, text: &str) -> Result<()> {
        self.forget_finished();
        let request = parse_request(text);
        let bytes = text.len() + request.as_ref().map_or(0, Request::measure_params);
        match request {
            Ok(Request::Query(query)) => self.start_query(query, bytes).await,
            Ok(Request::Cancel { id }) => {
                if let Some(query) = self.queries.get(&id) {
                    query.cancel(&self.link.database);
                }
                Ok(())
            }
            Ok(Request::Subscribe(request)) => {
                self.check_unused(&request.id)?;
                let (id, held) = (request.id.clone(), self.hold_bytes(bytes)?);
                if let Err(e) = self.subscribe(request, held).await {
                    self.link.send(write_error(Some(&id), &e)).await;
                }
                Ok(())
            }
            Ok(Request::Unsubscribe { id }) => self.unsubscribe(id).await,
            Ok(Request::Ping) => {
                self.link.send(json!({ "type": "pong" }).to_string()).await;
                Ok(())
            }
            Ok(Request::Auth(_)) => Err(Error::new(SqlState::PROTOCOL_VIOLATION, "the socket has logged in already")),
            Err(Invalid { subscription: Some(id), error }) => {
                self.check_unused(&id)?;
                self.link.send(write_error(Some(&id), &error)).await;
                Ok(())
            }
            Err(Invalid { subscription: None, error }) => Err(error),
        }
    }

    /// The error closes the socket, since a reply with this id would seem to end the request that has it.
    fn check_unused(&self, id: &Id) -> Result<()> {
        if self.queries.contains_key(id) || self.subscriptions.contains_key(id) {
            return Err(Error::new(SqlState::PROTOCOL_VIOLATION, format!("the id {} is in use", id.to_json())));
        }
        Ok(())
    }

    fn hold_bytes(&self, bytes: usize) -> Result<OwnedSemaphorePermit> {
        let bytes = u32::try_from(bytes.max(HELD_BYTES_MIN)).unwrap_or(u32::MAX);
        Arc::clone(&self.held_bytes).try_acquire_many_owned(bytes).map_err(|_| {
            let message = format!("the open requests of a socket may have at most {HELD_BYTES_MAX} bytes");
            Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message)
        })
    }

    async fn take_session(&mut self) -> Result<Session> {
        if let Some(session) = self.spare.take() {
            return Ok(session);
        }
        let session = self.sessions.open().await?;
        self.session_ends.push(session.end_token().clone().cancelled_owned());
        Ok(session)
    }

    async fn start_query(&mut self, query: Query, bytes: usize) -> Result<()> {
        self.check_unused(&query.id)?;
        if let Err(e) = self.sessions.check_sql() {
            self.link.send(write_error(Some(&query.id), &e)).await;
            self.link.send(write_ready(&query.id, b'I')).await;
            return Ok(());
        }
        if self.editor.is_none() {
            let (session, (sender, jobs)) = (self.take_session().await?, mpsc::unbounded_channel());
            self.workers.spawn(editor::run(Arc::clone(&self.link), session, jobs).in_current_span());
            self.editor = Some(sender);
        }
        let job = Job { interrupt: Arc::default(), _held: self.hold_bytes(bytes)?, query };
        self.queries.insert(job.query.id.clone(), Arc::clone(&job.interrupt));
        let _sent = self.editor.as_ref().map(|editor| editor.send(job));
        Ok(())
    }

    async fn subscribe(&mut self, request: Box<Subscribe>, held: OwnedSemaphorePermit) -> Result<()> {
        if self.subscriptions.len() >= SUBSCRIPTIONS_MAX {
            let message = format!("a socket may have at most {SUBSCRIPTIONS_MAX} subscriptions");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        if matches!(request.target, Target::Sql { .. }) {
            self.sessions.check_sql()?;
        }
        if self.subscriber.is_none() {
            let (session, (sender, commands)) = (self.take_session().await?, mpsc::unbounded_channel());
            self.workers.spawn(subscriptions::run(Arc::clone(&self.link), session, commands).in_current_span());
            self.subscriber = Some(sender);
        }
        let interrupt = Arc::<Interrupt>::default();
        self.subscriptions.insert(request.id.clone(), Arc::clone(&interrupt));
        let command = Command::Subscribe(request, interrupt, held);
        let _sent = self.subscriber.as_ref().map(|subscriber| subscriber.send(command));
        Ok(())
    }

    /// An unknown id is no error, since a subscription may just have failed.
    async fn unsubscribe(&mut self, id: Id) -> Result<()> {
        if let Some(subscription) = self.subscriptions.remove(&id) {
            subscription.cancel(&self.link.database);
        }
        match &self.subscriber {
            // The worker confirms it, behind the last result.
            Some(subscriber) => drop(subscriber.send(Command::Unsubscribe(id, self.hold_bytes(0)?))),
            None => self.link.send(subscriptions::write_unsubscribed(&id)).await,
        }
        Ok(())
    }

    /// Cancels all requests and waits for the workers. A statement is never dropped halfway, since it may be committing.
    async fn finish(mut self) {
        self.queries
            .values()
            .chain(self.subscriptions.values())
            .for_each(|request| request.cancel(&self.link.database));
        while self.workers.join_next().await.is_some() {}
    }
}
