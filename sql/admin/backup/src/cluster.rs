//! BACKUP CLUSTER and RESTORE CLUSTER: every tenant, the operator roles, and the server-wide definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use sightline_context::answer::Notice;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_context::stored::is_restored;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::catalog::{Definition, MetaCatalog, RoleDef, TenantDef};
use sightline_storage::command::{Command, Op};
use sightline_storage::engine::Engine;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, RoleId, SUPERUSER, TenantId};
use sightline_types::privileges::privilege;

use crate::backup::Report;
use crate::destination::{Backups, check_outcome};
use crate::manifest::{
    ClusterManifest, Contents, decode_catalog, encode_catalog, name_cluster, name_tenant_location, show_time,
};
use crate::options::{BackupOptions, Keep, Options};
use crate::progress::Progress;
use crate::reader::{Recovered, Target, recover, report_uncovered};
use crate::repository::{Document, Repository, Source};
use crate::restore::{Installer, Summary, adapt_definition, verify, warn_of_lost_secrets};
use crate::retention::remove_files;
use crate::roles::{RoleMap, choose_free_name};
use crate::secrets::{Disclosure, SecretExport, SecretImport};
use crate::statement::Request;

/// The tenant that server-wide secrets are sealed for.
const SERVER: TenantId = TenantId(0);
/// The kind of the definitions that hold OIDs for those of the backup, which may refer to each other.
pub(crate) const PLACEHOLDER: &str = "restore placeholder";

pub(crate) async fn back_up_cluster(request: &Request<'_>) -> Result<Vec<(String, Report)>> {
    let Request { ctx, location, options, .. } = *request;
    let (database, mut meta) = (&ctx.database, ctx.database.engine.meta());
    let source = Source::Cluster { created_at: find_default(&meta)?.created_at };
    let repository = Repository::open_or_create(database, location, options.key.as_ref(), source).await?;
    let mut reports = BTreeMap::new();
    // Until no tenant is new: the manifest must not omit one that the archive has added meanwhile.
    while meta.tenants.values().any(|tenant| !reports.contains_key(&tenant.id)) {
        for tenant in Vec::from_iter(meta.tenants.values().filter(|tenant| !reports.contains_key(&tenant.id))) {
            match request.run_task(tenant, name_tenant_location(location, tenant.id.0), request.build_backup()).await {
                Ok(report) => drop(reports.insert(tenant.id, report)),
                Err(_) if database.engine.meta().tenant(tenant.id).is_none() => {}
                Err(error) => return Err(error.context(format!("backup of tenant \"{}\"", tenant.name))),
            }
        }
        meta = database.engine.meta();
    }
    let reports = Vec::from_iter(meta.tenants.values().filter_map(|tenant| reports.remove(&tenant.id)));
    write_manifest(database, &repository, &meta, &reports, &options.backup).await?;
    Ok(meta.tenants.keys().cloned().zip(reports).collect())
}

/// The server-wide definitions that RESTORE CLUSTER brings back.
pub(crate) fn list_restored_definitions(meta: &MetaCatalog) -> impl Iterator<Item = &Arc<Definition>> {
    meta.definitions.list().filter(|definition| is_restored(&definition.kind))
}

/// Writes the manifest of a server whose tenants all have a base, and removes those that have expired.
pub(crate) async fn write_manifest(
    database: &Database,
    repository: &Repository,
    meta: &MetaCatalog,
    reports: &[Report],
    options: &BackupOptions,
) -> Result<()> {
    let disclosure = if repository.is_encrypted() { Disclosure::All } else { Disclosure::Nothing };
    let key = &database.options.secret_key;
    let mut secrets = SecretExport { key, tenant: SERVER, disclosure, values: BTreeMap::new() };
    list_restored_definitions(meta).for_each(|definition| secrets.add_definition(definition));
    // Not before any of its bases, whichever node's clock timed them.
    let at = reports.iter().map(|report| report.at).fold(database.engine.clock().now_us(), i64::max);
    let bytes = reports.iter().map(|report| report.bytes).sum();
    let manifest = ClusterManifest { at, meta: encode_catalog(meta), secrets: secrets.values, bytes };
    repository.write_document(&name_cluster(at), &manifest, false).await?;
    if let Some(Keep::Microseconds(keep)) = options.keep {
        let mut expired = Contents::list(repository).await?.clusters;
        expired.retain(|other| *other < at.saturating_sub(keep));
        // A restore to the start of the period needs the last of them, if the tenants have archives.
        expired.truncate(expired.len().saturating_sub(options.archive_us.is_some().into()));
        remove_files(repository, expired.into_iter().map(name_cluster).collect()).await?;
    }
    Ok(())
}

fn find_default(meta: &MetaCatalog) -> Result<&Arc<TenantDef>> {
    meta.tenants.get(DEFAULT_TENANT).ok_or_else(|| Error::internal("the default tenant is missing"))
}

/// One manifest of a whole server.
pub(crate) struct ClusterBackup {
    location: String,
    pub(crate) meta: MetaCatalog,
    document: Document<ClusterManifest>,
}

impl ClusterBackup {
    /// Reads the last manifest up to a time.
    pub(crate) async fn read(repository: &Repository, as_of: Option<i64>) -> Result<ClusterBackup> {
        let (location, times) = (repository.location.name.clone(), Contents::list(repository).await?.clusters);
        let Some(oldest) = times.first() else {
            let message = format!("backup \"{location}\" is incomplete: it has no manifest");
            return Err(Error::new(SqlState::DATA_CORRUPTED, message).detail("BACKUP CLUSTER did not finish."));
        };
        let until = as_of.unwrap_or(i64::MAX);
        let too_early = || report_uncovered(&location, until).detail(format!("It starts at {}.", show_time(*oldest)));
        let file = name_cluster(*times.iter().rfind(|at| **at <= until).ok_or_else(too_early)?);
        let document = repository.read_document::<ClusterManifest>(&file).await?;
        let meta = decode_catalog(repository, &file, &document.body.meta)?;
        if !meta.tenants.contains_key(DEFAULT_TENANT) {
            return Err(repository.report_damage(&file, "has no default tenant"));
        }
        Ok(ClusterBackup { location, meta, document })
    }

    /// The last manifest that lists a tenant, which may have been dropped since; else the oldest. A time fixes the manifest.
    pub(crate) async fn read_with_tenant(
        repository: &Repository,
        as_of: Option<i64>,
        name: &str,
    ) -> Result<ClusterBackup> {
        let mut backup = ClusterBackup::read(repository, as_of).await?;
        for at in Contents::list(repository).await?.clusters.into_iter().rev().skip(1) {
            if as_of.is_some() || backup.meta.tenants.contains_key(name) {
                break;
            }
            backup = ClusterBackup::read(repository, Some(at)).await?;
        }
        Ok(backup)
    }

    /// Stands for its bases in the next manifest.
    pub(crate) fn summarize(&self) -> Report {
        Report { at: self.get_time() + 1, bytes: self.document.body.bytes, ..Report::default() }
    }

    pub(crate) fn get_time(&self) -> i64 {
        self.document.body.at
    }

    pub(crate) async fn open_tenant(
        &self,
        database: &Database,
        tenant: &TenantDef,
        options: &Options,
    ) -> Result<Repository> {
        let location = name_tenant_location(&self.location, tenant.id.0);
        let accept = |source| match source == Source::of_tenant(tenant) {
            true => Ok(()),
            false => Err(Error::new(SqlState::DATA_CORRUPTED, format!("backup \"{location}\" is of another tenant"))),
        };
        Repository::open(database, &location, options.key.as_ref(), accept).await
    }

    async fn recover_tenant(&self, request: &Request<'_>, tenant: &TenantDef) -> Result<Recovered> {
        let database = &request.ctx.database;
        let repository = self.open_tenant(database, tenant, request.options).await?;
        let target = request.options.as_of.map_or(Target::Latest, Target::AtMost);
        Box::pin(recover(&database.engine, &repository, target, request.progress)).await
    }

    pub(crate) async fn verify(&self, request: &Request<'_>) -> Result<Vec<Summary>> {
        let mut summaries = Vec::new();
        for tenant in self.meta.tenants.values() {
            summaries.push(verify(self.recover_tenant(request, tenant).await?, request.progress).await?);
        }
        Ok(summaries)
    }

    /// Restores into a server that has only its default tenant. That one is renamed, since sessions are connected to it.
    pub(crate) async fn restore(&self, request: &Request<'_>) -> Result<Vec<Summary>> {
        let Request { ctx, options, progress, .. } = *request;
        // Only a superuser knows the key of a whole server's backup.
        let is_vouched_for = options.is_trusted || options.key.is_some();
        if !is_vouched_for && !self.document.is_signed {
            return Err(privilege(&format!("backup \"{}\" was written with another secret key", self.location))
                .detail("It is not encrypted, so anybody who can write to its location could have added a superuser.")
                .hint("If it is authentic, add WITH (trusted = true)."));
        }
        let engine = &ctx.database.engine;
        let busy = |_| Error::new(SqlState::OBJECT_IN_USE, "another RESTORE CLUSTER is running");
        // Sessions of the only tenant all run on this node.
        let _turn = Backups::of(&ctx.database).cluster_restore.try_lock().map_err(busy)?;
        self.check_server_is_empty(&engine.meta())?;
        self.verify(request).await?;
        let mut undo = Undo { engine: engine.clone(), tenants: Vec::new(), roles: Vec::new(), is_done: false };
        let mut ids = self.reserve_oids(&mut undo).await?;
        let (installer, mut summaries) = (
            Installer {
                ctx,
                progress,
                is_vouched_for,
                has_api_keys: options.has_api_keys,
                passphrase: options.key.as_ref(),
                server: Some(&self.meta),
            },
            Vec::new(),
        );
        let is_taken = |name: &str| self.meta.tenants.contains_key(name);
        for tenant in self.meta.tenants.values() {
            let is_default = tenant.name == DEFAULT_TENANT;
            let name = if is_default { choose_free_name("sightline_restoring", is_taken) } else { tenant.name.clone() };
            let remember = |id: TenantId| {
                undo.tenants.push(id);
                ids.0.insert(RoleId(tenant.id.0), RoleId(id.0));
            };
            let summary =
                Box::pin(installer.install(self.recover_tenant(request, tenant).await?, &name, remember)).await?;
            summaries.push(Summary { name: tenant.name.clone(), ..summary });
        }
        let former = choose_free_name("sightline_before_restore", is_taken);
        let ops = self.list_final_ops(ctx, &ids, &former, progress)?;
        // From here on, a cancel must not undo what may have committed.
        let commit = tokio::spawn(async move {
            check_outcome(undo.engine.propose_meta(ops).await?)?;
            undo.forget();
            Ok::<_, Error>(())
        });
        commit.await.map_err(|e| Error::internal("the end of the restore failed").source(e))??;
        let message = format!("the previous default tenant is now named \"{former}\"");
        let hint = Some("Connect again to reach the restored one. Then the previous one can be dropped.".to_string());
        ctx.limits.push_notice(Notice { hint, ..Notice::new(SqlState::new("00000"), message) });
        Ok(summaries)
    }

    fn check_server_is_empty(&self, meta: &MetaCatalog) -> Result<()> {
        let tenant = meta.tenants.keys().find(|name| *name != DEFAULT_TENANT).map(|name| format!("tenant \"{name}\""));
        let role = self.list_new_roles().find(|role| meta.roles.contains_key(&role.name));
        let Some(found) = tenant.or_else(|| role.map(|role| format!("role \"{}\"", role.name))) else { return Ok(()) };
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "RESTORE CLUSTER needs an empty server")
            .detail(format!("This server has {found}."))
            .hint("RESTORE TENANT restores one tenant of the backup."))
    }

    fn list_new_roles(&self) -> impl Iterator<Item = &Arc<RoleDef>> {
        self.meta.roles.values().filter(|role| role.id != SUPERUSER)
    }

    fn list_definitions(&self) -> impl Iterator<Item = &Arc<Definition>> {
        list_restored_definitions(&self.meta)
    }

    /// Creates the operator roles and the definitions in forms that have no effect until the last command.
    async fn reserve_oids(&self, undo: &mut Undo) -> Result<RoleMap> {
        let disable = |role: &Arc<RoleDef>| RoleDef {
            id: RoleId(0),
            superuser: false,
            login: false,
            verifier: None,
            member_of: Vec::new(),
            admin_of: Vec::new(),
            ..RoleDef::clone(role)
        };
        let build_placeholder = |_| Definition::new(PLACEHOLDER, 0, &uuid::Uuid::new_v4().to_string(), Bytes::new());
        let placeholders = self.list_definitions().map(build_placeholder).map(Op::PutDefinition);
        let ops = self.list_new_roles().map(disable).map(Op::CreateRole).chain(placeholders).collect::<Vec<_>>();
        if ops.is_empty() {
            return Ok(RoleMap::default());
        }
        undo.roles = self.list_new_roles().map(|role| role.name.clone()).collect();
        let oids = check_outcome(undo.engine.propose_meta(ops).await?)?;
        let old = self.list_new_roles().map(|role| role.id).chain(self.list_definitions().map(|old| RoleId(old.id)));
        Ok(RoleMap(old.zip(oids.into_iter().map(RoleId)).collect()))
    }

    /// Swaps the default tenant, enables the roles, and adds the definitions.
    fn list_final_ops(&self, ctx: &QueryContext, ids: &RoleMap, former: &str, progress: &Progress) -> Result<Vec<Op>> {
        progress.set_object("");
        progress.start_phase("restoring roles", 0);
        let meta = ctx.database.engine.meta();
        let restored = meta.tenant(TenantId(ids.get(RoleId(find_default(&self.meta)?.id.0)).0));
        let restored =
            restored.ok_or_else(|| Error::new(SqlState::INVALID_CATALOG_NAME, "a restored tenant was dropped"))?;
        let rename =
            |tenant: &TenantDef, name: &str| Op::PutTenant(TenantDef { name: name.to_string(), ..tenant.clone() });
        let mut ops = vec![rename(find_default(&meta)?, former), rename(restored, DEFAULT_TENANT)];
        // A password that the new server's superuser already has is the one that the operator knows.
        let is_superuser_set_up = meta.roles.values().any(|role| role.id == SUPERUSER && role.verifier.is_some());
        for role in self.meta.roles.values().filter(|role| role.id != SUPERUSER || !is_superuser_set_up) {
            let map_all = |roles: &[RoleId]| {
                roles.iter().map(|role| ids.get(*role)).collect::<BTreeSet<_>>().into_iter().collect()
            };
            let (id, member_of, admin_of) = (ids.get(role.id), map_all(&role.member_of), map_all(&role.admin_of));
            ops.push(Op::PutRole(RoleDef { id, member_of, admin_of, ..RoleDef::clone(role) }));
        }
        let mut secrets = SecretImport {
            key: &ctx.database.options.secret_key,
            values: &self.document.body.secrets,
            old_tenant: self.document.is_signed.then_some(SERVER),
            new_tenant: SERVER,
            lost: BTreeSet::new(),
        };
        for old in self.list_definitions() {
            let (id, subject) = (ids.get(RoleId(old.id)).0, ids.get(RoleId(old.subject)).0);
            let is_known = old.subject == 0 || ids.0.contains_key(&RoleId(old.subject));
            let is_of_superuser = old.subject == SUPERUSER.0 && !is_superuser_set_up;
            // A second factor without its secret would lock the only superuser out.
            let is_usable = || secrets.can_reseal(old);
            if (is_known || (is_of_superuser && is_usable()))
                && meta.definitions.get(&old.kind, subject, &old.name).is_none()
            {
                let definition = adapt_definition(old, ids, &mut secrets)?;
                ops.push(Op::PutDefinition(Definition { id, version: 0, subject, ..definition }));
            } else {
                ops.push(Op::DropDefinition(id));
            }
        }
        warn_of_lost_secrets(&secrets).into_iter().for_each(|warning| ctx.limits.push_notice(warning));
        Ok(ops)
    }
}

/// Drops what a restore has created, unless it finishes.
struct Undo {
    engine: Arc<Engine>,
    tenants: Vec<TenantId>,
    roles: Vec<String>,
    is_done: bool,
}

impl Undo {
    fn forget(mut self) {
        self.is_done = true;
    }
}

impl Drop for Undo {
    fn drop(&mut self) {
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let (engine, tenants, roles) =
            (self.engine.clone(), std::mem::take(&mut self.tenants), std::mem::take(&mut self.roles));
        if self.is_done {
            return;
        }
        drop(runtime.spawn(async move {
            if let Err(error) = drop_restored(&engine, &tenants, &roles).await {
                tracing::warn!(%error, "the tenants and roles of a failed RESTORE CLUSTER were not dropped");
            }
        }));
    }
}

async fn drop_restored(engine: &Engine, tenants: &[TenantId], roles: &[String]) -> Result<()> {
    // Waits for the commands that the restore has proposed.
    engine.propose_meta(Vec::new()).await?;
    let meta = engine.meta();
    if tenants.contains(&find_default(&meta)?.id) {
        // The last command committed, although its outcome was unknown.
        return Ok(());
    }
    for tenant in tenants.iter().filter_map(|id| meta.tenant(*id)) {
        check_outcome(engine.propose_meta(vec![Op::DropTenant(tenant.id)]).await?)?;
        // In a cluster, the group's leader follows the meta catalog by itself.
        if !engine.is_clustered() {
            let purge = Command::new(Some(tenant.id), engine.clock().now_us(), Index(0), vec![Op::PurgeTenant]);
            engine.log().propose(tenant.group, purge).await?;
        }
    }
    let drops = roles.iter().filter_map(|name| meta.roles.get(name)).map(|role| Op::DropRole(role.id));
    let placeholders = meta.definitions.list_kind(PLACEHOLDER).map(|definition| Op::DropDefinition(definition.id));
    check_outcome(engine.propose_meta(drops.chain(placeholders).collect()).await?).map(drop)
}
