//! `sys.backups`, the rows of `sys.progress`, and the metrics.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use arrow::array::RecordBatch;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::catalog::objects::may_watch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_context::progress::StatementProgress;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::TenantId;

use crate::destination::{Backups, Destination};
use crate::progress::list_operations;
use crate::remote::fetch_status;

pub(crate) const BACKUPS: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15200\tsys\tbackups\tv
    tenant:name                 The tenant that is backed up.
    location:text               The folder or S3 URL of the backup.
    encrypted:bool              Whether the backup has a `key`.
    last_base_at:timestamptz    The time of the newest base; NULL before the first.
    keep:interval               How far back a restore stays possible; NULL for ever.
    archive:interval            How often changes are shipped; NULL without an archive.
    archived_until:timestamptz  The time up to which changes are shipped; NULL without an archive.
    lag:interval                The time since `archived_until`.
    backlog_bytes:int8          The size of the changes retained for shipping; NULL without an archive.
    gaps:int8                   How often the archive has fallen too far behind.
    last_gap_at:timestamptz     When that last happened; NULL if never.
    error:text                  Why archiving fails now, or NULL.",
    build_backups,
    "Where tenants are backed up to, and how far their archives are. A tenant's owner sees its own; a superuser sees all.",
);

/// One destination. It is sent between nodes as JSON, so fields are never renamed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Status {
    tenant: String,
    location: String,
    is_encrypted: bool,
    last_base_at: Option<i64>,
    keep_us: Option<i64>,
    archive_us: Option<i64>,
    archived_until: Option<i64>,
    lag_us: Option<i64>,
    backlog_bytes: Option<u64>,
    gaps: u32,
    last_gap_at: Option<i64>,
    error: Option<String>,
}

/// The destinations of the tenants that this node leads, or of one of them.
pub(crate) fn list_local(database: &Database, only: Option<TenantId>) -> Vec<Status> {
    let (engine, mut all) = (&database.engine, Vec::new());
    let now = engine.clock().now_us();
    for tenant in engine.meta().tenants.values().filter(|tenant| only.is_none_or(|id| id == tenant.id)) {
        let Some(snapshot) = engine.homes().tenure(tenant.group).and_then(|_| engine.snapshot(tenant.id).ok()) else {
            continue;
        };
        for (location, destination) in Destination::list(&snapshot) {
            let health = Backups::of(database).get_health(tenant.id, location);
            let archive = destination.archive.as_ref();
            let archived_until = archive.and_then(|a| a.shipped.map(|point| point.at).max(health.archived_until));
            all.push(Status {
                tenant: tenant.name.clone(),
                location: location.to_string(),
                is_encrypted: destination.is_encrypted,
                last_base_at: destination.base.map(|base| base.at),
                keep_us: destination.keep_us,
                archive_us: archive.map(|archive| archive.interval_us),
                archived_until,
                lag_us: archived_until.map(|until| now.saturating_sub(until).max(0)),
                backlog_bytes: snapshot.find_backlog(location).map(|backlog| backlog.bytes),
                gaps: destination.gaps,
                last_gap_at: destination.last_gap_at,
                error: archive.and(health.error.or(health.cluster_error)),
            });
        }
    }
    all
}

fn build_backups(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let only = (!ctx.identity.superuser).then_some(ctx.identity.tenant);
    let mut all = match ctx.database.engine.is_clustered() {
        _ if !ctx.identity.superuser && !ctx.identity.owner => Vec::new(),
        true => ctx.wait_for(async { Ok(collect_status(ctx, only).await) })?,
        false => list_local(&ctx.database, only),
    };
    all.sort_by(|a, b| (&a.tenant, &a.location).cmp(&(&b.tenant, &b.location)));
    // Two nodes may report a tenant during a change of leader.
    all.dedup_by(|a, b| (&a.tenant, &a.location) == (&b.tenant, &b.location));
    relation.of(all.into_iter().map(|status| {
        Ok(vec![
            status.tenant.into(),
            status.location.into(),
            status.is_encrypted.into(),
            status.last_base_at.into(),
            status.keep_us.into(),
            status.archive_us.into(),
            status.archived_until.into(),
            status.lag_us.into(),
            status.backlog_bytes.map(convert_count).into(),
            status.gaps.into(),
            status.last_gap_at.into(),
            status.error.into(),
        ])
    }))
}

/// Where a tenant is backed up to.
pub(crate) async fn list_locations(ctx: &QueryContext, tenant: TenantId) -> Vec<String> {
    let all = match ctx.database.engine.is_clustered() {
        true => collect_status(ctx, Some(tenant)).await,
        false => list_local(&ctx.database, Some(tenant)),
    };
    all.into_iter().map(|status| status.location).collect()
}

async fn collect_status(ctx: &QueryContext, only: Option<TenantId>) -> Vec<Status> {
    let tenants = ctx.meta.tenants.values().filter(|tenant| only.is_none_or(|id| id == tenant.id));
    let groups = tenants.map(|tenant| tenant.group).collect::<BTreeSet<_>>();
    let leaders =
        groups.into_iter().map(|group| ctx.database.engine.homes().get(group).leader).collect::<BTreeSet<_>>();
    let answers = join_all(leaders.iter().flatten().map(|node| fetch_status(&ctx.database, *node, only))).await;
    if leaders.contains(&None) || answers.iter().any(Result::is_err) {
        let message = "sys.backups omits the tenants whose leader cannot be reached";
        ctx.limits.push_notice_once(Notice::warning(SqlState::new("01000"), message));
    }
    answers.into_iter().flatten().flatten().collect()
}

pub(crate) fn convert_count(count: u64) -> Value {
    Value::Int(i64::try_from(count).unwrap_or(i64::MAX))
}

pub(crate) fn list_progress(ctx: &QueryContext) -> Vec<StatementProgress> {
    let operations = list_operations(&ctx.database).into_iter();
    let visible = operations.filter(|operation| {
        operation.tenant == ctx.identity.tenant
            && may_watch(ctx, operation.tenant, operation.role)
            // A superuser's statement may name other tenants.
            && (ctx.identity.superuser || operation.role == ctx.identity.role || !operation.role.is_operator())
    });
    let describe = visible.map(|operation| {
        let step = operation.progress.get();
        StatementProgress {
            pid: operation.pid,
            object: step.object,
            phase: format!("{}: {}", operation.command.to_lowercase(), step.phase),
            done: step.done,
            total: (step.total > 0).then_some(step.total),
            unit: "bytes",
            started_at: operation.started_at,
        }
    });
    describe.collect()
}

/// The figures of one node. The counters start at 0 with the process.
#[derive(Clone, Copy, Debug)]
pub struct Metrics {
    pub written_bytes: u64,
    /// BACKUP statements and attempts to archive that failed.
    pub failures: u64,
    pub gaps: u64,
    /// The largest lag among the archives that the node runs.
    pub lag_seconds: f64,
}

pub fn collect_metrics(database: &Database) -> Metrics {
    let backups = Backups::of(database);
    let lag_us = list_local(database, None).into_iter().filter_map(|status| status.lag_us).max();
    Metrics {
        written_bytes: backups.written_bytes.load(Ordering::Relaxed),
        failures: backups.failures.load(Ordering::Relaxed),
        gaps: backups.gaps.load(Ordering::Relaxed),
        lag_seconds: lag_us.unwrap_or_default() as f64 / 1e6,
    }
}
