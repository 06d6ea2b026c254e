//! The `sys` relations that list objects of all kinds, and helpers for building kind-specific relations.

mod job_runs;
pub mod objects;
mod progress;
mod upcoming_runs;

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(
        Exposure::Objects(&ObjectKind::ALL, &["return_message"]),
        job_runs::SHAPE,
        job_runs::build,
        "Waiting, running, skipped and recently finished runs of all objects that run by themselves.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        upcoming_runs::SHAPE,
        upcoming_runs::build,
        "The next five times at which each object's trigger is due, before jitter. A paused object has none.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&ObjectKind::ALL, &["paused_reason"]),
        objects::OBJECTS,
        objects::objects,
        "All objects on which the role has a privilege: alerts, schedules, segments, charts and so on.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        objects::OBJECT_DEFINITIONS,
        only_stored,
        "The history of each object's definition.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        objects::OBJECT_DEPENDENCIES,
        objects::object_dependencies,
        "What each object depends on.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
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
