//! Counts a statement when it ends: in [`statement_stats`](sightline_context::statement_stats), in the latency histograms,
//! and as a slow query.

use std::time::Duration;

use sightline_context::latency::StatementKind;
use sightline_context::slow_queries::SlowQuery;
use sightline_syntax::fingerprint::{Shape, redact_text};
use sightline_syntax::parser::Statement;
use sightline_types::error::{Error, SqlState};
use tracing::info;

use super::Session;

pub(super) type Observer = Box<dyn Fn(Result<i64, SqlState>) + Send + Sync>;

impl Session {
    /// Reports the number of rows or the SQLSTATE of each statement that is counted from now on.
    pub fn observe_statements(&mut self, observer: impl Fn(Result<i64, SqlState>) + Send + Sync + 'static) {
        self.observer = Some(Box::new(observer));
    }

    /// Counts the current statement once its result has been sent. The command tag may end with a number of rows.
    ///
    /// A portal that is read in portions counts with the first of them.
    pub fn count_statement(&self, tag: &str) {
        self.count_outcome(Ok(count_rows(tag)));
    }

    /// Counts the current statement as failed, unless it has been counted.
    pub fn count_error(&self, error: &Error) {
        self.count_outcome(Err(error.code()));
    }

    fn count_outcome(&self, outcome: Result<i64, SqlState>) {
        let Some(measured) = self.registered.running.lock().measured.take() else { return };
        let duration = measured.since.elapsed();
        self.database.latencies.record_statement(measured.kind, duration);
        if let Some(observer) = &self.observer {
            observer(outcome);
        }
        if let Ok(rows) = outcome {
            self.database.tally.add(self.identity.tenant, self.identity.role, &measured.shape, duration, rows);
        }
        if self.settings.logged_from().is_some_and(|least| duration >= least) {
            self.report_slow(&measured.shape, duration, outcome);
        }
    }

    fn report_slow(&self, shape: &Shape, duration: Duration, outcome: Result<i64, SqlState>) {
        let (identity, text) = (&self.identity, redact_text(&shape.text));
        let origin = self.registered.trace.lock().origin.clone();
        info!(
            tenant = identity.tenant_name,
            role = identity.role_name,
            duration_ms = duration.as_secs_f64() * 1e3,
            rows = outcome.ok(),
            code = outcome.err().map(display),
            request_id = origin.request_id.as_deref(),
            trace_id = origin.trace.map(|trace| display(trace.trace_id)),
            "slow statement: {text}"
        );
        let query = SlowQuery {
            ended_us: self.database.engine.clock().now_us(),
            duration,
            pid: self.registered.pid,
            role: identity.role,
            role_name: identity.role_name.clone(),
            user: self.registered.info.user.clone(),
            query_id: shape.id,
            text,
            outcome,
            origin,
        };
        self.database.slow_queries.add(identity.tenant, query);
    }

    /// EXECUTE counts for the statement that it runs.
    pub(crate) fn count_as(&self, statement: &Statement) {
        if let Some(measured) = &mut self.registered.running.lock().measured {
            (measured.shape, measured.kind) = (statement.shape(), StatementKind::of(&statement.body));
        }
    }
}

/// The number that ends a command tag, or 0.
pub(super) fn count_rows(tag: &str) -> i64 {
    tag.rsplit(' ').next().and_then(|n| n.parse().ok()).unwrap_or_default()
}
