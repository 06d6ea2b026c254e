//! A call of a relation function, `f((query), name => value, …)`, as syntax. `sightline-plan` plans it.

pub mod crosstab;

use sightline_functions::contrib::is_in_schema;
use sightline_syntax::words::name_parts;
use sightline_types::error::{Error, SqlState};
use sqlparser::ast::{Expr, FunctionArg, FunctionArgExpr, Ident, ObjectName, Query, TableFactor};

use crate::feature_function;

/// The relation function that a name stands for. One without a schema of its own is in `sys` and `pg_catalog`.
pub fn find_function(name: &ObjectName) -> Option<&'static str> {
    let parts = name_parts(name).ok()?;
    let written = match parts.as_slice() {
        [schema, name] if schema == "sys" || schema == "pg_catalog" => name.clone(),
        [schema, name] if name == crosstab::NAME && is_in_schema(schema, name) => name.clone(),
        _ => parts.join("."),
    };
    let found = feature_function::list().iter().find(|function| function.is_relation() && function.name == written);
    found.map(|function| function.name.as_str())
}

/// The function that a relation calls, and its arguments.
pub fn find_call(factor: &TableFactor) -> Option<(&'static str, &[FunctionArg])> {
    match factor {
        TableFactor::Table { name, args: Some(args), .. } => Some((find_function(name)?, args.args.as_slice())),
        TableFactor::Function { name, args, .. } => Some((find_function(name)?, args.as_slice())),
        _ => None,
    }
}

/// The name of an argument, if it has one, and its value. None for `*`.
pub fn split_argument(argument: &FunctionArg) -> Option<(Option<&Ident>, &Expr)> {
    match argument {
        FunctionArg::Named { name, arg: FunctionArgExpr::Expr(value), .. }
        | FunctionArg::ExprNamed { name: Expr::Identifier(name), arg: FunctionArgExpr::Expr(value), .. } => {
            Some((Some(name), value))
        }
        FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) => Some(match value {
            Expr::BinaryOp { left, op: sqlparser::ast::BinaryOperator::Assignment, right } => match left.as_ref() {
                Expr::Identifier(name) => (Some(name), right.as_ref()),
                _ => (None, value),
            },
            _ => (None, value),
        }),
        _ => None,
    }
}

/// The queries among the arguments, if the relation is such a call.
pub fn list_queries(factor: &mut TableFactor) -> Vec<&mut Query> {
    let arguments = match factor {
        TableFactor::Table { name, args: Some(args), .. } if find_function(name).is_some() => &mut args.args,
        TableFactor::Function { name, args, .. } if find_function(name).is_some() => args,
        _ => return Vec::new(),
    };
    let mut queries = Vec::new();
    for argument in arguments {
        let (FunctionArg::Named { arg, .. } | FunctionArg::ExprNamed { arg, .. } | FunctionArg::Unnamed(arg)) =
            argument;
        if let FunctionArgExpr::Expr(Expr::Subquery(query)) = arg {
            queries.push(query.as_mut());
        }
    }
    queries
}

/// 42883 for a call of the wrong form, with the right one as a hint.
pub fn build_usage_error(function: &str, message: String) -> Error {
    let error = Error::new(SqlState::UNDEFINED_FUNCTION, message);
    let found = feature_function::list().iter().find(|known| known.is_relation() && known.name == function);
    match found.and_then(|known| known.documentation.as_ref()) {
        Some(documentation) => error.hint(format!("Use SELECT … FROM {}.", documentation.syntax)),
        None => error,
    }
}
