//! BACKUP TENANT and STOP ARCHIVE, at the tenant's home.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_storage::backup::ArchiveChange;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::privileges::privilege;
use sightline_types::secret::Secret;

use crate::archiver::ship_remainder;
use crate::destination::{Archive, Backups, Destination, commit};
use crate::ledger::write_ledger;
use crate::options::{BackupOptions, Keep};
use crate::progress::Progress;
use crate::repository::{Repository, Source};
use crate::retention::remove_expired;
use crate::writer::{BaseSummary, StoredParts, Writer, find_tenant};

/// The most archives of a tenant. The owner's and the superusers' are counted separately.
const ARCHIVES_MAX: usize = 4;
/// The most destinations without an archive that a tenant remembers, counted likewise.
const DESTINATIONS_MAX: usize = 16;

/// A statement whose privileges have been checked. It is sent between nodes as JSON, so fields are never renamed.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Task {
    pub(crate) tenant: u32,
    pub(crate) location: String,
    pub(crate) role: u32,
    pub(crate) is_superuser: bool,
    pub(crate) action: Action,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Action {
    Backup { key: Option<String>, options: BackupOptions },
    StopArchive,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) at: i64,
    pub(crate) parts: u64,
    pub(crate) copied_parts: u64,
    pub(crate) bytes: u64,
    pub(crate) warning: Option<String>,
}

/// Runs a task. It can be cancelled at any point by dropping it.
///
/// # Errors
/// 57P03 unless this node is the tenant's home.
pub(crate) async fn run_task(database: Arc<Database>, task: Task, progress: Progress) -> Result<Report> {
    let tenant = TenantId(task.tenant);
    let tenure = database.find_tenure(tenant)?;
    let work = async {
        let activity = Backups::of(&database).share_activity(tenant, &task.location);
        progress.start_phase("waiting for another backup", 0);
        let _turn = activity.turn.lock().await;
        database.engine.tenure_barrier(&tenure).await?;
        if database.engine.snapshot(tenant).is_err() {
            // It may have been created a moment ago.
            database.engine.reconcile_tenants(&tenure).await?;
        }
        let old = Destination::find(&*database.engine.snapshot(tenant)?, &task.location)?;
        if !task.is_superuser && old.as_ref().is_some_and(|old| old.is_of_superuser) {
            return Err(privilege(&format!("must be superuser to change backup \"{}\"", task.location)));
        }
        let Action::Backup { key, options } = &task.action else {
            return Box::pin(stop_archive(&database, &task, old)).await;
        };
        progress.start_phase("opening the location", 0);
        let key = key.as_ref().map(Secret::new);
        let source = Source::of_tenant(find_tenant(&database.engine.meta(), tenant)?);
        let repository = Repository::open_or_create(&database, &task.location, key.as_ref(), source).await?;
        let (database, tenure, is_superuser) = (database.clone(), tenure.clone(), task.is_superuser);
        let writer = Writer { database, tenure, tenant, repository, is_superuser, progress };
        let destination = update_destination(&writer, &task, old.unwrap_or_default(), key.as_ref(), options)?;
        Box::pin(back_up(&writer, destination, options.full)).await
    };
    let interrupted = || Error::new(SqlState::CANNOT_CONNECT_NOW, "the backup was interrupted by a change of leader");
    tenure.closed.run_until_cancelled(work).await.ok_or_else(interrupted)?
}

/// Options that the statement omits stay as they were.
fn update_destination(
    writer: &Writer,
    task: &Task,
    mut destination: Destination,
    key: Option<&Secret>,
    options: &BackupOptions,
) -> Result<Destination> {
    (destination.is_of_superuser, destination.is_encrypted) = (task.is_superuser, key.is_some());
    destination.key = key.map(|key| writer.database.options.secret_key.seal(writer.tenant, key)).transpose()?;
    if destination.base.is_none() {
        destination.started_at.get_or_insert(writer.database.engine.clock().now_us());
    }
    match options.keep {
        Some(Keep::Microseconds(keep)) => destination.keep_us = Some(keep),
        Some(Keep::Forever) => destination.keep_us = None,
        None => {}
    }
    if let Some(interval_us) = options.archive_us {
        destination.archive.get_or_insert_with(Archive::default).interval_us = interval_us;
    }
    match &mut destination.archive {
        Some(archive) => {
            archive.role = task.role;
            archive.key.clone_from(&destination.key);
            archive.backlog_limit = options.backlog_limit.or(archive.backlog_limit);
            check_archive_count(&*writer.database.engine.snapshot(writer.tenant)?, task)?;
        }
        None if options.backlog_limit.is_some() => {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "option \"backlog_limit\" needs an archive"));
        }
        None => {}
    }
    Ok(destination)
}

fn check_archive_count(snapshot: &TenantSnapshot, task: &Task) -> Result<()> {
    let others = Destination::list(snapshot).filter(|(location, other)| {
        *location != task.location && other.archive.is_some() && other.is_of_superuser == task.is_superuser
    });
    if others.count() < ARCHIVES_MAX {
        return Ok(());
    }
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("a tenant cannot have more than {ARCHIVES_MAX} archives"))
        .hint("sys.backups lists them. Use STOP ARCHIVE to end one."))
}

async fn back_up(writer: &Writer, destination: Destination, is_full: bool) -> Result<Report> {
    let mut stored = if is_full { StoredParts::new() } else { writer.find_stored_parts().await? };
    let (known, keep_us) = (stored.len(), destination.keep_us);
    let base = add_base(writer, destination, &mut stored, false).await?;
    let warning = remove_expired(writer, keep_us).await.err();
    let warning = warning.map(|error| format!("expired files were not removed: {}", error.message()));
    let copied_parts = (stored.len() - known) as u64;
    Ok(Report { at: base.point.at, parts: base.parts, copied_parts, bytes: base.bytes, warning })
}

/// Writes a base and stores the destination. An archive that is new, or has a gap, starts from this base.
pub(crate) async fn add_base(
    writer: &Writer,
    mut destination: Destination,
    stored: &mut StoredParts,
    is_broken: bool,
) -> Result<BaseSummary> {
    let (database, location) = (&writer.database, &writer.repository.location.name);
    if let Some(archive) = &mut destination.archive {
        // The long copy comes first, so that the backlog stays small and a cancel leaves no archive behind.
        writer.copy_current_parts(stored).await?;
        let snapshot = database.engine.snapshot(writer.tenant)?;
        let (name, limit, mut ops) = (location.clone(), archive.get_backlog_limit(), Vec::new());
        if is_broken || snapshot.find_backlog(location).is_none() {
            ops.push(Op::Archive(ArchiveChange::Stop { name: name.clone() }));
            if archive.shipped.take().is_some() {
                destination.record_gap(database, writer.tenant, location);
            }
        }
        ops.extend([Op::Archive(ArchiveChange::Start { name, limit }), destination.put(&snapshot, location)]);
        commit(database, &writer.tenure, &snapshot, ops).await?;
        Backups::of(database).changed.notify_one();
    }
    let base = writer.write_base(stored).await?;
    destination.base = Some(base.point);
    if let Some(archive) = &mut destination.archive {
        archive.shipped.get_or_insert(base.point);
    }
    let snapshot = database.engine.snapshot(writer.tenant)?;
    let mut ops = forget_old_destinations(&snapshot, location, destination.is_of_superuser);
    ops.push(destination.put(&snapshot, location));
    commit(database, &writer.tenure, &snapshot, ops).await?;
    // After the destination is stored: from then on, each new erasure finds it.
    write_ledger(database, writer.tenant, &writer.repository).await?;
    Ok(base)
}

fn forget_old_destinations(snapshot: &TenantSnapshot, location: &str, is_of_superuser: bool) -> Vec<Op> {
    let others = Destination::list(snapshot).filter(|(name, other)| {
        *name != location && other.archive.is_none() && other.is_of_superuser == is_of_superuser
    });
    let mut others = others.collect::<Vec<_>>();
    others.sort_by_key(|(_, other)| std::cmp::Reverse(other.base));
    others.into_iter().skip(DESTINATIONS_MAX - 1).map(|(name, _)| Destination::remove(snapshot, name)).collect()
}

async fn stop_archive(database: &Arc<Database>, task: &Task, old: Option<Destination>) -> Result<Report> {
    let (tenant, location) = (TenantId(task.tenant), &task.location);
    if old.is_none_or(|old| old.archive.is_none()) {
        let name = find_tenant(&database.engine.meta(), tenant)?.name.clone();
        let message = format!("tenant \"{name}\" has no archive in \"{location}\"");
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, message).hint("sys.backups lists the archives."));
    }
    let tenure = database.find_tenure(tenant)?;
    // A location that cannot be written is one reason to stop.
    let warning = ship_remainder(database, &tenure, tenant, location).await.err();
    let warning = warning.map(|error| format!("the latest changes were not archived: {}", error.message()));
    let snapshot = database.engine.snapshot(tenant)?;
    let destination = Destination { archive: None, ..Destination::find(&snapshot, location)?.unwrap_or_default() };
    let stop = Op::Archive(ArchiveChange::Stop { name: location.clone() });
    commit(database, &tenure, &snapshot, vec![stop, destination.put(&snapshot, location)]).await?;
    Ok(Report { warning, ..Report::default() })
}
