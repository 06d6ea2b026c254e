//! The calls from a statement's context to crates above. Each has one provider, which `sql/src/links.rs` names.

use std::sync::OnceLock;

use crate::database::tenants::QualifierRemover;
use crate::derived::DerivationTracer;
use crate::masking::MaskPlanner;
use crate::meter::AccountOpener;

static INSTALLED: OnceLock<Links> = OnceLock::new();

/// The providers that this crate calls.
pub struct Links {
    pub account_opener: AccountOpener,
    pub derivation_tracer: DerivationTracer,
    pub mask_planner: MaskPlanner,
    pub qualifier_remover: QualifierRemover,
}

/// Installs the providers. Only the first call in a process has an effect.
pub fn install(links: Links) {
    INSTALLED.get_or_init(|| links);
}

pub(crate) fn get() -> &'static Links {
    INSTALLED.get().expect("the links are installed before a node starts")
}
