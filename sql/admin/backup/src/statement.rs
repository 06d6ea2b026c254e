//! Checks the privileges of each statement, runs it, and builds its result.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sightline_context::audit::{self, Origin};
use sightline_context::authorize::{self, authorize};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::database::find_tenant;
use sightline_context::query::QueryContext;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::session::Session;
use sightline_session::statement::{done, names, require_level};
use sightline_storage::audit::AuditEvent;
use sightline_storage::catalog::TenantDef;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster::{DEFINITIONS_LEVEL, LEVEL};
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::backup::{BackupScope, BackupStatement, BackupVerb};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::privileges::privilege;
use sightline_types::sql_type::SqlType::{BigInt, Name, Text, TimestampTz};

use crate::backup::{Action, Report, Task};
use crate::cluster::{ClusterBackup, back_up_cluster};
use crate::destination::Backups;
use crate::ledger::repeat_erasures;
use crate::location::normalize_name;
use crate::manifest::{name_tenant_location, show_time};
use crate::options::{Options, parse_options};
use crate::progress::{Progress, start_operation};
use crate::reader::{Target, recover};
use crate::remote::run_at_home;
use crate::repository::{Repository, Source};
use crate::restore::{Installer, Summary, build_warning, check_name_is_free, verify};
use crate::show::list_backups;
use crate::status::convert_count;

type Rows = Vec<Vec<Value>>;

/// A statement that is being run.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) ctx: &'a QueryContext,
    pub(crate) location: &'a str,
    pub(crate) options: &'a Options,
    pub(crate) progress: &'a Progress,
}

pub(crate) fn list_columns(statement: &dyn FeatureStatement) -> Option<Arc<[Column]>> {
    let columns = match statement.downcast::<BackupStatement>()?.verb {
        BackupVerb::Backup(_) => {
            vec![
                ("tenant", Name),
                ("as_of", TimestampTz),
                ("parts", BigInt),
                ("copied_parts", BigInt),
                ("bytes", BigInt),
            ]
        }
        BackupVerb::RestoreTenant { .. } | BackupVerb::RestoreCluster | BackupVerb::Verify => {
            vec![("tenant", Name), ("as_of", TimestampTz), ("tables", BigInt), ("rows", BigInt)]
        }
        BackupVerb::Show => vec![
            ("kind", Text),
            ("tenant", Name),
            ("as_of", TimestampTz),
            ("restorable_until", TimestampTz),
            ("bytes", BigInt),
            ("error", Text),
        ],
        BackupVerb::StopArchive(_) => return None,
    };
    Some(
        columns
            .into_iter()
            .map(|(name, ty)| Column { name: name.to_string(), ty, table: 0, number: 0, collation: None })
            .collect(),
    )
}

pub(crate) async fn run(session: &mut Session, feature: &dyn FeatureStatement) -> Result<Answer> {
    let statement = feature.downcast::<BackupStatement>().ok_or_else(|| Error::internal("not a backup statement"))?;
    let is_read_only = matches!(statement.verb, BackupVerb::Show | BackupVerb::Verify);
    let ctx = session.context()?;
    check_privileges(&ctx, &statement.verb)?;
    if !is_read_only {
        session.writable()?;
        // A backup may hold anything that this binary can store.
        let restores = matches!(statement.verb, BackupVerb::RestoreTenant { .. } | BackupVerb::RestoreCluster);
        require_level(&ctx, if restores { LEVEL } else { DEFINITIONS_LEVEL }, feature.command())?;
    }
    let location = normalize_name(&ctx.database, &statement.location)?;
    let (options, operation) = (parse_options(&ctx, statement)?, start_operation(&ctx, feature.command()));
    let request = Request { ctx: &ctx, location: &location, options: &options, progress: &operation.progress };
    let rows = ctx.limits.race(Box::pin(request.run(&statement.verb))).await.flatten();
    if rows.is_err() && matches!(statement.verb, BackupVerb::Backup(_)) {
        Backups::of(&ctx.database).failures.fetch_add(1, Ordering::Relaxed);
    }
    let (rows, Some(columns)) = (rows?, list_columns(feature)) else { return Ok(done(feature.command())) };
    let rows = batch(columns.iter().map(|column| (column.name.as_str(), &column.ty)), rows)?;
    let rows = Box::pin(futures::stream::iter([Ok(rows)]));
    Ok(Answer::Rows { columns, rows, tag: RowsTag::Fixed(feature.command().to_string()) })
}

/// A tenant's owner may back up and inspect its own tenant, with the privileges that COPY needs for files. All else is for
/// superusers: a restore reads any tenant's data.
fn check_privileges(ctx: &QueryContext, verb: &BackupVerb) -> Result<()> {
    let identity = &ctx.identity;
    let require = |is_allowed: bool, message: &str| if is_allowed { Ok(()) } else { Err(privilege(message)) };
    match verb {
        _ if identity.superuser => Ok(()),
        BackupVerb::Backup(BackupScope::Tenant(name)) | BackupVerb::StopArchive(BackupScope::Tenant(name)) => {
            require(identity.owner && *name == identity.tenant_name, &format!("must be owner of database {name}"))?;
            let message = "must be superuser or have privileges of the pg_write_server_files role to write a backup";
            require(identity.write_files || matches!(verb, BackupVerb::StopArchive(_)), message)
        }
        BackupVerb::Backup(BackupScope::Cluster) | BackupVerb::StopArchive(BackupScope::Cluster) => {
            require(false, "must be superuser to back up the whole server")
        }
        BackupVerb::RestoreTenant { .. } | BackupVerb::RestoreCluster => {
            require(false, "must be superuser to restore a backup")
        }
        BackupVerb::Show | BackupVerb::Verify => {
            require(identity.owner, &format!("must be owner of database {}", identity.tenant_name))?;
            authorize(identity, authorize::Action::ReadFiles("read a backup")).map(drop)
        }
    }
}

impl Request<'_> {
    async fn run(&self, verb: &BackupVerb) -> Result<Rows> {
        match verb {
            BackupVerb::Backup(BackupScope::Tenant(name)) => {
                let tenant = self.find_tenant(name)?;
                let report = self.run_task(tenant, self.location.to_string(), self.build_backup()).await?;
                Ok(vec![convert_report((tenant.name.clone(), report))])
            }
            BackupVerb::Backup(BackupScope::Cluster) => {
                Ok(Box::pin(back_up_cluster(self)).await?.into_iter().map(convert_report).collect())
            }
            BackupVerb::StopArchive(BackupScope::Tenant(name)) => {
                self.run_task(self.find_tenant(name)?, self.location.to_string(), Action::StopArchive).await?;
                Ok(Rows::new())
            }
            BackupVerb::StopArchive(BackupScope::Cluster) => self.stop_all_archives().await.map(|()| Rows::new()),
            BackupVerb::RestoreTenant { tenant, into } => {
                let name = names::new_name(into.as_ref().unwrap_or(tenant))?;
                Ok(self.finish_restore(vec![Box::pin(self.restore_tenant(tenant, &name)).await?]).await)
            }
            BackupVerb::RestoreCluster => {
                let repository = self.open().await?;
                if repository.source.is_of_tenant() {
                    return Err(self.refuse_foreign("one tenant, not a whole server").hint("Use RESTORE TENANT."));
                }
                let backup = ClusterBackup::read(&repository, self.options.as_of).await?;
                Ok(self.finish_restore(Box::pin(backup.restore(self)).await?).await)
            }
            BackupVerb::Verify => Ok(Box::pin(self.verify()).await?.into_iter().map(convert_summary).collect()),
            BackupVerb::Show => Box::pin(list_backups(self, &self.open().await?)).await,
        }
    }

    async fn finish_restore(&self, summaries: Vec<Summary>) -> Rows {
        for summary in &summaries {
            repeat_erasures(self.ctx, &summary.name).await;
        }
        summaries.into_iter().map(convert_summary).collect()
    }

    fn find_tenant(&self, name: &str) -> Result<&Arc<TenantDef>> {
        let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
        find_tenant(&self.ctx.meta, name).ok_or_else(missing)
    }

    pub(crate) fn build_backup(&self) -> Action {
        let key = self.options.key.as_ref().map(|key| key.reveal().to_string());
        Action::Backup { key, options: self.options.backup.clone() }
    }

    pub(crate) async fn run_task(&self, tenant: &TenantDef, location: String, action: Action) -> Result<Report> {
        let (role, is_superuser) = (self.ctx.identity.role.0, self.ctx.identity.superuser);
        let is_backup = matches!(action, Action::Backup { .. });
        let task = Task { tenant: tenant.id.0, location: location.clone(), role, is_superuser, action };
        let report = Box::pin(run_at_home(&self.ctx.database, tenant, task, self.progress)).await?;
        if is_backup {
            report_copy(self.ctx, tenant.id, "BACKUP", &location, report.at);
        }
        if let Some(warning) = &report.warning {
            self.ctx.limits.push_notice(build_warning(format!("tenant \"{}\": {warning}", tenant.name)));
        }
        Ok(report)
    }

    /// Returns whether the tenant had an archive within that of the whole server.
    async fn stop_archive(&self, tenant: &TenantDef) -> Result<bool> {
        match self.run_task(tenant, name_tenant_location(self.location, tenant.id.0), Action::StopArchive).await {
            Err(error) if [SqlState::UNDEFINED_OBJECT, SqlState::INVALID_CATALOG_NAME].contains(&error.code()) => {
                Ok(false)
            }
            stopped => stopped.map(|_| true),
        }
    }

    async fn stop_all_archives(&self) -> Result<()> {
        // This one first, since new tenants are added for as long as it runs.
        let mut has_stopped = self.stop_archive(self.find_tenant(DEFAULT_TENANT)?).await?;
        for tenant in self.ctx.database.engine.meta().tenants.values() {
            has_stopped |= self.stop_archive(tenant).await?;
        }
        let missing =
            || Error::new(SqlState::UNDEFINED_OBJECT, format!("there is no archive in \"{}\"", self.location));
        has_stopped.then_some(()).ok_or_else(missing)
    }

    /// Opens the location for reading. Only a superuser may open another tenant's backup.
    async fn open(&self) -> Result<Repository> {
        let own = self.ctx.meta.tenant(self.ctx.identity.tenant).map(|tenant| Source::of_tenant(tenant));
        let accept = |source| match self.ctx.identity.superuser || Some(source) == own {
            true => Ok(()),
            false => Err(privilege(&format!("permission denied for backup \"{}\"", self.location))),
        };
        Repository::open(&self.ctx.database, self.location, self.options.key.as_ref(), accept).await
    }

    fn refuse_foreign(&self, contents: &str) -> Error {
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("backup \"{}\" holds {contents}", self.location))
    }

    fn choose_target(&self) -> Target {
        self.options.as_of.map_or(Target::Latest, Target::Exactly)
    }

    async fn restore_tenant(&self, tenant: &str, name: &str) -> Result<Summary> {
        let Request { ctx, options, progress, .. } = *self;
        check_name_is_free(&ctx.database, name)?;
        let (mut repository, mut target) = (self.open().await?, self.choose_target());
        let is_of_tenant = repository.source.is_of_tenant();
        if !is_of_tenant {
            let backup = ClusterBackup::read_with_tenant(&repository, options.as_of, tenant).await?;
            let missing = || self.refuse_foreign(&format!("no tenant \"{tenant}\""));
            repository = backup
                .open_tenant(&ctx.database, backup.meta.tenants.get(tenant).ok_or_else(missing)?, options)
                .await?;
            // The time of a whole server's backup is a little after those of its bases.
            if let Some(at) = options.as_of.filter(|at| *at == backup.get_time()) {
                target = Target::AtMost(at);
            }
        }
        let recovered = Box::pin(recover(&ctx.database.engine, &repository, target, progress)).await?;
        if is_of_tenant && !recovered.names.iter().any(|known| known == tenant) {
            return Err(self.refuse_foreign(&format!("tenant \"{}\", not \"{tenant}\"", recovered.tenant.name)));
        }
        let installer = Installer {
            ctx,
            progress,
            is_vouched_for: options.is_trusted,
            has_api_keys: options.has_api_keys,
            passphrase: options.key.as_ref(),
            server: None,
        };
        Box::pin(installer.install(recovered, name, |_| {})).await
    }

    async fn verify(&self) -> Result<Vec<Summary>> {
        let repository = self.open().await?;
        if !repository.source.is_of_tenant() {
            return ClusterBackup::read(&repository, self.options.as_of).await?.verify(self).await;
        }
        let recovered = recover(&self.ctx.database.engine, &repository, self.choose_target(), self.progress).await?;
        Ok(vec![verify(recovered, self.progress).await?])
    }
}

/// Records the location in the audit log of the tenant that was copied or created. The statement's own event has no values, and may
/// be in another tenant.
pub(crate) fn report_copy(ctx: &QueryContext, tenant: TenantId, command: &str, location: &str, at: i64) {
    let event = Origin::of(ctx).describe("backup", command, "", None);
    let (object, detail) = (location.to_string(), format!("as of {}", show_time(at)));
    audit::report(&ctx.database, tenant, AuditEvent { tenant: String::new(), object, detail, ..event });
}

fn convert_report((tenant, report): (String, Report)) -> Vec<Value> {
    let counts = [report.parts, report.copied_parts, report.bytes].map(convert_count);
    [tenant.into(), report.at.into()].into_iter().chain(counts).collect()
}

fn convert_summary(summary: Summary) -> Vec<Value> {
    vec![summary.name.into(), summary.at.into(), convert_count(summary.tables), convert_count(summary.rows)]
}
