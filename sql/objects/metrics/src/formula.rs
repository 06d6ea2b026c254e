//! The formulas of measures as syntax trees. Outside an aggregate a name is another measure; inside, a column or a dimension.
//!
//! The view's query has each such name replaced by its expression in parentheses, and [`fold_measures`] finds them again.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;

use sightline_context::routine::Routine;
use sightline_storage::catalog::TenantCatalog;
use sightline_syntax::inspect::{call, is_current_role, list_argument_names};
use sightline_syntax::parser::feature::metrics::Field;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Query, Value, VisitorMut,
};

use crate::function;

/// The most bytes of a formula with the measures that it names written out. Each level of names can double it.
const FORMULA_BYTES_MAX: usize = 64 * 1024;
/// How long a chain of measures that name each other may be.
const CHAIN_MAX: usize = 32;

/// Tells aggregates from other calls.
pub(crate) struct Aggregates {
    /// Those of CREATE AGGREGATE.
    user_defined: HashSet<String>,
}

impl Aggregates {
    pub(crate) fn of(catalog: &TenantCatalog) -> Result<Aggregates> {
        let routines = Routine::list(catalog)?.into_iter().filter(|routine| routine.as_aggregate().is_some());
        Ok(Aggregates { user_defined: routines.map(|routine| routine.name).collect() })
    }

    fn includes(&self, expr: &Expr) -> bool {
        let Expr::Function(call) = expr else { return false };
        let is_user_defined = || name_call(call).is_some_and(|name| self.user_defined.contains(&name));
        !call.within_group.is_empty() || sightline_plan::is_aggregate(call) || is_user_defined()
    }

    /// Visits the parts of a formula outside subqueries, outer ones first. `visit` receives each part and whether it is inside an
    /// aggregate, and returns whether to descend into it.
    fn visit(&self, formula: &mut Expr, visit: &mut dyn FnMut(&mut Expr, bool) -> Result<bool>) -> Result<()> {
        let mut parts = Parts { aggregates: self, visit, open: Vec::new(), queries: 0, labels: HashSet::new() };
        walk::tree_mut(formula, &mut parts).break_value().map_or(Ok(()), Err)
    }
}

fn name_call(call: &Function) -> Option<String> {
    call.name.0.last()?.as_ident().map(fold)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Outside,
    InAggregate,
    Skipped,
}

struct Parts<'a> {
    aggregates: &'a Aggregates,
    visit: &'a mut dyn FnMut(&mut Expr, bool) -> Result<bool>,
    /// For each enclosing expression, the place of what it holds.
    open: Vec<Place>,
    queries: usize,
    /// The addresses of the names of arguments, which look like columns.
    labels: HashSet<usize>,
}

impl VisitorMut for Parts<'_> {
    type Break = Error;

    fn pre_visit_query(&mut self, _: &mut Query) -> ControlFlow<Error> {
        self.queries += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<Error> {
        self.queries -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        let place = self.open.last().copied().unwrap_or(Place::Outside);
        let is_label = self.labels.remove(&std::ptr::from_ref(expr).addr());
        let is_skipped = place == Place::Skipped || self.queries > 0 || is_label;
        let inner = match if is_skipped { Ok(false) } else { (self.visit)(expr, place == Place::InAggregate) } {
            Err(error) => return ControlFlow::Break(error),
            Ok(false) => Place::Skipped,
            Ok(true) if self.aggregates.includes(expr) => Place::InAggregate,
            Ok(true) => place,
        };
        self.labels.extend(list_argument_names(expr).map(|label| std::ptr::from_ref(label).addr()));
        self.open.push(inner);
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, _: &mut Expr) -> ControlFlow<Error> {
        self.open.pop();
        ControlFlow::Continue(())
    }
}

/// Writes out the measures and dimensions that formulas name.
pub(crate) struct Inliner<'a> {
    pub(crate) aggregates: &'a Aggregates,
    /// The columns of the tables.
    pub(crate) columns: HashSet<String>,
    pub(crate) dimensions: &'a [&'a Field],
    pub(crate) measures: &'a [Field],
}

impl<'a> Inliner<'a> {
    /// The formula of each measure over the columns of the tables.
    ///
    /// # Errors
    /// 42P19 for a measure that names itself; 42803 and 42703 for a name in the wrong place; 54001.
    pub(crate) fn inline_all(&self) -> Result<Vec<Expr>> {
        let mut done = HashMap::new();
        self.measures.iter().map(|measure| self.inline(measure, &mut Vec::new(), &mut done)).collect()
    }

    fn inline(&self, measure: &'a Field, chain: &mut Vec<&'a str>, done: &mut HashMap<&'a str, Expr>) -> Result<Expr> {
        let name = measure.name.as_str();
        if let Some(formula) = done.get(name) {
            return Ok(formula.clone());
        }
        if let Some(start) = chain.iter().position(|link| *link == name) {
            let error = Error::new(SqlState::new("42P19"), format!("measure \"{name}\" is defined by itself"));
            return Err(error.detail(format!("{} names {name}.", chain[start..].join(" names "))));
        }
        let refuse_size =
            || Error::new(SqlState::STATEMENT_TOO_COMPLEX, format!("measure \"{name}\" is built on too many others"));
        if chain.len() >= CHAIN_MAX {
            return Err(refuse_size());
        }
        chain.push(name);
        let (mut formula, mut has_aggregate, mut bytes) = (measure.expr.clone(), false, 0);
        self.aggregates.visit(&mut formula, &mut |part, is_aggregated| {
            let Some(named) = self.resolve(name, part, is_aggregated)? else {
                has_aggregate |= self.aggregates.includes(part);
                return Ok(true);
            };
            let inner = if is_aggregated { named.expr.clone() } else { self.inline(named, chain, done)? };
            (has_aggregate, bytes) = (true, bytes + inner.to_string().len());
            *part = Expr::Nested(Box::new(inner));
            if bytes > FORMULA_BYTES_MAX { Err(refuse_size()) } else { Ok(false) }
        })?;
        chain.pop();
        if !has_aggregate {
            return Err(Error::new(SqlState::GROUPING_ERROR, format!("measure \"{name}\" has no aggregate")));
        }
        done.insert(name, formula.clone());
        Ok(formula)
    }

    /// The measure or dimension that a part of the formula of `owner` names, if it names one.
    fn resolve(&self, owner: &str, part: &Expr, is_aggregated: bool) -> Result<Option<&'a Field>> {
        let name = match part {
            Expr::Identifier(name) if !is_current_role(part) => fold(name),
            Expr::CompoundIdentifier(_) if !is_aggregated => return Err(refuse_column(owner, &part.to_string())),
            Expr::Function(call) if call.over.is_some() => {
                let error = Error::new(SqlState::new("42P20"), format!("measure \"{owner}\" has a window function"));
                return Err(error.hint("Apply it to MEASURE() in the query."));
            }
            Expr::Function(call) if let Some(argument) = find_measure_argument(call) => {
                return self.resolve(owner, argument, is_aggregated);
            }
            _ => return Ok(None),
        };
        let measure = self.measures.iter().find(|measure| measure.name == name);
        let dimension = self.dimensions.iter().copied().find(|dimension| dimension.name == name);
        match (is_aggregated, measure) {
            (true, _) if self.columns.contains(&name) => Ok(None),
            (true, Some(_)) => {
                let message = format!("measure \"{owner}\" aggregates measure \"{name}\"");
                Err(Error::new(SqlState::GROUPING_ERROR, message).hint("Name other measures outside of aggregates."))
            }
            (true, None) => Ok(dimension),
            // In `MEASURES (amount)`, the column is meant.
            (false, Some(own)) if own.name != owner || !self.columns.contains(&name) => Ok(measure),
            (false, _) if self.columns.contains(&name) || dimension.is_some() => Err(refuse_column(owner, &name)),
            (false, _) => Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("measure \"{name}\" does not exist"))),
        }
    }
}

/// The name in `MEASURE(name)`.
fn find_measure_argument(call: &Function) -> Option<&Expr> {
    let FunctionArguments::List(list) = &call.args else { return None };
    let [FunctionArg::Unnamed(FunctionArgExpr::Expr(name @ Expr::Identifier(_)))] = list.args.as_slice() else {
        return None;
    };
    (call.filter.is_none() && name_call(call)? == function::NAME).then_some(name)
}

pub(crate) fn refuse_column(measure: &str, column: &str) -> Error {
    let message = format!("column \"{column}\" must be used in an aggregate function in measure \"{measure}\"");
    Error::new(SqlState::GROUPING_ERROR, message)
}

/// Replaces the formulas of other measures in a formula by their names.
pub(crate) fn fold_measures(aggregates: &Aggregates, formula: &mut Expr, measures: &[(&str, &Expr)]) -> Result<()> {
    aggregates.visit(formula, &mut |part, is_aggregated| {
        let Expr::Nested(inner) = part else { return Ok(!is_aggregated) };
        let Some((name, _)) = measures.iter().find(|(_, formula)| *formula == inner.as_ref()) else { return Ok(true) };
        *part = parser::parse_expr(&quote_ident(name))?;
        Ok(false)
    })
}

/// Makes a division of aggregates by zero NULL, since one empty group would otherwise fail the whole query. Returns whether the
/// formula has such a division.
pub(crate) fn guard_divisions(aggregates: &Aggregates, formula: &mut Expr) -> Result<bool> {
    let mut divides = false;
    aggregates.visit(formula, &mut |part, is_aggregated| {
        if let (Expr::BinaryOp { op: op @ (BinaryOperator::Divide | BinaryOperator::Modulo), right, .. }, false) =
            (part, is_aggregated)
        {
            divides |= *op == BinaryOperator::Divide;
            if !matches!(**right, Expr::Value(_)) {
                // An untyped zero also suits money.
                **right = call("nullif", vec![(**right).clone(), Expr::value(Value::SingleQuotedString("0".into()))]);
            }
        }
        Ok(!is_aggregated)
    })?;
    Ok(divides)
}
