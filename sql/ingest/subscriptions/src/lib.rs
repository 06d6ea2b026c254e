//! Change capture from other databases.
//!
//! A subscription creates a table for each remote one (`tables`), and copies the rows in one snapshot. It then merges whole remote
//! transactions by key (`changes`) and applies them (`batch`). The position commits with the rows, and the source learns of it
//! only afterwards (`follow`), so each change is applied exactly once.

mod batch;
mod changes;
mod define;
mod follow;
mod kind;
mod lookup;
mod protection;
mod subscription;
mod tables;
mod views;

use sightline_context::registry::Registry;
use sightline_lifecycle::kind::register_kind;
use sightline_session::hooks::AfterCatalogChange;

/// Registers subscriptions and their views.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &kind::SubscriptionHandler);
    registry.add(AfterCatalogChange(define::warn_of_slots));
    views::register(registry);
}
