//! Change capture from other databases.
//!
//! A subscription creates a table for each remote one (`tables`), and copies the rows in one snapshot. It then merges whole remote
//! transactions by key (`changes`) and applies them (`batch`). The position commits with the rows, and the source learns of it
//! only afterwards (`follow`), so each change is applied exactly once.

mod batch;
mod changes;
mod define;
mod follow;
mod lookup;
mod subscription;
mod tables;
mod views;

use sightline_connectors::failure::{Reaction, choose_reaction, is_row_error};
use sightline_context::registry::Registry;
use sightline_session::hooks::AfterCatalogChange;
use sightline_types::error::{Error, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_watch::runner::ObjectRunner;

/// Registers the runner of subscriptions and their views.
pub fn register(registry: &mut Registry) {
    registry.add(ObjectRunner {
        options: &[subscription::SCHEMA_OPTION, subscription::REMOVED_PARTITIONS_OPTION],
        before_define: |session, _, clauses| Box::pin(define::prepare_dead_letters(session, clauses)),
        after_define: |session, allowed, object, old| {
            Box::pin(define::finish_definition(session, allowed, object, old))
        },
        should_pause,
        restart: define::restart,
        export: define::export_progress,
        prepare_cleanup: define::prepare_cleanup,
        ..ObjectRunner::new(ObjectKind::Subscription, define::check_definition, |task| Box::pin(follow::run(task)))
    });
    registry.add(AfterCatalogChange(define::warn_of_slots));
    views::register(registry);
}

fn should_pause(error: &Error) -> bool {
    choose_reaction(error) == Reaction::Pause
        || is_row_error(error)
        || error.code() == SqlState::DEPENDENT_OBJECTS_STILL_EXIST
}
