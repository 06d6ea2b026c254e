//! Finishes a restore: loads hidden tables and the manual members of segments, populates materialized views, and
//! resumes paused objects.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::history;
use sightline_context::catalog::provider::is_populated;
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::build_warning;
use sightline_lifecycle::refresh::{Asked, refresh_now};
use sightline_lifecycle::statement::restore::start_restored;
use sightline_segments::refresh::restored::{copy_overrides, is_restored};
use sightline_session::session::Session;
use sightline_session::statement::restore::run_nested;
use sightline_session::statement::table;
use sightline_storage::catalog::{ObjectDef, SchemaDef, TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::restore::MARKER;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, SchemaId, TableId};
use sightline_types::object_kind::ObjectKind;

use crate::label::{Contents, name_manual_table};
use crate::restore::run_statements;

/// The pause reason of an object from when its label is applied until the restore finishes.
pub(crate) const PAUSE_REASON: &str = "the restore has not finished";

/// Work deferred to the end of the restore. It is stored as the comment of the marker schema, since a parallel restore
/// uses several sessions.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Pending {
    /// The role that is to own the database.
    owner: Option<String>,
    /// The segments and materialized views that were populated at dump time, by OID, in dependency order.
    relations: Vec<(u32, Contents)>,
    /// The tenant-level statements that features store.
    #[serde(default)]
    statements: Vec<DumpedStatement>,
}

impl Pending {
    /// Whether a whole database is being restored. A dump of some schemas or tables has neither the marker nor the last
    /// statement.
    pub(crate) fn exists(ctx: &QueryContext) -> bool {
        ctx.snapshot.catalog.schemas.contains_key(MARKER)
    }

    /// Records the owner. Creates the marker schema if it is missing, because the database's label precedes it.
    pub(crate) fn record_owner(session: &mut Session, owner: String) -> Result<()> {
        let ctx = session.write_context()?;
        if !Pending::exists(&ctx) {
            let id = SchemaId(0);
            let marker = SchemaDef { id, name: MARKER.to_string(), owner: ctx.identity.role, comment: None };
            session.apply(authorize(&ctx.identity, Action::CreateSchema)?, vec![Op::CreateSchema(marker)])?;
        }
        Pending::update(session, |pending| pending.owner = Some(owner))
    }

    pub(crate) fn record_statements(session: &mut Session, statements: Vec<DumpedStatement>) -> Result<()> {
        if statements.is_empty() { Ok(()) } else { Pending::update(session, |pending| pending.statements = statements) }
    }

    pub(crate) fn record_relation(session: &mut Session, id: ObjectId, contents: Contents) -> Result<()> {
        Pending::update(session, |pending| pending.relations.push((id.0, contents)))
    }

    /// Returns the marker schema and its record, if the session's role may change it.
    fn load(ctx: &QueryContext) -> Option<(&Arc<SchemaDef>, Pending)> {
        let marker = ctx.snapshot.catalog.schemas.get(MARKER)?;
        // The record is applied with the session's privileges, so it must not come from another role.
        ctx.identity.roles.contains(&marker.owner).then_some(())?;
        Some((marker, marker.comment.as_deref().and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default()))
    }

    fn update(session: &mut Session, change: impl FnOnce(&mut Pending)) -> Result<()> {
        let ctx = session.write_context()?;
        let Some((marker, mut pending)) = Pending::load(&ctx) else { return Ok(()) };
        change(&mut pending);
        let comment = Some(serde_json::to_string(&pending).expect("it has no maps"));
        let op = Op::PutSchema(SchemaDef { comment, ..SchemaDef::clone(marker) });
        session.apply(authorize(&ctx.identity, Action::ChangeSchema(marker))?, vec![op])
    }
}

/// Finishes the restore of all objects that the session's role may change. Running it again does nothing.
pub(crate) async fn finish_restore(session: &mut Session) -> Result<()> {
    let ctx = session.context()?;
    let (marker, pending) = Pending::load(&ctx).unzip();
    let pending = pending.unwrap_or_default();
    for statement in &pending.statements {
        if let Err(e) = run_statements(session, std::slice::from_ref(statement)).await {
            let text = "a definition of the dump is not restored".to_string();
            session.notice(
                build_warning(text, format!("Correct the cause, and run: {}", statement.sql)).detail(e.message()),
            );
        }
    }
    let may_change = |def: &&Arc<ObjectDef>| authorize(&ctx.identity, Action::ChangeObject(def)).is_ok();
    let objects = ctx.snapshot.catalog.objects.values().filter(may_change).cloned().collect::<Vec<_>>();
    for def in &objects {
        Box::pin(super::carriers::apply_carriers(session, def)).await?;
    }
    for segment in objects.iter().filter(|def| def.kind == ObjectKind::Segment) {
        apply_manual_members(session, segment).await?;
    }
    let is_held =
        |def: &&Arc<ObjectDef>| def.paused.as_ref().is_some_and(|p| p.reason.as_deref() == Some(PAUSE_REASON));
    let held = objects.iter().filter(is_held).collect::<Vec<_>>();
    for (oid, contents) in &pending.relations {
        match objects.iter().find(|def| def.id.0 == *oid) {
            Some(segment) if segment.kind == ObjectKind::Segment => {
                warn_of_missing_members(session, segment, contents)?
            }
            // The dump refreshes views only after this statement, which is too late for the objects resumed here.
            Some(view) if !held.is_empty() => fill_view(session, view).await?,
            _ => {}
        }
    }
    for def in held {
        start_restored(session, def)?;
    }
    if let Some(marker) = marker.filter(|marker| is_empty(&ctx, marker)) {
        session.apply(authorize(&ctx.identity, Action::ChangeSchema(marker))?, vec![Op::DropSchema(marker.id)])?;
    }
    match pending.owner {
        Some(owner) => set_owner(session, &ctx.identity.tenant_name, &owner).await,
        None => Ok(()),
    }
}

fn is_empty(ctx: &QueryContext, schema: &SchemaDef) -> bool {
    let catalog = &ctx.snapshot.catalog;
    let keys =
        catalog.tables.keys().chain(catalog.views.keys()).chain(catalog.sequences.keys()).chain(catalog.types.keys());
    keys.map(|(id, _)| *id).chain(catalog.objects.values().map(|def| def.schema)).all(|id| id != schema.id)
}

async fn set_owner(session: &mut Session, tenant: &str, owner: &str) -> Result<()> {
    let sql = format!("ALTER DATABASE {} OWNER TO {}", ident(tenant), ident(owner));
    if let Err(e) = run_nested(session, &parser::parse(&sql)?[0]).await {
        let warning = build_warning("the owner of the database is not restored".to_string(), format!("Run {sql}."));
        session.notice(warning.detail(e.message()));
    }
    Ok(())
}

/// Moves a segment's inclusions and exclusions out of their carrier table, and drops the carrier.
async fn apply_manual_members(session: &mut Session, segment: &Arc<ObjectDef>) -> Result<()> {
    let ctx = session.context()?;
    let catalog = &ctx.snapshot.catalog;
    let has_rule = catalog.table(segment.table()).is_some_and(|table| table.kind == TableKind::Segment);
    // A table with a different owner is not from the dump, even if its name matches.
    let is_carrier = |table: &&Arc<TableDef>| has_rule && table.owner == segment.owner;
    let carrier = catalog.tables.get(&(segment.schema, name_manual_table(segment)));
    let Some(carrier) = carrier.filter(is_carrier) else { return Ok(()) };
    let allowed = authorize(&ctx.identity, Action::ChangeTable(carrier))?;
    let name = segment.hidden_name(history::OVERRIDES.name);
    session.apply(allowed, Vec::from_iter(history::OVERRIDES.create_as(&name, &ctx.snapshot, ctx.now_us)))?;
    let ctx = session.context()?;
    let hidden = ctx.snapshot.catalog.hidden_table(&name);
    let hidden = hidden.ok_or_else(|| Error::internal("the table of a segment's manual members is missing"))?;
    copy_overrides(&ctx, segment, carrier.id, hidden).await?.finish(session.transaction())?;
    let ctx = session.context()?;
    table::drop_relations(session, &ctx, &[carrier.id.0], false)?;
    // Members loaded from the dump already reflect these rows.
    if is_restored(&ctx.snapshot, segment.id)? {
        Ok(())
    } else {
        refresh_now(session, segment.id, Asked::FROM_SCRATCH).await
    }
}

fn warn_of_missing_members(session: &mut Session, segment: &ObjectDef, expected: &Contents) -> Result<()> {
    let ctx = session.context()?;
    let count_rows = |id: TableId| ctx.snapshot.tables.get(&id).map_or(0, |table| table.rows());
    let hidden = ctx.snapshot.catalog.hidden_table(&segment.hidden_name(history::OVERRIDES.name));
    let (rows, manual) = (count_rows(segment.table()), hidden.map_or(0, |table| count_rows(table.id)));
    if rows < expected.rows || manual < expected.manual {
        let text = format!(
            "segment \"{}\" is restored with {rows} of {} members and {manual} of {} manual inclusions and exclusions",
            segment.name, expected.rows, expected.manual
        );
        session.notice(build_warning(text, "They are table data, which a dump of the schema alone leaves out."));
    }
    Ok(())
}

async fn fill_view(session: &mut Session, view: &ObjectDef) -> Result<()> {
    let ctx = session.context()?;
    if ctx.snapshot.catalog.table(view.table()).is_none_or(|table| is_populated(&ctx, table)) {
        return Ok(());
    }
    match refresh_now(session, view.id, Asked::FROM_SCRATCH).await {
        Err(e) if e.code() != SqlState::QUERY_CANCELED => {
            let text = format!("materialized view \"{}\" could not be refreshed", view.name);
            session.notice(build_warning(text, "Correct the cause, and refresh it.").detail(e.message()));
            Ok(())
        }
        refreshed => refreshed,
    }
}
