//! How an open session follows changes of the server's settings.

use std::sync::Arc;

use super::Session;

impl Session {
    /// False for the node's own work.
    pub(super) fn is_client(&self) -> bool {
        self.registered.info.peer.is_some()
    }

    /// Takes the server's current defaults. A transaction ends with the settings that it began with.
    pub(super) fn adopt_configuration(&mut self) {
        if self.transaction.is_some() || !self.database.configuration.is_newer_than(&self.settings) {
            return;
        }
        let (system, is_client) = (self.database.configuration.get(), self.is_client());
        Arc::make_mut(&mut self.settings).adopt_system(system, is_client);
        // The wire layer has begun the statement under the old timeout.
        self.registered.running.lock().deadline = self.deadline();
    }
}
