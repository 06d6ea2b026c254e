//! Puts the arguments of gap filling calls in order, and copies the bounds of WHERE into them.
//!
//! A normalised call is `time_bucket_gapfill(width, ts, timezone, start, finish, '>= <', bound, bound)`: the string has the operator
//! of each bound that follows it. An absent argument is NULL.

use std::ops::ControlFlow;

use sightline_context::relation_call::split_argument;
use sightline_functions::error::undefined_function;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Query, Select, SetExpr, Value,
    VisitorMut,
};

use super::marker::Marker;

/// The arguments of a normalised call before its bounds.
pub(super) const FIXED_ARGUMENTS: usize = 6;

/// # Errors
/// 42883 for unknown or missing arguments, 42601 for a wrong order or a repeated name.
pub(super) fn normalize_calls(query: &mut Query) -> Result<()> {
    let has_gapfill = walk::expressions(&*query, |expr| match expr {
        Expr::Function(call) if find_marker(call) == Some(Marker::Bucket) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    if has_gapfill.is_continue() {
        return Ok(());
    }
    let mut normalizer = Normalizer::default();
    let _: ControlFlow<()> = walk::tree_mut(query, &mut normalizer);
    normalizer.error.map_or(Ok(()), Err)
}

fn find_marker(call: &Function) -> Option<Marker> {
    let [name] = call.name.0.as_slice() else { return None };
    let name = &name.as_ident()?.value;
    Marker::ALL.into_iter().find(|marker| name.eq_ignore_ascii_case(marker.name()))
}

#[derive(Default)]
struct Normalizer {
    /// The WHERE clauses of the enclosing queries, innermost last.
    conditions: Vec<Option<Expr>>,
    error: Option<Error>,
}

impl VisitorMut for Normalizer {
    type Break = ();

    // ORDER BY belongs to the query, and its calls must equal those of the SELECT.
    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.conditions.push(match query.body.as_ref() {
            SetExpr::Select(select) => select.selection.clone(),
            _ => None,
        });
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.conditions.pop();
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        self.conditions.push(select.selection.clone());
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, _: &mut Select) -> ControlFlow<()> {
        self.conditions.pop();
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Expr::Function(call) = expr
            && let Some(marker) = find_marker(call)
            && let FunctionArguments::List(list) = &mut call.args
            && list.args.len() < FIXED_ARGUMENTS
        {
            match normalize_arguments(marker, &list.args, self.conditions.last().and_then(Option::as_ref)) {
                Ok(values) => {
                    list.args = values.into_iter().map(|e| FunctionArg::Unnamed(FunctionArgExpr::Expr(e))).collect();
                }
                Err(error) => {
                    self.error = Some(error);
                    return ControlFlow::Break(());
                }
            }
        }
        ControlFlow::Continue(())
    }
}

fn normalize_arguments(marker: Marker, args: &[FunctionArg], condition: Option<&Expr>) -> Result<Vec<Expr>> {
    let undefined = || undefined_function(marker.name());
    let args = args.iter().map(split_argument).collect::<Option<Vec<_>>>().ok_or_else(undefined)?;
    let positional = args.iter().take_while(|(name, _)| name.is_none()).count();
    let (parameters, required): (&[&str], usize) = match marker {
        Marker::Bucket => (&["bucket_width", "ts", "timezone", "start", "finish"], 2),
        Marker::Locf => (&["value", "prev", "treat_null_as_missing"], 1),
        Marker::Interpolate => (&["value", "prev", "next"], 1),
    };
    // Of four positional arguments the third is `start`; of three or five, the time zone.
    let skips_zone = marker == Marker::Bucket && positional == 4;
    let mut slots = vec![None; parameters.len()];
    for (n, (name, value)) in args.into_iter().enumerate() {
        let position = match name.map(fold) {
            Some(name) => parameters.iter().position(|known| *known == name).ok_or_else(undefined)?,
            None if n < positional => n + usize::from(skips_zone && n >= 2),
            None => return Err(Error::new(SqlState::SYNTAX_ERROR, "positional argument cannot follow named argument")),
        };
        if slots.get_mut(position).ok_or_else(undefined)?.replace(value.clone()).is_some() {
            let message = format!("argument name \"{}\" used more than once", parameters[position]);
            return Err(Error::new(SqlState::SYNTAX_ERROR, message));
        }
    }
    if slots[..required].iter().any(Option::is_none) {
        return Err(undefined());
    }
    if marker != Marker::Bucket {
        while slots.pop_if(|slot| slot.is_none()).is_some() {}
    }
    let mut values = Vec::from_iter(slots.into_iter().map(|slot| slot.unwrap_or_else(|| Expr::value(Value::Null))));
    if marker == Marker::Bucket {
        let bounds = find_bounds(condition, &values[1]);
        let operators = Vec::from_iter(bounds.iter().map(|(operator, _)| *operator)).join(" ");
        values.push(Expr::value(Value::SingleQuotedString(operators)));
        values.extend(bounds.into_iter().map(|(_, bound)| bound.clone()));
    }
    Ok(values)
}

/// What the conjuncts of a condition compare `time` with. Bounds that turn out to have columns are dropped after planning.
fn find_bounds<'a>(condition: Option<&'a Expr>, time: &Expr) -> Vec<(&'static str, &'a Expr)> {
    let mut bounds: Vec<(&'static str, &'a Expr)> = Vec::new();
    let mut pending = Vec::from_iter(condition);
    while let Some(condition) = pending.pop() {
        match strip_parentheses(condition) {
            Expr::BinaryOp { left, op: BinaryOperator::And, right } => pending.extend([left.as_ref(), right.as_ref()]),
            Expr::Between { expr, negated: false, low, high } if is_same_value(expr, time) => {
                bounds.extend([(">=", low.as_ref()), ("<=", high.as_ref())]);
            }
            Expr::BinaryOp { left, op, right } => {
                let (operator, mirrored) = match op {
                    BinaryOperator::Gt => (">", "<"),
                    BinaryOperator::GtEq => (">=", "<="),
                    BinaryOperator::Lt => ("<", ">"),
                    BinaryOperator::LtEq => ("<=", ">="),
                    _ => continue,
                };
                if is_same_value(left, time) {
                    bounds.push((operator, right.as_ref()));
                } else if is_same_value(right, time) {
                    bounds.push((mirrored, left.as_ref()));
                }
            }
            _ => {}
        }
    }
    bounds.retain(|(_, bound)| !has_subquery(bound));
    bounds
}

fn strip_parentheses(mut expr: &Expr) -> &Expr {
    while let Expr::Nested(inner) = expr {
        expr = inner;
    }
    expr
}

fn is_same_value(left: &Expr, right: &Expr) -> bool {
    let split_name = |expr: &Expr| match expr {
        Expr::Identifier(name) => Some(vec![fold(name)]),
        Expr::CompoundIdentifier(parts) => Some(Vec::from_iter(parts.iter().map(fold))),
        _ => None,
    };
    let (left, right) = (strip_parentheses(left), strip_parentheses(right));
    match (split_name(left), split_name(right)) {
        (Some(left), Some(right)) => left.ends_with(&right) || right.ends_with(&left),
        _ => left == right,
    }
}

fn has_subquery(expr: &Expr) -> bool {
    let found = walk::expressions(expr, |part| match part {
        Expr::Subquery(_) | Expr::Exists { .. } | Expr::InSubquery { .. } => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    found.is_break()
}
