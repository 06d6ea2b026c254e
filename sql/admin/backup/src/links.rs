//! The calls from restores to crates above. Each has one provider, which `sql/src/links.rs` names.

use std::sync::OnceLock;

use crate::ledger::RestoredErasures;

static INSTALLED: OnceLock<Links> = OnceLock::new();

/// The providers that this crate calls.
pub struct Links {
    pub restored_erasures: RestoredErasures,
}

/// Installs the providers. Only the first call in a process has an effect.
pub fn install(links: Links) {
    INSTALLED.get_or_init(|| links);
}

pub(crate) fn get() -> &'static Links {
    INSTALLED.get().expect("the links are installed before a node starts")
}
