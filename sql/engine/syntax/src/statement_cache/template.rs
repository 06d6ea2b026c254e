//! Templates: one parsed statement for all texts that differ only in the constants of their conditions.
//!
//! Texts that are equal but for their literals are a [`Family`]. A literal becomes a parameter once it has been seen to vary, and
//! only if it is part of a constant that WHERE, HAVING or ON compares with a column, or that bounds a `generate_series` in FROM.
//! All other literals stay in the template's text.

use std::borrow::Cow;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_types::sql_type::{Precise, SqlType};
use sqlparser::ast::{
    BinaryOperator, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, JoinConstraint, JoinOperator, ObjectName,
    Query, Select, TableFactor, UnaryOperator, Visitor,
};

use super::literals::{Literal, Scanned};
use crate::inspect::placeholder;
use crate::parser::plan_slot::PlanSlot;
use crate::parser::{self, Body, Statement};
use crate::type_names::sql_type;
use crate::walk;
use crate::words::fold;

/// What is known of the literals of texts that are otherwise equal.
#[derive(Debug)]
pub(super) struct Family(Mutex<Vec<Role>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// It has always had the value with this hash.
    Constant(u64),
    Parameter,
    /// It varies, and each value needs a template of its own.
    Key,
}

impl Family {
    pub(super) fn new(text: &Scanned<'_>) -> Family {
        Family(Mutex::new(text.literals.iter().map(|literal| Role::Constant(hash(text, literal))).collect()))
    }

    /// The positions of the literals that are parameters, after learning from this text which of them vary.
    pub(super) fn find_parameters(&self, text: &Scanned<'_>) -> Vec<usize> {
        let mut roles = self.0.lock();
        let differs = |n: &usize| match (roles[*n], text.literals.get(*n)) {
            (Role::Constant(known), Some(literal)) => known != hash(text, literal),
            _ => false,
        };
        let varying = (0..roles.len()).filter(differs).collect::<Vec<_>>();
        if !varying.is_empty() {
            let compared = parse_query(&text.parameterize(&varying)).map(|(_, compared)| compared).unwrap_or_default();
            for (number, position) in varying.into_iter().enumerate() {
                roles[position] = if compared.contains(&number) { Role::Parameter } else { Role::Key };
            }
        }
        (0..roles.len().min(text.literals.len())).filter(|n| roles[*n] == Role::Parameter).collect()
    }
}

fn hash(text: &Scanned<'_>, literal: &Literal) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.sql[literal.range.clone()].hash(&mut hasher);
    hasher.finish()
}

/// A query with parameters in the place of some literals.
#[derive(Debug)]
pub struct Template {
    /// Its [`shape`](Statement::shape) is that of the texts.
    pub statement: Arc<Statement>,
    /// The types of the parameters that stand for numbers.
    pub declared: Vec<Option<SqlType>>,
    /// What sessions have found out about it.
    pub bindings: PlanSlot,
}

impl Template {
    /// None if a parameter is not in a place where it means the same as a literal.
    pub(super) fn new(text: &Scanned<'_>, parameters: &[usize]) -> Option<Template> {
        let (mut statement, compared) = parse_query(&text.parameterize(parameters))?;
        if !(0..parameters.len()).all(|number| compared.contains(&number)) || !statement.long_names.is_empty() {
            return None;
        }
        let own = std::mem::replace(&mut statement.text, text.sql[text.statement.clone()].to_string());
        statement.shape();
        statement.text = own;
        let declared = parameters.iter().map(|n| text.literals[*n].declared_type()).collect();
        Some(Template { statement: Arc::new(statement), declared, bindings: PlanSlot::default() })
    }
}

/// A query text that has a template.
#[derive(Debug)]
pub struct SharedText {
    pub template: Arc<Template>,
    /// The whole query string.
    pub sql: Box<str>,
    pub(super) statement: Range<usize>,
    pub(super) parameters: Vec<Literal>,
}

impl SharedText {
    /// What [`Statement::text`] would be.
    pub fn text(&self) -> &str {
        &self.sql[self.statement.clone()]
    }

    /// The text of each parameter's value.
    pub fn values(&self) -> impl Iterator<Item = Cow<'_, str>> {
        self.parameters.iter().map(|literal| literal.value(&self.sql))
    }
}

/// A query that reads only relations, and the parameters that it compares with columns, by number from 0.
fn parse_query(text: &str) -> Option<(Statement, Vec<usize>)> {
    let [statement] = <[_; 1]>::try_from(parser::parse(text).ok()?).ok()?;
    let Body::Query(query) = &statement.body else { return None };
    let mut conditions = Conditions::default();
    let is_plain = walk::tree(query.as_ref(), &mut conditions).is_continue();
    is_plain.then(|| (Arc::unwrap_or_clone(statement), conditions.compared))
}

/// Collects the parameters that are compared or bound a series. Breaks at locks, system relations and other functions in FROM.
#[derive(Default)]
struct Conditions {
    compared: Vec<usize>,
}

impl Visitor for Conditions {
    type Break = ();

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<()> {
        if query.locks.is_empty() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    /// Catalog queries have their own fast path, and their plans are never cached.
    fn pre_visit_relation(&mut self, name: &ObjectName) -> ControlFlow<()> {
        let first = name.0.first().and_then(|part| part.as_ident()).map(fold).unwrap_or_default();
        let is_system = first.starts_with("pg_") || matches!(first.as_str(), "information_schema" | "sys");
        if is_system { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
        match factor {
            TableFactor::Table { args: None, .. } | TableFactor::Derived { .. } | TableFactor::NestedJoin { .. } => {
                ControlFlow::Continue(())
            }
            TableFactor::Table { name, args: Some(args), .. }
                if name.to_string().eq_ignore_ascii_case("generate_series") =>
            {
                for argument in &args.args {
                    if let FunctionArg::Unnamed(FunctionArgExpr::Expr(bound)) = argument {
                        self.add_constant(bound);
                    }
                }
                ControlFlow::Continue(())
            }
            _ => ControlFlow::Break(()),
        }
    }

    fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
        select.selection.iter().chain(&select.having).for_each(|condition| self.add_condition(condition));
        for join in select.from.iter().flat_map(|from| &from.joins) {
            use JoinOperator::{FullOuter, Inner, Join, Left, LeftOuter, Right, RightOuter};
            if let Join(on) | Inner(on) | Left(on) | LeftOuter(on) | Right(on) | RightOuter(on) | FullOuter(on) =
                &join.join_operator
                && let JoinConstraint::On(condition) = on
            {
                self.add_condition(condition);
            }
        }
        ControlFlow::Continue(())
    }
}

impl Conditions {
    fn add_condition(&mut self, condition: &Expr) {
        use BinaryOperator::{And, Eq, Gt, GtEq, Lt, LtEq, NotEq, Or};
        match condition {
            Expr::Nested(inner) | Expr::UnaryOp { op: UnaryOperator::Not, expr: inner } => self.add_condition(inner),
            Expr::BinaryOp { left, op: And | Or, right } => {
                self.add_condition(left);
                self.add_condition(right);
            }
            Expr::BinaryOp { left, op: Eq | NotEq | Lt | LtEq | Gt | GtEq, right } => {
                self.add_comparison(left, [right.as_ref()]);
                self.add_comparison(right, [left.as_ref()]);
            }
            Expr::Between { expr, low, high, .. } => self.add_comparison(expr, [low.as_ref(), high.as_ref()]),
            Expr::InList { expr, list, .. } => self.add_comparison(expr, list),
            _ => {}
        }
    }

    fn add_comparison<'a>(&mut self, subject: &Expr, operands: impl IntoIterator<Item = &'a Expr>) {
        let column = walk::expressions(subject, |expr| match expr {
            Expr::Identifier(_) | Expr::CompoundIdentifier(_) => ControlFlow::Break(()),
            Expr::Function(call) if call.name.to_string().eq_ignore_ascii_case("count") => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        });
        operands.into_iter().filter(|_| column.is_break()).for_each(|operand| self.add_constant(operand));
    }

    fn add_constant(&mut self, operand: &Expr) {
        let mut parameters = Vec::new();
        if collect_constant(operand, &mut parameters) {
            self.compared.extend(parameters);
        }
    }
}

/// Whether an expression is a constant whose type does not depend on the values of its parameters, which it collects.
fn collect_constant(expr: &Expr, parameters: &mut Vec<usize>) -> bool {
    use BinaryOperator::{Divide, Minus, Multiply, Plus};
    match expr {
        Expr::Value(_) => {
            parameters.extend(placeholder(expr));
            true
        }
        Expr::TypedString(_) => true,
        Expr::Interval(interval) => matches!(*interval.value, Expr::Value(_)),
        // `'5'::interval day` is five days, but a parameter would be read as five seconds. A domain may hide such a type.
        Expr::Cast { data_type, .. }
            if matches!(sql_type(data_type), Err(_) | Ok(SqlType::Precise(Precise::Interval(..)))) =>
        {
            false
        }
        Expr::Nested(inner)
        | Expr::Cast { expr: inner, .. }
        | Expr::UnaryOp { op: UnaryOperator::Minus | UnaryOperator::Plus, expr: inner } => {
            collect_constant(inner, parameters)
        }
        Expr::BinaryOp { left, op: Plus | Minus | Multiply | Divide, right } => {
            collect_constant(left, parameters) && collect_constant(right, parameters)
        }
        Expr::AtTimeZone { timestamp, time_zone } => {
            matches!(**time_zone, Expr::Value(_)) && collect_constant(timestamp, parameters)
        }
        Expr::Function(call) => {
            let arguments = match &call.args {
                FunctionArguments::None => &[][..],
                FunctionArguments::List(list) => &list.args,
                FunctionArguments::Subquery(_) => return false,
            };
            match (call.name.to_string().to_lowercase().as_str(), arguments) {
                ("now" | "current_timestamp" | "current_date" | "localtimestamp", []) => true,
                ("to_timestamp", [FunctionArg::Unnamed(FunctionArgExpr::Expr(time))])
                | (
                    "date_trunc",
                    [
                        FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Value(_))),
                        FunctionArg::Unnamed(FunctionArgExpr::Expr(time)),
                    ],
                ) => collect_constant(time, parameters),
                _ => false,
            }
        }
        _ => false,
    }
}
