//! Named charts and dashboards as objects: their validation, system relations and signed URLs.
//!
//! `sightline-plan` plans a call of a chart, and `sightline-session` draws it.

mod chart;
mod controls;
mod dashboard;
mod system;
mod urls;

use sightline_context::registry::Registry;
use sightline_lifecycle::kind::register_kind;

pub use self::dashboard::check_layout;

/// Registers charts and dashboards, and their relations and functions.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &chart::ChartHandler);
    register_kind(registry, &dashboard::DashboardHandler);
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    sightline_system::functions::register_in_sys(registry, urls::FUNCTIONS);
    registry.add(urls::DESCRIPTIONS);
}
