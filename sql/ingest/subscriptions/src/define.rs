//! What CREATE, ALTER, DROP and a dump do for a subscription, beyond what they do for every object.

use std::sync::Arc;

use sightline_connectors::database::RemoteName;
use sightline_context::answer::Notice;
use sightline_context::authorize::Allowed;
use sightline_context::catalog::objects::schema_name;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_foreign::server::{Remote, Server, check_usage};
use sightline_lifecycle::runner::{Cleanup, Progress};
use sightline_session::dead_letters;
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_storage::catalog::{ObjectDef, ObjectKind, TenantCatalog};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::{Clauses, Name, OptionValue, object_name};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use crate::options::SCHEMA_OPTION;
use crate::stopped::{State, Stopped};
use crate::subscription::{
    Extra, authorize_server, build_spec, find_server, find_stored_server, list_remote_tables, name_slot,
};
use crate::tables::{self, Subscribed};

pub(crate) async fn prepare_dead_letters(session: &mut Session, clauses: &Clauses) -> Result<()> {
    let Some(table) = clauses.data.find_dead_letter_table().filter(|table| table.oid == 0) else { return Ok(()) };
    // The subscription would create its schema only afterwards.
    if let [schema, _] = table.name.as_slice()
        && clauses.options.contains(&(SCHEMA_OPTION.to_string(), OptionValue::Text(schema.clone())))
    {
        tables::create_missing_schema(session, schema).await?;
    }
    dead_letters::prepare_table(session, &object_name(&table.name)).await.map(drop)
}

/// Validates a definition and the local tables, and notes what it depends on.
pub(crate) fn check_definition(ctx: &QueryContext, object: &mut Object) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let server = choose_server(catalog, object)?;
    build_spec(&ctx.snapshot, object)?;
    if let Some(table) =
        object.clauses.data.find_dead_letter_table().and_then(|table| catalog.table(TableId(table.oid)))
    {
        dead_letters::find_targets(table)?;
    }
    for subscribed in Subscribed::list(catalog, object.def.id)? {
        subscribed.check_table(subscribed.find_table(catalog)?)?;
    }
    object.def = Arc::new(tables::note_dependencies(catalog, object, &server)?);
    check_usage(&ctx.identity_of(object.def.owner)?, &server)
}

/// The stored clause has the name that the server had when it was written.
fn choose_server(catalog: &TenantCatalog, object: &Object) -> Result<Server> {
    let name = &object.clauses.data.server;
    let old = catalog.object(object.def.id);
    let Some((old, server)) = old.and_then(|old| Some((old, find_stored_server(catalog, old)?))) else {
        return find_server(catalog, object);
    };
    if name.as_ref() == Some(&server.name) || *name == Object::load(old)?.clauses.data.server {
        return Ok(server);
    }
    Err(Error::unsupported("the server of a subscription cannot be changed")
        .hint("Change the options of the server, or drop the subscription and create another."))
}

/// Creates the tables of a new subscription. One with other publications or another schema starts again with a copy.
pub(crate) async fn finish_definition(
    session: &mut Session,
    allowed: Allowed,
    object: &Object,
    old: Option<&Object>,
) -> Result<()> {
    let ctx = session.context()?;
    if let Some(old) = old {
        let (before, now) = (&old.clauses.data, &object.clauses.data);
        let (old_tables, new_tables) = (before.tables.iter().flatten(), Vec::from_iter(now.tables.iter().flatten()));
        // The same table in another database needs the copy of the old one.
        let is_moved = |old: &Name| !new_tables.contains(&old) && new_tables.iter().any(|new| new.last() == old.last());
        let has_same_source = before.publications == now.publications && !old_tables.into_iter().any(is_moved);
        if old.option(SCHEMA_OPTION) != object.option(SCHEMA_OPTION) || !has_same_source {
            let progress = Progress { position: None, ..Progress::load(&ctx.snapshot, object.def.id)? };
            progress.store(session, allowed, object.def.id)?;
        }
        return Ok(());
    }
    let server = authorize_server(&ctx, object)?;
    let (remote, spec) = (Remote::open(&ctx, &server)?, build_spec(&ctx.snapshot, object)?);
    let remote_tables =
        ctx.limits.race(Box::pin(list_remote_tables(&remote, &ctx.meta, object, &spec, true))).await??;
    Box::pin(tables::adapt_tables(session, object, &remote_tables, &mut Extra::default(), &mut None)).await?;
    let def = tables::note_dependencies(&session.context()?.snapshot.catalog, object, &server)?;
    session.apply(allowed, vec![Op::PutObject(def)])
}

pub(crate) fn restart(progress: &mut Progress, at: Option<i64>) -> Result<()> {
    if at.is_some() {
        return Err(Error::unsupported("a subscription cannot restart at a time")
            .hint("RESTART without AT copies the tables again."));
    }
    let extra = Extra { stopped: Vec::new(), ..Extra::read(progress) };
    *progress = extra.write(Progress { position: None, ..progress.clone() });
    Ok(())
}

/// A name is that of a copy, or else of a remote table.
pub(crate) fn restart_tables(
    ctx: &QueryContext,
    object: &Object,
    progress: &mut Progress,
    names: &[Name],
) -> Result<()> {
    let (tables, mut extra) = (Subscribed::list(&ctx.snapshot.catalog, object.def.id)?, Extra::read(progress));
    let mut known = Vec::from_iter(tables.iter().map(|table| table.remote.name.clone()));
    known.extend(extra.stopped.iter().map(Stopped::to_remote_name));
    for name in names {
        let local = names::table(ctx, &object_name(name)).ok();
        let copied = tables.iter().find(|table| local.as_ref().is_some_and(|local| local.id == table.id));
        let found = copied.map(|table| &table.remote.name).or_else(|| known.iter().find(|known| is_named(known, name)));
        let found = found.ok_or_else(|| {
            let message = format!("subscription \"{}\" has no table \"{}\"", object.def.name, name.join("."));
            Error::new(SqlState::UNDEFINED_TABLE, message)
        })?;
        extra.stop_table(found, State::Requested, None, ctx.now_us);
    }
    *progress = extra.write(progress.clone());
    Ok(())
}

fn is_named(remote: &RemoteName, name: &Name) -> bool {
    match name.as_slice() {
        [name] => remote.name == *name,
        [schema, name] => remote.schema.as_ref() == Some(schema) && remote.name == *name,
        _ => false,
    }
}

pub(crate) fn resume_tables(ctx: &QueryContext, def: &ObjectDef) -> Result<Option<Progress>> {
    let progress = Progress::load(&ctx.snapshot, def.id)?;
    let (mut extra, mut has_changed) = (Extra::read(&progress), false);
    for stopped in extra.stopped.iter_mut().filter(|stopped| matches!(stopped.state, State::Paused | State::Blocked)) {
        (stopped.state, stopped.reason, has_changed) = (State::Due, None, true);
    }
    Ok(has_changed.then(|| extra.write(progress)))
}

/// A restored subscription has no slot, so it needs no position. It finds its tables by name.
pub(crate) fn export_progress(ctx: &QueryContext, object: &Object, progress: &mut Progress) -> Result<()> {
    let mut dumped_tables = Extra::read(progress).dumped_tables;
    for subscribed in Subscribed::list(&ctx.snapshot.catalog, object.def.id)? {
        let table = subscribed.find_table(&ctx.snapshot.catalog)?;
        dumped_tables.push((schema_name(ctx, table.schema.0).unwrap_or_default().to_string(), table.name.clone()));
    }
    dumped_tables.sort();
    dumped_tables.dedup();
    (progress.position, progress.lag) = (None, None);
    progress.tables_copied_at.clear();
    *progress = Extra { dumped_tables, ..Extra::default() }.write(progress.clone());
    Ok(())
}

/// Only PostgreSQL stores something for a subscription.
pub(crate) fn prepare_cleanup(ctx: &Arc<QueryContext>, object: &Object) -> Result<Option<Cleanup>> {
    if object.clauses.data.publications.is_none() {
        return Ok(None);
    }
    let remote = Remote::open(ctx, &find_server(&ctx.snapshot.catalog, object)?)?;
    let spec = build_spec(&ctx.snapshot, object)?;
    Ok(Some(Cleanup {
        target: format!("replication slot \"{}\" on server \"{}\"", spec.slot, remote.name),
        run: Box::new(move || {
            let (remote, spec) = (remote.clone(), spec.clone());
            Box::pin(async move { remote.wrapper.remove_capture(&remote.context, &remote.options, &spec).await })
        }),
    }))
}

/// Names the slots of the subscriptions that a statement has dropped, since nothing waits for their removal.
pub(crate) fn warn_of_slots(session: &mut Session, before: &TenantCatalog) {
    for def in before.objects.values().filter(|def| def.kind == ObjectKind::Subscription) {
        let has_slot = || Object::load(def).is_ok_and(|object| object.clauses.data.publications.is_some());
        if !session.transaction().drops(def.id) || !has_slot() {
            continue;
        }
        // The committed state still has the record of a restore.
        let committed = session.database.engine.snapshot(session.identity().tenant);
        let Ok(slot) = committed.and_then(|snapshot| name_slot(&snapshot, def)) else { continue };
        let message = format!("replication slot \"{slot}\" is removed in the background");
        let hint = format!("If the source cannot be reached, run SELECT pg_drop_replication_slot('{slot}') there.");
        session.notice(Notice { hint: Some(hint), ..Notice::warning(SqlState::new("01000"), message) });
    }
}
