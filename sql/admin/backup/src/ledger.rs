//! Copies a tenant's ledger of erasures to its backups, so that a restore of an older state can repeat them.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_storage::command::Op;
use sightline_storage::records::RecordKind;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, ObjectId, TenantId};

use crate::archiver::open_key;
use crate::destination::{Backups, Destination};
use crate::links;
use crate::location::normalize_name;
use crate::origin::{list_origins, read_later_ledgers};
use crate::reader::Recovered;
use crate::repository::{Repository, Source};
use crate::writer::find_tenant;

const FILE: &str = "erasures";

/// The records of kind [`RecordKind::Erasure`], by name.
pub type LedgerCopy = BTreeMap<String, String>;

/// Repeats erasures in a restored tenant.
pub struct RestoredErasures {
    /// Returns the operations that add the later erasures of these ledgers to a restored state.
    pub import: fn(&TenantSnapshot, &[LedgerCopy]) -> Result<Vec<Op>>,
    /// The same for the ledger of a tenant that was restored from the backup earlier.
    pub import_later: fn(&TenantSnapshot, &LedgerCopy) -> Result<Vec<Op>>,
    /// Runs them once the tenant exists, and reports the outcome to the client of RESTORE.
    pub repeat: for<'a> fn(&'a QueryContext, TenantId) -> BoxFuture<'a, ()>,
}

pub(crate) fn export_ledger(snapshot: &TenantSnapshot) -> LedgerCopy {
    let records = snapshot.records.of(RecordKind::Erasure, ObjectId(0));
    records.map(|(key, record)| (key.name.clone(), String::from_utf8_lossy(&record.value).into_owned())).collect()
}

/// The caller holds the destination's turn, so that an older ledger cannot replace a newer one.
pub(crate) async fn write_ledger(database: &Database, tenant: TenantId, repository: &Repository) -> Result<()> {
    let ledger = export_ledger(&*database.engine.snapshot(tenant)?);
    if ledger.is_empty() { Ok(()) } else { repository.write_document(FILE, &ledger, true).await.map(drop) }
}

pub(crate) async fn read_ledger(repository: &Repository) -> Result<LedgerCopy> {
    Ok(repository.find_document(FILE).await?.map(|document| document.body).unwrap_or_default())
}

/// Writes the ledger to each location that still has a backup of the tenant.
///
/// # Errors
/// That of the first location that fails. The others are written all the same.
#[boxed]
pub async fn copy_ledger(database: &Database, tenant: TenantId) -> Result<()> {
    let destinations = Vec::from_iter(
        Destination::list(&*database.engine.snapshot(tenant)?).map(|(location, found)| (location.to_owned(), found)),
    );
    let mut outcome = Ok(());
    for (location, destination) in destinations {
        let copied = Box::pin(copy_to_location(database, tenant, &location, &destination)).await;
        outcome = outcome.and(copied);
    }
    outcome
}

async fn copy_to_location(
    database: &Database,
    tenant: TenantId,
    location: &str,
    destination: &Destination,
) -> Result<()> {
    if normalize_name(database, location).is_err() {
        tracing::warn!(%tenant, location, "a backup gets no ledger of erasures, since its location is no longer allowed");
        return Ok(());
    }
    let activity = Backups::of(database).share_activity(tenant, location);
    let _turn = activity.turn.lock().await;
    let sealed = destination.key.as_ref().or(destination.archive.as_ref().and_then(|archive| archive.key.as_ref()));
    let key = sealed.map(|sealed| open_key(database, tenant, sealed)).transpose()?;
    let (own, absent) = (Source::of_tenant(find_tenant(&database.engine.meta(), tenant)?), SqlState::new("58P01"));
    let accept = |source| if source == own { Ok(()) } else { Err(Error::new(absent, "it holds another backup")) };
    match Repository::open(database, location, key.as_ref(), accept).await {
        Ok(repository) => write_ledger(database, tenant, &repository).await,
        Err(error) if error.code() == absent => Ok(()),
        Err(error) if error.code() == SqlState::INVALID_AUTHORIZATION => {
            Err(Error::new(error.code(), format!("the key of backup \"{location}\" is not known; run BACKUP again")))
        }
        Err(error) => Err(error),
    }
}

/// The locations whose archives have not yet shipped this entry of the log.
pub fn list_lagging_archives(snapshot: &TenantSnapshot, index: Index) -> Vec<String> {
    let is_lagging = |location: &&str| snapshot.find_backlog(location).is_some_and(|backlog| backlog.confirmed < index);
    Destination::list(snapshot).map(|(location, _)| location).filter(is_lagging).map(str::to_owned).collect()
}

/// For each of a tenant's backups, when it began and for how many microseconds it keeps a state; none for ever.
pub fn list_retentions(snapshot: &TenantSnapshot) -> Vec<(i64, Option<i64>)> {
    let own = Destination::list(snapshot).map(|(_, found)| (found.started_at.unwrap_or(i64::MIN), found.keep_us));
    // Nothing expires in a backup that its tenant no longer writes to.
    own.chain(list_origins(snapshot).iter().map(|_| (i64::MIN, None))).collect()
}

/// Adds the erasures that the backup's ledgers have, or that of the original tenant if it is on this node.
pub(crate) async fn import_erasures(ctx: &QueryContext, recovered: &mut Recovered) -> Result<()> {
    let (engine, mut ledgers) = (&ctx.database.engine, vec![std::mem::take(&mut recovered.ledger)]);
    let original = ctx.meta.tenant(recovered.tenant.id).filter(|original| engine.holds_group(original.group));
    if let Some(original) = original.filter(|original| Source::of_tenant(original) == recovered.parts.repository.source)
    {
        // A group without a majority may be the reason for the restore.
        drop(engine.barrier(&[original.group]).await);
        ledgers.extend(engine.snapshot(original.id).map(|snapshot| export_ledger(&snapshot)));
    }
    recovered.apply((links::get().restored_erasures.import)(&recovered.replay.snapshot(), &ledgers)?).await?;
    for ledger in read_later_ledgers(&recovered.parts.repository).await? {
        recovered.apply((links::get().restored_erasures.import_later)(&recovered.replay.snapshot(), &ledger)?).await?;
    }
    Ok(())
}

pub(crate) async fn repeat_erasures(ctx: &QueryContext, tenant_name: &str) {
    let tenant = ctx.database.engine.meta().tenants.get(tenant_name).map(|tenant| tenant.id);
    if let Some(tenant) = tenant {
        (links::get().restored_erasures.repeat)(ctx, tenant).await;
    }
}
