//! SIGHUP and `pg_reload_conf()`: reading the configuration file and the certificates again.

use sightline_context::answer::Notice;
use sightline_context::audit::{self, AuditEvent, Origin};
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_types::error::{Error, Result};
use sightline_types::privileges::privilege;
use tracing::{error, info};

use crate::node::{Applier, Report, notify_listeners};
use crate::remote::{Request, ask_nodes, build_restart_notice, name_node};

const EVENT_TYPE: &str = "reload";

/// Reloads this node, and logs the outcome.
pub(crate) async fn reload_node(database: &Database) -> Result<Report> {
    let applier = Applier::of(database);
    let _turn = applier.reloading.lock().await;
    if let Some(server) = applier.server.get().cloned() {
        let read = tokio::task::spawn_blocking(move || server.read_files()).await;
        read.map_err(|e| Error::internal("the reload has failed").source(e))?
            .inspect_err(|error| error!(%error, "the configuration was not reloaded; nothing has changed"))?;
    }
    let report = applier.apply(database, true);
    info!("configuration reloaded");
    notify_listeners(database, "reload");
    Ok(report)
}

/// Reloads this node, and reports that to the audit log of the default tenant.
#[boxed]
pub async fn reload_on_signal(database: &Database) {
    let failure = reload_node(database).await.err();
    let event = AuditEvent {
        command_tag: "SIGHUP".to_owned(),
        object: format!("node {}", database.engine.node()),
        ..audit::new_event(database, EVENT_TYPE, failure.as_ref())
    };
    report_to_operator(database, event);
}

/// Reloads every node, because a client cannot choose the one that runs its session. Returns whether all have succeeded.
pub(crate) fn reload_cluster(ctx: &QueryContext) -> Result<bool> {
    if !ctx.identity.superuser {
        return Err(privilege("permission denied for function pg_reload_conf"));
    }
    ctx.login().require_full_scope("reloading the configuration")?;
    let reports = ctx.wait_for(async { Ok(Box::pin(ask_nodes(&ctx.database, Request::Reload)).await) })?;
    let mut failure = None;
    for (node, report) in reports {
        let place = name_node(&ctx.database, node);
        match report {
            Ok(report) => {
                report.pending.iter().for_each(|name| ctx.limits.push_notice(build_restart_notice(name, &place)));
            }
            Err(error) => {
                let warning = Notice::warning(error.code(), format!("could not reload the configuration of {place}"));
                ctx.limits.push_notice(warning.detail(error.message()));
                failure = Some(error);
            }
        }
    }
    let event = Origin::of(ctx).describe(EVENT_TYPE, "SELECT", "SELECT pg_reload_conf()", failure.as_ref());
    report_to_operator(&ctx.database, event);
    Ok(failure.is_none())
}

fn report_to_operator(database: &Database, event: AuditEvent) {
    if let Some(tenant) = database.engine.meta().tenants.get(DEFAULT_TENANT) {
        audit::report(database, tenant.id, event);
    }
}
