//! What no order needs is computed behind `ORDER BY … LIMIT`, for the rows that are left.
//!
//! `SELECT g, avg(x) FROM t GROUP BY g ORDER BY count(*) DESC LIMIT 10` divides ten times then, and not once a group.
//! PostgreSQL does so with what is costly (`make_sort_input_target` of its planner); here it is what can hardly fail, so that
//! nobody misses an error.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::physical_expr::expressions::{Column, Literal};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{LexOrdering, PhysicalExpr, PhysicalSortExpr, ScalarFunctionExpr};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::projection::{ProjectionExec, ProjectionExpr};
use datafusion::physical_plan::sorts::sort::SortExec;
use sightline_syntax::column_names::hide;

use crate::walk::Walk;

/// Functions that fail for no value that a table has.
const HARMLESS: [&str; 10] =
    ["avg", "char_length", "length", "lower", "numeric", "numeric_of_field", "round", "round_float8", "trunc", "upper"];

/// DataFusion's rules, with ours behind the last one that moves projections down, and before the filters of sorts go down.
pub fn physical_rules() -> Vec<Arc<dyn PhysicalOptimizerRule + Send + Sync>> {
    let mut rules = crate::workaround::physical();
    let last = rules.iter().rposition(|rule| rule.name() == "ProjectionPushdown");
    rules.insert(last.map_or(rules.len(), |n| n + 1), Arc::new(Late));
    rules
}

/// The rule.
#[derive(Debug)]
struct Late;

impl PhysicalOptimizerRule for Late {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, _: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        plan.transform_up(|node| {
            let later = match node.downcast_ref::<SortExec>() {
                Some(sort) if sort.fetch().is_some() => computed_later(sort)?,
                _ => None,
            };
            Ok(later.map_or_else(|| Transformed::no(node), Transformed::yes))
        })
        .map(|t| t.data)
    }

    fn name(&self) -> &'static str {
        "late"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// The sort below what it need not have, if there is anything.
fn computed_later(sort: &SortExec) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    let Some(projection) = sort.input().downcast_ref::<ProjectionExec>() else { return Ok(None) };
    let ordered = sort.expr().iter().flat_map(|e| collect_columns(&e.expr)).map(|c| c.index()).collect::<HashSet<_>>();
    let mut late = Vec::with_capacity(projection.expr().len());
    for (n, given) in projection.expr().iter().enumerate() {
        late.push(!ordered.contains(&n) && can_wait(&given.expr)?);
    }
    if !late.contains(&true) {
        return Ok(None);
    }
    let mut below = Below { exprs: Vec::new() };
    let mut places = Vec::with_capacity(late.len());
    for (given, late) in projection.expr().iter().zip(&late) {
        places.push(if *late { None } else { Some(below.add(given.clone())) });
    }
    let mut above = Vec::with_capacity(late.len());
    for (given, place) in projection.expr().iter().zip(&places) {
        let expr = match place {
            Some(column) => Arc::new(column.clone()) as Arc<dyn PhysicalExpr>,
            None => moved(&given.expr, |column| Some(below.input(column)))?,
        };
        above.push(ProjectionExpr { expr, alias: given.alias.clone() });
    }
    let mut order = Vec::with_capacity(sort.expr().len());
    for by in sort.expr().iter() {
        let expr = moved(&by.expr, |column| places.get(column.index())?.clone())?;
        order.push(PhysicalSortExpr { expr, options: by.options });
    }
    let Some(order) = LexOrdering::new(order) else { return Ok(None) };
    let input = Arc::new(ProjectionExec::try_new(below.exprs, projection.input().clone())?);
    let sorted =
        SortExec::new(order, input).with_fetch(sort.fetch()).with_preserve_partitioning(sort.preserve_partitioning());
    let schema = sort.schema();
    let done = ProjectionExec::try_new_with_schema_metadata(above, Arc::new(sorted), &schema)?;
    // Who merges the partitions above has to know that they are in order.
    let is_same = done.schema() == schema && done.properties().eq_properties.ordering_satisfy(sort.expr().clone())?;
    Ok(is_same.then(|| Arc::new(done) as _))
}

/// Whether it computes anything, and nothing but what is harmless.
fn can_wait(expr: &Arc<dyn PhysicalExpr>) -> Result<bool> {
    let (mut computes, mut harmless) = (false, true);
    expr.apply(|e| {
        match e.downcast_ref::<ScalarFunctionExpr>() {
            Some(call) => {
                let name = call.fun().name();
                computes = true;
                harmless &= HARMLESS.contains(&name) || name.starts_with("spread ");
            }
            None => harmless &= e.is::<Column>() || e.is::<Literal>(),
        }
        Ok(if harmless { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Stop })
    })?;
    Ok(computes && harmless)
}

/// What the sort is given.
struct Below {
    exprs: Vec<ProjectionExpr>,
}

impl Below {
    fn add(&mut self, expr: ProjectionExpr) -> Column {
        let column = Column::new(&expr.alias, self.exprs.len());
        self.exprs.push(expr);
        column
    }

    /// Where a column of the input is among it.
    fn input(&mut self, wanted: &Column) -> Column {
        let known = self.exprs.iter().position(|e| e.expr.downcast_ref::<Column>() == Some(wanted));
        match known {
            Some(place) => Column::new(&self.exprs[place].alias, place),
            None => {
                let alias = hide("late", self.exprs.len());
                self.add(ProjectionExpr { expr: Arc::new(wanted.clone()), alias })
            }
        }
    }
}

/// The expression over columns at other places; those without one stay.
fn moved(
    expr: &Arc<dyn PhysicalExpr>,
    mut place: impl FnMut(&Column) -> Option<Column>,
) -> Result<Arc<dyn PhysicalExpr>> {
    let to = |e: Arc<dyn PhysicalExpr>| {
        let column = e.downcast_ref::<Column>().and_then(&mut place);
        Ok(column.map_or_else(|| Transformed::no(e), |column| Transformed::yes(Arc::new(column) as _)))
    };
    expr.clone().transform_up(to).map(|t| t.data)
}
