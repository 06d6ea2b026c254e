//! The subscriptions of one socket. They run one at a time, each when something that it has read has changed.
//!
//! Nothing is queued for a slow client: a subscription runs again only after the client has read its last message, which a pong
//! proves. So the client gets the newest result, and one that never reads causes no work.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use sightline_quotas::{Exceeded, classify_error};
use sightline_sql::chart::Request;
use sightline_sql::live::{Inputs, LiveQueryEntry};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::META_GROUP;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::info;

use crate::link::{Interrupt, Link, Outgoing, cancelled};
use crate::protocol::{Id, Subscribe, describe_error, write_error, write_notice};
use crate::results::{Delivered, Update, compare_picture};
use crate::shared::{Audience, Drawing};
use crate::source::Source;

/// The shortest and the longest pause between two runs.
const INTERVAL_MIN: Duration = Duration::from_millis(200);
const INTERVAL_MAX: Duration = Duration::from_hours(24);
/// The shortest pause of a subscription whose result can change without a commit.
const TIMER_MIN: Duration = Duration::from_secs(1);
/// Commits to other tables wake a socket at most this often.
const WAKE_INTERVAL: Duration = Duration::from_millis(25);

/// The permits count the messages against the socket's limit.
pub(crate) enum Command {
    Subscribe(Box<Subscribe>, Arc<Interrupt>, OwnedSemaphorePermit),
    Unsubscribe(Id, OwnedSemaphorePermit),
}

struct Subscription {
    id: Id,
    source: Source,
    /// Set if it shares its drawings.
    audience: Option<Arc<Audience>>,
    /// The shared drawing that its last run has used.
    drawing: Option<Arc<Drawing>>,
    created_at: Instant,
    interval: Duration,
    interrupt: Arc<Interrupt>,
    entry: LiveQueryEntry,
    /// What the client has; none if it needs a whole result.
    delivered: Option<Delivered>,
    /// What the last run has read; none if it must run in any case.
    inputs: Option<Arc<Inputs>>,
    not_before: Instant,
    /// When it runs without a commit, if at all.
    timer: Option<Instant>,
    /// The last run was refused, and will be repeated.
    is_paused: bool,
    /// The number of the ping behind its last message.
    receipt: u64,
    _held: OwnedSemaphorePermit,
}

struct Worker {
    link: Arc<Link>,
    session: Session,
    subscriptions: Vec<Subscription>,
    /// Numbers the runs, and with them the pings.
    runs: u64,
}

/// Serves subscriptions until the socket closes.
pub(crate) async fn run(link: Arc<Link>, session: Session, commands: mpsc::UnboundedReceiver<Command>) {
    let mut worker = Worker { link, session, subscriptions: Vec::new(), runs: 0 };
    if let Err(e) = Box::pin(worker.serve(commands)).await {
        worker.link.close(Some(e));
    }
}

pub(crate) fn write_unsubscribed(id: &Id) -> String {
    json!({ "type": "unsubscribed", "id": id }).to_string()
}

impl Worker {
    async fn serve(&mut self, mut commands: mpsc::UnboundedReceiver<Command>) -> Result<()> {
        let (link, group) = (Arc::clone(&self.link), self.session.tenure().group);
        let log = link.database.engine.log();
        let (mut commits, mut meta_commits) = (log.applied(group), log.applied(META_GROUP));
        let mut receipts = link.receipts.subscribe();
        while !link.closing.is_cancelled() {
            while let Ok(command) = commands.try_recv() {
                self.handle(command).await;
            }
            commits.mark_unchanged();
            meta_commits.mark_unchanged();
            let (now, receipt) = (Instant::now(), *receipts.borrow_and_update());
            if let Some(position) = self.find_due(now, receipt)? {
                Box::pin(self.refresh(position)).await;
                tokio::task::consume_budget().await;
                continue;
            }
            let waiting = || self.subscriptions.iter().filter(|subscription| subscription.receipt <= receipt);
            let is_listening = waiting().any(|subscription| subscription.not_before <= now);
            let wake_at = waiting().filter_map(|s| if s.not_before > now { Some(s.not_before) } else { s.timer }).min();
            let committed = async {
                sleep(WAKE_INTERVAL).await;
                tokio::select! {
                    changed = commits.changed() => changed,
                    changed = meta_commits.changed() => changed,
                }
            };
            tokio::select! {
                () = link.closing.cancelled() => {}
                Some(command) = commands.recv() => self.handle(command).await,
                _ = receipts.changed() => {}
                () = sleep_until(wake_at.unwrap_or(now)), if wake_at.is_some() => {}
                changed = committed, if is_listening => changed.map_err(|_| crate::shutdown())?,
            }
        }
        Ok(())
    }

    async fn handle(&mut self, command: Command) {
        match command {
            Command::Subscribe(request, interrupt, held) => {
                let id = request.id.clone();
                if let Err(e) = self.add(*request, Arc::clone(&interrupt), held) {
                    interrupt.token.cancel();
                    self.link.counters.count_failed();
                    self.link.send(write_error(Some(&id), &e)).await;
                }
            }
            Command::Unsubscribe(id, _held) => {
                self.subscriptions.retain(|subscription| subscription.id != id);
                self.link.send(write_unsubscribed(&id)).await;
            }
        }
    }

    fn add(&mut self, request: Subscribe, interrupt: Arc<Interrupt>, held: OwnedSemaphorePermit) -> Result<()> {
        let interval = request.interval_ms.map_or(INTERVAL_MIN, |ms| Duration::from_millis(ms.try_into().unwrap_or(0)));
        if !(INTERVAL_MIN..=INTERVAL_MAX).contains(&interval) {
            let (least, most) = (INTERVAL_MIN.as_millis(), INTERVAL_MAX.as_millis());
            let message = format!("\"interval_ms\" must be between {least} and {most}");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let (id, is_shared, source) = (request.id.clone(), request.is_shared, Source::new(&self.session, request)?);
        let audience = match &source {
            Source::Picture(request) if is_shared => Some(self.link.audiences.join(&self.session, request)),
            _ => None,
        };
        let (kind, query) = source.describe();
        self.subscriptions.push(Subscription {
            entry: self.session.list_live_query(id.to_string(), kind, &query),
            id,
            source,
            audience,
            drawing: None,
            created_at: Instant::now(),
            interval,
            interrupt,
            delivered: None,
            inputs: None,
            not_before: Instant::now(),
            timer: None,
            is_paused: false,
            receipt: 0,
            _held: held,
        });
        Ok(())
    }

    /// The subscription that has waited longest among those that must run.
    fn find_due(&self, now: Instant, receipt: u64) -> Result<Option<usize>> {
        let engine = &self.link.database.engine;
        let (meta, snapshot) = (engine.meta(), engine.snapshot(self.link.tenant)?);
        let is_due = |s: &Subscription| {
            let is_outdated = || s.inputs.as_ref().is_none_or(|inputs| inputs.have_changed(&meta, &snapshot));
            s.not_before <= now && s.receipt <= receipt && (s.timer.is_some_and(|at| at <= now) || is_outdated())
        };
        let due = self.subscriptions.iter().enumerate().filter(|(_, subscription)| is_due(subscription));
        Ok(due.min_by_key(|(_, subscription)| subscription.not_before).map(|(position, _)| position))
    }

    /// Runs a subscription, and sends its result if that differs.
    async fn refresh(&mut self, position: usize) {
        let Worker { link, session, subscriptions, runs } = self;
        let subscription = &mut subscriptions[position];
        *runs += 1;
        link.counters.count_run();
        subscription.interrupt.attach(session);
        let outcome = subscription.run(link, session, *runs).await;
        subscription.interrupt.detach();
        let notices = session.take_notices();
        // Whoever has ended it reports that.
        if subscription.interrupt.token.is_cancelled() || link.closing.is_cancelled() {
            subscriptions.remove(position);
            return;
        }
        if session.end_token().is_cancelled() {
            return link.closing.cancelled().await;
        }
        let (now, now_us) = (Instant::now(), link.database.engine.clock().now_us());
        let is_timed = subscription.inputs.as_ref().is_some_and(|inputs| inputs.is_unstable);
        subscription.not_before = now + subscription.interval;
        subscription.timer = is_timed.then(|| now + subscription.interval.max(TIMER_MIN));
        if let Some(drawing) = subscription.drawing.take() {
            subscription.not_before = subscription.not_before.max(drawing.pause_until);
            subscription.timer = drawing.expires_at;
        }
        subscription.entry.count_run(now_us, is_timed, matches!(outcome, Ok(Some(_))));
        let was_paused = std::mem::replace(&mut subscription.is_paused, outcome.is_err());
        let (text, memory) = match outcome {
            Ok(None) => return,
            Ok(Some(Update { text, memory, delivered })) => {
                subscription.delivered = Some(delivered);
                for notice in &notices {
                    link.send(write_notice(&subscription.id, notice)).await;
                }
                (text, Some(memory))
            }
            Err(e) => {
                link.counters.count_failed();
                info!(code = e.code().as_str(), "subscription failed");
                let mut message = describe_error(Some(&subscription.id), &e);
                let Some(seconds) = find_retry_seconds(&e) else {
                    subscriptions.remove(position).interrupt.token.cancel();
                    return link.send(message.to_string()).await;
                };
                message["paused"] = true.into();
                // A change of its inputs ends the pause early, since it may have lifted the quota.
                subscription.not_before = now + subscription.interval.max(TIMER_MIN);
                subscription.timer = Some(now + Duration::from_secs(seconds));
                subscription.delivered = None;
                if was_paused {
                    return;
                }
                (message.to_string(), None)
            }
        };
        subscription.receipt = *runs;
        link.send(Outgoing { text, receipt: Some(*runs), memory }).await;
    }
}

impl Subscription {
    async fn run(&mut self, link: &Link, session: &mut Session, number: u64) -> Result<Option<Update>> {
        self.inputs = None;
        self.source.check_signature(link, session)?;
        if let (Some(audience), Source::Picture(request)) = (self.audience.clone(), &self.source) {
            let request = request.clone();
            return Box::pin(self.run_shared(&audience, &request, link, session, number)).await;
        }
        let run = session.begin_live_run(number).await?;
        let running = async {
            link.check_credential()?;
            let update = Box::pin(self.source.run(session, &self.id, self.delivered.as_ref())).await?;
            link.check_credential().map(|()| update)
        };
        let outcome = self.interrupt.token.run_until_cancelled(running).await;
        let outcome = outcome.unwrap_or_else(|| Err(cancelled())).inspect_err(|e| session.count_error(e));
        self.inputs = Some(Arc::new(session.end_live_run(run).await));
        outcome
    }

    /// Takes the audience's latest drawing, or replaces it if it is outdated and its pause is over.
    async fn run_shared(
        &mut self,
        audience: &Audience,
        request: &Request,
        link: &Link,
        session: &mut Session,
        number: u64,
    ) -> Result<Option<Update>> {
        link.check_credential()?;
        let token = self.interrupt.token.clone();
        let mut latest = token.run_until_cancelled(audience.latest.lock()).await.ok_or_else(cancelled)?;
        let (engine, now) = (&link.database.engine, Instant::now());
        let is_outdated = match &*latest {
            Some(drawing) => {
                drawing.expires_at.is_some_and(|at| at <= now)
                    || drawing.inputs.have_changed(&engine.meta(), &*engine.snapshot(link.tenant)?)
            }
            None => true,
        };
        let drawing = match latest.clone().filter(|drawing| !is_outdated || now < drawing.pause_until) {
            Some(drawing) => drawing,
            None => {
                let run = session.begin_live_run(number).await?;
                let outcome = token.run_until_cancelled(session.draw(request, "")).await;
                let outcome = outcome.unwrap_or_else(|| Err(cancelled())).inspect_err(|e| session.count_error(e));
                let inputs = Arc::new(session.end_live_run(run).await);
                self.inputs = Some(Arc::clone(&inputs));
                let drawing = Arc::new(Drawing::new(session, outcome?, inputs, now)?);
                *latest = Some(Arc::clone(&drawing)).filter(|drawing| !drawing.inputs.is_private);
                drawing
            }
        };
        drop(latest);
        link.check_credential()?;
        (self.inputs, self.drawing) = (Some(Arc::clone(&drawing.inputs)), Some(Arc::clone(&drawing)));
        // A new subscriber waits for the next drawing: it may have seen newer rows already, or have lost its privilege.
        if is_outdated && drawing.started_at < self.created_at {
            return Ok(None);
        }
        compare_picture(session, &self.id, request.format, &drawing.picture, self.delivered.as_ref())
    }
}

/// When a run that was refused can be repeated; none if its error ends the subscription.
fn find_retry_seconds(error: &Error) -> Option<u64> {
    match classify_error(error) {
        Some(Exceeded::Rate { retry_seconds }) => Some(retry_seconds),
        _ => (error.code() == SqlState::CANNOT_CONNECT_NOW).then_some(1),
    }
}
