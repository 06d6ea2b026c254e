//! The statements about functions and aggregates. ALTER, DROP and COMMENT are here.

mod aggregate;
mod function;
mod signature;

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::is_function;
use sightline_context::query::QueryContext;
use sightline_context::routine::{
    BoundCall, CallForm, Lookup, Polymorphism, Routine, RoutineBody, find_signature, is_polymorphic, list_candidates,
    resolve_type,
};
use sightline_plan::routine::CallScope;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::table::drop_relations;
use sightline_session::statement::table::routines::find_dependent;
use sightline_session::statement::{done, names, reassign_routine};
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::routine::{RoutineChange, RoutineKind, RoutineStatement, Signature};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::SchemaId;

use crate::function::plan_function;
use crate::users::release_users;

pub(crate) fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let own = statement.downcast::<RoutineStatement>().ok_or_else(|| Error::internal("another feature's statement"))?;
    session.writable()?;
    let ctx = session.context()?;
    match own {
        RoutineStatement::CreateFunction(create) => function::create(session, &ctx, create)?,
        RoutineStatement::CreateAggregate(create) => aggregate::create(session, &ctx, create)?,
        RoutineStatement::Alter { kind, target, change } => {
            alter(session, &ctx, find_target(&ctx, *kind, target)?, change)?
        }
        RoutineStatement::Drop { kind, targets, if_exists, cascade } => {
            let mut oids = Vec::new();
            for target in targets {
                match find_target(&ctx, *kind, target) {
                    Ok(routine) if oids.contains(&routine.id) => {}
                    Ok(routine) => oids.push(routine.id),
                    Err(e) if *if_exists && is_missing(&e) => {
                        session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
                    }
                    Err(e) => return Err(e),
                }
            }
            let users = release_users(session, &ctx, &oids, *cascade)?;
            oids.extend(users);
            drop_relations(session, &ctx, &oids, *cascade)?;
        }
        RoutineStatement::Comment { kind, target, text } => {
            let routine = Routine { comment: text.clone(), ..find_target(&ctx, *kind, target)? };
            session.apply(routine.check_owner(&ctx)?, vec![routine.put(&ctx.snapshot.catalog)])?;
        }
    }
    Ok(done(statement.command()))
}

fn is_missing(error: &Error) -> bool {
    matches!(error.code(), SqlState::UNDEFINED_FUNCTION | SqlState::UNDEFINED_OBJECT | SqlState::INVALID_SCHEMA_NAME)
}

fn find_target(ctx: &QueryContext, kind: RoutineKind, (name, types): &Signature) -> Result<Routine> {
    let resolve = |types: &Vec<_>| types.iter().map(|ty| resolve_type(ctx, ty)).collect::<Result<Vec<_>>>();
    let types = types.as_ref().map(resolve).transpose()?;
    let routine = find_signature(ctx, name, types.as_deref()).map_err(|error| {
        let is_own = list_candidates(ctx, &Lookup::Session, name).is_ok_and(|found| !found.is_empty());
        match is_own || !is_function(&names::last(name)) {
            true => error,
            false => error.hint("Built-in functions cannot be changed."),
        }
    })?;
    match (kind, routine.as_aggregate()) {
        (RoutineKind::Function, Some(_)) => {
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is an aggregate function", routine.name)))
        }
        (RoutineKind::Aggregate, None) => {
            let message = format!("function {} is not an aggregate", routine.format_signature(ctx));
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message))
        }
        _ => Ok(routine),
    }
}

fn alter(session: &mut Session, ctx: &QueryContext, old: Routine, change: &RoutineChange) -> Result<()> {
    let (catalog, allowed, mut new) = (&ctx.snapshot.catalog, old.check_owner(ctx)?, old.clone());
    match change {
        RoutineChange::Owner(role) => {
            let owner = names::new_owner(ctx, role, SchemaId(old.schema))?;
            return session.apply(allowed, reassign_routine(catalog, old, owner));
        }
        RoutineChange::Options(_) if old.as_aggregate().is_some() => {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is an aggregate function", old.name)));
        }
        RoutineChange::Options(options) => {
            function::apply_options(ctx, &mut new, options, false)?;
            return session.apply(allowed, vec![new.put(catalog)]);
        }
        RoutineChange::Rename(name) => new.name = names::new_name(name)?,
        RoutineChange::Schema(name) => new.schema = names::schema(ctx, name)?.id.0,
    }
    authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(ctx, SchemaId(new.schema))?))?;
    match new.find_namesake(catalog)? {
        Some(other) if other.id == old.id && matches!(change, RoutineChange::Schema(_)) => return Ok(()),
        Some(other) => {
            let (signature, schema) = (other.format_signature(ctx), other.schema_name(catalog));
            let message = format!("function {signature} already exists in schema \"{schema}\"");
            return Err(Error::new(SqlState::new("42723"), message));
        }
        None => {}
    }
    // Dependents hold its name as text.
    if let Some(dependent) = find_dependent(ctx, &[old.id])? {
        let message = format!("cannot rename function {} because {dependent} depends on it", old.format_signature(ctx));
        return Err(Error::unsupported(message).hint("Drop that first, and create it again afterwards."));
    }
    session.apply(allowed, vec![new.put(catalog)])
}

/// Plans a stored routine as a call would. The body of a polymorphic one can only be planned for a call.
fn check_body(ctx: &Arc<QueryContext>, routine: &Routine) -> Result<()> {
    if routine.list_types().any(is_polymorphic) {
        return Ok(());
    }
    let (name, types) = (routine.name.clone(), Polymorphism::default());
    let call = BoundCall { name, oid: routine.id, types, form: CallForm::Value };
    let plan = || CallScope::new(ctx).enter(routine, 1, |scope| plan_function(scope, routine, &call).map(drop));
    sightline_plan::interrupt::run_planning(ctx, plan)
}

/// Refuses a change of relations or types after which a body in standard syntax would no longer plan.
pub(crate) fn check_readers(ctx: &QueryContext, oids: &[u32]) -> Result<()> {
    for routine in Routine::list(&ctx.snapshot.catalog)? {
        let is_standard = matches!(routine.body, RoutineBody::Return(_) | RoutineBody::Atomic(_));
        if !is_standard || !routine.reads.iter().any(|oid| oids.contains(oid)) {
            continue;
        }
        let unchecked = Arc::new(ctx.of_view(&routine.to_view(String::new()))?);
        check_body(&unchecked, &routine).map_err(|cause| {
            if cause.code() == SqlState::QUERY_CANCELED {
                return cause;
            }
            let message =
                format!("cannot make this change because function {} depends on it", routine.format_signature(ctx));
            let hint = "Drop the function first, and create it again in the same transaction.";
            Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(hint).source(cause)
        })?;
    }
    Ok(())
}
