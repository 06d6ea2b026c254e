//! What stops a statement: a cancel, `statement_timeout`, and the end of its session.

use std::any::Any;
use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use sightline_functions::interrupt::Scope;
use sightline_storage::cluster::{Tenure, home_moved, outcome_unknown};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::answer::Notice;
use crate::database::{PendingCommit, Registered};
use crate::meter::Meter;
use crate::progress::{Progress, Shown as ShownProgress};
use crate::transient_relation::TransientRelation;

/// The most messages that functions of one statement keep for the client.
pub const NOTICES_MAX: usize = 1000;

/// The limits of whatever its session runs now. They are looked up each time: a portal that goes on later goes on under
/// the cancel and the time of the Execute that asks for it.
#[derive(Clone, Debug)]
pub struct SessionHandle(pub Arc<Registered>);

impl SessionHandle {
    /// Says what `alert_rows()` answers from now on.
    pub fn show_alert_rows(&self, rows: Option<TransientRelation>) {
        *self.0.alert_rows.lock() = rows.map(Arc::new);
    }

    pub fn alert_rows(&self) -> Option<Arc<TransientRelation>> {
        self.0.alert_rows.lock().clone()
    }

    /// The session's portals, by name.
    pub fn cursors(&self) -> BTreeMap<String, CursorInfo> {
        self.0.shown.lock().cursors.clone()
    }

    /// The session's prepared statements, by name.
    pub fn prepared(&self) -> BTreeMap<String, PreparedStatementInfo> {
        self.0.shown.lock().prepared.clone()
    }

    pub fn meter(&self) -> &Arc<Meter> {
        &self.0.meter
    }

    /// The tenure in which the session runs.
    pub fn tenure(&self) -> &Tenure {
        &self.0.tenure
    }

    /// Refuses a command or function that works only at the tenant's home.
    ///
    /// # Errors
    /// 25006 in a session on a replica.
    pub fn require_home(&self, what: &str) -> Result<()> {
        if !self.0.tenure.is_replica() {
            return Ok(());
        }
        Err(Error::new(SqlState::new("25006"), format!("cannot execute {what} in a read-only session on a replica"))
            .hint("Connect without replica_lag."))
    }

    /// Where the client is.
    pub fn peer(&self) -> Option<SocketAddr> {
        self.0.info.peer
    }

    /// Shows how far a COPY is, until what this answers is dropped.
    pub fn show_progress(&self, progress: Progress) -> ShownProgress {
        ShownProgress::new(&self.0, progress)
    }

    /// Keeps a message for the client, beside the answer of what runs now. It is lost if there are very many.
    pub fn push_notice(&self, notice: Notice) {
        let mut notices = self.0.notices.lock();
        if notices.len() < NOTICES_MAX {
            notices.push(notice);
        }
    }

    /// Like [`push_notice`](Self::push_notice), unless the same message is still pending: a statement may be planned twice.
    pub fn push_notice_once(&self, notice: Notice) {
        let mut notices = self.0.notices.lock();
        if notices.len() < NOTICES_MAX && notices.iter().all(|pending| pending.message != notice.message) {
            notices.push(notice);
        }
    }

    /// NOTIFY by a function: sent when the transaction has committed.
    ///
    /// # Errors
    /// 22023, 54000.
    pub fn notify(&self, channel: &str, payload: &str) -> Result<()> {
        self.require_home("NOTIFY")?;
        self.0.voice.said.lock().notify(channel, payload)
    }

    /// Waits for `work`, until cancel or timeout.
    ///
    /// # Errors
    /// 57014; 57P01 if the session is to end; 53400 if a quota has no execution time left.
    pub async fn race<T>(&self, work: impl Future<Output = T>) -> Result<T> {
        self.check()?;
        let (cancel, deadline) = {
            let running = self.0.running.lock();
            (running.cancel.clone(), running.deadline)
        };
        let (mut work, mut interrupt) = (pin!(work), None);
        // Most work is done at once, and then nothing has to be watched.
        let mut is_work_first = !self.0.meter.is_timed();
        let mut poll_work = |context: &mut Context<'_>| {
            let scope = Scope::enter(self.0.clone());
            let polled = work.as_mut().poll(context);
            if scope.has_stopped() { Poll::Ready(Err(self.explain_stop())) } else { polled.map(Ok) }
        };
        poll_fn(|context| {
            let was_polled = std::mem::take(&mut is_work_first);
            if was_polled && let Poll::Ready(done) = poll_work(context) {
                return Poll::Ready(done);
            }
            match interrupt
                .get_or_insert_with(|| Box::pin(self.wait_for_interrupt(&cancel, deadline)))
                .as_mut()
                .poll(context)
            {
                Poll::Ready(error) => Poll::Ready(Err(error)),
                Poll::Pending if was_polled => Poll::Pending,
                // From now on the work is last: once it has used up the task's budget, no timer would fire after it.
                Poll::Pending => poll_work(context),
            }
        })
        .await
    }

    /// Why a function call was stopped.
    fn explain_stop(&self) -> Error {
        self.check().err().unwrap_or_else(|| self.stopped())
    }

    async fn wait_for_interrupt(&self, cancel: &CancellationToken, deadline: Option<Instant>) -> Error {
        let late = async {
            match deadline {
                Some(deadline) => tokio::time::sleep_until(deadline).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = cancel.cancelled() => self.stopped(),
            () = late => self.timed_out(),
            error = self.0.meter.wait_for_overtime() => self.report_pending_commit(error),
        }
    }

    /// Fails if the statement has been stopped.
    ///
    /// # Errors
    /// As for [`race`](SessionHandle::race).
    pub fn check(&self) -> Result<()> {
        let running = self.0.running.lock();
        let (is_cancelled, deadline) = (running.cancel.is_cancelled(), running.deadline);
        drop(running);
        if is_cancelled || self.0.end.is_cancelled() {
            return Err(self.stopped());
        }
        if deadline.is_some_and(|deadline| deadline <= Instant::now()) {
            return Err(self.timed_out());
        }
        self.0.meter.check_time().map_err(|error| self.report_pending_commit(error))
    }

    /// 57P01: why the session ends.
    pub fn end_error(&self) -> Error {
        let message = match self.0.tenure.closed.is_cancelled() {
            true if self.0.tenure.is_replica() => {
                "terminating connection because this node no longer holds the database"
            }
            true => return home_moved(),
            false => "terminating connection due to administrator command",
        };
        Error::new(SqlState::ADMIN_SHUTDOWN, message)
    }

    fn stopped(&self) -> Error {
        self.report_pending_commit(match self.0.end.is_cancelled() {
            true => self.end_error(),
            false => Error::new(SqlState::QUERY_CANCELED, "canceling statement due to user request"),
        })
    }

    fn timed_out(&self) -> Error {
        self.report_pending_commit(Error::new(SqlState::QUERY_CANCELED, "canceling statement due to statement timeout"))
    }

    /// Replaces an interrupt with 08007 if the statement may have committed.
    fn report_pending_commit(&self, interrupt: Error) -> Error {
        let pending = self.0.running.lock().pending_commit;
        match pending {
            PendingCommit::Own | PendingCommit::Nested if self.0.tenure.closed.is_cancelled() => outcome_unknown(),
            PendingCommit::Own => {
                outcome_unknown().detail(format!("The wait for the commit was interrupted: {}.", interrupt.message()))
            }
            PendingCommit::Nested | PendingCommit::None => interrupt,
        }
    }
}

/// What `pg_cursors` shows of a portal.
#[derive(Clone, Debug)]
pub struct CursorInfo {
    pub statement: Arc<str>,
    pub hold: bool,
    pub binary: bool,
    pub scroll: bool,
    pub created_us: i64,
}

/// A statement kept under a name.
#[derive(Clone, Debug)]
pub struct PreparedStatementInfo {
    /// The session's `Prepared`, a type of the layer above.
    pub prepared: Arc<dyn Any + Send + Sync>,
    /// The types of its parameters.
    pub parameters: Vec<SqlType>,
    /// The query string it came in.
    pub source: Arc<str>,
    /// By PREPARE, not by the protocol's Parse.
    pub from_sql: bool,
    /// When, microseconds since 1970.
    pub prepared_us: i64,
    /// How often it was executed.
    pub runs: i64,
}
