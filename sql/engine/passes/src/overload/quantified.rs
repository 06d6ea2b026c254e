//! `value op ANY (array)` and `value op ALL (array)` for overloaded operators.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray};
use datafusion::common::{Result, internal_err};
use datafusion::logical_expr::Expr;
use sightline_functions::error::to_datafusion;
use sightline_syntax::inspect::call;
use sightline_types::codec::Format;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use super::call::{Argument, Bound, Call};
use super::resolve::{choose, convert};
use super::{Body, Kind, list_named};

/// Its arguments are the operator, the quantifier, the value and the array.
pub(super) const FUNCTION: &str = "quantified operator";
const ANY: &str = "ANY";

/// The call that stands for the expression, if the operator has an overload that returns a boolean.
pub fn rewrite_quantified(operator: &str, any: bool, value: &ast::Expr, array: &ast::Expr) -> Option<ast::Expr> {
    list_named(operator).find(|form| form.kind == Kind::Operator && form.result() == Some(&SqlType::Boolean))?;
    let text = |text: &str| ast::Expr::value(ast::Value::SingleQuotedString(text.to_string()));
    Some(call(FUNCTION, vec![text(operator), text(if any { ANY } else { "ALL" }), value.clone(), array.clone()]))
}

pub(super) fn resolve_quantified(arguments: Vec<Expr>, types: &[SqlType], format: &Format) -> Result<Expr> {
    let text = |expr: &Expr| Some(expr.as_literal()?.try_as_str()??.to_string());
    let (Ok([operator, quantifier, mut value, mut array]), [_, _, value_type, array_type]) =
        (<[Expr; 4]>::try_from(arguments), types)
    else {
        return internal_err!("{FUNCTION} takes four arguments");
    };
    let (operator, quantifier) = text(&operator).zip(text(&quantifier)).unwrap_or_default();
    let element_type = match array_type {
        SqlType::Array(item) => item.as_ref().clone(),
        SqlType::Unknown => SqlType::Unknown,
        _ => {
            let message = "op ANY/ALL (array) requires array on right side";
            return Err(to_datafusion(Error::new(SqlState::WRONG_OBJECT_TYPE, message)));
        }
    };
    let given = [value_type.clone(), element_type];
    let overload = choose(Kind::Operator, &operator, &given).filter(|form| form.result() == Some(&SqlType::Boolean));
    let Some((overload, function)) = overload.and_then(|form| Some((form, Bound::new(form, format)?))) else {
        let message = format!("operator {} {operator} {} is not supported with {quantifier}", given[0], given[1]);
        return Err(to_datafusion(Error::unsupported(message)));
    };
    let declared = SqlType::Array(Box::new(overload.arguments[1].clone()));
    convert(&mut value, value_type, &overload.arguments[0]);
    convert(&mut array, array_type, &declared);
    let any = quantifier == ANY;
    let wrap = |body: Body| -> Body { Arc::new(move |call: &Call| test_elements(call, &body, any)) };
    Ok(function.quantify(&quantifier, &declared, wrap).call(vec![value, array]))
}

fn test_elements(call: &Call, operator: &Body, any: bool) -> sightline_types::error::Result<ArrayRef> {
    let mut results = Vec::with_capacity(call.rows);
    for row in 0..call.rows {
        if call.is_null(1, row) {
            results.push(None);
            continue;
        }
        let value = Argument { values: call.array(0).slice(call.position(0, row), 1), is_constant: true };
        let elements = Argument { values: call.list(1, row), is_constant: false };
        let count = elements.values.len();
        let tests = operator(&Call::new(vec![value, elements], count, call.style))?;
        let is_decided = tests.as_boolean().iter().any(|test| test == Some(any));
        results.push(if is_decided { Some(any) } else { (tests.null_count() == 0).then_some(!any) });
    }
    Ok(Arc::new(BooleanArray::from(results)))
}
