//! Hides the aggregates of a wide select list from DataFusion's SQL planner, which compares each item with each aggregate.
//!
//! [`mark_aggregates`] picks the calls in the syntax tree. [`defer_aggregate`] wraps each planned call in a function without
//! arguments, which the planner takes for a constant. [`restore_aggregates`] then adds the calls to the aggregate node. The first
//! call of a select list is not hidden, so that this node exists.

use std::hash::{Hash, Hasher};
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, DFSchema, Result, internal_err};
use datafusion::logical_expr::{
    Aggregate, ColumnarValue, Expr, ExprSchemable, Filter, LogicalPlan, Projection, ReturnFieldArgs,
    ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_syntax::column_names::hide;
use sightline_syntax::walk;
use sqlparser::ast::{self, VisitorMut};

use crate::planner_bypass::{DEFERRED, is_one_of};
use crate::traverse::over_expressions;
use crate::walk::{Walk, WalkNested};

/// Select lists with fewer items are planned as usual.
const ITEMS_MIN: usize = 64;
const AGGREGATES: [&str; 5] = ["avg", "count", "max", "min", "sum"];

/// Wraps the calls to defer in dictionaries, each with its number.
pub(crate) fn mark_aggregates(query: &mut ast::Query) {
    let _: ControlFlow<()> = walk::tree_mut(query, &mut Marker);
}

struct Marker;

impl VisitorMut for Marker {
    type Break = ();

    fn post_visit_select(&mut self, select: &mut ast::Select) -> ControlFlow<()> {
        if select.projection.len() < ITEMS_MIN || !is_plain(select) {
            return ControlFlow::Continue(());
        }
        let mut count = 0_usize;
        walk::expressions_mut(&mut select.projection, |expr| {
            if matches!(expr, ast::Expr::Function(call) if is_one_of(call, &AGGREGATES)) {
                if count > 0 {
                    let number = ast::Expr::value(ast::Value::SingleQuotedString(count.to_string()));
                    let call = std::mem::replace(expr, ast::Expr::value(ast::Value::Null));
                    let field = |value| ast::DictionaryField { key: DEFERRED.into(), value: Box::new(value) };
                    *expr = ast::Expr::Dictionary(vec![field(call), field(number)]);
                }
                count += 1;
            }
            ControlFlow::Continue(())
        })
    }
}

/// Whether the plan will be a projection over an aggregate, with at most a filter between them.
fn is_plain(select: &ast::Select) -> bool {
    let find_obstacle = |expr: &ast::Expr| match expr {
        ast::Expr::Subquery(_)
        | ast::Expr::Exists { .. }
        | ast::Expr::InSubquery { .. }
        | ast::Expr::GroupingSets(_)
        | ast::Expr::Rollup(_)
        | ast::Expr::Cube(_) => ControlFlow::Break(()),
        ast::Expr::Function(call) if call.over.is_some() || is_one_of(call, &["unnest"]) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    };
    select.distinct.is_none()
        && select.qualify.is_none()
        && !select.from.iter().any(merges_columns)
        && walk::expressions(&select.projection, find_obstacle).is_continue()
        && walk::expressions(&select.group_by, find_obstacle).is_continue()
}

/// Whether a join has USING or is NATURAL: references to its columns are rewritten before the calls are restored.
fn merges_columns(tables: &ast::TableWithJoins) -> bool {
    use sqlparser::ast::JoinOperator::{FullOuter, Inner, Join, Left, LeftOuter, Right, RightOuter};
    let is_merging = |factor: &ast::TableFactor| matches!(factor, ast::TableFactor::NestedJoin { table_with_joins, .. } if merges_columns(table_with_joins));
    is_merging(&tables.relation)
        || tables.joins.iter().any(|join| match &join.join_operator {
            Join(by) | Inner(by) | Left(by) | LeftOuter(by) | Right(by) | RightOuter(by) | FullOuter(by)
                if matches!(by, ast::JoinConstraint::Using(_) | ast::JoinConstraint::Natural) =>
            {
                true
            }
            _ => is_merging(&join.relation),
        })
}

/// The stand-in for a planned call. A call that the planner must still resolve or inspect is returned as it is.
pub(crate) fn defer_aggregate(call: Expr, number: &Expr, schema: &DFSchema) -> Result<Expr> {
    // The sum of an extension type is a function of an aggregate.
    if matches!(call, Expr::ScalarFunction(_)) {
        return Ok(call);
    }
    let needs_planner = call.exists(|expr| {
        Ok(matches!(
            expr,
            Expr::OuterReferenceColumn(..) | Expr::Placeholder(_) | Expr::Column(Column { relation: None, .. })
        ))
    })?;
    let number = number.as_literal().and_then(|number| number.try_as_str()??.parse().ok());
    let (false, Some(number), Ok((_, field))) = (needs_planner, number, call.to_field(schema)) else { return Ok(call) };
    let (name, signature) = (hide("deferred", number), Signature::nullary(Volatility::Volatile));
    let field = Arc::new(field.as_ref().clone().with_name(&name));
    Ok(ScalarUDF::from(Deferred { name, call: call.unalias(), field, signature }).call(Vec::new()))
}

/// Moves all deferred calls into their aggregate nodes.
pub fn restore_aggregates(plan: LogicalPlan) -> Result<LogicalPlan> {
    let restored = plan.transform_up_nested(|node| {
        if !matches!(&node, LogicalPlan::Projection(projection) if projection.expr.len() >= ITEMS_MIN) {
            return Ok(Transformed::no(node));
        }
        let calls = std::cell::RefCell::new(Vec::new());
        let extract = |expr: Expr| {
            let Expr::ScalarFunction(function) = &expr else { return Ok(Transformed::no(expr)) };
            let Some(deferred) = function.func.inner().downcast_ref::<Deferred>() else {
                return Ok(Transformed::no(expr));
            };
            calls.borrow_mut().push(deferred.call.clone().alias(&deferred.name));
            Ok(Transformed::yes(Expr::Column(Column::new_unqualified(&deferred.name))))
        };
        match over_expressions(node, |expr, _| expr.transform_up(extract))? {
            Transformed { data: LogicalPlan::Projection(projection), transformed: true, .. } => {
                let input = add_calls(Arc::unwrap_or_clone(projection.input), calls.into_inner())?;
                let projection = Projection::try_new_with_schema(projection.expr, Arc::new(input), projection.schema)?;
                Ok(Transformed::yes(LogicalPlan::Projection(projection)))
            }
            unchanged => Ok(unchanged),
        }
    });
    Ok(restored?.data)
}

fn add_calls(plan: LogicalPlan, calls: Vec<Expr>) -> Result<LogicalPlan> {
    match plan {
        LogicalPlan::Aggregate(mut node) => {
            node.aggr_expr.extend(calls);
            Aggregate::try_new(node.input, node.group_expr, node.aggr_expr).map(LogicalPlan::Aggregate)
        }
        LogicalPlan::Filter(node) => {
            let input = add_calls(Arc::unwrap_or_clone(node.input), calls)?;
            Filter::try_new(node.predicate, Arc::new(input)).map(LogicalPlan::Filter)
        }
        // From a window function in ORDER BY.
        LogicalPlan::Window(node) => {
            let input = add_calls(Arc::unwrap_or_clone(node.input), calls)?;
            datafusion::logical_expr::Window::try_new(node.window_expr, Arc::new(input)).map(LogicalPlan::Window)
        }
        other => internal_err!("expected an aggregate below deferred calls, found {}", other.display()),
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Deferred {
    name: String,
    call: Expr,
    field: FieldRef,
    signature: Signature,
}

impl Hash for Deferred {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Deferred {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.field.data_type().clone())
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        Ok(self.field.clone())
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> Result<ColumnarValue> {
        internal_err!("a deferred aggregate was not restored")
    }
}
