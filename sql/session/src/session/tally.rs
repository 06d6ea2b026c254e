//! How long a statement takes, from when it is begun until all that it answers is written; what becomes of that is in
//! [`statement_stats`](sightline_context::statement_stats).

use sightline_syntax::fingerprint::without_values;
use sightline_syntax::parser::Statement;
use tracing::info;

use super::Session;

impl Session {
    /// The wire layer calls it when a statement is done, with its command tag, which may count rows: it is counted, and told
    /// to the log if it took as long as `log_min_duration_statement` says. Constants stay out of the log.
    ///
    /// A portal that is read in portions counts with the first of them.
    pub fn count_statement(&self, tag: &str) {
        let Some(measured) = self.registered.running.lock().measured.take() else { return };
        let (shape, took) = (measured.shape, measured.since.elapsed());
        let rows = tag.rsplit(' ').next().and_then(|n| n.parse().ok()).unwrap_or_default();
        self.database.tally.add(self.identity.tenant, self.identity.role, &shape, took, rows);
        if self.settings.logged_from().is_some_and(|least| took >= least) {
            let (tenant, role) = (&self.identity.tenant_name, &self.identity.role_name);
            let duration_ms = took.as_secs_f64() * 1e3;
            info!(tenant, role, duration_ms, rows, "slow statement: {}", without_values(&shape.text));
        }
    }

    /// EXECUTE counts for the statement that it runs.
    pub(crate) fn count_as(&self, statement: &Statement) {
        if let Some(measured) = &mut self.registered.running.lock().measured {
            measured.shape = statement.shape();
        }
    }
}
