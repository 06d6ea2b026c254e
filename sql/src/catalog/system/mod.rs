//! `sys`: what only Sightline has, and `cron`, which has the same as pg_cron. One file a subject; the line beside each gives its
//! shape as `relations.tsv` does.

mod alerts;
mod channels;
mod charts;
mod cron;
mod job_runs;
mod maintenance;
mod memory;
mod object_storage;
mod objects;
mod part_columns;
mod parts;
mod schedule_stats;
mod schedules;
mod segments;
mod statements;
mod tenants;

use arrow::array::RecordBatch;
use sightline_storage::catalog::{History, PartitionExpr, TableDef};
use sightline_storage::error::Result;
use sightline_storage::ids::ColumnId;
use sightline_storage::table::TableSnapshot;

use super::Build;
use super::relation::Relation;
use crate::plan::QueryContext;

/// All relations of `sys`.
pub(super) const RELATIONS: [(&str, Build); 36] = [
    (parts::SHAPE, parts::build),
    (tenants::SHAPE, tenants::build),
    (memory::SHAPE, memory::build),
    (part_columns::SHAPE, part_columns::build),
    (object_storage::SHAPE, object_storage::build),
    (maintenance::SHAPE, maintenance::build),
    (schedules::SHAPE, schedules::build),
    (schedule_stats::SHAPE, schedule_stats::build),
    (job_runs::SHAPE, job_runs::build),
    (cron::JOB, cron::job),
    (cron::JOB_RUN_DETAILS, cron::job_run_details),
    (statements::SHAPE, statements::build),
    (statements::INFO_SHAPE, statements::build_info),
    (objects::OBJECTS, objects::objects),
    (objects::OBJECT_DEFINITIONS, only_stored),
    (objects::OBJECT_DEPENDENCIES, objects::object_dependencies),
    (objects::ENTITIES, objects::entities),
    (objects::PROBES, objects::probes),
    (objects::PROBE_RESULTS, only_stored),
    (objects::METRICS, only_stored),
    (alerts::ALERTS, alerts::alerts),
    (alerts::ALERT_INSTANCES, alerts::alert_instances),
    (alerts::ALERT_HISTORY, only_stored),
    (alerts::ALERT_EVALUATIONS, alerts::alert_evaluations),
    (alerts::SILENCES, alerts::silences),
    (channels::CHANNELS, channels::channels),
    (channels::TEMPLATES, channels::templates),
    (channels::SECRETS, channels::secrets),
    (channels::NOTIFICATIONS, channels::notifications),
    (segments::SEGMENTS, segments::segments),
    (segments::MATVIEWS_REFRESH, segments::matviews_refresh),
    (segments::SEGMENT_HISTORY, only_stored),
    (segments::SEGMENT_OVERRIDES, only_stored),
    (segments::PROGRESS, segments::progress),
    (charts::CHARTS, charts::charts),
    (charts::DASHBOARDS, charts::dashboards),
];

/// All rows of such a relation are in a hidden table ([`history`](super::history)).
fn only_stored(_: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of([])
}

/// Bytes of a table: its parts on disk and its hot rows in memory.
pub(super) fn table_bytes(table: &TableSnapshot) -> u64 {
    table.cold_bytes() + table.hot_bytes()
}

/// The options of a table's `WITH (…)`, as they would be written.
pub(super) fn table_options(table: &TableDef) -> Vec<(&'static str, String)> {
    let mut options = Vec::new();
    if !table.partition_by.is_empty() {
        let keys = table.partition_by.iter().map(|p| partition_key(table, p)).collect::<Vec<_>>();
        options.push(("partition_by", keys.join(", ")));
    }
    if !table.cluster_by.is_empty() {
        let columns = table.cluster_by.iter().map(|c| column(table, *c)).collect::<Vec<_>>();
        options.push(("cluster_by", columns.join(", ")));
    }
    if let Some(us) = table.retention_us {
        options.push(("retention", duration(us)));
    }
    if table.history.length_us != History::default().length_us {
        options.push(("history", duration(table.history.length_us)));
    }
    options
}

fn column(table: &TableDef, id: ColumnId) -> String {
    table.column_by_id(id).map_or_else(|| id.to_string(), |c| c.name.clone())
}

fn partition_key(table: &TableDef, key: &PartitionExpr) -> String {
    match key {
        PartitionExpr::Value(c) => column(table, *c),
        PartitionExpr::Hour(c) => format!("hour({})", column(table, *c)),
        PartitionExpr::Day(c) => format!("day({})", column(table, *c)),
        PartitionExpr::Month(c) => format!("month({})", column(table, *c)),
        PartitionExpr::Year(c) => format!("year({})", column(table, *c)),
        PartitionExpr::Hash(c, n) => format!("hash({}, {n})", column(table, *c)),
    }
}

/// A time in the largest unit that holds it exactly.
fn duration(us: i64) -> String {
    const UNITS: [(i64, &str); 4] =
        [(86_400_000_000, "day"), (3_600_000_000, "hour"), (60_000_000, "minute"), (1_000_000, "second")];
    for (size, name) in UNITS {
        if us % size == 0 {
            let n = us / size;
            return format!("{n} {name}{}", if n == 1 { "" } else { "s" });
        }
    }
    format!("{us} microseconds")
}
