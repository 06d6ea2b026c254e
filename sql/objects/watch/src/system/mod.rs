//! The relations of `sys` and `cron` about objects. The constant beside each builder gives its shape.

mod alerts;
mod channels;
mod charts;
mod cron;
mod job_runs;
mod models;
mod objects;
mod schedule_stats;
mod schedules;
mod segments;
mod upcoming_runs;

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::registry::SystemRelation;
use sightline_types::error::Result;

/// All rows of such a relation are in a hidden table ([`history`](sightline_context::catalog::history)).
fn only_stored(_: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of([])
}

/// The relations about objects.
pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::new(
        schedules::SHAPE,
        schedules::build,
        "Schedules, with their next run and the outcome of the last.",
    ),
    SystemRelation::new(
        schedule_stats::SHAPE,
        schedule_stats::build,
        "Totals over all runs of each schedule, under TimescaleDB's names.",
    ),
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
    SystemRelation::new(cron::JOB, cron::job, "Schedules, under the names of pg_cron."),
    SystemRelation::new(
        cron::JOB_RUN_DETAILS,
        cron::job_run_details,
        "The runs of schedules that have started, under the names of pg_cron.",
    ),
    SystemRelation::new(
        objects::OBJECTS,
        objects::objects,
        "All objects on which the role has a privilege: alerts, schedules, segments, charts and so on.",
    ),
    SystemRelation::new(objects::OBJECT_DEFINITIONS, only_stored, "The history of each object's definition."),
    SystemRelation::new(objects::OBJECT_DEPENDENCIES, objects::object_dependencies, "What each object depends on."),
    SystemRelation::new(
        objects::ENTITIES,
        objects::entities,
        "Entities: the tables and keys that segments are defined on.",
    ),
    SystemRelation::new(objects::PROBES, objects::probes, "Probes and their targets."),
    SystemRelation::new(objects::PROBE_RESULTS, only_stored, "The result of each probe run, retained for 30 days."),
    SystemRelation::new(
        objects::METRICS,
        only_stored,
        "Samples of the server's own metrics, retained for 7 days. For superusers.",
    ),
    SystemRelation::new(alerts::ALERTS, alerts::alerts, "Alerts and their current state."),
    SystemRelation::new(
        alerts::ALERT_INSTANCES,
        alerts::alert_instances,
        "The current state of each alert for each of its keys.",
    ),
    SystemRelation::new(
        alerts::ALERT_HISTORY,
        only_stored,
        "The state changes of alert instances, retained for 90 days.",
    ),
    SystemRelation::new(alerts::ALERT_EVALUATIONS, alerts::alert_evaluations, "Recent evaluations of alerts."),
    SystemRelation::new(alerts::SILENCES, alerts::silences, "The silences of alerts."),
    SystemRelation::new(
        channels::CHANNELS,
        channels::channels,
        "Notification channels and the state of their deliveries.",
    ),
    SystemRelation::new(channels::TEMPLATES, channels::templates, "Message templates."),
    SystemRelation::new(channels::SECRETS, channels::secrets, "The names of secrets, never their values."),
    SystemRelation::new(
        channels::NOTIFICATIONS,
        channels::notifications,
        "Pending notifications, and those of the last 30 days.",
    ),
    SystemRelation::new(segments::SEGMENTS, segments::segments, "Segments, with their version and size."),
    SystemRelation::new(
        segments::MATVIEWS_REFRESH,
        segments::matviews_refresh,
        "How and when each materialized view is refreshed.",
    ),
    SystemRelation::new(segments::SEGMENT_HISTORY, only_stored, "The versions of each segment, retained for 400 days."),
    SystemRelation::new(
        segments::SEGMENT_OVERRIDES,
        only_stored,
        "The keys that were manually included in or excluded from a segment.",
    ),
    SystemRelation::new(
        segments::PROGRESS,
        segments::progress,
        "The refreshes, backups and restores that are running.",
    ),
    SystemRelation::new(models::SHAPE, models::build, "Models, with their features and their current version."),
    SystemRelation::new(charts::CHARTS, charts::charts, "Named charts."),
    SystemRelation::new(charts::DASHBOARDS, charts::dashboards, "Dashboards."),
    SystemRelation::new(
        charts::PARAMETERS,
        charts::build_parameters,
        "The parameters that dashboards show as controls.",
    ),
    SystemRelation::new(charts::PANELS, charts::build_panels, "The panels of dashboards, with their ON CLICK clauses."),
];
