//! CREATE for an object from a dump. It is more lenient than [`define`](super::define): the object existed, so it comes back even if its
//! trigger is in the past or its query fails, and its command may name tables that the dump has not created yet.

use std::sync::Arc;

use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::history;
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
use sightline_types::ids::{ObjectId, RoleId};
use sightline_types::object_kind::ObjectKind;

use super::{chart, control, define, graph, relation};
use crate::refresh::Asked;

/// An object that can be stored.
pub(crate) struct CheckedObject {
    pub(crate) object: Object,
    columns: Arc<[Column]>,
    /// Why its query cannot be planned now.
    pub(crate) query_error: Option<Error>,
}

pub(crate) fn check_restored(ctx: &QueryContext, def: ObjectDef, mut clauses: Clauses) -> Result<CheckedObject> {
    let parent_names = match clauses.trigger.get_or_insert(TriggerClause::Manual) {
        TriggerClause::After { parents, .. } => parents.clone(),
        _ => Vec::new(),
    };
    let (since, time_zone) = (def.since, def.time_zone.clone());
    // As of 1970 no trigger is in the past.
    let in_the_past = QueryContext { now_us: 0, ..ctx.with_snapshot(ctx.snapshot.clone(), None) };
    let mut object = define::resolved(&in_the_past, def, clauses)?;
    let (def, catalog) = (Arc::make_mut(&mut object.def), &ctx.snapshot.catalog);
    (def.since, def.time_zone) = (since, time_zone);
    // Their new OIDs may sort differently.
    if let Trigger::After { parents, .. } = &mut def.trigger {
        let find_position = |parent: &ObjectDef| parent_names.iter().position(|name| name.last() == Some(&parent.name));
        parents.sort_by_key(|id| catalog.object(*id).and_then(|parent| find_position(parent)));
    }
    define::check_clauses(ctx, &mut object)?;
    let (columns, query_error) = match define::check_query(ctx, &mut object) {
        Ok(columns) => (columns, None),
        Err(e) if object.def.kind.is_relation() || e.code() == SqlState::FEATURE_NOT_SUPPORTED => return Err(e),
        // What its controls read is known before they are planned.
        Err(e) if object.def.kind == ObjectKind::Dashboard => (Arc::default(), Some(e)),
        Err(e) => {
            let mut queries = Vec::from_iter(object.query(catalog)?);
            queries.extend(object.clauses.blocks().iter().filter_map(|block| block.query().map(str::to_string)));
            if queries.is_empty() {
                return Err(e);
            }
            let (owner, mut reads) = (as_owner(ctx, &object.def)?, Vec::new());
            for query in queries {
                reads.extend(relations_of(&owner, &parser::query(&query)?));
            }
            Arc::make_mut(&mut object.def).reads = reads;
            (Arc::default(), Some(e))
        }
    };
    graph::check(catalog, &object.def)?;
    if object.def.kind == ObjectKind::Dashboard {
        chart::check_dashboard(&object)?;
    }
    Ok(CheckedObject { object, columns, query_error })
}

/// Stores the object for this owner. A secret gets no value, and a relation no rows.
pub(crate) fn store_restored(
    session: &mut Session,
    allowed: Allowed,
    CheckedObject { mut object, columns, .. }: CheckedObject,
    owner: RoleId,
) -> Result<Arc<ObjectDef>> {
    let (ctx, kind) = (session.context()?, object.def.kind);
    session
        .apply(allowed, history::of_kind(kind).filter_map(|table| table.create(&ctx.snapshot, ctx.now_us)).collect())?;
    if kind.is_relation() {
        relation::prepare(session, allowed, &mut object, None, &columns)?;
        let table = TableDef::clone(&session.context()?.snapshot.tables[&object.def.table()].def);
        session.apply(allowed, vec![Op::PutTable(TableDef { owner, ..table })])?;
    }
    let clauses = if kind == ObjectKind::Secret { String::new() } else { object.clauses.written(kind) };
    define::store(session, allowed, ObjectDef { owner, clauses, ..ObjectDef::clone(&object.def) })
}

pub(crate) async fn refresh_fully(session: &mut Session, id: ObjectId) -> Result<()> {
    relation::refresh(session, id, Asked { full: true, approve: true }).await
}

/// Resumes an object as if it were created now: nothing earlier is due, and the restored rows are no change for a schedule.
pub(crate) fn start_restored(session: &mut Session, def: &ObjectDef) -> Result<()> {
    let ctx = session.context()?;
    let now_us = ctx.database.engine.clock().now_us();
    let mut ops = vec![Op::PutObject(ObjectDef { paused: None, since: now_us, ..def.clone() })];
    if let Some(watched) = ctx.snapshot.fingerprint(def).filter(|_| def.kind == ObjectKind::Schedule) {
        let mut job = ctx.snapshot.jobs.get(&def.id.0).map(|job| job.as_ref().clone()).unwrap_or_default();
        job.watched = watched;
        ops.push(control::decision(&ctx, def.id, &job, 0, Vec::new()));
    }
    session.apply(authorize(&ctx.identity, Action::ChangeObject(def))?, ops)
}
