//! The relations of `sys` and `cron` about alerts, schedules and probes.

mod alerts;
mod cron;
mod probes;
mod schedule_stats;
mod schedules;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::system::only_stored;
use sightline_types::object_kind::ObjectKind;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Schedule], &["paused_reason", "last_error"]),
        schedules::SHAPE,
        schedules::build,
        "Schedules, with their next run and the outcome of the last.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        schedule_stats::SHAPE,
        schedule_stats::build,
        "Totals over all runs of each schedule, under TimescaleDB's names.",
    ),
    SystemRelation::declare(Exposure::Nothing, cron::JOB, cron::job, "Schedules, under the names of pg_cron."),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Schedule], &["return_message"]),
        cron::JOB_RUN_DETAILS,
        cron::job_run_details,
        "The runs of schedules that have started, under the names of pg_cron.",
    ),
    SystemRelation::declare(Exposure::Nothing, probes::PROBES, probes::probes, "Probes and their targets."),
    SystemRelation::declare(
        Exposure::Nothing,
        probes::PROBE_RESULTS,
        only_stored,
        "The result of each probe run, retained for 30 days.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        probes::METRICS,
        only_stored,
        "Samples of the server's own metrics, retained for 7 days. For superusers.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Alert], &["last_error"]),
        alerts::ALERTS,
        alerts::alerts,
        "Alerts and their current state.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Alert], Exposure::ALL_COLUMNS),
        alerts::ALERT_INSTANCES,
        alerts::alert_instances,
        "The current state of each alert for each of its keys.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Alert], Exposure::ALL_COLUMNS),
        alerts::ALERT_HISTORY,
        only_stored,
        "The state changes of alert instances, retained for 90 days.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Alert], &["message"]),
        alerts::ALERT_EVALUATIONS,
        alerts::alert_evaluations,
        "Recent evaluations of alerts.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Alert], &["predicate", "comment", "matched_instances"]),
        alerts::SILENCES,
        alerts::silences,
        "The silences of alerts.",
    ),
];
