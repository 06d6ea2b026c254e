//! Intercepts the ordinary statements of a dump that name a stand-in after its label has replaced it, or before it
//! exists.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation;
use sightline_context::object::{Object, primary_key};
use sightline_context::query::QueryContext;
use sightline_context::table_columns::of_columns;
use sightline_lifecycle::dump::{FINISH_HINT, build_warning};
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_segments::refresh::restored::is_restored;
use sightline_session::hooks::Interception;
use sightline_session::session::Session;
use sightline_session::statement::{names, table};
use sightline_storage::catalog::{ObjectDef, TableDef, Trigger};
use sightline_storage::command::Op;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::copy::CopySource;
use sightline_syntax::parser::definition::{AlterAction, AlterTable, Kind, RenameTo};
use sightline_syntax::parser::key::KeyRule;
use sightline_syntax::parser::object::Source;
use sightline_syntax::parser::restore::MARKER;
use sightline_syntax::words::name_parts;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{ObjectName, TableObject};

use crate::finish::Pending;
use crate::label::{name_carrier_table, name_manual_table, name_stand_in};

pub(crate) fn intercept_statement(session: &mut Session, body: &Body) -> Result<Interception> {
    let skip_if = |is_done: bool| Ok(if is_done { Interception::Done } else { Interception::Run });
    match body {
        Body::Copy(copy) if copy.from => match &copy.source {
            CopySource::Table(name, _) => prepare_load(session, name),
            CopySource::Query(_) | CopySource::Write => Ok(Interception::Run),
        },
        Body::Insert(insert) => match &insert.head().table {
            TableObject::TableName(name) if insert.head().returning.is_none() => prepare_load(session, name),
            _ => Ok(Interception::Run),
        },
        // The marker may be left from an earlier attempt, and a role that cannot create schemas restores without it.
        Body::Schema(schema) if schema.name.as_deref() == Some(MARKER) => {
            let ctx = session.write_context()?;
            skip_if(Pending::exists(&ctx) || authorize(&ctx.identity, Action::CreateSchema).is_err())
        }
        Body::Rename(rename) if rename.kind == Kind::Schema => match (&rename.to, names::last(&rename.name).as_str()) {
            (RenameTo::Owner(_), MARKER) => Ok(Interception::Done),
            // The catalog shows the initial owner of `public` under this name.
            (RenameTo::Owner(role), "public") => skip_if(role == "pg_database_owner"),
            _ => Ok(Interception::Run),
        },
        // A parallel restore truncates each table that it has created before it loads it.
        Body::Truncate(truncate) => {
            let ctx = session.context()?;
            let is_empty = |def: &ObjectDef| ctx.snapshot.tables.get(&def.table()).is_some_and(|t| t.rows() == 0);
            skip_if(
                truncate
                    .names
                    .iter()
                    .all(|name| matches!(find_target(&ctx, name), Some(Target::Object(def)) if is_empty(&def))),
            )
        }
        Body::AlterTable(alter) => skip_if(has_primary_key(&*session.write_context()?, alter)),
        Body::Drop(drop) => match (drop.kind, drop.names.as_slice()) {
            (Kind::Schema, [name]) => skip_if(names::last(name) == MARKER),
            (Kind::Table | Kind::View, [name]) => drop_replaced(session, name, drop.cascade),
            _ => Ok(Interception::Run),
        },
        _ => Ok(Interception::Run),
    }
}

/// Whether the statement adds only a primary key that a label has added already.
fn has_primary_key(ctx: &QueryContext, alter: &AlterTable) -> bool {
    let [AlterAction::AddKey(key)] = alter.actions.as_slice() else { return false };
    matches!(key.rule, KeyRule::Unique { primary: true, .. })
        && names::table(ctx, &alter.name).is_ok_and(|table| {
            table.primary_key().is_some_and(|index| Some(&index.name) == key.name.as_ref())
                && primary_key(&table) == key.columns
        })
}

/// What a qualified name in a dump refers to.
enum Target {
    /// An object that has replaced its stand-in.
    Object(Arc<ObjectDef>),
    /// The table of this segment's manual members, which does not exist.
    ManualTable(Arc<ObjectDef>),
    /// The carrier of a hidden table of this object, which does not exist.
    Carrier(Arc<ObjectDef>, &'static HiddenTable),
}

fn find_target(ctx: &QueryContext, name: &ObjectName) -> Option<Target> {
    let (catalog, [schema, name]) = (&ctx.snapshot.catalog, <[String; 2]>::try_from(name_parts(name).ok()?).ok()?);
    let schema = catalog.schemas.get(&schema)?.id;
    let exists = catalog.has_relation(schema, &name);
    catalog.objects.values().filter(|def| def.schema == schema).find_map(|def| match def.kind {
        ObjectKind::Segment if def.name == name => Some(Target::Object(def.clone())),
        _ if exists => None,
        ObjectKind::Segment => (name_manual_table(def) == name).then(|| Target::ManualTable(def.clone())),
        _ if name_stand_in(def) == name => Some(Target::Object(def.clone())),
        _ => HiddenTable::list(def)
            .find(|hidden| name_carrier_table(def, hidden) == name)
            .map(|hidden| Target::Carrier(def.clone(), hidden)),
    })
}

/// A dump that cleans the database first drops the stand-in by name, so drop the object that replaced it.
fn drop_replaced(session: &mut Session, name: &ObjectName, cascade: bool) -> Result<Interception> {
    let ctx = session.context()?;
    match find_target(&ctx, name) {
        Some(Target::Object(def)) => table::drop_relations(session, &ctx, &[def.id.0], cascade)?,
        Some(Target::ManualTable(_) | Target::Carrier(..)) => {}
        None => return Ok(Interception::Run),
    }
    Ok(Interception::Done)
}

fn prepare_load(session: &mut Session, name: &ObjectName) -> Result<Interception> {
    let ctx = session.write_context()?;
    match find_target(&ctx, name) {
        Some(Target::Object(segment)) if segment.kind == ObjectKind::Segment => {
            if Object::load(&segment)?.clauses.source == Some(Source::Static) {
                return Ok(Interception::Run);
            }
            authorize(&ctx.identity, Action::ChangeObject(&segment))?;
            // A refresh must not run during the load: it would insert the same keys.
            let is_idle = segment.paused.is_some() || segment.trigger == Trigger::Manual;
            if is_idle && is_restored(&ctx.snapshot, segment.id)? {
                return Ok(Interception::LoadMembers);
            }
            let text =
                format!("the dumped members of segment \"{}\" are not loaded: it follows its rule", segment.name);
            session.notice(build_warning(text, "Run REFRESH SEGMENT when the data is loaded."));
            Ok(Interception::DiscardMembers)
        }
        Some(Target::ManualTable(segment)) => create_manual_table(session, &ctx, &segment).map(|()| Interception::Run),
        Some(Target::Carrier(def, hidden)) => {
            super::carriers::create_carrier(session, &ctx, &def, hidden).map(|()| Interception::Run)
        }
        Some(Target::Object(_)) | None => Ok(Interception::Run),
    }
}

/// Creates the missing table of manual members: a data-only dump neither creates it nor finishes the restore.
fn create_manual_table(session: &mut Session, ctx: &QueryContext, segment: &ObjectDef) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::ChangeObject(segment))?;
    let columns = relation::find("sys", "segment_overrides").into_iter().flat_map(|shape| &shape.columns);
    let table = of_columns(&name_manual_table(segment), columns.map(|c| (c.name.to_string(), c.ty.clone())))?;
    let table = TableDef { schema: segment.schema, owner: segment.owner, created_at: ctx.now_us, ..table };
    session.apply(allowed, vec![Op::CreateTable(table)])?;
    let text = format!("the manual inclusions and exclusions of segment \"{}\" are not applied yet", segment.name);
    session.notice(build_warning(text, FINISH_HINT));
    Ok(())
}
