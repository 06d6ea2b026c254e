//! What CREATE FUNCTION and CREATE AGGREGATE share: the name, the parameters, and storing or replacing the routine.

use std::sync::Arc;

use datafusion::common::DFSchema;
use sightline_analysis::routine::qualify_calls;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::query::QueryContext;
use sightline_context::resolve::{is_temporary, resolve_creation};
use sightline_context::routine::{
    Attributes, Parameter, Polymorphism, RECORD, Routine, RoutineBody, find_type, format_type, is_polymorphic,
    resolve_type,
};
use sightline_context::user_types;
use sightline_plan::{plan_expr, unassignable};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_storage::catalog::AccessDef;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::routine::{self as syntax, Fragment};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{SchemaId, TableId, TypeId, ViewId};
use sightline_types::privileges::Grantable;
use sightline_types::routine::ParameterMode;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{DataType, ObjectName};

use crate::lower::cast_to;

/// As in PostgreSQL.
const PARAMETERS_MAX: usize = 100;

pub(super) fn refuse_definition(message: impl Into<String>) -> Error {
    Error::new(SqlState::new("42P13"), message)
}

pub(super) fn resolve_signature_type(ctx: &QueryContext, ty: &DataType) -> Result<u32> {
    let written = ty.to_string().to_lowercase();
    if ["void", "trigger", "event_trigger", "internal", "cstring", "\"any\""].contains(&written.as_str()) {
        return Err(Error::unsupported(format!("functions that take or return {written} are not supported")));
    }
    let oid = resolve_type(ctx, ty)?;
    if let Some(def) = ctx.snapshot.catalog.user_type(TypeId(oid)) {
        authorize(&ctx.identity, Action::UseType(def))?;
    }
    Ok(oid)
}

/// A new routine with its name and parameters. The caller adds its result and body.
pub(super) fn start_routine(
    ctx: &Arc<QueryContext>,
    name: &ObjectName,
    parameters: &[syntax::Parameter],
) -> Result<(Routine, Allowed)> {
    let (schema, name) = resolve_creation(ctx, name)?;
    let allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(ctx, schema)?))?;
    let mut routine = Routine {
        id: 0,
        schema: schema.0,
        name: names::new_name(&name)?,
        owner: ctx.identity.role.0,
        parameters: Vec::new(),
        result: RECORD,
        returns_set: false,
        body: RoutineBody::Text(String::new()),
        attributes: Attributes::default(),
        search_path: ctx.search_path(),
        reads: Vec::new(),
        comment: None,
    };
    if parameters.len() > PARAMETERS_MAX {
        let message = format!("functions cannot have more than {PARAMETERS_MAX} arguments");
        return Err(Error::new(SqlState::new("54023"), message));
    }
    for written in parameters {
        let (name, ty) = (written.name.clone().unwrap_or_default(), resolve_signature_type(ctx, &written.ty)?);
        let default = written.default.as_ref().map(|default| resolve_default(ctx, default, ty, &mut routine.reads));
        let parameter = Parameter { name, mode: written.mode, ty, default: default.transpose()? };
        check_parameter(ctx, &routine, &parameter)?;
        routine.parameters.push(parameter);
    }
    Ok((routine, allowed))
}

/// Checks a parameter against those before it.
fn check_parameter(ctx: &QueryContext, routine: &Routine, new: &Parameter) -> Result<()> {
    let shares_side =
        |old: &Parameter| old.mode.is_input() && new.mode.is_input() || old.mode.is_output() && new.mode.is_output();
    let is_array = matches!(find_type(ctx, new.ty), Ok(SqlType::Array(_)))
        || matches!(new.ty, Polymorphism::ANYARRAY | Polymorphism::ANYCOMPATIBLEARRAY);
    let earlier = routine.list_inputs().last().filter(|_| new.mode.is_input());
    let has_out = routine.list_outputs().any(|output| output.mode != ParameterMode::Table);
    if new.ty == RECORD {
        return Err(refuse_definition("functions cannot have parameters of type record"));
    }
    if !new.name.is_empty() && routine.parameters.iter().any(|old| old.name == new.name && shares_side(old)) {
        return Err(refuse_definition(format!("parameter name \"{}\" used more than once", new.name)));
    }
    Err(refuse_definition(match new.mode {
        ParameterMode::Variadic if !is_array => "VARIADIC parameter must be an array",
        ParameterMode::Table if has_out => "OUT and INOUT arguments aren't allowed in TABLE functions",
        ParameterMode::Out if new.default.is_some() => "only input parameters can have default values",
        _ if earlier.is_some_and(|old| old.mode == ParameterMode::Variadic) => {
            "VARIADIC parameter must be the last input parameter"
        }
        _ if new.default.is_none() && earlier.is_some_and(|old| old.default.is_some()) => {
            "input parameters after one with a default value must also have defaults"
        }
        _ => return Ok(()),
    }))
}

/// The text to store for a default. Adds what it names to `reads`.
fn resolve_default(ctx: &Arc<QueryContext>, default: &Fragment, ty: u32, reads: &mut Vec<u32>) -> Result<String> {
    let (expr, called) = qualify_calls(ctx, &default.parse_expr()?, ("", &[]))?;
    reads.extend(called.iter().map(|routine| routine.id));
    reads.extend(user_types::resolve(ctx, &ctx.search_path(), &mut expr.clone()));
    let Ok(ty) = find_type(ctx, ty) else { return plan_expr(ctx, &expr, &DFSchema::empty()).map(|_| expr.to_string()) };
    if let Some(actual) = unassignable(ctx, &expr, &ty)?.filter(|actual| !actual.is_record()) {
        let message = format!("argument of DEFAULT must be type {ty}, not type {actual}");
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
    }
    if sightline_context::chart_call::string(&expr).is_some() {
        sightline_plan::evaluate(ctx, &cast_to(expr.clone(), &ty), &ty)?;
    }
    Ok(expr.to_string())
}

/// Refuses polymorphic results that no input determines.
fn check_polymorphism(ctx: &QueryContext, routine: &Routine) -> Result<()> {
    // The two families get different stand-ins.
    let families = Polymorphism { element: 1, compatible: 2 };
    let find_family = |ty: u32| families.find_element(ty).map(|(family, _)| family);
    let is_determined = |ty: u32| routine.list_input_types().any(|input| find_family(input) == find_family(ty));
    match routine.list_types().find(|ty| is_polymorphic(*ty) && !is_determined(*ty)) {
        Some(ty) => Err(refuse_definition("cannot determine result data type")
            .detail(format!("A result of type {} requires an input of its family.", format_type(ctx, ty)))),
        None => Ok(()),
    }
}

/// A routine outlives the session that has created it.
fn check_permanence(ctx: &QueryContext, routine: &Routine) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let find_schema = |oid: u32| {
        let of_view = || catalog.view(ViewId(oid)).map(|view| view.schema);
        let of_type = || catalog.user_type(TypeId(oid)).map(|def| def.schema);
        catalog.table(TableId(oid)).map(|table| table.schema).or_else(of_view).or_else(of_type)
    };
    let mut schemas =
        routine.list_dependencies(catalog).into_iter().filter_map(find_schema).chain([SchemaId(routine.schema)]);
    match schemas.any(|id| catalog.schema(id).is_some_and(|schema| is_temporary(&schema.name))) {
        true => Err(Error::unsupported("a function cannot depend on temporary objects")),
        false => Ok(()),
    }
}

/// Callers of the old routine must keep working.
fn check_replacement(ctx: &QueryContext, old: &Routine, new: &Routine) -> Result<()> {
    if old.noun() != new.noun() {
        let kind = if old.as_aggregate().is_some() { "an aggregate function" } else { "a function" };
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, "cannot change routine kind")
            .detail(format!("\"{}\" is {kind}.", old.name)));
    }
    let list_columns =
        |routine: &Routine| Vec::from_iter(routine.list_outputs().map(|column| (column.name.clone(), column.ty)));
    let count_defaults = |routine: &Routine| routine.list_inputs().filter(|input| input.default.is_some()).count();
    let mut inputs = old.list_inputs().zip(new.list_inputs());
    let message = if (old.result, old.returns_set) != (new.result, new.returns_set)
        || old.result == RECORD && list_columns(old) != list_columns(new)
    {
        "cannot change return type of existing function".to_owned()
    } else if let Some((input, _)) = inputs.find(|(old, new)| !old.name.is_empty() && old.name != new.name) {
        format!("cannot change name of input parameter \"{}\"", input.name)
    } else if count_defaults(new) < count_defaults(old) {
        "cannot remove parameter defaults from existing function".to_owned()
    } else {
        return Ok(());
    };
    Err(refuse_definition(message).hint(format!(
        "Use DROP {} {} first.",
        old.noun().to_uppercase(),
        old.format_signature(ctx)
    )))
}

/// Creates or replaces a routine, and returns it with its OID.
pub(super) fn store_routine(
    session: &mut Session,
    allowed: Allowed,
    mut new: Routine,
    or_replace: bool,
) -> Result<Routine> {
    let ctx = session.context()?;
    let catalog = &ctx.snapshot.catalog;
    check_polymorphism(&ctx, &new)?;
    check_permanence(&ctx, &new)?;
    new.reads.sort_unstable();
    new.reads.dedup();
    if let Some(old) = new.find_namesake(catalog)? {
        if !or_replace {
            let message = format!("function \"{}\" already exists with same argument types", new.name);
            return Err(Error::new(SqlState::new("42723"), message));
        }
        let allowed = old.check_owner(&ctx)?;
        check_replacement(&ctx, &old, &new)?;
        let new = Routine { id: old.id, owner: old.owner, comment: old.comment, ..new };
        session.apply(allowed, vec![new.put(catalog)])?;
        return Ok(new);
    }
    session.apply(allowed, vec![new.put(catalog)])?;
    let stored = new.find_namesake(&session.context()?.snapshot.catalog)?;
    let stored = stored.ok_or_else(|| Error::internal("a new routine is missing"))?;
    if let acl @ Some(_) = catalog.acl_of_new(ctx.identity.role, Some(SchemaId(new.schema)), Grantable::Function) {
        session.apply(allowed, vec![Op::PutAccess(AccessDef { object: stored.id, acl, ..AccessDef::default() })])?;
    }
    Ok(stored)
}
