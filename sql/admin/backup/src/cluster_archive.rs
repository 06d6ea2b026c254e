//! Extends an archive of the whole server to new tenants, roles and definitions.
//!
//! It stores no state of its own. It runs at the home of the default tenant, whose archive supplies the options, and the newest
//! manifest says what is covered.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sightline_context::database::{Database, identity_of};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::catalog::{MetaCatalog, TenantDef};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::privileges::privilege;
use sightline_types::secret::Secret;
use tokio::time::sleep;

use crate::archiver::{POLL_INTERVAL, RETRY_INTERVAL, open_key, read_archive};
use crate::backup::{Action, Report, Task};
use crate::cluster::{ClusterBackup, list_restored_definitions, write_manifest};
use crate::destination::{Archive, Backups, Destination};
use crate::manifest::{Contents, name_tenant_location};
use crate::options::{BackupOptions, Keep};
use crate::progress::Progress;
use crate::remote::run_at_home;
use crate::repository::{Repository, Source, require_key};

pub(crate) struct ClusterArchive {
    database: Arc<Database>,
    default_tenant: TenantId,
    source: Source,
    pub(crate) location: String,
}

impl ClusterArchive {
    /// None unless this is where BACKUP CLUSTER puts the default tenant.
    pub(crate) fn find(database: &Arc<Database>, tenant: &TenantDef, location: &str) -> Option<ClusterArchive> {
        let suffix = (tenant.name == DEFAULT_TENANT).then(|| name_tenant_location("", tenant.id.0))?;
        let (location, source) =
            (location.strip_suffix(&suffix)?.to_string(), Source::Cluster { created_at: tenant.created_at });
        Some(ClusterArchive { database: database.clone(), default_tenant: tenant.id, source, location })
    }

    /// None once the archive is stopped, or RESTORE CLUSTER has replaced the default tenant.
    fn read_options(&self) -> Option<(Destination, Archive)> {
        let tenant = self.default_tenant;
        self.database.engine.meta().tenants.get(DEFAULT_TENANT).filter(|default| default.id == tenant)?;
        read_archive(&self.database, tenant, &name_tenant_location(&self.location, tenant.0))
    }

    pub(crate) async fn run(self) {
        let (backups, tenant) = (Backups::of(&self.database), self.default_tenant);
        let activity = backups.share_activity(tenant, &name_tenant_location(&self.location, tenant.0));
        let mut covered = None::<Arc<MetaCatalog>>;
        while let Some((destination, archive)) = self.read_options() {
            let (meta, mut pause) = (self.database.engine.meta(), POLL_INTERVAL);
            let is_due = covered.as_ref().is_none_or(|old| !Arc::ptr_eq(old, &meta) && has_additions(old, &meta));
            if is_due && backups.cluster_restore.try_lock().is_ok() {
                let extended = Box::pin(self.extend(&meta, &destination, &archive)).await;
                covered = matches!(extended, Ok(true)).then_some(meta);
                let error = extended.err().map(|error| format!("new tenants are not archived: {}", error.message()));
                if let Some(error) = &error {
                    pause = RETRY_INTERVAL;
                    backups.failures.fetch_add(1, Ordering::Relaxed);
                    tracing::warn!(location = self.location, error, "archiving failed");
                }
                activity.health.lock().cluster_error = error;
            }
            sleep(pause).await;
        }
    }

    /// Returns false while the first BACKUP CLUSTER has not finished.
    async fn extend(&self, meta: &MetaCatalog, destination: &Destination, archive: &Archive) -> Result<bool> {
        let (database, tenant) = (&self.database, self.default_tenant);
        let identity = identity_of(meta, &*database.engine.snapshot(tenant)?, RoleId(archive.role))?;
        if !identity.superuser {
            return Err(privilege(&format!("role \"{}\" may no longer back up the whole server", identity.role_name)));
        }
        let key = archive.key.as_deref().map(|sealed| open_key(database, tenant, sealed)).transpose()?;
        require_key(database, key.as_ref())?;
        let foreign = || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the location holds another backup");
        let accept = |source| (source == self.source).then_some(()).ok_or_else(foreign);
        let repository = Repository::open(database, &self.location, key.as_ref(), accept).await?;
        if Contents::list(&repository).await?.clusters.is_empty() {
            return Ok(false);
        }
        let last = ClusterBackup::read(&repository, None).await?;
        let options = BackupOptions {
            archive_us: Some(archive.interval_us),
            backlog_limit: archive.backlog_limit,
            keep: destination.keep_us.map(Keep::Microseconds),
            full: false,
        };
        let action =
            Action::Backup { key: key.as_ref().map(Secret::reveal).map(String::from), options: options.clone() };
        let (mut saved, mut reports, mut failure) = (meta.clone(), vec![last.summarize()], None);
        for new in meta.tenants.values().filter(|new| !has_tenant(&last.meta, new)) {
            match self.run_task(new, archive, action.clone()).await {
                // STOP ARCHIVE may have passed this tenant already.
                Ok(_) if self.read_options().is_none() => {
                    return self.run_task(new, archive, Action::StopArchive).await.map(|_| false);
                }
                Ok(report) => reports.push(report),
                Err(error) => {
                    saved.tenants.remove(&new.name);
                    failure = database.engine.meta().tenant(new.id).map(|_| error).or(failure);
                }
            }
        }
        if has_additions(&last.meta, &saved) {
            write_manifest(database, &repository, &saved, &reports, &options).await?;
        }
        failure.map_or(Ok(true), Err)
    }

    async fn run_task(&self, tenant: &TenantDef, archive: &Archive, action: Action) -> Result<Report> {
        let location = name_tenant_location(&self.location, tenant.id.0);
        let task = Task { tenant: tenant.id.0, location, role: archive.role, is_superuser: true, action };
        Box::pin(run_at_home(&self.database, tenant, task, &Progress::default())).await
    }
}

fn has_tenant(meta: &MetaCatalog, tenant: &TenantDef) -> bool {
    // The search by id is linear.
    meta.tenants.get(&tenant.name).is_some_and(|same| same.id == tenant.id) || meta.tenant(tenant.id).is_some()
}

/// Whether something was created or changed. A drop alone does not count, so that the newest manifest can still undo it.
fn has_additions(old: &MetaCatalog, new: &MetaCatalog) -> bool {
    new.tenants.iter().any(|(name, tenant)| old.tenants.get(name).is_none_or(|known| known.id != tenant.id))
        || new.roles.iter().any(|(name, role)| old.roles.get(name) != Some(role))
        || list_restored_definitions(new).any(|definition| old.definitions.get_by_id(definition.id) != Some(definition))
}
