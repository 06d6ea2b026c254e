//! Read-only sessions on a replica, which a client asks for with the startup parameter `replica_lag`. They behave like
//! sessions on a PostgreSQL hot standby, on whichever node they run.

use std::time::Duration;

use sightline_context::settings::{self, Settings};
use sightline_syntax::parser::Body;
use sightline_types::error::Result;

use super::Session;
use super::class::classify_statement;

/// Marks the settings as those of a standby if the client asks for one, and returns how old its data may be.
pub(super) fn apply_replica_lag(settings: &mut Settings, parameters: &[(String, String)]) -> Result<Duration> {
    let Some((shown, lag)) = settings::find_replica_lag(parameters)? else { return Ok(Duration::ZERO) };
    settings.force("replica_lag", shown);
    settings.force("in_hot_standby", "on");
    settings.force("transaction_read_only", "on");
    Ok(lag)
}

impl Session {
    /// On a replica, refuses a statement that needs the home, before it does any work.
    ///
    /// # Errors
    /// 25006; 57P01 if the node no longer holds the tenant.
    pub(crate) fn check_replica(&self, body: &Body) -> Result<()> {
        let tenure = self.tenure();
        if !tenure.is_replica() {
            return Ok(());
        }
        if !self.database.engine.holds_group(tenure.group) {
            tenure.closed.cancel();
            return Err(self.end_error());
        }
        if classify_statement(body).runs_on_replica { Ok(()) } else { self.limits().require_home(body.command()) }
    }
}
