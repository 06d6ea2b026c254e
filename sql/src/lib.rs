//! Sightline's SQL as one library: it assembles the crates in the folders beside `src`, and is what the server and other
//! programs depend on. Start at [`database::Database`].

mod exports;
mod links;
mod node;
mod system_catalog;

use sightline_context::registry::{self, Registry};

pub use self::exports::*;

/// Everything that plugs into the registry. A new feature adds its line here.
const FEATURES: &[fn(&mut Registry)] = &[
    sightline_plan::register,
    sightline_system::register,
    sightline_session::register,
    sightline_optimizer::register,
    sightline_operators::register,
    sightline_fragments::register,
    sightline_lifecycle::register,
    sightline_channels::register,
    sightline_alerts::register,
    sightline_segments::register,
    sightline_dashboards::register,
    sightline_policies::register,
    sightline_auth::register,
    sightline_quotas::register,
    sightline_audit::register,
    sightline_backup::register,
    sightline_endpoints::register,
    sightline_push::register,
    sightline_config::register,
    sightline_encryption::register,
    sightline_behaviour::register,
    sightline_statistics::register,
    sightline_series::register,
    sightline_search::register,
    sightline_geo::register,
    sightline_datatypes::register,
    sightline_routines::register,
    sightline_models::register,
    sightline_metrics::register,
    sightline_packs::register,
    sightline_rules::register,
    sightline_campaigns::register,
    sightline_reports::register,
    sightline_foreign::register,
    sightline_sources::register,
    sightline_subscriptions::register,
    sightline_sinks::register,
    sightline_quality::register,
    sightline_erasure::register,
];

fn install_features() {
    links::install();
    registry::install(FEATURES);
}

#[cfg(test)]
mod tests;
