//! CREATE FUNCTION, and the options that it shares with ALTER FUNCTION.

use std::mem::discriminant;
use std::sync::Arc;

use sightline_context::dependencies::relations_of;
use sightline_context::object::endpoint::check_stored_reads;
use sightline_context::query::QueryContext;
use sightline_context::routine::{
    Lookup, MODULE_KIND, RECORD, Routine, RoutineBody, find_type, format_type, is_polymorphic,
};
use sightline_context::user_types::types_of;
use sightline_session::session::Session;
use sightline_storage::catalog::Definition;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::routine::{CreateFunction, Fragment, FunctionOption};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::privilege;
use sqlparser::ast::{Expr, Value};

use super::check_body;
use super::signature::{refuse_definition, resolve_signature_type, start_routine, store_routine};
use crate::lower::cast_to;
use crate::sql::body::{parse_body, parse_query, replace_parameters};
use crate::wasm;

pub(super) fn create(session: &mut Session, ctx: &Arc<QueryContext>, create: &CreateFunction) -> Result<()> {
    let (body, module) = read_body(&create.options)?;
    let (mut routine, allowed) = start_routine(ctx, &create.name, &create.parameters)?;
    (routine.result, routine.returns_set) = (resolve_result(ctx, create, &routine)?, create.returns_set);
    routine.attributes.is_strict = module.is_some();
    routine.body = body;
    apply_options(ctx, &mut routine, &create.options, true)?;
    match &routine.body {
        RoutineBody::Return(_) | RoutineBody::Atomic(_) => {
            let reads = list_reads(ctx, &routine)?;
            routine.reads.extend(reads);
        }
        RoutineBody::Wasm { .. } if routine.returns_set => {
            return Err(Error::unsupported("a WebAssembly function cannot return a set")
                .hint("Return a jsonb array, and expand it with jsonb_array_elements."));
        }
        _ => {}
    }
    let routine = store_routine(session, allowed, routine, create.or_replace)?;
    let old = routine.find_module(&ctx.snapshot.catalog).map(|old| Op::DropDefinition(old.id));
    let new = module.map(|text| Op::PutDefinition(Definition::new(MODULE_KIND, routine.id, "", text.into())));
    session.apply(allowed, old.into_iter().chain(new).collect())?;
    let stored = session.context()?;
    match &routine.body {
        RoutineBody::Wasm { export } => wasm::check_module(&stored, &routine, export),
        // A dump turns the check off, because it creates functions before the tables that they read.
        RoutineBody::Text(_) if ctx.settings.get("check_function_bodies") == Some("off") => Ok(()),
        RoutineBody::Text(text) => {
            let source = create.options.iter().find_map(find_definition);
            parse_query(text).map_err(|error| shift_position(error, source))?;
            check_body(&stored, &routine)
        }
        _ => check_body(&stored, &routine),
    }
}

fn find_definition(option: &FunctionOption) -> Option<&Fragment> {
    if let FunctionOption::As(definition, _) = option { Some(definition) } else { None }
}

/// Makes the position of an error in a fragment count from the start of the statement.
fn shift_position(error: Error, fragment: Option<&Fragment>) -> Error {
    match error.get_position().zip(fragment) {
        Some((position, fragment)) => error.position(position + fragment.offset),
        None => error,
    }
}

/// The body, and the module of a function in WebAssembly.
fn read_body(options: &[FunctionOption]) -> Result<(RoutineBody, Option<String>)> {
    let is_body = |option: &&FunctionOption| {
        matches!(option, FunctionOption::As(..) | FunctionOption::Return(_) | FunctionOption::Atomic(_))
    };
    let language = options.iter().find_map(|option| match option {
        FunctionOption::Language(name) => Some(name.as_str()),
        _ => None,
    });
    let body = match options.iter().filter(is_body).collect::<Vec<_>>()[..] {
        [] => return Err(refuse_definition("no function body specified")),
        [only] => only,
        _ => return Err(refuse_definition("duplicate function body specified")),
    };
    Ok(match (language, body) {
        (None | Some("sql"), FunctionOption::Return(expr)) => {
            (RoutineBody::Return(expr.parse_expr()?.to_string()), None)
        }
        (None | Some("sql"), FunctionOption::Atomic(statements)) => (read_atomic(statements)?, None),
        (Some("sql"), FunctionOption::As(query, None)) => (RoutineBody::Text(query.text.clone()), None),
        (Some("wasm"), FunctionOption::As(module, Some(export))) => {
            (RoutineBody::Wasm { export: export.clone() }, Some(wasm::normalize_module(&module.text)?))
        }
        (Some("sql"), _) => return Err(refuse_definition("only one AS item needed for language \"sql\"")),
        (Some("wasm"), _) => {
            return Err(refuse_definition("a WebAssembly function needs a module and the name of an export")
                .hint("Write AS 'the module in base64', 'export'."));
        }
        (None, _) => return Err(refuse_definition("no language specified")),
        (Some("plpgsql"), _) => {
            return Err(Error::unsupported("functions in language \"plpgsql\" are not supported").hint(
                "Use LANGUAGE sql or LANGUAGE wasm, or DO to run procedural code once. In place of a trigger, use a \
                 generated column, DEFAULT, CHECK, a materialized view or an alert.",
            ));
        }
        (Some(language @ ("c" | "internal")), _) => {
            return Err(Error::unsupported(format!("functions in language \"{language}\" are not supported"))
                .hint("Use LANGUAGE sql or LANGUAGE wasm."));
        }
        (Some(language), _) => {
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("language \"{language}\" does not exist")));
        }
    })
}

fn read_atomic(statements: &Fragment) -> Result<RoutineBody> {
    const RETURN: &str = "RETURN";
    let text = &statements.text;
    let has_return = text.get(..RETURN.len()).is_some_and(|word| word.eq_ignore_ascii_case(RETURN));
    // The two words have the same length, so positions stay.
    let text = if has_return { format!("SELECT{}", &text[RETURN.len()..]) } else { text.clone() };
    let query = parse_query(&text).map_err(|error| shift_position(error, Some(statements)))?;
    Ok(RoutineBody::Atomic(query.to_string()))
}

fn resolve_result(ctx: &QueryContext, create: &CreateFunction, routine: &Routine) -> Result<u32> {
    let declared = create.result.as_ref().map(|ty| resolve_signature_type(ctx, ty)).transpose()?;
    let implied = match routine.list_outputs().collect::<Vec<_>>()[..] {
        [] => None,
        [only] => Some(only.ty),
        _ => Some(RECORD),
    };
    match (declared, implied) {
        (None, None) => Err(refuse_definition("function result type must be specified")),
        (Some(RECORD), None) => Err(Error::unsupported("a function that returns record must declare its columns")
            .hint("Use RETURNS TABLE or OUT parameters.")),
        (Some(declared), Some(implied)) if declared != implied => {
            let implied = format_type(ctx, implied);
            Err(refuse_definition(format!("function result type must be {implied} because of OUT parameters")))
        }
        (Some(ty), _) | (None, Some(ty)) => Ok(ty),
    }
}

/// The relations, routines and types that a body in standard syntax names.
fn list_reads(ctx: &Arc<QueryContext>, routine: &Routine) -> Result<Vec<u32>> {
    if routine.list_input_types().any(is_polymorphic) {
        return Err(refuse_definition("SQL function with unquoted function body cannot have polymorphic arguments"));
    }
    let inputs = routine.list_input_types().map(|ty| find_type(ctx, ty)).collect::<Result<Vec<_>>>()?;
    let mut query = parse_body(ctx, &Lookup::Session, routine, &inputs)?;
    replace_parameters(&mut query, &inputs, |_, ty| cast_to(Expr::value(Value::Null), ty.base()));
    let mut reads = relations_of(ctx, &query);
    check_stored_reads(&ctx.snapshot.catalog, &reads)?;
    reads.extend(types_of(ctx, &query));
    Ok(reads)
}

fn parse_positive(what: &str, text: &str) -> Result<Option<f64>> {
    let value = text.parse::<f64>().ok().filter(|value| value.is_finite() && *value > 0.0);
    value.map(Some).ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{what} must be positive")))
}

pub(super) fn apply_options(
    ctx: &QueryContext,
    routine: &mut Routine,
    options: &[FunctionOption],
    creates: bool,
) -> Result<()> {
    let (attributes, is_wasm) = (&mut routine.attributes, matches!(routine.body, RoutineBody::Wasm { .. }));
    for (position, option) in options.iter().enumerate() {
        let may_repeat = matches!(option, FunctionOption::Set(..) | FunctionOption::Reset(_));
        if !may_repeat && options[..position].iter().any(|earlier| discriminant(earlier) == discriminant(option)) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
        }
        match option {
            FunctionOption::Volatility(volatility) => attributes.volatility = *volatility,
            FunctionOption::Strict(false) if is_wasm => {
                return Err(Error::unsupported("a WebAssembly function cannot be called on null input"));
            }
            FunctionOption::Strict(is_strict) => attributes.is_strict = *is_strict,
            FunctionOption::Leakproof(true) if !ctx.identity.superuser => {
                return Err(privilege("only superuser can define a leakproof function"));
            }
            FunctionOption::Leakproof(is_leakproof) => attributes.is_leakproof = *is_leakproof,
            FunctionOption::SecurityDefiner(true) => {
                return Err(Error::unsupported("SECURITY DEFINER is not supported")
                    .hint("Let the function read a view, which has the privileges of its owner."));
            }
            FunctionOption::SecurityDefiner(false) => {}
            FunctionOption::Parallel(safety) => attributes.parallel = *safety,
            FunctionOption::Cost(cost) => attributes.cost = parse_positive("COST", cost)?,
            FunctionOption::Rows(_) if !routine.returns_set => {
                let message = "ROWS is not applicable when function does not return a set";
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
            FunctionOption::Rows(rows) => attributes.rows = parse_positive("ROWS", rows)?,
            FunctionOption::Set(setting, path) if setting == "search_path" => {
                attributes.search_path = Some(path.clone().unwrap_or_else(|| ctx.search_path()));
            }
            FunctionOption::Set(setting, _) => {
                return Err(Error::unsupported(format!("a function cannot set \"{setting}\""))
                    .hint("It can only set search_path."));
            }
            FunctionOption::Reset(setting) if setting == "search_path" || setting == "all" => {
                attributes.search_path = None
            }
            FunctionOption::Reset(_) => {}
            FunctionOption::Unsupported(clause) => {
                return Err(Error::unsupported(format!("{clause} is not supported")));
            }
            FunctionOption::Language(_)
            | FunctionOption::As(..)
            | FunctionOption::Return(_)
            | FunctionOption::Atomic(_) => {
                if !creates {
                    return Err(Error::new(
                        SqlState::SYNTAX_ERROR,
                        "ALTER FUNCTION cannot change the body of a function",
                    )
                    .hint("Use CREATE OR REPLACE FUNCTION."));
                }
            }
        }
    }
    Ok(())
}
