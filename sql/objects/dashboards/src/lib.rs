//! Named charts and dashboards as objects: their validation, system relations and signed URLs.
//!
//! `sightline-plan` plans a call of a chart, and `sightline-session` draws it.

mod chart;
mod controls;
mod dashboard;
mod links;
mod system;
mod urls;

use sightline_context::registry::{Exposure, Registry};
use sightline_lifecycle::kind::register_kind;

pub use self::controls::warn_unread;
pub use self::dashboard::check_layout;
pub use self::links::record_link;

/// Registers charts and dashboards, and their relations and functions.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &chart::ChartHandler);
    register_kind(registry, &dashboard::DashboardHandler);
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    sightline_system::functions::declare_in_sys(registry, Exposure::Nothing, urls::FUNCTIONS);
    registry.add(urls::DESCRIPTIONS);
    links::register(registry);
}
