//! What a session says and hears by NOTIFY and LISTEN; the queue between sessions is in [`notify`](sightline_context::notify).

use std::sync::atomic::Ordering;

use sightline_context::notify::{Change, Notification, Pending};
use sightline_types::error::Result;

use super::Session;

impl Session {
    /// NOTIFY.
    ///
    /// # Errors
    /// 22023, 54000.
    pub fn notify(&self, channel: &str, payload: &str) -> Result<()> {
        self.registered.voice.said.lock().notify(channel, payload)
    }

    /// LISTEN and UNLISTEN.
    ///
    /// # Errors
    /// 54000.
    pub(crate) fn listen(&self, change: Change) -> Result<()> {
        let channels = self.database.notifier.count(self.identity.tenant, self.registered.pid);
        self.registered.voice.said.lock().change(change, channels)
    }

    /// Before a commit: whether what the transaction has said can be sent.
    ///
    /// # Errors
    /// 54000.
    pub(super) fn check_said(&self) -> Result<()> {
        self.database.notifier.check_room(self.identity.tenant, &self.registered.voice.said.lock())
    }

    /// Takes what the transaction has said: it is about to commit, or is undone.
    pub(super) fn take_said(&self) -> Pending {
        std::mem::take(&mut *self.registered.voice.said.lock())
    }

    /// Sends what a transaction has said that has committed.
    pub(super) fn send(&mut self, mut said: Pending) {
        if said.is_empty() {
            return;
        }
        said.user.clone_from(&self.registered.info.user);
        let (tenant, voice) = (self.identity.tenant, &self.registered.voice);
        let (listens, warning) = self.database.notifier.send(tenant, self.registered.pid, &voice.wake, said);
        voice.listens.store(listens, Ordering::Relaxed);
        self.notices.extend(warning);
    }

    /// Sends what functions of a statement by itself have said: its rows were read behind its commit.
    pub(super) fn send_late(&mut self) {
        if self.transaction.is_none() {
            let said = self.take_said();
            self.send(said);
        }
    }

    /// What has arrived of what the session listens to; in a transaction block it waits for its end.
    pub fn take_notifications(&self) -> Vec<Notification> {
        if self.transaction_status() != b'I' || !self.registered.voice.listens.load(Ordering::Relaxed) {
            return Vec::new();
        }
        self.database.notifier.read(self.identity.tenant, self.registered.pid)
    }

    /// Returns when something has arrived. Safe to drop at any time.
    pub fn notified(&self) -> impl Future<Output = ()> + use<> {
        let wake = self.registered.voice.wake.clone();
        async move { wake.notified().await }
    }
}
