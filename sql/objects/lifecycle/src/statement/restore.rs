//! CREATE for an object from a dump. It is more lenient than [`define`]: the object existed, so it is restored even if
//! its trigger is in the past or its query fails, and its command may name tables that the dump has not created yet.

use std::sync::Arc;

use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::dependencies::relations_of;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TableDef, Trigger};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::object::{Clauses, TriggerClause};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;

use super::{control, define, graph, query};
use crate::kind::find_handler;

/// A validated object, ready to be stored.
pub struct CheckedObject {
    pub object: Object,
    columns: Arc<[Column]>,
    /// Why its query cannot be planned now.
    pub query_error: Option<Error>,
}

pub fn check_restored(ctx: &QueryContext, def: ObjectDef, mut clauses: Clauses) -> Result<CheckedObject> {
    let parent_names = match clauses.trigger.get_or_insert(TriggerClause::Manual) {
        TriggerClause::After { parents, .. } => parents.clone(),
        _ => Vec::new(),
    };
    let (since, time_zone) = (def.since, def.time_zone.clone());
    // With the clock set to 1970, no trigger is in the past.
    let in_the_past = QueryContext { now_us: 0, ..ctx.with_snapshot(ctx.snapshot.clone(), None) };
    let mut object = define::resolve_clauses(&in_the_past, def, clauses)?;
    let (def, catalog) = (Arc::make_mut(&mut object.def), &ctx.snapshot.catalog);
    (def.since, def.time_zone) = (since, time_zone);
    // Keep the dumped order of the parents: their new OIDs may sort differently.
    if let Trigger::After { parents, .. } = &mut def.trigger {
        let find_position = |parent: &ObjectDef| parent_names.iter().position(|name| name.last() == Some(&parent.name));
        parents.sort_by_key(|id| catalog.object(*id).and_then(|parent| find_position(parent)));
    }
    define::check_clauses(ctx, &mut object)?;
    let (columns, query_error) = match query::check_query(ctx, &mut object) {
        Ok(columns) => (columns, None),
        Err(e) if object.def.kind.is_relation() || e.code() == SqlState::FEATURE_NOT_SUPPORTED => return Err(e),
        Err(e) if find_handler(object.def.kind).recover_reads(ctx, &mut object)? => (Arc::default(), Some(e)),
        Err(e) => return Err(e),
    };
    graph::check(catalog, &object.def)?;
    Ok(CheckedObject { object, columns, query_error })
}

/// Sets `def.reads` from the names in queries, without planning them. Returns false if there are no queries.
pub fn record_reads(ctx: &QueryContext, object: &mut Object, queries: &[String]) -> Result<bool> {
    let (owner, mut reads) = (as_owner(ctx, &object.def)?, Vec::new());
    for query in queries {
        reads.extend(relations_of(&owner, &parser::query(query)?));
    }
    Arc::make_mut(&mut object.def).reads = reads;
    Ok(!queries.is_empty())
}

/// Stores the object for this owner. A secret gets no value, and a relation no rows.
pub fn store_restored(
    session: &mut Session,
    allowed: Allowed,
    CheckedObject { mut object, columns, .. }: CheckedObject,
    owner: RoleId,
) -> Result<Arc<ObjectDef>> {
    let (ctx, kind) = (session.context()?, object.def.kind);
    let handler = find_handler(kind);
    define::create_histories(session, allowed, &ctx, kind)?;
    handler.create_relation(session, allowed, &mut object, None, &columns)?;
    if kind.is_relation() {
        let table = TableDef::clone(&session.context()?.snapshot.tables[&object.def.table()].def);
        session.apply(allowed, vec![Op::PutTable(TableDef { owner, ..table })])?;
    }
    let clauses = handler.write_clauses(&object);
    define::store(session, allowed, ObjectDef { owner, clauses, ..ObjectDef::clone(&object.def) })
}

/// Resumes an object as if it were created now: no earlier run is due, and a schedule does not treat the restored rows
/// as a change.
pub fn start_restored(session: &mut Session, def: &ObjectDef) -> Result<()> {
    let ctx = session.context()?;
    let now_us = ctx.database.engine.clock().now_us();
    let mut ops = vec![Op::PutObject(ObjectDef { paused: None, since: now_us, ..def.clone() })];
    if let Some(watched) = ctx.snapshot.fingerprint(def).filter(|_| !find_handler(def.kind).tracks_tables()) {
        let mut job = ctx.snapshot.jobs.get(&def.id.0).map(|job| job.as_ref().clone()).unwrap_or_default();
        job.watched = watched;
        ops.push(control::decision(&ctx, def.id, &job, 0, Vec::new()));
    }
    session.apply(authorize(&ctx.identity, Action::ChangeObject(def))?, ops)
}
