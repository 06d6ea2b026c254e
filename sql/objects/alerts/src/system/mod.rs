//! The relations of `sys` and `cron` about alerts, schedules and probes.

mod alerts;
mod cron;
mod probes;
mod schedule_stats;
mod schedules;
use sightline_context::registry::SystemRelation;
use sightline_lifecycle::system::only_stored;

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
    SystemRelation::new(cron::JOB, cron::job, "Schedules, under the names of pg_cron."),
    SystemRelation::new(
        cron::JOB_RUN_DETAILS,
        cron::job_run_details,
        "The runs of schedules that have started, under the names of pg_cron.",
    ),
    SystemRelation::new(probes::PROBES, probes::probes, "Probes and their targets."),
    SystemRelation::new(probes::PROBE_RESULTS, only_stored, "The result of each probe run, retained for 30 days."),
    SystemRelation::new(
        probes::METRICS,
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
];
