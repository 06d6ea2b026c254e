//! Ships the commands of the tenants whose home this node is. All that a successor needs is in the tenants' records.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use sightline_context::database::{Database, identity_of};
use sightline_macros::boxed;
use sightline_storage::cluster::Tenure;
use sightline_storage::failpoint;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, RoleId, TenantId};
use sightline_types::privileges::privilege;
use sightline_types::secret::Secret;
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::backup::add_base;
use crate::cluster_archive::ClusterArchive;
use crate::destination::{Activity, Archive, Backups, Destination, commit};
use crate::manifest::{LATEST_ARCHIVE, Point};
use crate::progress::Progress;
use crate::repository::{Repository, Source, require_key};
use crate::retention::remove_expired;
use crate::secrets::open_secret;
use crate::writer::{Writer, find_tenant};

/// How often the records are checked for changes.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest wait after a failure.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// How long a move waits for the archives of its tenant.
const LAST_SHIPMENT_TIME: Duration = Duration::from_secs(3);
const SEGMENT_BYTES: usize = 8 << 20;
/// Archives that write at a time, which bounds their memory.
const WRITERS_MAX: usize = 8;
/// The age at which a base is followed by a new one, which bounds the replay of a restore and lets old files expire.
const BASE_INTERVAL_US: i64 = US_PER_DAY;

/// Runs the archives until `stop` is cancelled.
///
/// # Errors
/// None: failures are in `sys.backups` and in the log.
#[boxed]
pub async fn run_archives(database: Arc<Database>, stop: CancellationToken) -> Result<()> {
    let (mut tasks, mut running) = (JoinSet::new(), HashMap::<(TenantId, String), AbortHandle>::new());
    let permits = Arc::new(Semaphore::new(WRITERS_MAX));
    while !stop.is_cancelled() {
        while tasks.try_join_next().is_some() {}
        running.retain(|_, task| !task.is_finished());
        for tenant in database.engine.meta().tenants.values() {
            let Some(tenure) = database.engine.homes().open_stay(tenant.group, tenant.id) else { continue };
            let Ok(snapshot) = database.engine.snapshot(tenant.id) else { continue };
            for (location, destination) in
                Destination::list(&snapshot).filter(|(_, destination)| destination.archive.is_some())
            {
                if let Some(whole) =
                    ClusterArchive::find(&database, tenant, location).filter(|_| destination.is_of_superuser)
                {
                    running.entry((tenant.id, whole.location.clone())).or_insert_with(|| {
                        tasks.spawn(tenure.closed.clone().run_until_cancelled_owned(Box::pin(whole.run())))
                    });
                }
                running.entry((tenant.id, location.to_string())).or_insert_with(|| {
                    let archiver = Archiver::new(&database, &tenure, tenant.id, location);
                    let work = Box::pin(archiver.run(permits.clone()));
                    tasks.spawn(tenure.closed.clone().run_until_cancelled_owned(work))
                });
            }
        }
        tokio::select! {
            () = stop.cancelled() => {}
            () = Backups::of(&database).changed.notified() => {}
            () = sleep(POLL_INTERVAL) => {}
        }
    }
    tasks.shutdown().await;
    Ok(())
}

/// Ships what a tenant's archives have not shipped yet, before a move interrupts them. A failure only widens the gap.
#[boxed]
pub async fn ship_archives(database: &Arc<Database>, tenure: &Tenure, tenant: TenantId) {
    let Ok(snapshot) = database.engine.snapshot(tenant) else { return };
    let archives = Destination::list(&snapshot).filter(|(_, destination)| destination.archive.is_some());
    let deadline = Instant::now() + LAST_SHIPMENT_TIME;
    for location in archives.map(|(location, _)| location.to_string()).collect::<Vec<_>>() {
        let activity = Backups::of(database).share_activity(tenant, &location);
        let ship = async {
            let _turn = activity.turn.lock().await;
            ship_remainder(database, tenure, tenant, &location).await
        };
        if !matches!(tokio::time::timeout_at(deadline, Box::pin(ship)).await, Ok(Ok(()))) {
            tracing::warn!(%tenant, location, "the latest changes were not archived before a move");
        }
    }
}

/// Ships what an archive has not shipped yet. The caller holds the destination's turn.
pub(crate) async fn ship_remainder(
    database: &Arc<Database>,
    tenure: &Tenure,
    tenant: TenantId,
    location: &str,
) -> Result<()> {
    let mut archiver = Archiver::new(database, tenure, tenant, location);
    let Some((_, archive)) = archiver.read_record() else { return Ok(()) };
    let writer = archiver.open_writer(&archive).await?;
    match archiver.ship_segments(&writer).await? {
        true => Ok(()),
        false => Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the archive needs a new base")),
    }
}

/// None once the archive is stopped or the tenant dropped.
pub(crate) fn read_archive(database: &Database, tenant: TenantId, location: &str) -> Option<(Destination, Archive)> {
    let destination = Destination::find(&*database.engine.snapshot(tenant).ok()?, location).ok()??;
    destination.archive.clone().map(|archive| (destination, archive))
}

pub(crate) fn open_key(database: &Database, tenant: TenantId, sealed: &str) -> Result<Secret> {
    open_secret(&database.options.secret_key, tenant, sealed).map(Secret::new).ok_or_else(|| {
        let message = "the backup's key was sealed with another secret_key_file; run BACKUP again";
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
    })
}

/// The archive of one tenant in one location.
struct Archiver {
    database: Arc<Database>,
    tenure: Tenure,
    tenant: TenantId,
    location: String,
    activity: Arc<Activity>,
    /// With the sealed key that opened it: deriving the key each time would be slow.
    repository: Option<(Option<String>, Repository)>,
}

impl Archiver {
    fn new(database: &Arc<Database>, tenure: &Tenure, tenant: TenantId, location: &str) -> Archiver {
        let activity = Backups::of(database).share_activity(tenant, location);
        let (database, tenure, location) = (database.clone(), tenure.clone(), location.to_string());
        Archiver { database, tenure, tenant, location, activity, repository: None }
    }

    fn read_record(&self) -> Option<(Destination, Archive)> {
        read_archive(&self.database, self.tenant, &self.location)
    }

    async fn run(mut self, permits: Arc<Semaphore>) {
        let mut last_attempt: Option<(Instant, bool)> = None;
        while let Some((_, archive)) = self.read_record() {
            let interval = Duration::from_micros(archive.interval_us.unsigned_abs());
            let wait = match last_attempt {
                Some((at, false)) => interval.clamp(POLL_INTERVAL, RETRY_INTERVAL).saturating_sub(at.elapsed()),
                Some((at, true)) if !self.is_urgent(&archive) => interval.saturating_sub(at.elapsed()),
                _ => Duration::ZERO,
            };
            if !wait.is_zero() {
                sleep(wait.min(POLL_INTERVAL)).await;
                continue;
            }
            let activity = self.activity.clone();
            let (_turn, _permit) = (activity.turn.lock().await, permits.acquire().await);
            let shipped = self.ship().await;
            last_attempt = Some((Instant::now(), shipped.is_ok()));
            self.record_outcome(shipped);
        }
    }

    /// Whether waiting for the interval risks a gap, or there is one.
    fn is_urgent(&self, archive: &Archive) -> bool {
        let Ok(snapshot) = self.database.engine.snapshot(self.tenant) else { return false };
        snapshot.find_backlog(&self.location).is_none_or(|backlog| backlog.bytes > archive.get_backlog_limit() / 4)
    }

    fn record_outcome(&mut self, outcome: Result<()>) {
        let error = outcome.err().map(|error| error.message().to_string());
        let mut health = self.activity.health.lock();
        if let Some(error) = &error {
            self.repository = None;
            Backups::of(&self.database).failures.fetch_add(1, Ordering::Relaxed);
            if health.error.as_ref() != Some(error) {
                tracing::warn!(tenant = %self.tenant, location = self.location, error, "archiving failed");
            }
        }
        health.error = error;
    }

    async fn ship(&mut self) -> Result<()> {
        let Some((_, archive)) = self.read_record() else { return Ok(()) };
        let writer = self.open_writer(&archive).await?;
        let is_continuous = self.ship_segments(&writer).await?;
        let Some((destination, archive)) = self.read_record() else { return Ok(()) };
        let now = self.database.engine.clock().now_us();
        let is_base_due = destination.base.zip(archive.shipped).is_none_or(|(base, shipped)| {
            shipped.index > base.index && now.saturating_sub(base.at) >= BASE_INTERVAL_US
        });
        if is_continuous && !is_base_due {
            return Ok(());
        }
        let keep_us = destination.keep_us;
        Box::pin(add_base(&writer, destination, &mut writer.find_stored_parts().await?, !is_continuous)).await?;
        remove_expired(&writer, keep_us).await
    }

    /// Checks that the archive's role may still back the tenant up.
    async fn open_writer(&mut self, archive: &Archive) -> Result<Writer> {
        let (database, tenant) = (self.database.clone(), self.tenant);
        let meta = database.engine.meta();
        let (def, identity) = (
            find_tenant(&meta, tenant)?,
            identity_of(&meta, &*database.engine.snapshot(tenant)?, RoleId(archive.role))?,
        );
        if !identity.write_files || !(identity.superuser || identity.owner) {
            return Err(privilege(&format!("role \"{}\" may no longer back up this tenant", identity.role_name)));
        }
        let repository = match self.repository.take().filter(|(key, _)| *key == archive.key) {
            Some((_, repository)) => repository,
            None => {
                let key = archive.key.as_deref().map(|sealed| open_key(&database, tenant, sealed)).transpose()?;
                require_key(&database, key.as_ref())?;
                let accept = |source| match source == Source::of_tenant(def) {
                    true => Ok(()),
                    false => {
                        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the location holds another backup"))
                    }
                };
                Repository::open(&database, &self.location, key.as_ref(), accept).await?
            }
        };
        self.repository = Some((archive.key.clone(), repository.clone()));
        let (tenure, is_superuser) = (self.tenure.clone(), identity.superuser);
        Ok(Writer { database, tenure, tenant, repository, is_superuser, progress: Progress::default() })
    }

    /// Returns false if there is no base that the archive could continue from.
    async fn ship_segments(&self, writer: &Writer) -> Result<bool> {
        let (engine, location) = (&self.database.engine, &self.location);
        let started = engine.clock().now_us();
        loop {
            let Some((mut destination, archive)) = self.read_record() else { return Ok(true) };
            let Some(shipped) = archive.shipped else { return Ok(false) };
            let segment = engine.read_archive(self.tenant, location, Index(shipped.index), SEGMENT_BYTES).await?;
            let Some(segment) = segment else { return Ok(false) };
            let mut end = Point { at: segment.covered_at, index: shipped.index };
            if segment.entries > 0 {
                match writer.write_segment(shipped.index, &segment).await {
                    // A part that the segment names is gone.
                    Err(error) if error.code() == SqlState::SERIALIZATION_FAILURE => return Ok(false),
                    written => written?,
                }
                failpoint::pass("backup::shipped");
                end.index = segment.through.0;
            }
            // Commands from before the first base are confirmed without being shipped.
            let backlog = engine.snapshot(self.tenant)?.find_backlog(location);
            if segment.entries > 0 || backlog.is_some_and(|b| b.bytes > 0 && b.confirmed.0 < end.index) {
                let confirmation = engine.build_confirmation(self.tenant, location, Index(end.index)).await?;
                let snapshot = engine.snapshot(self.tenant)?;
                destination.archive = Some(Archive { shipped: Some(end), ..archive });
                let ops = vec![confirmation, destination.put(&snapshot, location)];
                commit(&self.database, &self.tenure, &snapshot, ops).await?;
            }
            if segment.is_last || end.at >= started {
                writer.repository.write_document(LATEST_ARCHIVE, &end, true).await?;
                self.activity.health.lock().archived_until = Some(end.at);
                return Ok(true);
            }
        }
    }
}
