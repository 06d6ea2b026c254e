//! Subqueries that DataFusion can't turn into a join, or turns into one that forgets NULLs.
//!
//! DataFusion joins a correlated subquery to its outer query only if it is one aggregate under equalities. Any other is
//! run here once for each distinct combination of the outer values, which is right for every query. If many are asked for,
//! an [`AnswerIndex`] takes over where it can.
//!
//! `x IN (SELECT …)` that is a condition of WHERE by itself becomes a join that knows NULLs. Anywhere else, below OR or IS
//! NULL or in a select list, it would be true or false and never unknown: there it is looked up in a set of the
//! subquery's values ([`Membership`]).

use std::collections::HashMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use arrow::array::{Array, ArrayRef, ListArray, StructArray, new_empty_array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::{cast, concat};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, DataFusionError, JoinType, Result, exec_err};
use datafusion::execution::SendableRecordBatchStream;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::logical_expr::async_udf::{AsyncScalarUDF, AsyncScalarUDFImpl};
use datafusion::logical_expr::expr::{Exists, InSubquery};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::{conjunction, merge_schema, split_conjunction, split_conjunction_owned};
use datafusion::logical_expr::{
    BinaryExpr, ColumnarValue, Expr, Filter, Join, LogicalPlan, LogicalPlanBuilder, Operator, ReturnFieldArgs,
    ScalarFunctionArgs, ScalarUDFImpl, Signature, Subquery, SubqueryAlias, Volatility, lit,
};
use datafusion::scalar::ScalarValue;
use futures::StreamExt;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, FunctionFamily};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_functions::scalars::collect_scalars;
use sightline_macros::async_impl;
use sightline_passes::datatype::intervals::is_interval;
use sightline_passes::inspect::{aggregates, has_subquery, named_by, with_calls};
use sightline_passes::lower::outer_references::{Outer, bound, free};
use sightline_passes::walk::{Walk, WalkNested};
use sightline_types::error::{Error, SqlState};
use tokio::sync::OnceCell;

use super::answer_index::{AnswerIndex, Call, Match};
use super::conditional::{is_conditional, list_branches, may_fail, may_fail_for_row};
use super::extremes::compare_with_extremes;
use super::in_subquery::Membership;
use crate::effects::{expr_acts, plan_acts};

/// Puts functions in the place of such subqueries.
pub(crate) fn rewrite(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> sightline_types::error::Result<LogicalPlan> {
    let rewritten = plan.transform_up_nested(|node| {
        let node = match simplify_subqueries(node)? {
            LogicalPlan::Filter(filter) => {
                return super::common_keys::factor_out(filter).transform_data(|filter| {
                    let LogicalPlan::Filter(filter) = filter else { return Ok(Transformed::no(filter)) };
                    filtered(ctx, filter)
                });
            }
            LogicalPlan::Join(join) => LogicalPlan::Join(with_filters(ctx, join)?),
            other => other,
        };
        // What stands above names the expressions by their old form.
        let names = NamePreserver::new(&node);
        let aggregates = matches!(node, LogicalPlan::Aggregate(_) | LogicalPlan::Sort(_) | LogicalPlan::Window(_));
        let schema = merge_schema(&node.inputs());
        let joins = matches!(node, LogicalPlan::Join(_));
        let mut calls = Vec::new();
        let node = node.map_expressions(|expr| {
            let saved = names.save(&expr);
            let stays_whole = joins || acts_with_subqueries(&expr)?;
            let is_guarded = aggregates && has_subquery(&expr)? && expr.exists(|e| Ok(is_conditional(e)))?;
            let done = defer_failing(ctx, expr, &schema)?.transform_up(|e| match e {
                // No join can stand in these. A subquery moves below, where it would run for all rows, unless it has a guard.
                e if aggregates => below(ctx, e, &schema, is_guarded, &mut calls),
                Expr::ScalarSubquery(subquery) if stays_whole && is_correlated(&subquery)? => {
                    Dependent::value_of(ctx, subquery, &schema).map(Transformed::yes)
                }
                Expr::ScalarFunction(call) => Ok(rewrite_call(ctx, call)),
                e => any(ctx, e, &schema, false),
            })?;
            Ok(done.update_data(|e| saved.restore(e)))
        })?;
        node.map_data(|node| with_calls(node, calls))
    });
    rewritten.map(|t| t.data).map_err(from_datafusion)
}

fn simplify_subqueries(node: LogicalPlan) -> Result<LogicalPlan> {
    let stop =
        |expr: &Expr| Ok(if has_subquery(expr)? { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue });
    if node.apply_expressions(stop)? != TreeNodeRecursion::Stop {
        return Ok(node);
    }
    super::select_list::plain(node).and_then(compare_with_extremes)
}

fn filtered(ctx: &Arc<QueryContext>, filter: Filter) -> Result<Transformed<LogicalPlan>> {
    if !has_subquery(&filter.predicate)? {
        // A long chain of conditions stays the bush that the parser has made of it.
        return Ok(Transformed::no(LogicalPlan::Filter(filter)));
    }
    let schema = filter.input.schema().clone();
    let mut changed = false;
    let mut conditions = Vec::new();
    for condition in split_conjunction_owned(filter.predicate) {
        let kept = becomes_join(&condition, &schema, false)?;
        let stays_whole = !kept && acts_with_subqueries(&condition)?;
        let done = defer_failing(ctx, condition, &schema)?.transform_up(|e| match e {
            e if kept => scalar(ctx, e, &schema, true),
            Expr::ScalarSubquery(subquery) if stays_whole && is_correlated(&subquery)? => {
                Dependent::value_of(ctx, subquery, &schema).map(Transformed::yes)
            }
            e => any(ctx, e, &schema, !stays_whole),
        })?;
        changed |= done.transformed;
        conditions.push(done.data);
    }
    let predicate = conjunction(conditions).unwrap_or_else(|| lit(true));
    let filter = LogicalPlan::Filter(Filter::try_new(predicate, filter.input)?);
    Ok(Transformed::new_transformed(filter, changed))
}

/// A condition of a join with a subquery that asks for one side only is a filter of that side, which can become a join,
/// unless rows of that side are kept without regard to it.
fn with_filters(ctx: &Arc<QueryContext>, mut join: Join) -> Result<Join> {
    let Some(filter) = join.filter.take_if(|f| has_subquery(f).unwrap_or(false)) else { return Ok(join) };
    let (mut left, mut right, mut rest) = (Vec::new(), Vec::new(), Vec::new());
    for condition in split_conjunction_owned(filter) {
        let names = named_by(&condition)?;
        let of = |side: &LogicalPlan| !names.is_empty() && names.iter().all(|c| side.schema().has_column(c));
        if !has_subquery(&condition)? {
            rest.push(condition);
        } else if matches!(join.join_type, JoinType::Inner | JoinType::Left) && of(&join.right) {
            right.push(condition);
        } else if matches!(join.join_type, JoinType::Inner | JoinType::Right) && of(&join.left) {
            left.push(condition);
        } else {
            rest.push(condition);
        }
    }
    let side = |input: &Arc<LogicalPlan>, conditions: Vec<Expr>| -> Result<Arc<LogicalPlan>> {
        match conjunction(conditions) {
            None => Ok(input.clone()),
            Some(predicate) => Ok(Arc::new(filtered(ctx, Filter::try_new(predicate, input.clone())?)?.data)),
        }
    };
    join.left = side(&join.left, left)?;
    join.right = side(&join.right, right)?;
    join.filter = conjunction(rest);
    Ok(join)
}

/// Makes a call of a subquery in an aggregate's expressions. What is added to `calls` leaves the name of its column.
fn below(
    ctx: &Arc<QueryContext>,
    expr: Expr,
    schema: &DFSchema,
    is_guarded: bool,
    calls: &mut Vec<Expr>,
) -> Result<Transformed<Expr>> {
    let is_constant = matches!(&expr, Expr::ScalarSubquery(subquery) if is_small_constant(subquery, is_guarded)?);
    let call = match expr {
        _ if is_constant => scalar(ctx, expr, schema, false)?.data,
        Expr::ScalarSubquery(subquery) => Dependent::value_of(ctx, subquery, schema)?,
        Expr::Exists(exists) => Dependent::exists(ctx, exists, schema)?,
        Expr::InSubquery(_) => any(ctx, expr, schema, false)?.data,
        other => return Ok(Transformed::no(other)),
    };
    if is_guarded && !is_constant {
        return Ok(Transformed::yes(call));
    }
    let name = format!("__subquery_{}", calls.len());
    calls.push(call.alias(&name));
    Ok(Transformed::yes(Expr::Column(Column::from_name(name))))
}

/// Whether a subquery may stay one in a column of all rows. Unlike a call, its value can be sent to other nodes.
fn is_small_constant(subquery: &Subquery, is_guarded: bool) -> Result<bool> {
    let plan = &subquery.subquery;
    let ty = plan.schema().field(0).data_type();
    let is_small = ty.is_primitive() || matches!(ty, DataType::Boolean | DataType::Utf8View);
    let must_wait = is_guarded && may_fail(plan)?;
    Ok(is_small && !must_wait && !is_correlated(subquery)? && !plan_acts(plan)?)
}

/// Whether DataFusion makes a join of the condition that is right: `x IN (SELECT …)` by itself, if x is no constant. One
/// that is correlated must be so in filters only, and not be denied: a join that knows NULLs has one column.
fn becomes_join(condition: &Expr, schema: &DFSchema, denied: bool) -> Result<bool> {
    Ok(match condition {
        Expr::InSubquery(found) => {
            let plan = &found.subquery.subquery;
            // An expression may turn out a constant, and then nothing is left to know NULLs by.
            (denied == found.negated || matches!(*found.expr, Expr::Column(_)))
                && !found.expr.column_refs().is_empty()
                && !has_subquery(&found.expr)?
                && !expr_acts(&found.expr)
                && !runs_aside_within(plan)
                && (free(plan)?.is_empty()
                    || (denied == found.negated && filters_only(plan, schema)? && !plan_acts(plan)?))
        }
        Expr::Not(inner) => becomes_join(inner, schema, !denied)?,
        _ => false,
    })
}

/// Whether what a plan takes from outside goes to what runs asynchronously.
fn runs_aside_within(plan: &LogicalPlan) -> bool {
    let mut found = false;
    let walked = plan.apply(|node| {
        found |= node.expressions().iter().any(|e| e.contains_outer() && runs_aside(e));
        Ok(TreeNodeRecursion::Continue)
    });
    found || walked.is_err()
}

/// `filters`: the expression is a condition, of which DataFusion makes joins.
fn scalar(ctx: &Arc<QueryContext>, expr: Expr, schema: &DFSchema, filters: bool) -> Result<Transformed<Expr>> {
    match expr {
        Expr::ScalarSubquery(subquery) if !joinable(&subquery, schema)? || plan_acts(&subquery.subquery)? => {
            Ok(Transformed::yes(Dependent::value_of(ctx, subquery, schema)?))
        }
        Expr::ScalarSubquery(subquery) if is_volatile(&subquery.subquery)? => {
            Ok(Transformed::yes(Expr::ScalarSubquery(apart(subquery)?)))
        }
        Expr::Exists(exists)
            if !filters
                || !filters_only(&exists.subquery.subquery, schema)?
                || plan_acts(&exists.subquery.subquery)? =>
        {
            Ok(Transformed::yes(Dependent::exists(ctx, exists, schema)?))
        }
        other => Ok(Transformed::no(other)),
    }
}

fn any(ctx: &Arc<QueryContext>, expr: Expr, schema: &DFSchema, filters: bool) -> Result<Transformed<Expr>> {
    match expr {
        Expr::InSubquery(InSubquery { expr, subquery, negated }) => {
            let found = Membership::call(ctx, *expr, subquery, schema)?;
            Ok(Transformed::yes(if negated { Expr::Not(Box::new(found)) } else { found }))
        }
        other => scalar(ctx, other, schema, filters),
    }
}

/// Replaces the subqueries behind a condition that may fail. DataFusion would run them before any row, or for all rows.
fn defer_failing(ctx: &Arc<QueryContext>, expr: Expr, schema: &DFSchema) -> Result<Expr> {
    if !has_subquery(&expr)? {
        return Ok(expr);
    }
    let defer = |part: Expr| match part {
        Expr::ScalarSubquery(subquery) if !is_correlated(&subquery)? && may_fail(&subquery.subquery)? => {
            Dependent::value_of(ctx, subquery, schema).map(Transformed::yes)
        }
        other => Ok(Transformed::no(other)),
    };
    let defer_correlated = |part: Expr| match part {
        Expr::ScalarSubquery(subquery) if may_fail_for_row(&subquery.subquery)? => {
            Dependent::value_of(ctx, subquery, schema).map(Transformed::yes)
        }
        Expr::Exists(exists) if may_fail_for_row(&exists.subquery.subquery)? => {
            Dependent::exists(ctx, exists, schema).map(Transformed::yes)
        }
        other => Ok(Transformed::no(other)),
    };
    let has_condition = expr.exists(|part| Ok(part.short_circuits()))?;
    let expr = if has_condition { expr.transform_up(defer_correlated)?.data } else { expr };
    let deferred = expr.transform_down(|mut part| {
        for branch in list_branches(&mut part) {
            *branch = std::mem::take(branch).transform_up(defer)?.data;
        }
        Ok(Transformed::yes(part))
    });
    Ok(deferred?.data)
}

fn is_correlated(subquery: &Subquery) -> Result<bool> {
    Ok(!subquery.outer_ref_columns.is_empty() || !free(&subquery.subquery)?.is_empty())
}

/// Whether an expression has subqueries, and acts by itself or through one. No part of it may become a join then.
fn acts_with_subqueries(expr: &Expr) -> Result<bool> {
    let is_acting = |part: &Expr| match part {
        Expr::ScalarSubquery(subquery)
        | Expr::InSubquery(InSubquery { subquery, .. })
        | Expr::Exists(Exists { subquery, .. }) => plan_acts(&subquery.subquery),
        _ => Ok(false),
    };
    Ok(has_subquery(expr)? && (expr_acts(expr) || expr.exists(is_acting)?))
}

/// Whether the plan may answer anew each time that it runs.
pub(super) fn is_volatile(plan: &LogicalPlan) -> Result<bool> {
    let mut found = false;
    plan.apply_nested(|node| {
        found |= node.expressions().iter().any(Expr::is_volatile);
        Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    Ok(found)
}

/// The subquery with a name of its own within: of `(SELECT random())`, written twice, DataFusion would run only one.
fn apart(subquery: Subquery) -> Result<Subquery> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let name = format!("__apart_{}", COUNT.fetch_add(1, Ordering::Relaxed));
    let plan = LogicalPlan::SubqueryAlias(SubqueryAlias::try_new(subquery.subquery.clone(), name)?);
    Ok(Subquery { subquery: Arc::new(plan), ..subquery })
}

/// Whether DataFusion can join it: not correlated, or one aggregate with correlation by equality only.
fn joinable(subquery: &Subquery, schema: &DFSchema) -> Result<bool> {
    let free = free(&subquery.subquery)?;
    let near = free.iter().all(|(_, column)| schema.has_column(column));
    let plan = &subquery.subquery;
    Ok(free.is_empty() || (near && aggregates(plan) && equalities(plan) && !enclosed(plan)?))
}

/// Whether what the plan takes from outside stands below something that a filter cannot be drawn through, the aggregate
/// that the plan itself is aside.
fn enclosed(plan: &LogicalPlan) -> Result<bool> {
    let mut aggregates = 0;
    plan.exists(|node| {
        let closed = match node {
            LogicalPlan::Aggregate(_) => {
                aggregates += 1;
                aggregates > 1
            }
            LogicalPlan::Limit(_)
            | LogicalPlan::Distinct(_)
            | LogicalPlan::Window(_)
            | LogicalPlan::Union(_)
            | LogicalPlan::Unnest(_)
            | LogicalPlan::SubqueryAlias(_) => true,
            _ => false,
        };
        Ok(closed && !free(node)?.is_empty())
    })
}

/// Whether DataFusion can make a semi join of it: correlated in filters only, with the query just around it.
fn filters_only(plan: &LogicalPlan, schema: &DFSchema) -> Result<bool> {
    let taken = free(plan)?;
    let near = taken.iter().all(|(_, column)| schema.has_column(column));
    let mut plain = true;
    plan.apply(|node| {
        if free(node)?.is_empty() {
            return Ok(TreeNodeRecursion::Jump);
        }
        let outer = node.expressions().iter().any(Expr::contains_outer);
        plain &= !outer || matches!(node, LogicalPlan::Filter(_));
        // A join's condition is no place for what runs asynchronously, or is to become a join itself.
        plain &= !node.expressions().iter().any(|e| e.contains_outer() && runs_aside(e));
        for condition in node.expressions().iter().flat_map(split_conjunction).filter(|e| e.contains_outer()) {
            plain &=
                !condition.exists(|e| Ok(matches!(e, Expr::ScalarSubquery(s) if !s.outer_ref_columns.is_empty())))?;
        }
        plain &= matches!(
            node,
            LogicalPlan::Projection(_)
                | LogicalPlan::Filter(_)
                | LogicalPlan::TableScan(_)
                | LogicalPlan::Join(_)
                | LogicalPlan::EmptyRelation(_)
        );
        // A filter cannot be drawn out of the side whose rows a join leaves out or makes up.
        if let LogicalPlan::Join(join) = node {
            let (left, right) = (free(&join.left)?.is_empty(), free(&join.right)?.is_empty());
            plain &= match join.join_type {
                JoinType::Inner => true,
                JoinType::Left | JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => right,
                JoinType::Right | JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => left,
                JoinType::Full => left && right,
            };
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(taken.is_empty() || (near && plain && !has_namesakes(plan)))
}

/// Whether a column that the plan compares with the query around is called as another such, or as another that it answers. For a join
/// DataFusion puts all of them under one alias, where `a.id` and `b.id` are the same.
pub(super) fn has_namesakes(plan: &LogicalPlan) -> bool {
    let mut compared = Vec::new();
    let walked = plan.apply(|node| {
        if let LogicalPlan::Filter(filter) = node {
            let correlated = split_conjunction(&filter.predicate).into_iter().filter(|e| e.contains_outer());
            compared.extend(correlated.flat_map(Expr::column_refs));
        }
        Ok(TreeNodeRecursion::Continue)
    });
    let mut below = plan;
    while let LogicalPlan::SubqueryAlias(alias) = below {
        below = &alias.input;
    }
    let mut answered = below.schema().columns();
    if let LogicalPlan::Projection(list) = below {
        for (column, expr) in answered.iter_mut().zip(&list.expr) {
            // `a.id AS id` is no other.
            if let Expr::Column(own) = expr.clone().unalias()
                && own.name == column.name
            {
                *column = own;
            }
        }
    }
    let has_one =
        |a: &&Column| compared.iter().copied().chain(&answered).any(|b| a.name == b.name && a.relation != b.relation);
    walked.is_err() || compared.iter().any(has_one)
}

/// Whether the plan takes from outside in filters by equality only.
pub(super) fn equalities(plan: &LogicalPlan) -> bool {
    let mut only = true;
    let walked = plan.apply(|node| {
        for expr in node.expressions() {
            if !expr.contains_outer() {
                continue;
            }
            only &= matches!(node, LogicalPlan::Filter(_)) && split_conjunction(&expr).into_iter().all(equality);
        }
        Ok(TreeNodeRecursion::Continue)
    });
    walked.is_ok() && only && !has_namesakes(plan)
}

/// Whether the expression calls a subquery that [`Dependent`] or [`Membership`] runs.
fn runs_aside(expr: &Expr) -> bool {
    let aside = |e: &Expr| Ok(matches!(e, Expr::ScalarFunction(call) if call.func.as_async().is_some()));
    expr.exists(aside).is_ok_and(|found| found)
}

pub(super) fn equality(expr: &Expr) -> bool {
    if !expr.contains_outer() {
        return true;
    }
    // Intervals are compared by a function, later.
    let interval = |e: &Expr| Ok(matches!(e, Expr::OuterReferenceColumn(field, _) if is_interval(field.data_type())));
    if runs_aside(expr) || expr.exists(interval).unwrap_or(true) {
        return false;
    }
    match expr {
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }) => {
            (left.contains_outer() && !left.any_column_refs() && right.try_as_col().is_some())
                || (right.contains_outer() && !right.any_column_refs() && left.try_as_col().is_some())
        }
        _ => false,
    }
}

/// So many bytes of answers are kept from one batch to the next.
const KNOWN_BYTES_MAX: usize = 1 << 20;

/// What a dependent subquery answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Answer {
    /// The value of its only row, or NULL.
    Value,
    /// Whether it has a row.
    Exists,
    /// A list of its rows, as structs.
    Rows,
}

/// One such subquery, as a function of what it takes from outside.
pub(super) struct Dependent {
    ctx: Arc<QueryContext>,
    plan: Arc<LogicalPlan>,
    outer: Vec<Outer>,
    answer: Answer,
    acts: bool,
    /// It runs again for each row, even one with the same values.
    is_repeated: bool,
    /// The answers for earlier batches, and their bytes: a join asks with each row of one side for all of the other.
    known: parking_lot::Mutex<(HashMap<Vec<ScalarValue>, ScalarValue>, usize)>,
    /// The answer, if it takes nothing from outside. All partitions share it.
    constant: OnceCell<ScalarValue>,
    /// None if each run counts, or returns many rows.
    index: Option<AnswerIndex>,
    field: FieldRef,
    signature: Signature,
}

impl Dependent {
    fn value_of(ctx: &Arc<QueryContext>, subquery: Subquery, around: &DFSchema) -> Result<Expr> {
        let field = sightline_passes::coerce::result_types::column(&subquery.subquery, 0);
        Self::call(ctx, subquery.subquery, around, Answer::Value, field)
    }

    fn exists(ctx: &Arc<QueryContext>, exists: Exists, around: &DFSchema) -> Result<Expr> {
        let field = Field::new("exists", DataType::Boolean, true);
        let mut plan = exists.subquery.subquery;
        if plan_acts(&plan)? {
            plan = Arc::new(LogicalPlanBuilder::from(plan).limit(0, Some(1))?.build()?);
        }
        let call = Self::call(ctx, plan, around, Answer::Exists, field)?;
        Ok(if exists.negated { Expr::Not(Box::new(call)) } else { call })
    }

    /// The rows of a plan as a list of structs.
    pub(crate) fn rows(ctx: &Arc<QueryContext>, plan: LogicalPlan, around: &DFSchema) -> Result<Expr> {
        let fields = plan.schema().fields().iter().enumerate();
        // Columns of one name are no fields of one struct.
        let fields = fields.map(|(n, f)| f.as_ref().clone().with_name(format!("c{n}")).with_nullable(true));
        let row = DataType::Struct(fields.collect());
        let field = Field::new("rows", DataType::new_list(row, true), true);
        Self::call(ctx, Arc::new(plan), around, Answer::Rows, field)
    }

    fn call(
        ctx: &Arc<QueryContext>,
        plan: Arc<LogicalPlan>,
        around: &DFSchema,
        answer: Answer,
        field: Field,
    ) -> Result<Expr> {
        super::materialized_cte::pin_queries(&plan)?;
        let outer = Outer::of(&plan)?;
        let args = outer.iter().map(|o| o.expr(around)).collect::<Vec<_>>();
        // What takes nothing of a row is asked once.
        let of_rows = outer.iter().any(|o| matches!(o, Outer::Column(..)));
        let (acts, is_repeated) = (plan_acts(&plan)?, of_rows && is_volatile(&plan)?);
        let volatility = if acts || is_repeated { Volatility::Volatile } else { Volatility::Stable };
        let function = Dependent {
            ctx: ctx.clone(),
            plan,
            outer,
            answer,
            acts,
            is_repeated,
            known: Default::default(),
            constant: OnceCell::new(),
            index: (of_rows && !acts && !is_repeated && answer != Answer::Rows).then(AnswerIndex::default),
            field: Arc::new(field.with_nullable(true)),
            signature: match args.len() {
                0 => Signature::nullary(volatility),
                n => Signature::any(n, volatility),
            },
        };
        Ok(AsyncScalarUDF::new(Arc::new(function)).into_scalar_udf().call(args))
    }

    /// The subquery's answer for one row of the outer query.
    async fn value(&self, outer: &[ScalarValue]) -> Result<ScalarValue> {
        let mut rows = run_subquery(&self.ctx, &self.plan, &self.outer, outer).await?;
        match self.answer {
            Answer::Value => match read_only_value(&mut rows).await? {
                Some(value) => value.cast_to(self.field.data_type()),
                None => ScalarValue::try_new_null(self.field.data_type()),
            },
            Answer::Exists => {
                while let Some(batch) = rows.next().await {
                    if batch?.num_rows() > 0 {
                        return Ok(ScalarValue::Boolean(Some(true)));
                    }
                }
                Ok(ScalarValue::Boolean(Some(false)))
            }
            Answer::Rows => self.list(&mut rows).await,
        }
    }

    /// As [`Dependent::value`], under the statement's limits.
    async fn run(&self, outer: &[ScalarValue]) -> Result<ScalarValue> {
        let started = Instant::now();
        let value = self.ctx.limits.race(Box::pin(self.value(outer))).await.map_err(to_datafusion)?;
        self.index.iter().for_each(|index| index.record_run(started.elapsed()));
        value
    }

    async fn answer_match(&self, found: Match<'_>, args: &[ArrayRef], row: usize) -> Result<ScalarValue> {
        match found {
            Match::Absent(shared) => {
                shared.get_or_try_init(|| async { self.run(&read_row(args, row)?).await }).await.cloned()
            }
            _ if self.answer == Answer::Exists => Ok(ScalarValue::Boolean(Some(true))),
            Match::One(value) if value.data_type() == *self.field.data_type() => Ok(value),
            Match::One(value) => value.cast_to(self.field.data_type()),
            Match::Several => Err(report_several_rows()),
        }
    }

    async fn list(&self, rows: &mut SendableRecordBatchStream) -> Result<ScalarValue> {
        let DataType::List(item) = self.field.data_type() else { return exec_err!("rows are no list") };
        let DataType::Struct(fields) = item.data_type() else { return exec_err!("a row is no struct") };
        let reservation = MemoryConsumer::new("lateral subquery").register(&self.ctx.memory.pool());
        let mut structs = Vec::new();
        while let Some(batch) = rows.next().await {
            let batch = batch?;
            if batch.num_rows() == 0 {
                continue;
            }
            reservation.try_grow(batch.get_array_memory_size())?;
            let columns = batch.columns().iter().zip(fields);
            let columns = columns.map(|(c, f)| Ok(cast(c, f.data_type())?)).collect::<Result<Vec<_>>>()?;
            let made = StructArray::try_new_with_length(fields.clone(), columns, None, batch.num_rows())?;
            structs.push(Arc::new(made) as ArrayRef);
        }
        let parts = structs.iter().map(AsRef::as_ref).collect::<Vec<_>>();
        let values = if parts.is_empty() { new_empty_array(item.data_type()) } else { concat(&parts)? };
        let offsets = OffsetBuffer::from_lengths([values.len()]);
        Ok(ScalarValue::List(Arc::new(ListArray::try_new(item.clone(), offsets, values, None)?)))
    }
}

pub(super) fn read_row(columns: &[ArrayRef], row: usize) -> Result<Vec<ScalarValue>> {
    columns.iter().map(|column| only_scalar(&column.slice(row, 1))).collect()
}

/// Starts a subquery with `values` in the place of what it takes from outside.
pub(super) async fn run_subquery(
    ctx: &Arc<QueryContext>,
    plan: &LogicalPlan,
    outer: &[Outer],
    values: &[ScalarValue],
) -> Result<SendableRecordBatchStream> {
    let plan = bound(plan, outer, values)?;
    // What hung on two queries around it may hang on the nearer one alone now.
    let plan = super::lateral::rewrite(ctx, plan).and_then(|plan| rewrite(ctx, plan)).map_err(to_datafusion)?;
    crate::execute::raw(ctx, plan).await.map_err(to_datafusion)
}

/// The first column of the only row, if there is one.
pub(super) async fn read_only_value(rows: &mut SendableRecordBatchStream) -> Result<Option<ScalarValue>> {
    let mut found = None;
    while let Some(batch) = rows.next().await {
        let batch = batch?;
        if batch.num_rows() == 0 {
            continue;
        }
        if found.is_some() || batch.num_rows() > 1 {
            return Err(report_several_rows());
        }
        found = Some(ScalarValue::try_from_array(batch.column(0), 0)?);
    }
    Ok(found)
}

fn report_several_rows() -> DataFusionError {
    let message = "more than one row returned by a subquery used as an expression";
    to_datafusion(Error::new(SqlState::CARDINALITY_VIOLATION, message))
}

impl fmt::Debug for Dependent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dependent").field("outer", &self.outer).finish_non_exhaustive()
    }
}

impl PartialEq for Dependent {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.plan, &other.plan) && self.answer == other.answer
    }
}

impl Eq for Dependent {}

impl Hash for Dependent {
    fn hash<H: Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.plan).hash(state);
    }
}

impl ScalarUDFImpl for Dependent {
    fn name(&self) -> &str {
        if self.acts { "acting subquery" } else { "subquery" }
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
        exec_err!("a dependent subquery runs asynchronously")
    }
}

#[async_impl]
impl AsyncScalarUDFImpl for Dependent {
    async fn invoke_async_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (mut known, mut bytes) = std::mem::take(&mut *self.known.lock());
        let arrays: Vec<ArrayRef> =
            args.args.into_iter().map(|a| a.into_array(args.number_rows)).collect::<Result<_>>()?;
        let mut values = Vec::with_capacity(args.number_rows);
        // Each row gets its own copy of a value, which may be a large array.
        let reservation = MemoryConsumer::new("values of a subquery").register(&self.ctx.memory.pool());
        let mut unreserved = 0;
        let (mut index, mut matches) = (self.index.as_ref(), None);
        for row in 0..args.number_rows {
            if let Some(due) = index.take_if(|index| index.is_due()) {
                let call = Call { ctx: &self.ctx, plan: &self.plan, outer: &self.outer, args: &arrays };
                matches = due.find_matches(call).await;
                index = matches.is_none().then_some(due);
            }
            let value = if let Some(matches) = &matches {
                self.answer_match(matches.get(row)?, &arrays, row).await?
            } else {
                let key = read_row(&arrays, row)?;
                match known.get(&key).filter(|_| !self.is_repeated) {
                    Some(value) => value.clone(),
                    None => {
                        let value = match key.is_empty() {
                            true => self.constant.get_or_try_init(|| self.run(&key)).await?.clone(),
                            false => self.run(&key).await?,
                        };
                        bytes += value.size() + key.iter().map(ScalarValue::size).sum::<usize>();
                        known.insert(key, value.clone());
                        value
                    }
                }
            };
            unreserved += crate::memory::heap_bytes(&value);
            if unreserved >= 1 << 20 {
                reservation.try_grow(std::mem::take(&mut unreserved))?;
            }
            values.push(value);
        }
        if bytes <= KNOWN_BYTES_MAX {
            *self.known.lock() = (known, bytes);
        }
        if values.is_empty() {
            return Ok(ColumnarValue::Array(new_empty_array(self.field.data_type())));
        }
        // Lists come out of it without what their items' field says.
        Ok(ColumnarValue::Array(cast(&collect_scalars(values)?, self.field.data_type())?))
    }
}

/// Lets the family of a registered function replace a call of it.
fn rewrite_call(ctx: &Arc<QueryContext>, call: datafusion::logical_expr::expr::ScalarFunction) -> Transformed<Expr> {
    let rewritten = registry::entries::<FunctionFamily>().iter().find_map(|family| (family.rewrite_call)(ctx, &call));
    rewritten.map_or_else(|| Transformed::no(Expr::ScalarFunction(call)), Transformed::yes)
}
