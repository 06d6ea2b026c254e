//! Functions in SQL. A body is planned as a prepared query whose parameters are those of the function.
//!
//! One that only computes expressions is compiled and evaluated on whole batches (`expression`). Any other runs as a query of its
//! own (`query`), or is inlined into FROM (`crate::relation`).

pub(crate) mod body;
mod expression;
mod query;

use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
use datafusion::logical_expr::Volatility;
use sightline_context::routine::{BoundCall, Routine};
use sightline_plan::effects::has_effects;
use sightline_plan::routine::{CallScope, has_function};
use sightline_types::error::Result;
use sightline_types::routine::Volatility as Declared;
use sightline_types::sql_type::SqlType;

use self::body::Body;
use self::expression::ExpressionBody;
use self::query::QueryBody;
use crate::function::{Callable, Evaluate};

pub(crate) fn plan_callable(scope: &CallScope, routine: &Routine, call: &BoundCall) -> Result<Callable> {
    let body = Body::prepare(scope, routine, call)?;
    let planned = body.plan_prepared(scope)?;
    // The body decides, as where PostgreSQL inlines it: most functions are volatile only by default.
    let is_volatile = has_function(&planned.plan, |function| function.signature().volatility == Volatility::Volatile)?;
    let (is_strict, acts) = (routine.attributes.is_strict, is_volatile && has_function(&planned.plan, has_effects)?);
    let (inputs, value) = (body.inputs.iter().map(SqlType::arrow).collect(), body.result.field(&routine.name, true));
    let result = match routine.returns_set {
        true => Field::new(&routine.name, DataType::List(Arc::new(value.with_name("item"))), true),
        false => value,
    };
    let compiled = if routine.returns_set { None } else { ExpressionBody::compile(&scope.ctx, &body, &planned)? };
    let volatility = match (&compiled, routine.attributes.volatility) {
        _ if is_volatile => Volatility::Volatile,
        (Some(_), Declared::Immutable) => Volatility::Immutable,
        _ => Volatility::Stable,
    };
    let body: Box<dyn Evaluate> = match compiled {
        Some(compiled) => Box::new(compiled),
        None => Box::new(QueryBody::new(scope, body, planned, routine.returns_set, is_volatile)),
    };
    Ok(Callable { body, inputs, result: Arc::new(result), is_strict, volatility, acts })
}
