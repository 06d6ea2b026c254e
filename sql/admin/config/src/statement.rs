//! ALTER SYSTEM SET, RESET, RESET ALL and RESTORE VERSION.

use sightline_context::answer::Notice;
use sightline_context::audit::{self, TEXT_BYTES_MAX, shorten};
use sightline_context::authorize::{Action, authorize};
use sightline_context::database::PendingCommit;
use sightline_context::query::QueryContext;
use sightline_context::settings::system::check_session_default;
use sightline_context::settings::{self, Context};
use sightline_context::stored::Stored;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{changes_node, done};
use sightline_storage::command::{Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::system::AlterSystem;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::META_GROUP;
use sightline_types::privileges::privilege;
use tracing::debug;

use crate::node::Applier;
use crate::remote::{Request, ask_nodes, build_restart_notice, name_node};
use crate::stored::{Change, StoredSettings, Values, Version, open_value, redact_value, seal_value};

const VALUE_BYTES_MAX: usize = 2048;
/// How often a statement that has lost a race with another ALTER SYSTEM is planned again.
const TRIES_MAX: usize = 100;

pub(crate) async fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let alter = statement.downcast::<AlterSystem>().ok_or_else(|| Error::internal("not an ALTER SYSTEM"))?;
    let ctx = session.write_context()?;
    if !ctx.identity.superuser {
        return Err(privilege("must be superuser to execute ALTER SYSTEM"));
    }
    changes_node(session, statement.command())?;
    authorize(&ctx.identity, Action::ChangeCluster)?;
    let mut names = Vec::from_iter(commit_version(&ctx, alter).await?.into_iter().map(|change| change.name));
    if let AlterSystem::Set { name, .. } = alter {
        // Setting the stored value again changes nothing, but deserves the same warnings.
        names = vec![normalize_name(name)];
    }
    Box::pin(confirm_nodes(session, &ctx, &names)).await;
    Ok(done(statement.command()))
}

/// Stores a new version, unless the statement changes nothing. Returns the changes.
async fn commit_version(ctx: &QueryContext, alter: &AlterSystem) -> Result<Vec<Change>> {
    let engine = &ctx.database.engine;
    for _ in 0..TRIES_MAX {
        let meta = engine.meta();
        let mut stored = StoredSettings::load(&meta)?;
        let (action, values) = plan_values(ctx, alter, &stored)?;
        let changes = stored.list_changes(&values);
        if changes.is_empty() {
            return Ok(changes);
        }
        let (number, role) = (stored.version() + 1, ctx.limits.0.info.role_name.clone());
        let version = Version { number, at: engine.clock().now_us(), role, action, changes: changes.clone() };
        let event = build_audit_op(ctx, &version);
        stored.add_version(values, version);
        let ops = [stored.put(&meta.definitions, 0, "")].into_iter().chain(event).collect();
        ctx.set_pending_commit(PendingCommit::Own);
        if let Outcome::Applied(_) = engine.propose_meta(ops).await? {
            ctx.limits.0.running.lock().audit.is_attached = true;
            persist_commit_index(engine).await;
            return Ok(changes);
        }
        engine.barrier(&[META_GROUP]).await?;
    }
    Err(Error::new(SqlState::new("40001"), "could not serialize access due to concurrent ALTER SYSTEM"))
}

/// A node of a cluster writes its commit index only with the next entry. Without one, it would start after a crash with the
/// previous values, and need a second restart for those that are read at the start.
async fn persist_commit_index(engine: &Engine) {
    if engine.is_clustered()
        && let Err(error) = engine.propose_meta(Vec::new()).await
    {
        debug!(%error, "no entry follows the change of settings");
    }
}

/// The values after the statement, and what the history calls it.
fn plan_values(ctx: &QueryContext, alter: &AlterSystem, stored: &StoredSettings) -> Result<(String, Values)> {
    let (key, mut values) = (&ctx.database.options.secret_key, stored.values.clone());
    match alter {
        AlterSystem::ResetAll => Ok(("RESET ALL".to_owned(), Values::new())),
        AlterSystem::Set { name, values: None } => {
            // A stored value can be removed even if this release no longer knows its setting.
            if values.remove(&normalize_name(name)).is_none() {
                check_value(ctx, name, None)?;
            }
            Ok(("RESET".to_owned(), values))
        }
        AlterSystem::Set { name, values: Some(given) } => {
            let value = check_value(ctx, name, Some(given))?.unwrap_or_default();
            values.insert(normalize_name(name), seal_value(key, name, value)?);
            Ok(("SET".to_owned(), values))
        }
        AlterSystem::RestoreVersion(number) => {
            let restored = stored.rebuild_values(*number)?;
            for (name, value) in restored.iter().filter(|(name, value)| values.get(*name) != Some(*value)) {
                check_value(ctx, name, Some(&[open_value(key, name, value)?]))?;
            }
            Ok((format!("RESTORE VERSION {number}"), restored))
        }
    }
}

/// The name as `pg_settings` spells it.
fn normalize_name(name: &str) -> String {
    settings::find(name).map_or(name, |setting| setting.name).to_owned()
}

/// Returns the text to store.
fn check_value(ctx: &QueryContext, name: &str, values: Option<&[String]>) -> Result<Option<String>> {
    let text = values.map(|values| values.join(", "));
    if text.as_ref().is_some_and(|text| text.len() > VALUE_BYTES_MAX) {
        let message = format!("the value of parameter \"{name}\" is longer than {VALUE_BYTES_MAX} bytes");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let is_of_sessions = settings::find(name).is_some_and(|s| matches!(s.context, Context::User | Context::Superuser));
    match Applier::of(&ctx.database).server.get() {
        Some(server) if !is_of_sessions && server.check_value(name, text.as_deref())? => Ok(text),
        _ => check_session_default(name, values),
    }
}

/// The statement's audit event, with the values that its text has lost.
fn build_audit_op(ctx: &QueryContext, version: &Version) -> Option<Op> {
    let show = |name: &str, value: &Option<String>| {
        redact_value(name, value.as_deref()).map_or_else(|| "DEFAULT".to_owned(), |value| format!("'{value}'"))
    };
    let describe =
        |Change { name, old, new }: &Change| format!("{name} = {} (was {})", show(name, new), show(name, old));
    let names = Vec::from_iter(version.changes.iter().map(|change| change.name.as_str())).join(", ");
    let changes = Vec::from_iter(version.changes.iter().map(describe)).join(", ");
    let mut running = ctx.limits.0.running.lock();
    let event = running.audit.change.as_deref_mut()?;
    event.object = shorten(&names, TEXT_BYTES_MAX);
    event.detail = shorten(&format!("version {}: {changes}", version.number), TEXT_BYTES_MAX);
    Some(audit::build_op(event.clone()))
}

/// Waits until the nodes have applied the change, and tells the client where these settings are not in force.
async fn confirm_nodes(session: &mut Session, ctx: &QueryContext, names: &[String]) {
    let warn = |message: String, detail: &str| Notice::warning(SqlState::new("01000"), message).detail(detail);
    for (node, report) in ask_nodes(&ctx.database, Request::Apply).await {
        let place = name_node(&ctx.database, node);
        let Ok(report) = report else {
            let detail = "The change is stored. The node applies it when it has caught up.";
            session.notice(warn(format!("{place} has not confirmed the change"), detail));
            continue;
        };
        for name in names {
            if let Some(reason) = report.unused.get(name) {
                session.notice(warn(format!("parameter \"{name}\" is stored, but {place} does not use it"), reason));
            } else if report.pending.contains(name) {
                session.notice(build_restart_notice(name, &place));
            }
        }
    }
}
