//! The `sys` relations that list objects of all kinds, and helpers for building kind-specific relations.

mod job_runs;
pub mod objects;
mod progress;
mod upcoming_runs;

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::SystemRelation;
use sightline_types::error::Result;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::new(
        job_runs::SHAPE,
        job_runs::build,
        "Waiting, running, skipped and recently finished runs of all objects that run by themselves.",
    ),
    SystemRelation::new(
        upcoming_runs::SHAPE,
        upcoming_runs::build,
        "The next five times at which each object's trigger is due, before jitter. A paused object has none.",
    ),
    SystemRelation::new(
        objects::OBJECTS,
        objects::objects,
        "All objects on which the role has a privilege: alerts, schedules, segments, charts and so on.",
    ),
    SystemRelation::new(objects::OBJECT_DEFINITIONS, only_stored, "The history of each object's definition."),
    SystemRelation::new(objects::OBJECT_DEPENDENCIES, objects::object_dependencies, "What each object depends on."),
    SystemRelation::new(
        progress::PROGRESS,
        progress::progress,
        "The refreshes, backups and restores that are running.",
    ),
];

/// Builds a relation that has all its rows in the table of a [`History`](sightline_context::catalog::history::History).
pub fn only_stored(_: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of([])
}

/// A count as a `bigint`.
pub fn number(n: u64) -> Value {
    i64::try_from(n).unwrap_or(i64::MAX).into()
}
