//! `sys.erasures`, and the metrics of erasures.

use std::collections::HashMap;

use arrow::array::RecordBatch;
use sightline_backup::list_retentions;
use sightline_context::catalog::relation::Relation;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_types::error::Result;

use crate::ledger::{Entry, Progress, Stage, list_pending};
use crate::worker::{Activity, Job};

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15910\tsys\terasures\tv
    erasure_id:int8                The number that ERASE returned.
    entity:text                    The qualified name of the entity or table, as it was then.
    state:text                     `removing`, `purging` or `done`.
    detail:text                    What it is doing or waiting for, or why its last attempt failed; NULL if that is not known.
    rows:int8                      The current rows that the statement deleted or changed.
    requested_at:timestamptz       When ERASE ran.
    requested_by:name              The role that ran it.
    done_at:timestamptz            When it became `done`; NULL until then.
    backups_expire_at:timestamptz  When `keep` lets the last backup with the erased rows expire: `infinity` without `keep`, and NULL if there is no such backup.",
    build_rows,
    "The latest [erasure](erasure.md) of each key, without the key. Only the tenant's owner and superusers see rows.",
);

/// The timestamp `infinity`.
const NEVER: i64 = i64::MAX;

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    if !ctx.identity.superuser && !ctx.identity.owner {
        return relation.of([]);
    }
    let (pending, retentions): (HashMap<String, Progress>, _) =
        (list_pending(&ctx.snapshot, |_| true)?.into_iter().collect(), list_retentions(&ctx.snapshot));
    let mut entries = Entry::list(&ctx.snapshot)?;
    entries.sort_by_key(|(_, entry)| entry.id);
    relation.of(entries.into_iter().map(|(name, entry)| {
        let (state, job) = match pending.get(&name).map(|progress| progress.stage) {
            Some(Stage::Removing) => ("removing", Some(Job::Remove)),
            Some(Stage::Purging) => ("purging", Some(Job::Purge)),
            Some(Stage::Purged) => ("purging", Some(Job::CopyLedger)),
            None => ("done", None),
        };
        let end = entry.done_at.unwrap_or(ctx.now_us);
        let older = retentions.iter().filter(|(started_at, _)| *started_at < end);
        Ok(vec![
            entry.id.into(),
            entry.entity.into(),
            state.into(),
            job.and_then(|job| Activity::of(&ctx.database).get_detail(ctx.identity.tenant, job)).into(),
            entry.rows.into(),
            entry.requested_at.into(),
            entry.requested_by.into(),
            entry.done_at.into(),
            older.map(|(_, keep_us)| keep_us.map_or(NEVER, |us| end.saturating_add(us))).max().into(),
        ])
    }))
}

/// Of the tenants whose home this node is.
#[derive(Clone, Copy, Debug, Default)]
pub struct Metrics {
    pub pending: u64,
    /// Since the oldest pending erasure was requested.
    pub age_seconds: u64,
}

pub fn collect_metrics(database: &Database) -> Metrics {
    let (engine, mut metrics) = (&database.engine, Metrics::default());
    for tenant in engine.meta().tenants.values().filter(|tenant| engine.homes().tenure(tenant.group).is_some()) {
        let Ok(snapshot) = engine.snapshot(tenant.id) else { continue };
        for (name, _) in list_pending(&snapshot, |_| true).unwrap_or_default() {
            let Ok(Some(entry)) = Entry::find(&snapshot, &name) else { continue };
            let age_us = engine.clock().now_us().saturating_sub(entry.requested_at);
            metrics.pending += 1;
            metrics.age_seconds = metrics.age_seconds.max(u64::try_from(age_us / 1_000_000).unwrap_or_default());
        }
    }
    metrics
}
