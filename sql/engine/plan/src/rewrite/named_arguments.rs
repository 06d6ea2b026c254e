//! Calls that the catalog explains: arguments by their names (<https://www.postgresql.org/docs/15/sql-syntax-calling-funcs.html>),
//! and operators by the names of their functions, `int4pl(a, b)`.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, TableFactor, TableFunctionArgs,
};
use sightline_context::catalog::signatures::{function_as_operator, function_parameters};
use sightline_functions::error::undefined_function;
use sightline_syntax::inspect::placeholder;
use sightline_syntax::parser::parse_expr;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

use super::calls::{plain_name, unnamed};
use super::time_bucket;

/// Rewrites such a call.
///
/// # Errors
/// 42883 for names that the function has not, 42601 for a wrong order.
pub(super) fn call(expr: &mut Expr) -> Result<()> {
    let Expr::Function(f) = expr else { return Ok(()) };
    let name = plain_name(f);
    let FunctionArguments::List(list) = &mut f.args else { return Ok(()) };
    if name == time_bucket::NAME {
        return time_bucket::order_arguments(&mut list.args);
    }
    by_position(&name, &mut list.args)?;
    let meaning = meaning(&name).filter(|text| text.matches('$').count() == list.args.len());
    let Some((text, arguments)) = meaning.zip(unnamed(&list.args)) else { return Ok(()) };
    let mut made = parse_expr(text).map_err(|_| undefined_function(&name))?;
    let _: ControlFlow<()> = walk::expressions_mut(&mut made, |e| {
        if let Some(n) = placeholder(e) {
            e.clone_from(arguments[n]);
        }
        ControlFlow::Continue(())
    });
    *expr = Expr::Nested(Box::new(made));
    Ok(())
}

fn meaning(function: &str) -> Option<&'static str> {
    match function {
        // Unlike AND and OR they are NULL of any NULL.
        "booland_statefunc" => Some("$1::bool > (NOT $2::bool)"),
        "boolor_statefunc" => Some("$1::bool >= (NOT $2::bool)"),
        "numeric_inc" => Some("$1::numeric + 1"),
        "int4inc" => Some("$1::int4 + 1"),
        "int8inc" => Some("$1::int8 + 1"),
        "int8dec" => Some("$1::int8 - 1"),
        _ => sightline_functions::contrib::find_definition(function).or_else(|| function_as_operator(function)),
    }
}

/// The same for the arguments of a function in FROM.
pub(super) fn factor(factor: &mut TableFactor) -> Result<()> {
    match factor {
        TableFactor::Table { name, args: Some(TableFunctionArgs { args, .. }), .. }
        | TableFactor::Function { name, args, .. } => {
            by_position(&name.0.last().and_then(|p| p.as_ident()).map(fold).unwrap_or_default(), args)
        }
        _ => Ok(()),
    }
}

/// An argument's name, if it has one, and its value: `a => 1`, or `a := 1`, which is an operator to the parser.
pub(super) fn given(arg: &FunctionArg) -> Option<(Option<&Ident>, &Expr)> {
    match arg {
        FunctionArg::Named { name, arg: FunctionArgExpr::Expr(expr), .. }
        | FunctionArg::ExprNamed { name: Expr::Identifier(name), arg: FunctionArgExpr::Expr(expr), .. } => {
            Some((Some(name), expr))
        }
        FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::BinaryOp { left, op: BinaryOperator::Assignment, right })) => {
            match left.as_ref() {
                Expr::Identifier(name) => Some((Some(name), right)),
                _ => None,
            }
        }
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some((None, expr)),
        _ => None,
    }
}

/// Puts named arguments where they belong, with defaults for what lies between.
fn by_position(function: &str, args: &mut Vec<FunctionArg>) -> Result<()> {
    let Some(first) = args.iter().position(|arg| matches!(given(arg), Some((Some(_), _)))) else { return Ok(()) };
    let Some(parameters) = function_parameters(function) else { return Ok(()) };
    let mut placed = args[..first].iter().cloned().map(Some).collect::<Vec<_>>();
    let argument = |value| FunctionArg::Unnamed(FunctionArgExpr::Expr(value));
    for arg in &args[first..] {
        let Some((Some(name), value)) = given(arg) else {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "positional argument cannot follow named argument"));
        };
        let name = fold(name);
        let at = parameters.iter().position(|(own, _)| *own == name).filter(|at| *at >= first);
        let at = at.ok_or_else(|| undefined_function(function))?;
        placed.resize(placed.len().max(at + 1), None);
        if placed[at].replace(argument(value.clone())).is_some() {
            return Err(Error::new(SqlState::SYNTAX_ERROR, format!("argument name \"{name}\" used more than once")));
        }
    }
    let filled = placed.into_iter().zip(parameters).map(|(given, (_, default))| match given {
        Some(given) => Ok(given),
        None => parse_expr(default.ok_or_else(|| undefined_function(function))?).map(argument),
    });
    *args = filled.collect::<Result<_>>()?;
    Ok(())
}
