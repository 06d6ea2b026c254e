//! LIMIT and OFFSET of a query that skips locked rows: they count the rows that are left, so the query is run for more.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{self, Expr, LimitClause, Value};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_plan::evaluate;
use sightline_syntax::inspect::placeholder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

/// Which of the rows that could be locked are answered; all of them by default.
#[derive(Debug, Default)]
pub(super) struct Window {
    offset: u64,
    limit: Option<u64>,
    /// How many rows the query was run for, if not for all.
    bound: Option<u64>,
    /// How many rows were looked at, and how many of them were locked.
    read: u64,
    locked: u64,
}

impl Window {
    /// Takes LIMIT and OFFSET out of a query, and has it answer as many rows as are wanted and `more`.
    ///
    /// # Errors
    /// 2201W, 2201X for negative ones; 0A000 for other forms.
    pub(super) fn of(
        ctx: &Arc<QueryContext>,
        query: &mut ast::Query,
        parameters: &[ScalarValue],
        more: usize,
    ) -> Result<Window> {
        let (mut limit, mut offset) = (None, None);
        match query.limit_clause.take() {
            None => {}
            Some(LimitClause::LimitOffset { limit: rows, offset: from, limit_by: _ }) => {
                (limit, offset) = (rows, from.map(|o| o.value));
            }
            Some(LimitClause::OffsetCommaLimit { .. }) => return Err(unsupported()),
        }
        if let Some(fetch) = query.fetch.take() {
            if fetch.percent || fetch.with_ties {
                return Err(unsupported());
            }
            limit = Some(fetch.quantity.unwrap_or_else(|| number(1)));
        }
        let count = |expr: Option<Expr>, code, name: &str| match expr {
            Some(expr) => count(ctx, &expr, parameters, (SqlState::new(code), name)),
            None => Ok(None),
        };
        let limit = count(limit, "2201W", "LIMIT")?;
        let offset = count(offset, "2201X", "OFFSET")?.unwrap_or_default();
        let bound = limit.map(|limit| limit.saturating_add(offset).saturating_add(more as u64));
        // More than that no query answers.
        let bound = bound.filter(|bound| i64::try_from(*bound).is_ok());
        query.limit_clause =
            bound.map(|rows| LimitClause::LimitOffset { limit: Some(number(rows)), offset: None, limit_by: vec![] });
        Ok(Window { offset, limit, bound, read: 0, locked: 0 })
    }

    /// Whether no row more is wanted.
    pub(super) fn is_full(&self) -> bool {
        self.limit.is_some_and(|limit| self.locked >= self.offset.saturating_add(limit))
    }

    /// How many more rows are to be locked, at most.
    pub(super) fn count_missing(&self) -> usize {
        let missing = self.limit.map(|limit| self.offset.saturating_add(limit).saturating_sub(self.locked));
        missing.and_then(|missing| usize::try_from(missing).ok()).unwrap_or(usize::MAX)
    }

    /// A row is looked at.
    pub(super) fn read(&mut self) {
        self.read += 1;
    }

    /// Whether a row is answered that was locked just now.
    pub(super) fn takes(&mut self) -> bool {
        self.locked += 1;
        self.locked > self.offset
    }

    /// Whether the query ended before there were enough rows, and might have more.
    pub(super) fn is_short(&self) -> bool {
        !self.is_full() && self.bound.is_some_and(|bound| self.read >= bound)
    }
}

/// The value of LIMIT or OFFSET; none for NULL.
fn count(
    ctx: &Arc<QueryContext>,
    expr: &Expr,
    parameters: &[ScalarValue],
    (code, name): (SqlState, &str),
) -> Result<Option<u64>> {
    let value = match placeholder(expr).and_then(|n| parameters.get(n)) {
        Some(value) => value.cast_to(&DataType::Int64).map_err(from_datafusion)?,
        None => evaluate(ctx, expr, &SqlType::BigInt)?,
    };
    let ScalarValue::Int64(Some(rows)) = value else { return Ok(None) };
    match u64::try_from(rows) {
        Ok(rows) => Ok(Some(rows)),
        Err(_) => Err(Error::new(code, format!("{name} must not be negative"))),
    }
}

fn number(n: u64) -> Expr {
    Expr::value(Value::Number(n.to_string(), false))
}

fn unsupported() -> Error {
    Error::unsupported("SKIP LOCKED with this form of LIMIT is not supported")
}
