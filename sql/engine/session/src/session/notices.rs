//! What a client is told beside its answers: notices, and settings that it wants to know.

use std::sync::Arc;

use sightline_context::answer::Notice;

use super::Session;

impl Session {
    /// All parameters to report by ParameterStatus after login.
    pub fn parameters(&self) -> Vec<(&'static str, String)> {
        self.reported.clone()
    }

    /// Reported parameters that changed since the last call.
    pub fn take_changed_parameters(&mut self) -> Vec<(&'static str, String)> {
        self.take_requested();
        if Arc::ptr_eq(&self.settings, &self.reported_of) {
            return Vec::new();
        }
        self.reported_of = self.settings.clone();
        let now = self.settings.reported();
        let changed = now.iter().filter(|p| !self.reported.contains(p)).cloned().collect();
        self.reported = now;
        changed
    }

    /// Keeps a message for the client, beside the answer.
    pub fn notice(&mut self, notice: Notice) {
        self.notices.push(notice);
    }

    /// Notices since the last call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        let mut notices = std::mem::take(&mut self.notices);
        notices.append(&mut self.registered.notices.lock());
        if notices.is_empty() {
            return notices;
        }
        let level = rank(self.settings.get("client_min_messages").unwrap_or("notice"));
        notices.into_iter().filter(|n| rank(&n.severity.to_lowercase()) >= level).collect()
    }
}

/// The order of `client_min_messages`.
fn rank(level: &str) -> u8 {
    match level {
        "error" => 6,
        "warning" => 5,
        "notice" => 4,
        "log" => 2,
        // INFO always reaches the client.
        "info" => 7,
        _ => 1,
    }
}
