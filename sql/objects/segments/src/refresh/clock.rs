//! Conditions such as `at > now() - interval '7 days'`. Between two refreshes their value changes only for the rows that the limit
//! has moved across, so those rows count as changed.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_session::statement::names::last;
use sightline_storage::catalog::TableDef;
use sightline_syntax::words::{fold, ident};
use sightline_syntax::{parser, walk};
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sqlparser::ast::{
    BinaryOperator, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Query, Select, TableFactor, Value, VisitMut,
    VisitorMut,
};

use super::incremental::find_varying_call;

/// A column of a table, and an expression of the current time that it is compared with.
#[derive(Clone, Debug)]
pub(super) struct TimeLimit {
    pub(super) table: TableId,
    /// The name of the table in the query.
    relation: String,
    column: String,
    limit: Expr,
}

impl TimeLimit {
    /// The condition for the rows that the limit moves across between two times. It may move backwards.
    pub(super) fn build_crossing(&self, then_us: i64, now_us: i64, is_qualified: bool) -> Result<String> {
        let (then, now) = (fix_clock(self.limit.clone(), then_us)?, fix_clock(self.limit.clone(), now_us)?);
        let qualifier = if is_qualified { format!("{}.", ident(&self.relation)) } else { String::new() };
        let column = qualifier + &ident(&self.column);
        Ok(format!(
            "(({then}) <> ({now}) AND {column} >= least({then}, {now}) AND {column} <= greatest({then}, {now}))"
        ))
    }
}

/// A time as a constant of type `timestamptz`.
pub(super) fn write_time(at_us: i64) -> String {
    let (seconds, microseconds) = (at_us.div_euclid(1_000_000), at_us.rem_euclid(1_000_000));
    format!("(to_timestamp({seconds}::float8) + '{microseconds} microseconds'::interval)")
}

/// The type of a call that returns the start of the transaction.
fn find_clock_type(expr: &Expr) -> Option<&'static str> {
    let Expr::Function(call) = expr else { return None };
    if matches!(&call.args, FunctionArguments::List(list) if !list.args.is_empty()) {
        return None;
    }
    match last(&call.name).as_str() {
        "now" | "current_timestamp" | "transaction_timestamp" => Some("timestamptz"),
        "localtimestamp" => Some("timestamp"),
        "current_date" => Some("date"),
        _ => None,
    }
}

/// Whether a query calls one of the clocks that a [`TimeLimit`] may use.
pub(super) fn has_clock(query: &Query) -> bool {
    walk::expressions(query, |expr| find_clock_type(expr).map_or(ControlFlow::Continue(()), ControlFlow::Break))
        .is_break()
}

/// The query or expression as it is evaluated at another time.
pub(super) fn fix_clock<T: VisitMut>(mut node: T, at_us: i64) -> Result<T> {
    let done = walk::expressions_mut(&mut node, |expr| {
        match find_clock_type(expr).map(|ty| parser::parse_expr(&format!("{}::{ty}", write_time(at_us)))) {
            Some(Ok(time)) => *expr = time,
            Some(Err(error)) => return ControlFlow::Break(error),
            None => {}
        }
        ControlFlow::Continue(())
    });
    done.break_value().map_or(Ok(node), Err)
}

/// Finds the limits, and replaces each by NULL. Any clock call that remains in the query prevents incremental refresh.
pub(super) fn take_limits(ctx: &QueryContext, query: &mut Query) -> Vec<TimeLimit> {
    let mut finder = LimitFinder { ctx, with_names: Vec::new(), scopes: Vec::new(), limits: Vec::new() };
    let _: ControlFlow<()> = walk::tree_mut(query, &mut finder);
    finder.limits
}

/// Whether an expression depends on the clock and on nothing else.
fn is_limit(expr: &Expr) -> bool {
    let mut has_clock = false;
    let obstacle = walk::operands(expr, |part| match part {
        _ if find_clock_type(part).is_some() => {
            has_clock = true;
            ControlFlow::Continue(())
        }
        Expr::Identifier(_) | Expr::CompoundIdentifier(_) | Expr::Subquery(_) => ControlFlow::Break(()),
        _ => find_varying_call(part).map_break(drop),
    });
    has_clock && obstacle.is_continue()
}

type NamedTable = (String, Arc<TableDef>);

struct LimitFinder<'a> {
    ctx: &'a QueryContext,
    with_names: Vec<String>,
    /// The relations of each enclosing SELECT: a table with its name there, or none for anything else.
    scopes: Vec<Vec<Option<NamedTable>>>,
    limits: Vec<TimeLimit>,
}

impl LimitFinder<'_> {
    fn find_table(&self, factor: &TableFactor) -> Option<NamedTable> {
        let TableFactor::Table { name, alias, args: None, .. } = factor else { return None };
        if self.with_names.contains(&last(name)) || alias.as_ref().is_some_and(|alias| !alias.columns.is_empty()) {
            return None;
        }
        let Ok(Relation::Table(table)) = resolve_relation(self.ctx, name) else { return None };
        Some((alias.as_ref().map_or_else(|| last(name), |alias| fold(&alias.name)), table))
    }

    /// The table, its name in the query, and the column that an expression is, or that it takes the `min` or `max` of.
    fn find_column(&self, expr: &Expr) -> Option<(TableId, String, String)> {
        let (qualifier, name) = match expr {
            Expr::Nested(inner) => return self.find_column(inner),
            Expr::Function(call) if call.over.is_none() && matches!(last(&call.name).as_str(), "min" | "max") => {
                let FunctionArguments::List(list) = &call.args else { return None };
                let [FunctionArg::Unnamed(FunctionArgExpr::Expr(inner))] = list.args.as_slice() else { return None };
                return self.find_column(inner);
            }
            Expr::Identifier(name) => (None, fold(name)),
            Expr::CompoundIdentifier(parts) if parts.len() == 2 => (Some(fold(&parts[0])), fold(&parts[1])),
            _ => return None,
        };
        for scope in self.scopes.iter().rev() {
            let mut tables = scope.iter().flatten().filter(|(alias, _)| qualifier.as_ref().is_none_or(|q| q == alias));
            if let Some((alias, table)) = tables.find(|(_, table)| table.column(&name).is_some()) {
                return Some((table.id, alias.clone(), name));
            }
            if scope.iter().any(Option::is_none) {
                return None;
            }
        }
        None
    }

    fn take(&mut self, operand: &Expr, limit: &mut Expr) {
        if let Some((table, relation, column)) = self.find_column(operand).filter(|_| is_limit(limit)) {
            let limit = std::mem::replace(limit, Expr::value(Value::Null));
            self.limits.push(TimeLimit { table, relation, column, limit });
        }
    }
}

impl VisitorMut for LimitFinder<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.with_names.extend(query.with.iter().flat_map(|with| &with.cte_tables).map(|cte| fold(&cte.alias.name)));
        // Names in its ORDER BY must not be taken for those of an outer query.
        self.scopes.push(query.order_by.iter().map(|_| None).collect());
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.scopes.pop();
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        let factors = select
            .from
            .iter()
            .flat_map(|from| [&from.relation].into_iter().chain(from.joins.iter().map(|j| &j.relation)));
        let scope = factors.map(|factor| self.find_table(factor)).collect();
        self.scopes.push(scope);
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, _: &mut Select) -> ControlFlow<()> {
        self.scopes.pop();
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        match expr {
            Expr::BinaryOp {
                left,
                op: BinaryOperator::Lt | BinaryOperator::LtEq | BinaryOperator::Gt | BinaryOperator::GtEq,
                right,
            } => {
                self.take(left, right);
                self.take(right, left);
            }
            Expr::Between { expr: operand, low, high, .. } => {
                self.take(operand, low);
                self.take(operand, high);
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }
}
