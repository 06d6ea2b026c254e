//! Completes the removal after its first command, or after a restore or crash without one. The caller holds the
//! tenant's turn.
//!
//! Pipelines, refreshes and campaigns can have read a row before that command and commit after it. So each round does
//! this:
//!
//! 1. It rewrites the records that those writers commit by compare-and-swap. One that started earlier now fails, and
//!    starts again from a newer snapshot.
//! 2. It cleans the instances of alerts, and runs another pass for what was committed before step 1.
//! 3. It refreshes the materialized views in full.
//!
//! One round is enough unless a segment reads one of those views, from which it may have got the key back before the
//! refresh. Then rounds follow until one finds nothing, up to [`ROUNDS_MAX`]. A last command moves the erasures to
//! [`Stage::Purging`].
//!
//! The steps commit separately and record no progress, so after a crash or failover the sweep starts over. It does not
//! stop a user's transaction from inserting the key again.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt;
use sightline_context::database::Database;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, ObjectKind};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::failpoint;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_syntax::words::qualified_ident;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{SUPERUSER, TenantId};

use crate::derived::{feeds_segments, list_views};
use crate::key::{Key, read_keys};
use crate::ledger::{Entry, Header, Pending, Stage, advance_erasures, commit_records, list_pending};
use crate::mentions::Mentions;
use crate::pass::{Pass, TRIES_MAX, report_contention};
use crate::query::{Versions, find_matches, number_items, provide_keys, renew_context};
use crate::rules::Rules;
use crate::scope::{Scope, name_columns};
use crate::worker::Activity;

const KEYS_PER_PASS: usize = 1000;
/// Segments and materialized views that read one another need a round for each step.
const ROUNDS_MAX: usize = 4;

pub(crate) struct Sweep<'a> {
    pub(crate) database: &'a Arc<Database>,
    pub(crate) tenure: &'a Tenure,
    pub(crate) tenant: TenantId,
}

impl Sweep<'_> {
    /// Completes all removals without knowing their keys, and then opens a restored tenant.
    pub(crate) async fn resume_removals(&self) -> Result<()> {
        debug_assert!(Activity::of(self.database).is_turn_taken(self.tenant), "a sweep runs in its tenant's turn");
        let (header, groups) = {
            let (snapshot, mut groups) = (self.database.engine.snapshot(self.tenant)?, BTreeMap::<_, Vec<_>>::new());
            // Erasures with the same rules share their passes. A missing entry gets a position that `get_rules` reports
            // as damage.
            for pending in list_pending(&snapshot, |progress| progress.stage == Stage::Removing)? {
                groups
                    .entry(Entry::find(&snapshot, &pending.0)?.map_or(usize::MAX, |e| e.rules))
                    .or_default()
                    .push(pending);
            }
            (Header::find(&snapshot)?.unwrap_or_default(), groups)
        };
        let mut outcome = Ok(());
        for (position, pending) in groups {
            let rules = header.get_rules(position)?;
            let keys = Box::pin(self.recover_keys(&header, rules, &pending)).await?;
            // A removal that fails does not hold up those with other rules, but it keeps a restored tenant closed.
            outcome = outcome.and(Box::pin(self.finish_removal(rules, &keys, &pending)).await);
        }
        outcome?;
        commit_records(self.database, self.tenure, self.tenant, |snapshot| {
            let gate = RecordKey::of_restored_erasures();
            Ok(Vec::from_iter(snapshot.records.get(&gate).map(|_| Op::PutRecord(snapshot.records.change(gate, None)))))
        })
        .await
        .map(drop)
    }

    pub(crate) async fn finish_removal(&self, rules: &Rules, keys: &[Key], pending: &[Pending]) -> Result<()> {
        debug_assert!(Activity::of(self.database).is_turn_taken(self.tenant), "a sweep runs in its tenant's turn");
        for round in 0..ROUNDS_MAX {
            let snapshot = self.database.engine.snapshot(self.tenant)?;
            let Some(scope) = Scope::new(&snapshot.catalog, rules)? else { break };
            let views = list_views(&snapshot, &scope);
            let is_last = !feeds_segments(&snapshot.catalog, &scope, &views);
            drop(snapshot);
            // Before the passes: a writer that commits ahead of this is seen by them, and one that does not fails.
            self.restart_writers(&scope).await?;
            let mut has_found = false;
            for keys in keys.chunks(KEYS_PER_PASS) {
                Box::pin(self.clean_alerts(rules, keys)).await?;
                has_found |= Box::pin(self.remove_rows(rules, keys)).await?;
            }
            // The first round refreshes the views even if it finds nothing, since they still have what the first
            // command removed.
            if round > 0 && !has_found {
                break;
            }
            let mut refreshed = Ok(());
            for view in &views {
                refreshed = refreshed.and(Box::pin(self.refresh_view(view)).await);
            }
            refreshed?;
            if is_last {
                break;
            }
        }
        failpoint::pass("erasure::removed");
        advance_erasures(self.database, self.tenure, self.tenant, pending, |p| p.stage = Stage::Purging).await.map(drop)
    }

    async fn open_session(&self) -> Result<Session> {
        let settings =
            [("application_name", "erasure"), ("statement_timeout", "0"), ("default_transaction_read_only", "off")];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
        let mut session = Session::open_internal(self.database, self.tenant, SUPERUSER, settings)?;
        session.pass_barrier().await.map(|()| session)
    }

    /// Raises the versions of the records that each batch, refresh and tick writes by compare-and-swap.
    async fn restart_writers(&self, scope: &Scope) -> Result<()> {
        let pipelines = scope.writers.iter().filter(|(def, _)| def.kind == ObjectKind::Pipeline);
        // A pipeline in its first batch has no record yet, so one is created for that batch to conflict with.
        let pipelines = pipelines.map(|(def, _)| (RecordKey::of_progress(def.id), Some(Bytes::from_static(b"{}"))));
        let others = scope.objects.iter().map(|def| (RecordKey::first(RecordKind::State, def.id), None));
        for (key, initial) in Vec::from_iter(pipelines.chain(others)) {
            commit_records(self.database, self.tenure, self.tenant, |snapshot| {
                let value = snapshot.records.get(&key).map(|record| record.value.clone()).or(initial.clone());
                let value = value.filter(|_| snapshot.catalog.object(key.object).is_some());
                Ok(Vec::from_iter(value.map(|value| Op::PutRecord(snapshot.records.change(key.clone(), Some(value))))))
            })
            .await?;
        }
        Ok(())
    }

    /// Kept out of the pass: every evaluation of an alert changes its record, and would make the whole pass start
    /// again.
    async fn clean_alerts(&self, rules: &Rules, keys: &[Key]) -> Result<()> {
        let mut session = self.open_session().await?;
        let ctx = renew_context(&*session.context()?)?;
        let has_alerts = ctx.snapshot.catalog.objects.values().any(|def| def.kind == ObjectKind::Alert);
        let Some(scope) = Scope::new(&ctx.snapshot.catalog, rules)?.filter(|_| has_alerts) else { return Ok(()) };
        let values = provide_keys(&ctx, keys, &scope.key_types).await?;
        let rows = find_matches(&ctx, scope.root.id, &name_columns(&scope.root, &scope.key), &values).await?;
        let mentions = Mentions::new(&ctx, &scope, keys, &rows).await?;
        commit_records(self.database, self.tenure, self.tenant, |now| mentions.clean_alerts(now)).await.map(drop)
    }

    /// Returns whether there was something to remove.
    async fn remove_rows(&self, rules: &Rules, keys: &[Key]) -> Result<bool> {
        let mut session = self.open_session().await?;
        for _ in 0..TRIES_MAX {
            let ctx = renew_context(&*session.context()?)?;
            let Some(scope) = Scope::new(&ctx.snapshot.catalog, rules)? else { return Ok(false) };
            let pass = Box::pin(Pass::plan(&ctx, &scope, keys)).await?;
            if pass.effects.iter().all(|effect| effect.rows + effect.versions == 0) {
                return Ok(false);
            }
            if Box::pin(pass.commit(self.tenure)).await? {
                return Ok(true);
            }
        }
        Err(report_contention())
    }

    /// A full refresh also ends the view's history.
    async fn refresh_view(&self, view: &ObjectDef) -> Result<()> {
        let catalog = self.database.engine.snapshot(self.tenant)?.catalog.clone();
        let Some((view, schema)) = catalog.object(view.id).and_then(|def| Some((def, catalog.schema(def.schema)?)))
        else {
            return Ok(());
        };
        let sql = format!("REFRESH MATERIALIZED VIEW {} FULL", qualified_ident(&schema.name, &view.name));
        self.open_session().await?.run_simple(&sql).await.map(drop).map_err(|error| {
            let message = format!("could not refresh materialized view \"{}\": {}", view.name, error.message());
            Error::new(error.code(), message).hint("Repair it, drop it, or empty it with REFRESH … WITH NO DATA.")
        })
    }

    /// Finds the keys of these entries by computing the HMAC of each stored key. A key that no row has any more is not
    /// found, and gets no pass.
    async fn recover_keys(&self, header: &Header, rules: &Rules, pending: &[Pending]) -> Result<Vec<Key>> {
        let mut session = self.open_session().await?;
        let ctx = renew_context(&*session.context()?)?;
        let Some(scope) = Scope::new(&ctx.snapshot.catalog, rules)? else { return Ok(Vec::new()) };
        let (wanted, name) = (HashSet::<&String>::from_iter(pending.iter().map(|p| &p.0)), header.build_namer(rules));
        // The entity's own row may be purged, or never have existed, while other rows still refer to its key.
        let links = scope.list_key_links().map(|(link, values)| (link.table, values));
        let (mut keys, is_wanted) = (BTreeSet::new(), |key: &Key| wanted.contains(&name(key)));
        for (table, values) in
            Vec::from_iter([(scope.root.id, name_columns(&scope.root, &scope.key))].into_iter().chain(links))
        {
            if keys.len() < wanted.len() {
                keys.extend(scan_keys(&ctx, &scope, Versions::new(&ctx, table, None)?, &values, &is_wanted).await?);
            }
        }
        Ok(keys.into_iter().collect())
    }
}

async fn scan_keys(
    ctx: &QueryContext,
    scope: &Scope,
    versions: Versions,
    values: &[String],
    is_wanted: &(impl Fn(&Key) -> bool + Sync),
) -> Result<Vec<Key>> {
    let (columns, mut rows) = versions.select(&format!("DISTINCT {}", number_items(values)), "").await?;
    let mut found = Vec::new();
    while let Some(batch) = rows.try_next().await? {
        ctx.limits.check()?;
        let columns = Vec::from_iter(batch.columns().iter().zip(columns.iter().map(|column| &column.ty)));
        run_blocking(true, || {
            read_keys(&columns, &scope.key_types).map(|keys| found.extend(keys.into_iter().flatten().filter(is_wanted)))
        })?;
    }
    Ok(found)
}
