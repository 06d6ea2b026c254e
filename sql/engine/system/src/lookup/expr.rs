//! The values and expressions of a lookup, and which syntax they are made of.

use std::cmp::Ordering;

use sightline_context::catalog::row_cache::Cell;
use sightline_context::collation::Collation;
use sightline_syntax::parser::cut_name;
use sightline_syntax::words::fold;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, BinaryOperator, FunctionArg, FunctionArgExpr, FunctionArguments, UnaryOperator};

use super::Query;
use super::bind::Binder;
use crate::functions::{self, Arg, Function};

/// How the values of a type are held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Bool,
    Int,
    Text,
}

#[derive(Debug)]
pub(super) enum Expr {
    Constant(Cell<'static>),
    /// By its slot and its place in the relation.
    Column(usize, usize),
    /// With the slots that each side reads, as bits.
    Equal(Box<[(Expr, u64); 2]>),
    Compare(Box<[Expr; 2]>, fn(Ordering) -> bool),
    In(Box<Expr>, Vec<Expr>),
    /// AND and OR, by the truth value that decides it.
    Junction(Box<[Expr; 2]>, bool),
    Not(Box<Expr>),
    IsNull(Box<Expr>),
    Case(Vec<[Expr; 2]>, Box<Expr>),
    Call(&'static Function, Vec<Expr>),
    /// One of the lookup's patterns.
    Matches(usize),
    Scalar(Box<Query>),
    Exists(Box<Query>),
}

/// LIKE or `~` of a column and a constant, which is worked out for all rows at once.
#[derive(Debug)]
pub(super) struct Pattern {
    pub(super) slot: usize,
    pub(super) column: usize,
    pub(super) text: String,
    pub(super) regular: bool,
}

impl Kind {
    pub(super) fn of(ty: &SqlType) -> Option<Kind> {
        match ty {
            SqlType::Boolean => Some(Kind::Bool),
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Oid | SqlType::Reg(_) => Some(Kind::Int),
            SqlType::Text | SqlType::Varchar(None) | SqlType::Name | SqlType::InternalChar => Some(Kind::Text),
            _ => None,
        }
    }
}

impl Expr {
    /// For an equality by which rows of a slot can be found: the column, and what it is to be.
    pub(super) fn key(&self, slot: usize) -> Option<(usize, &Expr)> {
        let Expr::Equal(sides) = self else { return None };
        [(0, 1), (1, 0)].into_iter().find_map(|(own, other)| match (&sides[own].0, &sides[other]) {
            (Expr::Column(of, column), (value, reads)) if *of == slot && reads & (1 << slot) == 0 => {
                Some((*column, value))
            }
            _ => None,
        })
    }

    fn negated(self, negated: bool) -> Expr {
        if negated { Expr::Not(Box::new(self)) } else { self }
    }
}

impl Binder<'_> {
    pub(super) fn kind(&self, expr: &ast::Expr) -> Option<Kind> {
        Kind::of(&self.typed.of(expr)?)
    }

    /// An expression, unless it would take a cast to be of this kind.
    pub(super) fn expr(&mut self, expr: &ast::Expr, kind: Kind) -> Option<Expr> {
        use sqlparser::ast::Expr as E;
        let ty = self.typed.of(expr).filter(|ty| Kind::of(ty) == Some(kind))?;
        Some(match sightline_analysis::bare(expr) {
            E::Value(value) => literal(&value.value, &ty)?,
            E::Collate { expr, collation } => {
                // The planner has the orders of languages.
                Collation::resolve(self.ctx, collation).ok().filter(|found| found.find_language().is_none())?;
                self.expr(expr, kind)?
            }
            name @ (E::Identifier(_) | E::CompoundIdentifier(_)) => {
                let (slot, column) = self.column(name)?;
                Expr::Column(slot, column)
            }
            E::BinaryOp { left, op, right } => self.binary(left, op, right)?,
            E::UnaryOp { op: UnaryOperator::Not, expr } => self.expr(expr, Kind::Bool)?.negated(true),
            E::IsNull(expr) => Expr::IsNull(Box::new(self.expr(expr, self.kind(expr)?)?)),
            E::IsNotNull(expr) => Expr::IsNull(Box::new(self.expr(expr, self.kind(expr)?)?)).negated(true),
            E::InList { expr, list, negated } => {
                let kind = self.kind(expr)?;
                let list = list.iter().map(|item| self.expr(item, kind)).collect::<Option<_>>()?;
                Expr::In(Box::new(self.expr(expr, kind)?), list).negated(*negated)
            }
            E::Like { negated, any: false, expr, pattern, escape_char: None } => {
                self.pattern(expr, pattern, false)?.negated(*negated)
            }
            E::Case { operand, conditions, else_result, .. } => {
                let arms =
                    conditions.iter().map(|arm| self.arm(operand.as_deref(), arm, kind)).collect::<Option<_>>()?;
                let otherwise =
                    else_result.as_ref().map_or(Some(Expr::Constant(Cell::Null)), |e| self.expr(e, kind))?;
                Expr::Case(arms, Box::new(otherwise))
            }
            E::Cast { expr, data_type, .. } => {
                self.cast(expr, &sightline_syntax::type_names::sql_type(data_type).ok()?)?
            }
            E::Function(call) => self.call(call, kind)?,
            E::Subquery(query) => Expr::Scalar(Box::new(self.query(query, &[kind])?)),
            E::Exists { subquery, negated } => Expr::Exists(Box::new(self.query(subquery, &[])?)).negated(*negated),
            _ => return None,
        })
    }

    fn arm(&mut self, operand: Option<&ast::Expr>, arm: &ast::CaseWhen, kind: Kind) -> Option<[Expr; 2]> {
        let condition = match operand {
            // Only a column, since each arm has a copy of it.
            Some(operand) => {
                self.column(operand).and_then(|_| self.binary(operand, &BinaryOperator::Eq, &arm.condition))
            }
            None => self.expr(&arm.condition, Kind::Bool),
        };
        Some([condition?, self.expr(&arm.result, kind)?])
    }

    fn binary(&mut self, left: &ast::Expr, op: &BinaryOperator, right: &ast::Expr) -> Option<Expr> {
        let op = match op {
            BinaryOperator::PGCustomBinaryOperator(name) => name.last()?.clone(),
            other => other.to_string(),
        };
        if op == "~" || op == "!~" {
            return Some(self.pattern(left, right, true)?.negated(op != "~"));
        }
        let kind = self.kind(left)?;
        let (left, right) = (self.reading(left, kind)?, self.reading(right, kind)?);
        if op == "=" {
            return Some(Expr::Equal(Box::new([left, right])));
        }
        let sides = Box::new([left.0, right.0]);
        Some(match op.as_str() {
            "AND" | "OR" => Expr::Junction(sides, op == "OR"),
            "<>" => Expr::Compare(sides, Ordering::is_ne),
            "<" => Expr::Compare(sides, Ordering::is_lt),
            "<=" => Expr::Compare(sides, Ordering::is_le),
            ">" => Expr::Compare(sides, Ordering::is_gt),
            ">=" => Expr::Compare(sides, Ordering::is_ge),
            _ => return None,
        })
    }

    fn pattern(&mut self, column: &ast::Expr, pattern: &ast::Expr, regular: bool) -> Option<Expr> {
        match (self.expr(column, Kind::Text)?, self.expr(pattern, Kind::Text)?) {
            // Arrow takes a backslash at the end, which is a fault.
            (Expr::Column(slot, column), Expr::Constant(Cell::Text(text))) if !text.ends_with('\\') => {
                self.patterns.push(Pattern { slot, column, text: text.into_owned(), regular });
                Some(Expr::Matches(self.patterns.len() - 1))
            }
            _ => None,
        }
    }

    fn cast(&mut self, expr: &ast::Expr, to: &SqlType) -> Option<Expr> {
        if let ast::Expr::Value(value) = expr
            && matches!(value.value, ast::Value::Null | ast::Value::SingleQuotedString(_))
        {
            return literal(&value.value, to);
        }
        let from = self.typed.of(expr)?;
        let value = self.expr(expr, Kind::of(&from)?)?;
        match (&from, to) {
            (SqlType::Oid | SqlType::Reg(_), SqlType::Oid | SqlType::Reg(_)) => Some(value),
            (SqlType::Reg(_), SqlType::Text) => Some(Expr::Call(printer(&from)?, vec![value])),
            (_, SqlType::Text) if Kind::of(&from) == Some(Kind::Text) => Some(value),
            _ => None,
        }
    }

    fn call(&mut self, call: &ast::Function, kind: Kind) -> Option<Expr> {
        let FunctionArguments::List(list) = &call.args else { return None };
        let function = functions::named(&fold(call.name.0.last()?.as_ident()?))?;
        let takes = (function.required..=function.args.len()).contains(&list.args.len());
        if !takes || function.volatile || Kind::of(&(function.returns)()) != Some(kind) {
            return None;
        }
        let arguments = list.args.iter().zip(function.args).map(|(given, wanted)| {
            let FunctionArg::Unnamed(FunctionArgExpr::Expr(given)) = given else { return None };
            let kind = match wanted {
                Arg::Text => Kind::Text,
                Arg::Int | Arg::Oid => Kind::Int,
                Arg::Bool => Kind::Bool,
                Arg::Named => self.kind(given)?,
                Arg::Oids | Arg::Texts | Arg::Real => return None,
            };
            self.expr(given, kind)
        });
        Some(Expr::Call(function, arguments.collect::<Option<_>>()?))
    }
}

/// What makes names of the values of a `reg*` type.
pub(super) fn printer(ty: &SqlType) -> Option<&'static Function> {
    let SqlType::Reg(kind) = ty else { return None };
    functions::named(&format!("{}_out", kind.name()))
}

fn literal(value: &ast::Value, ty: &SqlType) -> Option<Expr> {
    let constant = |text: &str| Expr::Constant(Cell::Text(text.to_string().into()));
    let text = match value {
        ast::Value::Null => return Some(Expr::Constant(Cell::Null)),
        ast::Value::Boolean(truth) => return Some(Expr::Constant(Cell::Bool(*truth))),
        ast::Value::Number(text, _) | ast::Value::SingleQuotedString(text) | ast::Value::EscapedStringLiteral(text) => {
            text
        }
        _ => return None,
    };
    match ty {
        SqlType::Reg(kind) => Some(Expr::Call(functions::named(&format!("{}_in", kind.name()))?, vec![constant(text)])),
        SqlType::Name => Some(constant(cut_name(text))),
        SqlType::InternalChar => (text.len() <= 1).then(|| constant(text)),
        _ => match Kind::of(ty)? {
            Kind::Text => Some(constant(text)),
            // A negative number is another one beside an OID.
            Kind::Int => Some(Expr::Constant(Cell::Int(text.parse::<u32>().ok()?.into()))),
            Kind::Bool => None,
        },
    }
}
