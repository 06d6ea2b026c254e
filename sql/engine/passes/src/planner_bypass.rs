//! Expressions that DataFusion's planner would keep from us: it plans the items of `ARRAY[…]` without the queries around or the
//! types of parameters, and asks nobody about IS DISTINCT FROM or the type of a CASE or `coalesce`. They pass it as dictionaries, which it
//! hands on, and which PostgreSQL's syntax has not.

use std::ops::ControlFlow;

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::functions_nested::make_array::make_array;
use datafusion::logical_expr::planner::{ExprPlanner, PlannerResult, RawBinaryExpr, RawDictionaryExpr};
use datafusion::logical_expr::{Expr, ExprSchemable, Operator, binary_expr, cast};
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::NUMERIC;
use sightline_syntax::inspect::placeholder;
use sightline_syntax::walk;
use sightline_types::error::{Error, SqlState};
use sqlparser::ast;

use crate::coerce::common_type::shown;
use crate::coerce::final_types::{MARK, is_real_sum, mark_type, mark_value};
use crate::coerce::numeric_promotion::{foresee_summand, foreseen};
use crate::coerce::unknown_literals::BESIDE;
use crate::compare::null_if::{lower_null_if, mixes_char_and_text};
use crate::compare::operands::{coerce_extreme, coerce_pair};
use crate::datatype::arrays::Arrays;
use crate::datatype::numeric;
use crate::inspect::is_condition;
use crate::interrupt::check_interrupt;
use crate::lower::deferred_aggregates;

/// The keys, which say what a dictionary stands for.
const ARRAY: &str = "array";
const CHOICE: &str = "choice";
pub(crate) const DEFERRED: &str = "deferred";
const DISTINCT: &str = "distinct";
const NOT_DISTINCT: &str = "not distinct";
const PLUS: &str = "plus";
const SUMMAND: &str = "summand";
const WIDENED: &str = "widened";

/// The query with such dictionaries.
pub fn marked(mut query: ast::Query) -> ast::Query {
    let taken = |e: &mut ast::Expr| Box::new(std::mem::replace(e, ast::Expr::value(ast::Value::Null)));
    let mut has_marked_query = false;
    let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
        let (key, values) = match expr {
            ast::Expr::Array(array) if array.elem.iter().any(|item| has_names(item) || has_parameters(item)) => {
                (ARRAY, array.elem.iter_mut().map(taken).collect())
            }
            ast::Expr::Case { .. } => (CHOICE, vec![taken(expr)]),
            ast::Expr::Function(call) if is_one_of(call, &["coalesce", "greatest", "least", "nullif"]) => {
                (CHOICE, vec![taken(expr)])
            }
            ast::Expr::Function(call) if is_one_of(call, &["lag", "lead"]) => (WIDENED, vec![taken(expr)]),
            ast::Expr::Subquery(query) if !matches!(*query.body, ast::SetExpr::Select(_)) => {
                has_marked_query = true;
                (WIDENED, vec![taken(expr)])
            }
            ast::Expr::Function(call) => {
                mark_summand(call);
                if !is_one_of(call, &["sum"]) {
                    return ControlFlow::Continue(());
                }
                (WIDENED, vec![taken(expr)])
            }
            ast::Expr::IsDistinctFrom(left, right) => (DISTINCT, vec![taken(left), taken(right)]),
            ast::Expr::IsNotDistinctFrom(left, right) => (NOT_DISTINCT, vec![taken(left), taken(right)]),
            _ => return ControlFlow::Continue(()),
        };
        *expr = ast::Expr::Dictionary(
            values.into_iter().map(|value| ast::DictionaryField { key: key.into(), value }).collect(),
        );
        ControlFlow::Continue(())
    });
    if has_marked_query {
        let _: ControlFlow<()> = walk::tree_mut(&mut query, &mut QueryOperands);
    }
    deferred_aggregates::mark_aggregates(&mut query);
    query
}

/// Unmarks the subqueries that stand for their rows, not for one value.
struct QueryOperands;

impl ast::VisitorMut for QueryOperands {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<()> {
        if let ast::Expr::AnyOp { right, .. } | ast::Expr::AllOp { right, .. } = expr {
            unmark_query(right);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut ast::TableFactor) -> ControlFlow<()> {
        use ast::FunctionArg::{ExprNamed, Named, Unnamed};
        if let ast::TableFactor::Table { args: Some(ast::TableFunctionArgs { args, .. }), .. }
        | ast::TableFactor::Function { args, .. } = factor
        {
            for Named { arg, .. } | ExprNamed { arg, .. } | Unnamed(arg) in args {
                if let ast::FunctionArgExpr::Expr(value) = arg {
                    unmark_query(value);
                }
            }
        }
        ControlFlow::Continue(())
    }
}

fn unmark_query(expr: &mut ast::Expr) {
    match expr {
        ast::Expr::BinaryOp { op: ast::BinaryOperator::Assignment, right, .. } => unmark_query(right),
        ast::Expr::Dictionary(fields) => {
            if let Some(mark) = fields.pop_if(|field| field.key.value == WIDENED) {
                *expr = *mark.value;
            }
        }
        _ => {}
    }
}

pub(crate) fn is_one_of(call: &ast::Function, names: &[&str]) -> bool {
    let own = call.name.0.last().and_then(|part| part.as_ident());
    own.is_some_and(|own| names.iter().any(|name| own.value.eq_ignore_ascii_case(name)))
}

/// What is only added up gets its type later, and a faster one (`numeric::lenient`).
fn mark_summand(call: &mut ast::Function) {
    let summed = call.over.is_none() && is_one_of(call, &["sum", "avg"]);
    if let ast::FunctionArguments::List(list) = &mut call.args
        && let [ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(arg))] = &mut list.args[..]
        && let ast::Expr::Dictionary(fields) = arg
        && summed
        && let Some(choice) = fields.last_mut().filter(|field| field.key.value == CHOICE)
    {
        choice.key = SUMMAND.into();
    }
}

/// Wraps the operand of a prefix `+`, for which DataFusion does not accept a plain `numeric`.
pub(crate) fn mark_plus(expr: &mut ast::Expr) {
    if let ast::Expr::UnaryOp { op: ast::UnaryOperator::Plus, expr: operand } = expr
        && !matches!(**operand, ast::Expr::Value(_))
    {
        let value = std::mem::replace(operand, Box::new(ast::Expr::value(ast::Value::Null)));
        *expr = ast::Expr::Dictionary(vec![ast::DictionaryField { key: PLUS.into(), value }]);
    }
}

fn plan_plus(operand: Expr, schema: &DFSchema) -> Result<Expr> {
    let (_, field) = operand.to_field(schema)?;
    match field.data_type() {
        DataType::Interval(_) | DataType::Timestamp(..) => Ok(operand),
        ty if ty.is_numeric() || *ty == NUMERIC => Ok(operand),
        _ => {
            let message = format!("operator does not exist: + {}", shown(&field));
            Err(to_datafusion(Error::new(SqlState::UNDEFINED_FUNCTION, message)))
        }
    }
}

/// Casts the arguments of `coalesce`, `nullif`, `greatest` and `least`, on which the type of the result depends.
fn coerce_choice(mut choice: Expr, schema: &DFSchema) -> Result<Expr> {
    let Expr::ScalarFunction(call) = &mut choice else { return Ok(choice) };
    match call.name() {
        // Left to `lower_comparisons`: until then an aggregate of `character` passes for text.
        "nullif" if mixes_char_and_text(&call.args, schema) => Ok(choice),
        "nullif" => lower_null_if(choice, schema),
        "greatest" | "least" => coerce_extreme(&mut call.args, schema).map(|()| choice),
        "coalesce" => {
            coerce_to_row_array(&mut call.args, schema);
            Ok(choice)
        }
        _ => Ok(choice),
    }
}

/// DataFusion finds no common type for an array of rows and a literal, as in `coalesce(array_agg((a, b)), '{}')`.
fn coerce_to_row_array(args: &mut [Expr], schema: &DFSchema) {
    let is_literal = |arg: &Expr| matches!(arg, Expr::Literal(ScalarValue::Utf8(Some(_)), None));
    if !args.iter().any(is_literal) {
        return;
    }
    let has_rows =
        |ty: &DataType| matches!(ty, DataType::List(item) if matches!(item.data_type(), DataType::Struct(_)));
    let Some(ty) = args.iter().filter_map(|arg| arg.get_type(schema).ok()).find(has_rows) else { return };
    for literal in args.iter_mut().filter(|arg| is_literal(arg)) {
        *literal = cast(std::mem::take(literal), ty.clone());
    }
}

/// Whether it names a column, or has a subquery.
pub fn has_names(expr: &ast::Expr) -> bool {
    let found = walk::expressions(expr, |e| match e {
        ast::Expr::Identifier(_) | ast::Expr::CompoundIdentifier(_) | ast::Expr::Subquery(_) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    found.is_break()
}

fn has_parameters(expr: &ast::Expr) -> bool {
    walk::expressions(expr, |part| placeholder(part).map_or(ControlFlow::Continue(()), ControlFlow::Break)).is_break()
}

/// Plans them.
#[derive(Debug)]
pub struct Detour;

impl ExprPlanner for Detour {
    fn plan_dictionary_literal(
        &self,
        mut expr: RawDictionaryExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawDictionaryExpr>> {
        let op = match expr.keys.first().and_then(Expr::as_literal).and_then(|key| key.try_as_str()).flatten() {
            Some(ARRAY) => {
                return Ok(PlannerResult::Planned(match Arrays.plan_array_literal(expr.values, schema)? {
                    PlannerResult::Planned(array) => array,
                    PlannerResult::Original(items) => make_array(items),
                }));
            }
            Some(CHOICE) => {
                let choice = foreseen(coerce_choice(expr.values.remove(0), schema)?, schema)?;
                return Ok(PlannerResult::Planned(crate::datatype::bpchar::chosen(
                    crate::datatype::json::chosen(choice, schema),
                    schema,
                )));
            }
            Some(SUMMAND) => {
                let choice = coerce_choice(expr.values.remove(0), schema)?;
                return foresee_summand(choice, schema).map(PlannerResult::Planned);
            }
            Some(WIDENED) => return Ok(PlannerResult::Planned(mark_value(expr.values.remove(0), schema))),
            Some(PLUS) => return plan_plus(expr.values.remove(0), schema).map(PlannerResult::Planned),
            Some(DEFERRED) => {
                let call = expr.values.remove(0);
                let is_real = is_real_sum(&call, schema);
                let call = deferred_aggregates::defer_aggregate(call, &expr.values[0], schema)?;
                return Ok(PlannerResult::Planned(if is_real {
                    mark_type(MARK, call, DataType::Float32)
                } else {
                    call
                }));
            }
            Some(DISTINCT) => Operator::IsDistinctFrom,
            Some(NOT_DISTINCT) => Operator::IsNotDistinctFrom,
            _ => return Ok(PlannerResult::Original(expr)),
        };
        // Beside a numeric, the type of a literal depends on its digits.
        let unmark = |side: Expr| match (side.get_type(schema), side) {
            (Ok(ty), Expr::ScalarFunction(mut mark)) if mark.name() == BESIDE && numeric::is_exact(&ty) => {
                mark.args.pop().unwrap_or_default()
            }
            (_, side) => side,
        };
        let (mut right, mut left) = (unmark(expr.values.remove(1)), unmark(expr.values.remove(0)));
        coerce_pair(&mut left, &mut right, schema)?;
        let planned = numeric::planned(left, op, right, schema)?;
        Ok(PlannerResult::Planned(planned.unwrap_or_else(|(left, right)| binary_expr(left, op, right))))
    }
}

/// Plans AND and OR of two conditions. It comes before the other planners, which would each derive the types of both sides, and so
/// walk a long chain again at every level.
#[derive(Debug)]
pub struct Connectives;

impl ExprPlanner for Connectives {
    fn plan_binary_op(&self, expr: RawBinaryExpr, _: &DFSchema) -> Result<PlannerResult<RawBinaryExpr>> {
        check_interrupt()?;
        let op = match expr.op {
            ast::BinaryOperator::And => Operator::And,
            ast::BinaryOperator::Or => Operator::Or,
            _ => return Ok(PlannerResult::Original(expr)),
        };
        Ok(match is_condition(&expr.left) && is_condition(&expr.right) {
            true => PlannerResult::Planned(binary_expr(expr.left, op, expr.right)),
            false => PlannerResult::Original(expr),
        })
    }
}
