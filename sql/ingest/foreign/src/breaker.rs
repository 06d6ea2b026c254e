//! The circuit breaker of each server on this node: queries fail at once while the other side is unreachable.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_context::external::Server;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::options::Settings;

/// This many connection failures in a row open the breaker.
const FAILURES_MAX: u32 = 5;
/// An open breaker admits one attempt in this time.
const RETRY_US: i64 = 30_000_000;

/// By tenant and server, each with the options that it was opened for.
#[derive(Default)]
pub(crate) struct Breakers(Mutex<HashMap<(TenantId, u32), Entry>>);

type Entry = (Settings, Arc<Mutex<Breaker>>);

#[derive(Clone, Debug, Default)]
pub(crate) struct Breaker {
    pub(crate) failures: u32,
    pub(crate) last_success_at: Option<i64>,
    pub(crate) last_error: Option<String>,
    pub(crate) last_error_at: Option<i64>,
    is_failing: bool,
    retry_at: i64,
}

impl Breaker {
    /// Returns the server's breaker. New options get a new one.
    pub(crate) fn find(ctx: &QueryContext, server: &Server) -> Arc<Mutex<Breaker>> {
        let (tenant, mut all) = (ctx.identity.tenant, ctx.database.extension::<Breakers>().0.lock());
        if let Some((_, breaker)) = all.get(&(tenant, server.id)).filter(|(options, _)| *options == server.options) {
            return breaker.clone();
        }
        all.retain(|(of, id), _| match *of == tenant {
            true => ctx.snapshot.catalog.definitions.get_by_id(*id).is_some(),
            false => ctx.meta.tenant(*of).is_some(),
        });
        let breaker = Arc::new(Mutex::new(Breaker::default()));
        all.insert((tenant, server.id), (server.options.clone(), breaker.clone()));
        breaker
    }

    pub(crate) fn describe_state(&self) -> &'static str {
        match self {
            _ if self.failures >= FAILURES_MAX => "open",
            Breaker { is_failing: true, .. } => "failing",
            Breaker { last_success_at: Some(_), .. } => "ok",
            _ => "unknown",
        }
    }

    pub(crate) fn admit(&mut self, server: &str, now_us: i64) -> Result<()> {
        if self.failures >= FAILURES_MAX && now_us < self.retry_at {
            let message = format!("server \"{server}\" is unavailable after {} failed connections", self.failures);
            return Err(Error::new(SqlState::UNABLE_TO_CONNECT, message)
                .detail(format!("The last error was: {}", self.last_error.as_deref().unwrap_or_default()))
                .hint("It is tried again within 30 seconds. EXECUTE SERVER tries it now."));
        }
        self.retry_at = now_us + RETRY_US;
        Ok(())
    }

    /// Records the outcome of an attempt.
    pub(crate) fn record(&mut self, error: Option<&Error>, now_us: i64) {
        let Some(error) = error else {
            (self.failures, self.is_failing, self.last_success_at) = (0, false, Some(now_us));
            return;
        };
        let code = error.code();
        match &code.as_str()[..2] {
            "08" => (self.failures, self.retry_at) = (self.failures.saturating_add(1), now_us + RETRY_US),
            // A refused login is fast, so it is only shown.
            "28" | "3D" => self.failures = 0,
            // The error belongs to one query, whose text other users of the server must not see.
            _ => {
                (self.failures, self.is_failing) = (0, false);
                return;
            }
        }
        (self.is_failing, self.last_error, self.last_error_at) =
            (true, Some(error.message().to_string()), Some(now_us));
    }
}

#[cfg(test)]
mod tests {
    use sightline_types::error::{Error, SqlState};

    use super::{Breaker, FAILURES_MAX, RETRY_US};

    #[test]
    fn an_open_breaker_admits_one_attempt_after_the_wait() {
        let (mut breaker, error) = (Breaker::default(), Error::new(SqlState::UNABLE_TO_CONNECT, "refused"));
        for _ in 0..FAILURES_MAX {
            assert!(breaker.admit("s", 0).is_ok());
            breaker.record(Some(&error), 0);
        }
        assert!(breaker.admit("s", RETRY_US - 1).is_err());
        assert!(breaker.admit("s", RETRY_US).is_ok());
        assert!(breaker.admit("s", RETRY_US).is_err());
        breaker.record(None, RETRY_US);
        assert!(breaker.admit("s", RETRY_US).is_ok());
        assert_eq!(breaker.describe_state(), "ok");
    }
}
