//! Alerts, schedules and probes: the objects that run SQL or a check on a trigger, and report trouble through channels.
//!
//! [`alert`] has the evaluation and the state machine of an alert. A failing schedule is an incident of the same machine. A probe
//! only records results ([`samples`]), which alerts can watch.

pub mod alert;
mod command;
mod probe;
pub mod samples;
mod schedule;
mod stale_names;
mod system;

use sightline_channels::outbox::Suppression;
use sightline_context::database::Database;
use sightline_context::registry::{NodeState, Registry};
use sightline_lifecycle::kind::register_kind;
use sightline_session::hooks::{AfterCatalogChange, BeforeDrop};
use sightline_session::statement::BeforeTenantDrop;
use sightline_types::ids::TenantId;

/// Applies silences and inhibitions to queued notifications.
pub const SUPPRESSION: Suppression = Suppression { find: alert::silence::find_suppressor, record: alert::owe };

/// Registers alerts, schedules and probes, and their relations.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &alert::kind::AlertHandler);
    register_kind(registry, &schedule::ScheduleHandler);
    register_kind(registry, &probe::ProbeHandler);
    registry.add(BeforeDrop(alert::incidents::close_dropped));
    registry.add(BeforeTenantDrop(|ctx, tenant| Box::pin(alert::incidents::close_tenant(ctx, tenant))));
    registry.add(AfterCatalogChange(stale_names::warn_of_stale_names));
    alert::backtest::register(registry);
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    registry.add(NodeState::new(|_| Ok(alert::figure::Traces::default())));
}

/// Discards the in-memory state of these tenants, which is stale once another node has been their home.
pub fn reset_tenants(database: &Database, tenants: &[TenantId]) {
    database.extension::<alert::figure::Traces>().lock().retain(|(tenant, ..), _| !tenants.contains(tenant));
}
