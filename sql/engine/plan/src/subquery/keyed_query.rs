//! Turns a subquery that is correlated by equalities into one query for all outer rows, with its keys as further columns.

use std::sync::Arc;

use datafusion::common::{Column, Result};
use datafusion::logical_expr::utils::{conjunction, split_conjunction};
use datafusion::logical_expr::{
    Aggregate, BinaryExpr, Distinct, Expr, FetchType, Filter, LogicalPlan, Operator, Projection, SkipType, Sort,
    SubqueryAlias, lit,
};
use sightline_passes::inspect::has_subquery;
use sightline_passes::lower::outer_references::free;
use sightline_passes::walk::Walk;

use super::formula::Formula;

/// All keys that have no row here have the same value, or the same inputs of the formula.
pub(super) struct KeyedQuery {
    /// Returns the subquery's first column or the inputs of its formula, and then the keys.
    pub plan: LogicalPlan,
    /// The expressions over the outer row that the keys must equal.
    pub operands: Vec<Expr>,
    /// Only the first row of each key counts.
    pub takes_first: bool,
    pub formula: Option<Formula>,
}

impl KeyedQuery {
    /// Returns none if the subquery uses the outer row in any other way.
    pub(super) fn new(subquery: &LogicalPlan) -> Result<Option<KeyedQuery>> {
        let mut lifter = Lifter::default();
        let Some(first) = subquery.schema().columns().into_iter().next() else { return Ok(None) };
        let formula = Formula::extract(subquery, 0)?;
        let (subquery, mut values) = match &formula {
            Some(formula) => (&formula.plan, formula.list_inputs()),
            None => (subquery, vec![Expr::Column(first)]),
        };
        if free(subquery)?.is_empty() {
            // All outer rows share one key.
            values.push(lit(true).alias(name_key(0)));
            let plan = LogicalPlan::Projection(Projection::try_new(values, Arc::new(subquery.clone()))?);
            return Ok(Some(KeyedQuery { plan, operands: vec![lit(true)], takes_first: false, formula }));
        }
        let Some(lifted) = lifter.lift_keys(subquery, true)? else { return Ok(None) };
        let plan = lifter.project_with_keys(&values, lifted)?;
        let Lifter { operands, takes_first, .. } = lifter;
        Ok(free(&plan)?.is_empty().then_some(KeyedQuery { plan, operands, takes_first, formula }))
    }
}

#[derive(Default)]
struct Lifter {
    operands: Vec<Expr>,
    takes_first: bool,
    /// The nodes so far return a row even for a key that matches none.
    has_total: bool,
}

impl Lifter {
    /// `is_top`: only projections and the limit are above the node, so the order of its rows is kept.
    fn lift_keys(&mut self, node: &LogicalPlan, is_top: bool) -> Result<Option<LogicalPlan>> {
        let [input] = node.inputs()[..] else { return Ok(None) };
        if free(input)?.is_empty() {
            let LogicalPlan::Filter(filter) = node else { return Ok(None) };
            return self.extract_keys(filter);
        }
        if let LogicalPlan::Limit(limit) = node {
            let bounds = (limit.get_skip_type()?, limit.get_fetch_type()?);
            self.takes_first = is_top && matches!(bounds, (SkipType::Literal(0), FetchType::Literal(Some(1))));
            return if self.takes_first { self.lift_keys(input, true) } else { Ok(None) };
        }
        let keeps_order = is_top && matches!(node, LogicalPlan::Projection(_));
        let Some(input) = self.lift_keys(input, keeps_order)? else { return Ok(None) };
        Ok(Some(match node {
            LogicalPlan::Projection(list) => self.project_with_keys(&list.expr, input)?,
            // A total that is filtered out could not be told from that of no rows.
            LogicalPlan::Filter(filter) if !self.has_total => {
                LogicalPlan::Filter(Filter::try_new(filter.predicate.clone(), Arc::new(input))?)
            }
            LogicalPlan::Sort(sort) if sort.fetch.is_none() && (is_top || !self.takes_first) => {
                LogicalPlan::Sort(Sort { expr: sort.expr.clone(), input: Arc::new(input), fetch: None })
            }
            LogicalPlan::Aggregate(aggregate) if !matches!(aggregate.group_expr[..], [Expr::GroupingSet(_)]) => {
                self.has_total |= aggregate.group_expr.is_empty();
                let groups = [aggregate.group_expr.clone(), self.list_keys(&input)?].concat();
                LogicalPlan::Aggregate(Aggregate::try_new(Arc::new(input), groups, aggregate.aggr_expr.clone())?)
            }
            LogicalPlan::Distinct(Distinct::All(_)) => LogicalPlan::Distinct(Distinct::All(Arc::new(input))),
            LogicalPlan::SubqueryAlias(named) => {
                LogicalPlan::SubqueryAlias(SubqueryAlias::try_new(Arc::new(input), named.alias.clone())?)
            }
            _ => return Ok(None),
        }))
    }

    /// Replaces the correlated conditions of a filter by columns with their inner sides.
    fn extract_keys(&mut self, filter: &Filter) -> Result<Option<LogicalPlan>> {
        let mut columns = filter.input.schema().columns().into_iter().map(Expr::Column).collect::<Vec<_>>();
        let (correlated, local): (Vec<_>, Vec<_>) =
            split_conjunction(&filter.predicate).into_iter().partition(|condition| condition.contains_outer());
        for condition in correlated {
            let (key, operand) = match split_comparison(condition)? {
                Some((key, Operator::Eq, operand)) => (key.clone(), operand),
                _ if is_outer(condition)? => (lit(true), condition),
                _ => return Ok(None),
            };
            columns.push(key.alias(name_key(self.operands.len())));
            self.operands.push(operand.clone());
        }
        let input = Arc::new(filter_by(&filter.input, local)?);
        Ok(Some(LogicalPlan::Projection(Projection::try_new(columns, input)?)))
    }

    fn list_keys(&self, plan: &LogicalPlan) -> Result<Vec<Expr>> {
        let find_key = |n| plan.schema().qualified_field_with_unqualified_name(&name_key(n)).map(Column::from);
        (0..self.operands.len()).map(|n| find_key(n).map(Expr::Column)).collect()
    }

    fn project_with_keys(&self, exprs: &[Expr], input: LogicalPlan) -> Result<LogicalPlan> {
        let exprs = [exprs, &self.list_keys(&input)?].concat();
        Projection::try_new(exprs, Arc::new(input)).map(LogicalPlan::Projection)
    }
}

fn name_key(position: usize) -> String {
    format!("__correlated_{position}")
}

/// The rows of a plan for which all conditions hold.
pub(super) fn filter_by(input: &Arc<LogicalPlan>, conditions: Vec<&Expr>) -> Result<LogicalPlan> {
    match conjunction(conditions.into_iter().cloned()) {
        Some(predicate) => Filter::try_new(predicate, input.clone()).map(LogicalPlan::Filter),
        None => Ok(input.as_ref().clone()),
    }
}

/// A condition as `inner operator outer`, if one side reads only the subquery's row and the other only the outer row.
pub(super) fn split_comparison(condition: &Expr) -> Result<Option<(&Expr, Operator, &Expr)>> {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = condition else { return Ok(None) };
    Ok(if !left.contains_outer() && is_outer(right)? {
        Some((left, *op, right))
    } else if !right.contains_outer() && is_outer(left)? {
        op.swap().map(|op| (right.as_ref(), op, left.as_ref()))
    } else {
        None
    })
}

fn is_outer(expr: &Expr) -> Result<bool> {
    Ok(!has_subquery(expr)? && !expr.exists(|part| Ok(matches!(part, Expr::Column(_))))?)
}
