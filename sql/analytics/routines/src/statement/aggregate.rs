//! CREATE AGGREGATE.

use std::sync::Arc;

use sightline_analysis::overload::{Found, choose};
use sightline_analysis::routine::resolve_expr_calls;
use sightline_context::catalog::pg_proc;
use sightline_context::query::QueryContext;
use sightline_context::routine::{
    Aggregate, Lookup, RECORD, RoutineBody, find_type, format_type, is_polymorphic, list_candidates,
};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_syntax::parser;
use sightline_syntax::parser::feature::routine::{AggregateOption, CreateAggregate};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::routine::{ParameterMode, Volatility};
use sqlparser::ast::ObjectName;

use super::check_body;
use super::signature::{refuse_definition, resolve_signature_type, start_routine, store_routine};
use crate::aggregate::describe_support;

/// Attributes that only tune PostgreSQL's execution.
const IGNORED: [&str; 2] = ["sspace", "finalfunc_modify"];

/// A support function and the type that it returns.
struct Support {
    oid: u32,
    result: u32,
}

/// The function of this name that takes these types: an exact match, else a polymorphic one.
fn find_support(ctx: &Arc<QueryContext>, name: &ObjectName, given: &[u32]) -> Result<Support> {
    let routines = list_candidates(ctx, &Lookup::Session, name)?;
    let routines = routines.iter().filter(|routine| routine.as_aggregate().is_none() && !routine.returns_set);
    let mut all =
        routines.map(|one| (one.id, one.list_input_types().collect::<Vec<_>>(), one.result)).collect::<Vec<_>>();
    let (own, last) = (all.len(), names::last(name));
    let may_be_built_in = name.0.len() == 1 || name.0[0].to_string() == "pg_catalog";
    let built_in =
        pg_proc::all().iter().filter(|one| may_be_built_in && one.name == last && one.kind == "f" && !one.set);
    all.extend(built_in.map(|one| (one.oid, one.takes().to_vec(), one.result)));
    let accepts = |(declared, given): (&u32, &u32)| declared == given || is_polymorphic(*declared);
    let fits = |declared: &[u32]| declared.len() == given.len() && declared.iter().zip(given).all(accepts);
    let position = all.iter().position(|(_, declared, _)| declared == given);
    let Some(position) = position.or_else(|| all.iter().position(|(_, declared, _)| fits(declared))) else {
        let types = given.iter().map(|ty| format_type(ctx, *ty)).collect::<Vec<_>>().join(", ");
        return Err(Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name}({types}) does not exist")));
    };
    let (oid, _, result) = all[position];
    if !is_polymorphic(result) || given.iter().copied().any(is_polymorphic) {
        return Ok(Support { oid, result });
    }
    let result = match position < own {
        true => resolve_polymorphic_result(ctx, oid, given)?,
        false => match choose(&last, given) {
            Found::One(chosen) if chosen.result != 0 => Some(chosen.result),
            _ => None,
        },
    };
    // The analysis does not know users' types. Planning the aggregate checks this guess.
    Ok(Support { oid, result: result.unwrap_or(given[0]) })
}

fn resolve_polymorphic_result(ctx: &Arc<QueryContext>, oid: u32, given: &[u32]) -> Result<Option<u32>> {
    let columns = given.iter().enumerate().map(|(position, ty)| Ok((format!("c{position}"), find_type(ctx, *ty)?)));
    let columns = columns.collect::<Result<Vec<_>>>()?;
    let arguments = columns.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ");
    let call = parser::parse_expr(&format!("{}({arguments})", describe_support(ctx, oid)?.0))?;
    let calls = resolve_expr_calls(ctx, &Lookup::Qualified, &call, ("", &columns))?;
    calls.list().next().map(|call| Ok(call.types.resolve_result(ctx, &call.routine)?.oid())).transpose()
}

/// A support function that must return the state.
fn find_step(ctx: &Arc<QueryContext>, role: &str, name: &ObjectName, given: &[u32]) -> Result<u32> {
    let found = find_support(ctx, name, given)?;
    if found.result == given[0] || is_polymorphic(found.result) {
        return Ok(found.oid);
    }
    let message = format!("return type of {role} function {name} is not {}", format_type(ctx, given[0]));
    Err(Error::new(SqlState::DATATYPE_MISMATCH, message))
}

pub(super) fn create(session: &mut Session, ctx: &Arc<QueryContext>, create: &CreateAggregate) -> Result<()> {
    if create.parameters.iter().any(|parameter| parameter.mode != ParameterMode::In || parameter.default.is_some()) {
        return Err(Error::unsupported("an aggregate can only have plain input parameters"));
    }
    let (mut routine, allowed) = start_routine(ctx, &create.name, &create.parameters)?;
    let (mut transition, mut combine, mut finish, mut state, mut initial) = (None, None, None, None, None);
    for option in &create.options {
        match option {
            AggregateOption::Transition(name) => transition = Some(name),
            AggregateOption::Combine(name) => combine = Some(name),
            AggregateOption::Final(name) => finish = Some(name),
            AggregateOption::State(ty) => state = Some(resolve_signature_type(ctx, ty)?),
            AggregateOption::Initial(text) => initial = Some(text.clone()),
            AggregateOption::Parallel(safety) => routine.attributes.parallel = *safety,
            AggregateOption::Other(name) if IGNORED.contains(&name.as_str()) => {}
            AggregateOption::Other(name) => {
                return Err(Error::unsupported(format!("aggregate attribute \"{name}\" is not supported")));
            }
        }
    }
    let state = state.ok_or_else(|| refuse_definition("aggregate stype must be specified"))?;
    let transition = transition.ok_or_else(|| refuse_definition("aggregate sfunc must be specified"))?;
    let inputs = routine.list_input_types().collect::<Vec<_>>();
    let transition = find_step(ctx, "transition", transition, &[&[state], inputs.as_slice()].concat())?;
    if initial.is_none() && describe_support(ctx, transition)?.1 && inputs.first() != Some(&state) {
        return Err(refuse_definition(
            "must not omit initial value when transition function is strict and transition type is not compatible with input type",
        ));
    }
    let combine = combine.map(|name| find_step(ctx, "combine", name, &[state, state])).transpose()?;
    let finish = finish.map(|name| find_support(ctx, name, &[state])).transpose()?;
    routine.result = finish.as_ref().map_or(state, |finish| finish.result);
    if [state, routine.result].contains(&RECORD) {
        return Err(Error::unsupported("an aggregate cannot use the type record").hint("Create a composite type."));
    }
    let finish = finish.map(|finish| finish.oid);
    routine.reads = [Some(transition), combine, finish]
        .into_iter()
        .flatten()
        .filter(|oid| pg_proc::by_oid(*oid).is_none())
        .collect();
    routine.attributes.volatility = Volatility::Immutable;
    routine.body = RoutineBody::Aggregate(Aggregate { state, transition, combine, finish, initial });
    let routine = store_routine(session, allowed, routine, create.or_replace)?;
    check_body(&session.context()?, &routine)
}
