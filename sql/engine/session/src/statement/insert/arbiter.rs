//! Which unique indexes ON CONFLICT looks at, by PostgreSQL's rules of inference
//! (<https://www.postgresql.org/docs/15/sql-insert.html#SQL-ON-CONFLICT>): those whose key is just what the target names, in any
//! order; a partial one if the target's condition implies its own.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{BinaryOperator, Expr, Ident, UnaryOperator, Value};
use sightline_analysis::printed;
use sightline_storage::catalog::{IndexDef, IndexKey, TableDef};
use sightline_syntax::parser::conflict::{Conflict, Target};
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

/// Keys that must not be there twice.
#[derive(Clone, Debug)]
pub(super) struct Arbiter {
    pub(super) keys: Vec<IndexKey>,
    pub(super) nulls_not_distinct: bool,
    /// Rows that its indexes take: all, or those for which one of the conditions holds.
    pub(super) predicates: Vec<String>,
    /// One of the indexes, if it takes all rows.
    pub(super) index: Option<IndexDef>,
}

/// What the clause looks at: for DO UPDATE one, for DO NOTHING any number.
///
/// # Errors
/// 42704, 42809 for a constraint that is none of the table's, or has no index; 42P10 if no index fits; 55000 for a deferrable one.
pub(super) fn arbiters(table: &TableDef, conflict: &Conflict<'_>) -> Result<Vec<Arbiter>> {
    match &conflict.target {
        Target::All => table.unique_indexes().map(|index| choose(&[index])).collect(),
        Target::Constraint(name) => {
            let name = name.0.last().and_then(|p| p.as_ident()).map(fold).unwrap_or_default();
            Ok(vec![choose(&[constraint(table, &name)?])?])
        }
        Target::Keys { keys, filter } => {
            let wanted = Wanted::new(table, keys, *filter);
            let found = table.unique_indexes().filter(|index| wanted.fits(index)).collect::<Vec<_>>();
            if found.is_empty() {
                let text = "there is no unique or exclusion constraint matching the ON CONFLICT specification";
                return Err(Error::new(SqlState::INVALID_COLUMN_REFERENCE, text));
            }
            Ok(vec![choose(&found)?])
        }
    }
}

fn choose(indexes: &[&IndexDef]) -> Result<Arbiter> {
    if indexes.iter().any(|index| index.deferrable) {
        let text = "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters";
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text));
    }
    Ok(of(indexes))
}

pub(super) fn of(indexes: &[&IndexDef]) -> Arbiter {
    let whole = indexes.iter().find(|index| index.predicate.is_none());
    let predicates = indexes.iter().filter(|_| whole.is_none()).filter_map(|index| index.predicate.clone());
    let index = whole.unwrap_or(&indexes[0]);
    Arbiter {
        keys: index.columns.iter().map(|c| c.key.clone()).collect(),
        nulls_not_distinct: index.nulls_not_distinct,
        predicates: predicates.collect(),
        index: whole.map(|index| IndexDef::clone(index)),
    }
}

fn constraint<'a>(table: &'a TableDef, name: &str) -> Result<&'a IndexDef> {
    if let Some(index) = table.indexes.iter().find(|i| i.constraint.is_some() && i.name == name) {
        return Ok(index);
    }
    let known = table.checks.iter().any(|c| c.name == name) || table.foreign_keys.iter().any(|k| k.name == name);
    if known {
        return Err(Error::new(
            SqlState::WRONG_OBJECT_TYPE,
            "constraint in ON CONFLICT clause has no associated index",
        ));
    }
    let text = format!("constraint \"{name}\" for table \"{}\" does not exist", table.name);
    Err(Error::new(SqlState::UNDEFINED_OBJECT, text))
}

/// What the target names, as texts that are equal where PostgreSQL finds the expressions equal.
struct Wanted<'a> {
    table: &'a TableDef,
    keys: Vec<String>,
    filter: Vec<Expr>,
}

impl<'a> Wanted<'a> {
    fn new(table: &'a TableDef, keys: &[&Expr], filter: Option<&Expr>) -> Wanted<'a> {
        let keys = keys.iter().map(|key| text(table, key)).collect();
        let mut conditions = Vec::new();
        if let Some(filter) = filter {
            split(filter, &mut conditions);
        }
        Wanted { table, keys, filter: conditions }
    }

    fn fits(&self, index: &IndexDef) -> bool {
        let keys = index.columns.iter().map(|c| key_text(self.table, &c.key)).collect::<Vec<_>>();
        let same = keys.iter().all(|k| self.keys.contains(k)) && self.keys.iter().all(|k| keys.contains(k));
        same && index.predicate.as_ref().is_none_or(|predicate| self.implies(predicate))
    }

    /// Whether a row for which the target's condition holds is one that a partial index takes.
    fn implies(&self, predicate: &str) -> bool {
        let Ok(predicate) = parser::parse_expr(predicate) else { return false };
        let mut conditions = Vec::new();
        split(&predicate, &mut conditions);
        conditions.iter().all(|c| self.filter.iter().any(|known| implies(self.table, known, c)))
    }
}

fn key_text(table: &TableDef, key: &IndexKey) -> String {
    match key {
        IndexKey::Column(id) => {
            let name = table.column_by_id(*id).map(|c| c.name.clone()).unwrap_or_default();
            text(table, &Expr::Identifier(Ident::with_quote('"', name)))
        }
        IndexKey::Expression { sql, .. } => match parser::parse_expr(sql) {
            Ok(expr) => text(table, &expr),
            Err(_) => sql.clone(),
        },
    }
}

/// The expression as PostgreSQL prints it, which leaves spelling and brackets aside; as written where that is not known.
fn text(table: &TableDef, expr: &Expr) -> String {
    let columns = table.columns.iter().map(|c| (c.name.clone(), c.ty.clone())).collect::<Vec<(String, SqlType)>>();
    let expr = bare(expr);
    if let Expr::Identifier(column) = &expr {
        return sightline_types::keywords::quote_ident(&fold(column)).into_owned();
    }
    printed(&expr, &columns, false).unwrap_or_else(|| expr.to_string())
}

/// Without brackets around it, a collation, and the relation's name in front of columns.
fn bare(expr: &Expr) -> Expr {
    let mut expr = expr.clone();
    while let Expr::Nested(inner) | Expr::Collate { expr: inner, .. } = expr {
        expr = *inner;
    }
    let _: ControlFlow<()> = walk::expressions_mut(&mut expr, |e| {
        if let Expr::CompoundIdentifier(parts) = e
            && let Some(last) = parts.pop()
        {
            *e = Expr::Identifier(last);
        }
        ControlFlow::Continue(())
    });
    expr
}

/// The conditions that an AND joins.
fn split(expr: &Expr, conditions: &mut Vec<Expr>) {
    match expr {
        Expr::Nested(inner) => split(inner, conditions),
        Expr::BinaryOp { left, op: BinaryOperator::And, right } => {
            split(left, conditions);
            split(right, conditions);
        }
        other => conditions.push(plain_truth(other)),
    }
}

/// `a = true` and `a IS TRUE` as `a`, `a = false` as `NOT a`.
fn plain_truth(expr: &Expr) -> Expr {
    let not = |e: &Expr| Expr::UnaryOp { op: UnaryOperator::Not, expr: Box::new(e.clone()) };
    match expr {
        Expr::BinaryOp { left, op: BinaryOperator::Eq, right } => match right.as_ref() {
            Expr::Value(v) if v.value == Value::Boolean(true) => left.as_ref().clone(),
            Expr::Value(v) if v.value == Value::Boolean(false) => not(left),
            _ => expr.clone(),
        },
        other => other.clone(),
    }
}

/// Whether the second condition holds wherever the first does, as far as PostgreSQL would find out.
fn implies(table: &TableDef, known: &Expr, wanted: &Expr) -> bool {
    if text(table, known) == text(table, wanted) {
        return true;
    }
    match wanted {
        // A comparison is true of no NULL.
        Expr::IsNotNull(of) => match known {
            Expr::BinaryOp { left, op, right } if is_comparison(op) => {
                [left, right].into_iter().any(|side| text(table, side) == text(table, of))
            }
            Expr::InList { expr, negated: false, .. } => text(table, expr) == text(table, of),
            other => text(table, other) == text(table, of),
        },
        Expr::BinaryOp { left, op, right } => match known {
            Expr::BinaryOp { left: l, op: known, right: r } if text(table, l) == text(table, left) => {
                match (number(r), number(right)) {
                    (Some(known_number), Some(number)) => bounds(known, known_number, op, number),
                    _ => false,
                }
            }
            _ => false,
        },
        _ => false,
    }
}

fn is_comparison(op: &BinaryOperator) -> bool {
    use datafusion::sql::sqlparser::ast::BinaryOperator as B;
    matches!(op, B::Eq | B::NotEq | B::Lt | B::LtEq | B::Gt | B::GtEq)
}

fn number(expr: &Expr) -> Option<f64> {
    match expr {
        Expr::Nested(inner) => number(inner),
        Expr::UnaryOp { op: UnaryOperator::Minus, expr } => number(expr).map(|n| -n),
        Expr::Value(v) => match &v.value {
            Value::Number(digits, _) => digits.parse().ok(),
            _ => None,
        },
        _ => None,
    }
}

/// Whether `x known a` makes `x wanted b` true for every x.
fn bounds(known: &BinaryOperator, a: f64, wanted: &BinaryOperator, b: f64) -> bool {
    use datafusion::sql::sqlparser::ast::BinaryOperator as B;
    match (known, wanted) {
        (B::Eq, B::Eq) => a == b,
        (B::Eq, B::NotEq) => a != b,
        (B::Eq | B::Gt | B::GtEq, B::Gt) => a > b || (a == b && *known == B::Gt),
        (B::Eq | B::Gt | B::GtEq, B::GtEq) => a >= b,
        (B::Eq | B::Lt | B::LtEq, B::Lt) => a < b || (a == b && *known == B::Lt),
        (B::Eq | B::Lt | B::LtEq, B::LtEq) => a <= b,
        (B::Gt, B::NotEq) => a >= b,
        (B::GtEq, B::NotEq) => a > b,
        (B::Lt, B::NotEq) => a <= b,
        (B::LtEq, B::NotEq) => a < b,
        _ => false,
    }
}
