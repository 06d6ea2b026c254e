//! CREATE, and ALTER of clauses. A definition takes its names, time zone and search path from the session that writes
//! it. A definition that would fail or never be due is rejected immediately, while a client is there to see the error.
//!
//! Both statements call `define`, which takes these steps in the statement's transaction. An error in any step rolls
//! back all of them, including tables created by earlier steps. The names below are methods of the kind's
//! [`ObjectHandler`](crate::kind::ObjectHandler).
//!
//! 1. `before_define` may create tables that the clauses name, so it precedes every lookup.
//! 2. Names are resolved to OIDs, and the trigger and the run options move into fields of the definition.
//! 3. `expand_clauses`, `check_clauses` and `check_query` validate it, and find the relations that it reads. With
//!    those, all its dependencies are known, and a cycle among them is refused.
//! 4. `prepare_definition` and `create_relation` do the work that needs the session and must precede step 5.
//! 5. The definition is stored as its next version.
//! 6. `check_dependents` lets dependent objects, which can now see the change, veto it.
//! 7. `after_define` creates state, or computes the first result.
//!
//! Altering a table repeats `check_clauses` and `check_query` for the objects that depend on it. A
//! [`restore`](super::restore) takes steps 2, 3 and 5 without `expand_clauses`, and creates the relation.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::history;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{is_temporary, resolve_creation};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_session::statement::{names, table};
use sightline_storage::catalog::{JobOptions, ObjectDef};
use sightline_storage::command::Op;
use sightline_storage::jobs::Job;
use sightline_syntax::parser::object::{Clauses, CreateObject, Name, TriggerClause, object_name};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use super::{control, graph, options, query, references, show_definition};
use crate::kind::{Change, find_handler, require_clause};
use crate::trigger;

/// # Errors
/// 42710 or 42P07 if the name is taken, 42501, and any error in the clauses.
#[boxed]
pub async fn create(session: &mut Session, create: &CreateObject) -> Result<()> {
    let (ctx, kind, handler) = (session.context()?, create.kind, find_handler(create.kind));
    let (schema, name) = resolve_creation(&ctx, &object_name(&create.name))?;
    let name = names::new_name(&name)?;
    let mut allowed = handler.authorize_creation(&ctx, &*names::schema_by_id(&ctx, schema)?)?;
    let namesakes = ctx.snapshot.catalog.objects_named(kind, schema, &name);
    let old = namesakes.iter().find(|def| def.locale == handler.find_locale(&create.clauses));
    // OR REPLACE does not apply to a relation of another kind.
    if old.map_or(kind.is_relation() && table::exists(&ctx, schema, &name), |_| !create.or_replace) {
        return report_duplicate(session, create, &name);
    }
    // All locales of a name have one owner, and replacing an object keeps its owner.
    let mut owner = ctx.identity.role;
    if let Some(other) = namesakes.first() {
        (allowed, owner) = (authorize(&ctx.identity, Action::ChangeObject(other))?, other.owner);
    }
    if let Some(old) = old {
        handler.check_replacement(&Object::load(old)?, &create.clauses)?;
    }
    let mut clauses = create.clauses.clone();
    if kind.runs() && !handler.is_trigger_optional(&clauses) {
        require_clause(clauses.trigger.as_ref(), kind, "EVERY, CRON, AT, ON CHANGE, AFTER or MANUAL")?;
    }
    // Without this, `resolve_clauses` would keep the trigger of the replaced object, as it does for ALTER.
    clauses.trigger.get_or_insert(TriggerClause::Manual);
    let new =
        || ObjectDef { kind, schema, name, owner, since: ctx.now_us, created_at: ctx.now_us, ..ObjectDef::default() };
    let def = ObjectDef {
        search_path: ctx.search_path(),
        time_zone: ctx.settings.time_zone().to_string(),
        options: JobOptions::default(),
        ..old.map_or_else(new, |old| ObjectDef::clone(old))
    };
    Box::pin(define(session, allowed, def, clauses, Some(create))).await
}

fn report_duplicate(session: &mut Session, create: &CreateObject, name: &str) -> Result<()> {
    let (code, noun) = match create.kind.is_relation() {
        true => (SqlState::DUPLICATE_TABLE, "relation"),
        false => (SqlState::DUPLICATE_OBJECT, create.kind.noun()),
    };
    let text = format!("{noun} \"{name}\" already exists");
    if !create.if_not_exists {
        return Err(Error::new(code, text));
    }
    session.notice(Notice::new(code, format!("{text}, skipping")));
    Ok(())
}

/// Replaces an object's clauses. Its trigger, comment and run options are kept unless `clauses` sets them.
pub(super) async fn alter(session: &mut Session, allowed: Allowed, def: ObjectDef, clauses: Clauses) -> Result<()> {
    define(session, allowed, def, clauses, None).await
}

/// The OID of `def` is 0 for a new object. `create` is `None` for ALTER.
async fn define(
    session: &mut Session,
    allowed: Allowed,
    def: ObjectDef,
    clauses: Clauses,
    create: Option<&CreateObject>,
) -> Result<()> {
    session.writable()?;
    let handler = find_handler(def.kind);
    handler.before_define(session, &clauses).await?;
    // A context is a snapshot: this one shows the old definition throughout.
    let ctx = session.context()?;
    create_histories(session, allowed, &ctx, def.kind)?;
    let old = ctx.snapshot.catalog.object(def.id).map(Object::load).transpose()?;

    let mut object = resolve_clauses(&ctx, def, clauses)?;
    handler.expand_clauses(&ctx, &mut object)?;
    check_clauses(&ctx, &mut object)?;
    let columns = query::check_query(&ctx, &mut object)?;
    graph::check(&ctx.snapshot.catalog, &object.def)?;

    handler.prepare_definition(session, &mut object, old.as_ref())?;
    handler.create_relation(session, allowed, &mut object, old.as_ref(), &columns)?;
    let def = ObjectDef { clauses: handler.write_clauses(&object), ..ObjectDef::clone(&object.def) };
    // Read back, so that the later steps see what every run will see.
    let object = Object::load(&store(session, allowed, def)?)?;

    if let Some(old) = &old {
        debug_assert_eq!(old.def.id, object.def.id, "an object keeps its OID, which its state is stored under");
        let changed = session.context()?;
        ObjectKind::ALL.into_iter().try_for_each(|kind| find_handler(kind).check_dependents(&changed, old, &object))?;
    } else if let Some(watched) = ctx.snapshot.fingerprint(&object.def).filter(|_| !handler.runs_for_existing_rows()) {
        // ON CHANGE compares with the last fingerprint. Without one, the existing rows would count as a change.
        let seen = control::decision(&ctx, object.def.id, &Job { watched, ..Job::default() }, 0, Vec::new());
        session.apply(allowed, vec![seen])?;
    }
    let (is_replacement, with_data) = (create.is_some() && old.is_some(), create.is_none_or(|create| create.with_data));
    handler
        .after_define(session, Change { allowed, object: &object, old: old.as_ref(), is_replacement, with_data })
        .await
}

/// Creates the missing tables of the histories that a kind writes to. Runs then only append to them.
pub(super) fn create_histories(
    session: &mut Session,
    allowed: Allowed,
    ctx: &QueryContext,
    kind: ObjectKind,
) -> Result<()> {
    session.apply(allowed, list_missing_histories(ctx, kind))
}

pub(super) fn list_missing_histories(ctx: &QueryContext, kind: ObjectKind) -> Vec<Op> {
    history::of_kind(kind).filter_map(|table| table.create(&ctx.snapshot, ctx.now_us)).collect()
}

/// Stores the next version of a definition, and records it in `sys.object_definitions`.
pub(super) fn store(session: &mut Session, allowed: Allowed, mut def: ObjectDef) -> Result<Arc<ObjectDef>> {
    let (ctx, handler) = (session.write_context()?, find_handler(def.kind));
    if ctx.snapshot.catalog.schema(def.schema).is_some_and(|schema| is_temporary(&schema.name)) {
        return Err(Error::unsupported(format!("the {} cannot be temporary", def.kind.noun())));
    }
    let new = Object::load(&Arc::new(def.clone()))?;
    // The log checks only the kind. A node that misreads the clauses would act on them once it becomes the tenant's
    // home.
    ctx.meta.require_level(handler.find_feature_level(&new))?;
    if let Some(old) = ctx.snapshot.catalog.object(def.id) {
        let ops = handler.adapt_state(&ctx, old, &new)?;
        if !ops.is_empty() {
            session.apply(allowed, ops)?;
        }
    }
    def.version += 1;
    // The history needs the OID before the command is applied.
    if def.id.0 == 0 {
        def.id.0 = ctx.reserve_oid()?;
    }
    let op = if def.version == 1 { Op::CreateObject(def.clone()) } else { Op::PutObject(def.clone()) };
    session.apply(allowed, vec![op])?;
    let (ctx, def) = (session.write_context()?, Arc::new(def));
    let text = show_definition(&ctx, &def)?.to_string();
    let row =
        vec![def.id.0.into(), def.version.into(), text.into(), (&ctx.identity.role_name).into(), ctx.now_us.into()];
    session.apply(allowed, Vec::from_iter(history::DEFINITIONS.append(&ctx.snapshot, vec![row])?))?;
    Ok(def)
}

/// Rejects a change to relations that would break an object that reads them.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_readers(ctx: &QueryContext, oids: &[u32]) -> Result<()> {
    for def in oids.iter().flat_map(|oid| ctx.snapshot.catalog.needing(*oid)) {
        // The checks edit only this copy.
        let mut object = Object::load(def)?;
        let checked = check_clauses(ctx, &mut object).and_then(|()| query::check_query(ctx, &mut object));
        let checked = checked.and_then(|_| find_handler(def.kind).check_stored_result(ctx, &object));
        // An owner who has lost a privilege must not block the DDL of others.
        if let Some(e) = checked.err().filter(|e| e.code() != SqlState::INSUFFICIENT_PRIVILEGE) {
            let altered =
                if ctx.limits.0.running.lock().audit.command == "ALTER SCHEMA" { "schema" } else { "relation" };
            let noun = def.kind.noun();
            let text = format!("cannot alter the {altered} because {noun} {} depends on it", def.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text)
                .detail(format!("It would fail: {}.", e.message()))
                .hint(format!("Change or drop the {noun} first.")));
        }
    }
    Ok(())
}

/// Resolves the names in the clauses, and moves the clauses that have a dedicated field into the definition.
pub(super) fn resolve_clauses(ctx: &QueryContext, mut def: ObjectDef, mut clauses: Clauses) -> Result<Object> {
    let handler = find_handler(def.kind);
    if let Some(clause) = clauses.trigger.take() {
        let resolve = |name: &Name| match clause {
            TriggerClause::After { .. } => references::resolve_parent(ctx, def.kind, name),
            _ => references::resolve_readable(ctx, name),
        };
        let trigger = trigger::read(&clause, &ctx.settings, ctx.now_us, &resolve)?;
        def.time_zone = trigger.zone().map_or(def.time_zone, str::to_string);
        // Repeating the trigger must not skip the runs that are due.
        if trigger != def.trigger {
            (def.trigger, def.since) = (trigger, ctx.now_us);
        }
    }
    def.comment = clauses.comment.take().or(def.comment);
    def.locale = handler.find_locale(&clauses).to_string();
    options::take(&mut def, &mut clauses.options)?;
    // `Object::load` pairs these OIDs with the references by their order.
    def.named.clear();
    for (wanted, reference) in clauses.references() {
        // A clause that ALTER keeps has its OID, and its stored name may be outdated.
        if reference.oid == 0 {
            reference.oid = handler.resolve_reference(ctx, wanted, &reference.name)?;
        }
        if let Some(named) = ctx.snapshot.catalog.object(ObjectId(reference.oid)) {
            // The right to use a job covers running or pausing it. A reference does neither, so visibility is enough.
            let action = if named.kind.runs() { Action::SeeObject(named) } else { Action::UseObject(named) };
            authorize(&ctx.identity, action)?;
        }
        def.named.push(reference.oid);
    }
    Ok(Object { def: Arc::new(def), clauses })
}

pub(super) fn check_clauses(ctx: &QueryContext, object: &mut Object) -> Result<()> {
    let handler = find_handler(object.def.kind);
    handler.check_clauses(ctx, object)?;
    handler.check_options(object, &options::names(object.def.kind))
}
