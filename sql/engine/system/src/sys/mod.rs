//! `sys`: what only Sightline has, and `cron`, which has the same as pg_cron. One file a subject; the line beside each gives its
//! shape as `relations.tsv` does.

mod cluster;
mod integrity;
mod live_queries;
mod maintenance;
mod memory;
mod object_storage;
mod part_columns;
mod parts;
mod slow_queries;
mod statements;
mod tenants;

use sightline_context::registry::{Exposure, SystemRelation};
use sightline_storage::catalog::{History, PartitionExpr, TableDef};
use sightline_storage::snapshot::TableSnapshot;
use sightline_types::ids::ColumnId;

/// Bytes of a table: its parts on disk and its hot rows in memory.
pub(crate) fn table_bytes(table: &TableSnapshot) -> u64 {
    table.cold_bytes() + table.hot_bytes()
}

/// The options of a table's `WITH (…)`, as they would be written.
pub(crate) fn table_options(table: &TableDef) -> Vec<(&'static str, String)> {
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

/// The relations about storage, memory and statements.
pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(
        Exposure::Tables(&["partition", "path", "rows", "deleted_rows"]),
        parts::SHAPE,
        parts::build,
        "Where the rows of each table are stored: one row for each Parquet part, and one for the hot rows.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        tenants::SHAPE,
        tenants::build,
        "All tenants for an operator, otherwise the current one.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        cluster::NODES_SHAPE,
        cluster::build_nodes,
        "The nodes of the cluster. `lag` is in log entries. For superusers and members of `pg_monitor`.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        cluster::GROUPS_SHAPE,
        cluster::build_groups,
        "The replication groups, with their leaders, members and tenants. For superusers and members of `pg_monitor`.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        integrity::SCRUB_SHAPE,
        integrity::build_scrub,
        "What each node has scrubbed and repaired since its start. For superusers and members of `pg_monitor`.",
    ),
    SystemRelation::declare(
        Exposure::Tables(&["path", "problem", "repair_error"]),
        integrity::DAMAGED_SHAPE,
        integrity::build_damaged,
        "Copies of parts that failed a check: up to 100 for each node, unrepaired ones first. For superusers.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        memory::SHAPE,
        memory::build,
        "Memory in use by statements and tenants. A superuser also sees each part of the node.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        live_queries::SHAPE,
        live_queries::build,
        "The open subscriptions of WebSocket clients on this node. `timed` ones also run without a commit.",
    ),
    SystemRelation::declare(
        Exposure::Tables(Exposure::ALL_COLUMNS),
        part_columns::SHAPE,
        part_columns::build,
        "The bounds of each column of each part, by which scans skip parts.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        object_storage::SHAPE,
        object_storage::build,
        "The state and traffic of the bucket that holds the parts, if there is one. For superusers.",
    ),
    SystemRelation::declare(
        Exposure::Tables(&["partition", "rows_dropped", "error"]),
        maintenance::SHAPE,
        maintenance::build,
        "Running and recent flushes, compactions and retention drops since the last start.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        slow_queries::SHAPE,
        slow_queries::build,
        "The latest statements on this node that took at least `log_min_duration_statement`, without their constants.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        statements::SHAPE,
        statements::build,
        "The cost of each kind of statement, as in PostgreSQL's extension. Unmeasured columns are 0.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        statements::INFO_SHAPE,
        statements::build_info,
        "When `pg_stat_statements` was last reset, and how often it has evicted entries.",
    ),
];
