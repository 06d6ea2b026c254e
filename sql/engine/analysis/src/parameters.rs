//! Types of parameters that nobody declared: the first place that wants one of a type decides, and what wants another one
//! later is refused (`parse_param.c` of PostgreSQL; <https://www.postgresql.org/docs/15/sql-prepare.html>).

use std::cell::RefCell;

use datafusion::sql::sqlparser::ast::{Expr, Value as Literal};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::Analysis;
use crate::expression::{Value, bare};
use crate::types::{OPEN, Ty, UNKNOWN, of_sql, shown};

/// The most parameters of a statement: the protocol counts them in 16 bits.
const PARAMETERS_MAX: usize = 65_535;

/// What is known of a statement's parameters, by number from 0.
#[derive(Debug, Default)]
pub(crate) struct Parameters {
    /// Open where only the planner can find the type out.
    types: RefCell<Vec<Option<Ty>>>,
    /// Those that stand where any type will do, while they have none: `$1 IS NULL`.
    untold: Vec<(usize, Location)>,
}

impl Parameters {
    pub(crate) fn new(declared: &[Option<SqlType>]) -> Parameters {
        let types = declared.iter().map(|ty| ty.as_ref().map(of_sql)).collect();
        Parameters { types: RefCell::new(types), untold: vec![] }
    }

    /// The type of a parameter by its name, as far as it is known by now.
    pub(crate) fn of(&self, name: &str) -> Ty {
        match number(name) {
            Some(n) => self.types.borrow().get(n).copied().flatten().unwrap_or(UNKNOWN),
            None => OPEN,
        }
    }
}

/// From 0.
fn number(name: &str) -> Option<usize> {
    let number = name.trim_start_matches('$').parse::<usize>().ok()?;
    number.checked_sub(1).filter(|n| *n < PARAMETERS_MAX)
}

/// The number of the parameter that an expression is.
fn parameter(expr: &Expr) -> Option<usize> {
    match bare(expr) {
        Expr::Value(value) => match &value.value {
            Literal::Placeholder(name) => number(name),
            _ => None,
        },
        _ => None,
    }
}

/// Whether values can be of the type.
fn has_values(ty: &SqlType) -> bool {
    match ty {
        SqlType::Array(item) => has_values(item),
        other => !matches!(other, SqlType::Unknown | SqlType::Void),
    }
}

impl<'a> Analysis<'a> {
    /// Gives a parameter its type; whether the expression is one.
    ///
    /// # Errors
    /// 42P08 if it has another one by now.
    pub(crate) fn give_parameter(&self, expr: &'a Expr, ty: Ty) -> Result<bool> {
        let Some(n) = parameter(expr) else { return Ok(false) };
        let mut types = self.parameters.types.borrow_mut();
        if types.len() <= n {
            types.resize(n + 1, None);
        }
        let before = types[n];
        match before {
            None if ty == UNKNOWN => {}
            None => types[n] = Some(ty),
            Some(known) if known == ty || [known, ty].iter().any(|t| matches!(*t, OPEN | UNKNOWN)) => {}
            Some(known) => {
                let message = format!("inconsistent types deduced for parameter ${}", n + 1);
                let error = self.error_at(SqlState::new("42P08"), message, expr);
                return Err(error.detail(format!("{} versus {}", shown(known), shown(ty))));
            }
        }
        Ok(true)
    }

    /// Looks at what any type will do for.
    ///
    /// # Errors
    /// Those of the expression.
    pub(crate) fn of_any_type(&mut self, expr: &'a Expr) -> Result<()> {
        let value = self.expression(expr)?;
        if value.ty == UNKNOWN
            && let Some(n) = parameter(expr)
        {
            let at = self.places.start(expr);
            self.parameters.untold.push((n, at));
        }
        Ok(())
    }

    /// The value as it is by now: a parameter may have got its type since.
    pub(crate) fn renewed(&self, value: Value<'a>) -> Value<'a> {
        let known =
            value.expr.and_then(parameter).and_then(|n| self.parameters.types.borrow().get(n).copied().flatten());
        Value { ty: known.unwrap_or(value.ty), ..value }
    }

    /// The declared types, and those that the statement gave the other parameters.
    ///
    /// # Errors
    /// 42P08 and 42P18 for a parameter that stands where any type will do, before it has one.
    pub(crate) fn told(&self, declared: &[Option<SqlType>]) -> Result<Vec<Option<SqlType>>> {
        let types = self.parameters.types.borrow();
        if let Some((n, at)) = self.parameters.untold.first() {
            let message = format!("could not determine data type of parameter ${}", n + 1);
            match types.get(*n).copied().flatten() {
                None => return Err(Error::new(SqlState::INDETERMINATE_DATATYPE, message)),
                Some(OPEN) => {}
                Some(_) => return Err(self.error(SqlState::new("42P08"), message, *at)),
            }
        }
        let found = |n: usize| types.get(n).copied().flatten().filter(|ty| *ty != OPEN).and_then(SqlType::from_oid);
        let told = |n: usize| declared.get(n).cloned().flatten().or_else(|| found(n).filter(has_values));
        Ok((0..types.len()).map(told).collect())
    }
}
