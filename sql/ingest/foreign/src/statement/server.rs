//! `CREATE`, `ALTER`, `DROP` and `EXECUTE SERVER`.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::query::QueryContext;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_session::statement::server::{authorize_change, drop_server};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::foreign::{CreateServer, OptionChange, ServerChange};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::sql_type::SqlType;

use super::{check_present, report_skipped};
use crate::options::{change_settings, list_secrets, mask_settings};
use crate::server::{Remote, Server, check_usage, find_wrapper};

/// A server belongs to the database, so it takes the same privilege as a schema.
pub(super) fn create_server(session: &mut Session, create: &CreateServer) -> Result<()> {
    let ctx = session.write_context()?;
    let (allowed, name) = (authorize(&ctx.identity, Action::CreateSchema)?, names::new_name(&create.name)?);
    if let Err(error) = check_unused(&ctx, &name) {
        if !create.if_not_exists {
            return Err(error);
        }
        session.notice(Notice::new(error.code(), format!("{}, skipping", error.message())));
        return Ok(());
    }
    let mut server = Server {
        name,
        owner: ctx.identity.role.0,
        wrapper: create.wrapper.clone(),
        server_type: create.server_type.clone(),
        version: create.version.clone(),
        ..Server::default()
    };
    change_options(&ctx, &mut server, &create.options)?;
    session.apply(allowed, vec![server.store(&ctx.snapshot.catalog)])
}

pub(super) fn alter_server(session: &mut Session, name: &str, change: &ServerChange) -> Result<()> {
    let ctx = session.write_context()?;
    let catalog = &ctx.snapshot.catalog;
    let mut server = Server::find_named(catalog, name)?;
    let allowed = authorize_change(&ctx, &server)?;
    match change {
        ServerChange::Options { version, options } => {
            server.version = version.clone().or(server.version);
            change_options(&ctx, &mut server, options)?;
        }
        ServerChange::Rename(to) => {
            server.name = names::new_name(to)?;
            check_unused(&ctx, &server.name)?;
        }
        ServerChange::Owner(role) => {
            let owner = names::owner(&ctx, role)?;
            authorize(&ctx.identity, Action::GiveTo(owner, role))?;
            return session.apply(allowed, server.reassign(catalog, owner));
        }
        ServerChange::Comment(text) => server.comment.clone_from(text),
    }
    session.apply(allowed, vec![server.store(catalog)])
}

pub(super) fn drop_servers(session: &mut Session, names: &[String], if_exists: bool, cascade: bool) -> Result<()> {
    for name in names {
        match Server::find_named(&session.write_context()?.snapshot.catalog, name) {
            Err(error) if if_exists && error.code() == SqlState::UNDEFINED_OBJECT => {
                report_skipped(session, error.message().to_string());
            }
            found => drop_server(session, &found?, cascade)?,
        }
    }
    Ok(())
}

fn check_unused(ctx: &QueryContext, name: &str) -> Result<()> {
    match Server::find_named(&ctx.snapshot.catalog, name) {
        Ok(_) => Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("server \"{name}\" already exists"))),
        Err(_) => Ok(()),
    }
}

fn change_options(ctx: &QueryContext, server: &mut Server, changes: &[OptionChange]) -> Result<()> {
    check_present(changes, |name| server.options.contains_key(name))?;
    let wrapper = find_wrapper(&server.wrapper)?;
    let given = changes.iter().filter_map(|change| Some((change.name.clone(), change.value.clone()?)));
    let removed = changes.iter().filter(|change| change.value.is_none()).map(|change| change.name.clone());
    change_settings(
        ctx,
        wrapper.list_options(),
        &mut server.options,
        &Vec::from_iter(given),
        &Vec::from_iter(removed),
    )?;
    // A dump adds the secrets later, so the options may be incomplete.
    if ctx.settings.restores_dump() { Ok(()) } else { wrapper.check(&mask_settings(&server.options)) }
}

pub(super) fn list_probe_columns() -> Arc<[Column]> {
    let columns = [
        ("version", SqlType::Text),
        ("latency", SqlType::Interval),
        ("missing", SqlType::Array(Box::new(SqlType::Text))),
    ];
    columns
        .into_iter()
        .map(|(name, ty)| Column { name: name.to_string(), ty, table: 0, number: 0, collation: None })
        .collect()
}

/// Logs in, also while the breaker is open.
pub(super) async fn probe_server(session: &mut Session, name: &str) -> Result<Answer> {
    let ctx = session.write_context()?;
    let server = Server::find_named(&ctx.snapshot.catalog, name)?;
    check_usage(&ctx.identity, &server)?;
    let remote = Remote::open(&ctx, &server)?;
    let started_us = (remote.context.clock)();
    let probe = ctx.limits.race(remote.attempt(remote.wrapper.probe(&remote.context, &remote.options))).await??;
    let row = vec![probe.version.into(), Value::Int((remote.context.clock)() - started_us), probe.missing.into()];
    let columns = list_probe_columns();
    let rows = batch(columns.iter().map(|column| (column.name.as_str(), &column.ty)), vec![row])?;
    let tag = RowsTag::Fixed("EXECUTE SERVER".to_string());
    Ok(Answer::Rows { columns, rows: Box::pin(futures::stream::iter([Ok(rows)])), tag })
}

pub(super) fn refuse_used_secrets(ctx: &Arc<QueryContext>, drops: &[Op]) -> Result<Vec<Op>> {
    let catalog = &ctx.snapshot.catalog;
    let is_dropped = |id: &ObjectId| drops.iter().any(|op| matches!(op, Op::DropObject(dropped) if dropped == id));
    for server in Server::list(catalog)? {
        if let Some(secret) =
            list_secrets(&server.options).map(ObjectId).filter(is_dropped).find_map(|id| catalog.object(id))
        {
            let message = format!("cannot drop secret {} because other objects depend on it", secret.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .detail(format!("server {} depends on secret {}", server.name, secret.name))
                .hint("Drop the server, or give it another secret."));
        }
    }
    Ok(Vec::new())
}
