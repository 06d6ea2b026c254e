//! The backups that a tenant was restored from. They still have the people whom it erases afterwards.
//!
//! Once it has taken the original's place, which is to say one of its names, it writes its ledger there too. That goes to a file
//! of its own, since the original may still write the other one. A copy under another name writes nothing: an erasure that
//! somebody tries out in it must not reach the restores of the original.

use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::catalog::TenantDef;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::secret::Secret;

use crate::archiver::open_key;
use crate::destination::Backups;
use crate::ledger::{LedgerCopy, export_ledger};
use crate::location::normalize_name;
use crate::reader::Recovered;
use crate::repository::{Repository, Source};
use crate::secrets::SecretImport;
use crate::writer::find_tenant;

/// Followed by the location. Unlike those of destinations, these records are in backups, so a tenant knows its ancestors' too.
const RECORD_PREFIX: &str = "origin ";
const FILE_PREFIX: &str = "erasures-";

#[derive(Serialize, Deserialize)]
struct Origin {
    source: Source,
    /// What the original was called.
    names: Vec<String>,
    /// The backup's key, sealed for this tenant.
    key: Option<String>,
}

fn list_records(snapshot: &TenantSnapshot) -> impl Iterator<Item = (&str, Origin)> {
    let records = snapshot.records.of(RecordKind::State, ObjectId(0));
    records.filter_map(|(key, record)| Some((key.name.strip_prefix(RECORD_PREFIX)?, decode_value(&record.value).ok()?)))
}

/// The locations that a tenant, or one that it descends from, was restored from.
pub fn list_origins(snapshot: &TenantSnapshot) -> Vec<String> {
    list_records(snapshot).map(|(location, _)| location.to_owned()).collect()
}

/// The operations that record where a restored state comes from, and seal the keys of its earlier origins for the new tenant.
pub(crate) fn record_origin(
    recovered: &Recovered,
    passphrase: Option<&Secret>,
    secrets: &SecretImport,
) -> Result<Vec<Op>> {
    let (snapshot, repository) = (recovered.replay.snapshot(), &recovered.parts.repository);
    let key = passphrase.map(|passphrase| secrets.key.seal(secrets.new_tenant, passphrase)).transpose()?;
    let newest = repository.location.name.as_str();
    let mut origins = vec![(newest, Origin { source: repository.source, names: recovered.names.clone(), key })];
    for (location, origin) in list_records(&snapshot).filter(|(location, _)| *location != newest) {
        let key = origin.key.as_deref().map(|sealed| secrets.reseal(sealed)).transpose()?.flatten();
        origins.push((location, Origin { key, ..origin }));
    }
    let put = |(location, origin): (&str, Origin)| {
        let key =
            RecordKey { kind: RecordKind::State, object: ObjectId(0), name: format!("{RECORD_PREFIX}{location}") };
        Op::PutRecord(snapshot.records.change(key, Some(encode_value(&origin))))
    };
    Ok(origins.into_iter().map(put).collect())
}

/// The ledgers that restored tenants have written to a backup.
pub(crate) async fn read_later_ledgers(repository: &Repository) -> Result<Vec<LedgerCopy>> {
    let mut ledgers = Vec::new();
    for file in repository.location.list().await?.keys().filter(|file| file.starts_with(FILE_PREFIX)) {
        ledgers.extend(repository.find_document(file).await?.map(|document| document.body));
    }
    Ok(ledgers)
}

/// Writes a tenant's ledger to its origins, unless `is_dry_run`. Returns those that still have their backup and lack the ledger, each
/// with the reason. A recovery may leave its location read-only for good, so no erasure waits for one.
///
/// # Errors
/// 3D000 if the tenant is gone.
#[boxed]
pub async fn copy_to_origins(database: &Database, tenant: TenantId, is_dry_run: bool) -> Result<Vec<(String, Error)>> {
    let def = find_tenant(&database.engine.meta(), tenant)?.clone();
    let origins = Vec::from_iter(
        list_records(&*database.engine.snapshot(tenant)?).map(|(location, origin)| (location.to_owned(), origin)),
    );
    let mut missed = Vec::new();
    for (location, origin) in origins {
        let copied = Box::pin(copy_to_origin(database, &def, &location, &origin, is_dry_run)).await;
        missed.extend(copied.err().map(|error| (location, error)));
    }
    Ok(missed)
}

async fn copy_to_origin(
    database: &Database,
    tenant: &TenantDef,
    location: &str,
    origin: &Origin,
    is_dry_run: bool,
) -> Result<()> {
    normalize_name(database, location)?;
    let (key, absent) = (origin.key.as_ref().map(|key| open_key(database, tenant.id, key)), SqlState::new("58P01"));
    let accept =
        |found| if found == origin.source { Ok(()) } else { Err(Error::new(absent, "it holds another backup")) };
    let repository = match Repository::open(database, location, key.transpose()?.as_ref(), accept).await {
        Err(error) if error.code() == absent => return Ok(()),
        opened => opened?,
    };
    if !origin.names.contains(&tenant.name) {
        let message = "this tenant does not have the name of the one that it was restored from";
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    if is_dry_run {
        return Ok(());
    }
    // So that an older ledger cannot replace a newer one.
    let activity = Backups::of(database).share_activity(tenant.id, location);
    let _turn = activity.turn.lock().await;
    let ledger = export_ledger(&*database.engine.snapshot(tenant.id)?);
    repository
        .write_document(&format!("{FILE_PREFIX}{}-{}", tenant.id.0, tenant.created_at), &ledger, true)
        .await
        .map(drop)
}
