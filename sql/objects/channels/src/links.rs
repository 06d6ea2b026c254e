//! Calls from this crate into higher-level crates. Each has one provider, which `sql/src/links.rs` names.

use std::sync::OnceLock;

use crate::outbox::Suppression;
use crate::outbox::files::ReportMailer;

static INSTALLED: OnceLock<Links> = OnceLock::new();

/// The providers that this crate calls.
pub struct Links {
    pub report_mailer: ReportMailer,
    pub suppression: Suppression,
}

/// Installs the providers. Only the first call in a process has an effect.
pub fn install(links: Links) {
    INSTALLED.get_or_init(|| links);
}

pub(crate) fn get() -> &'static Links {
    INSTALLED.get().expect("the links are installed before a node starts")
}
