//! Queries with window functions over one table. If every window and every grouping includes a column, the rows with one value
//! of that column can be computed without the others.

use datafusion::common::DFSchema;
use datafusion::logical_expr::{Distinct, Expr, LogicalPlan};

/// For each column of a plan, the table column that it equals, if that column partitions every step so far.
type Keys = Vec<Option<String>>;

/// The result columns that partition the computation, by position, each with the name of the table's column.
pub(super) fn find_partition_key(plan: &LogicalPlan) -> Vec<(usize, String)> {
    trace_keys(plan).into_iter().flatten().enumerate().filter_map(|(place, name)| Some((place, name?))).collect()
}

/// None if a step mixes all rows, as a join or LIMIT does.
fn trace_keys(plan: &LogicalPlan) -> Option<Keys> {
    if let LogicalPlan::TableScan(scan) = plan {
        let names = scan.projected_schema.fields().iter().map(|field| Some(field.name().clone()));
        return scan.filters.is_empty().then(|| names.collect());
    }
    let [input] = plan.inputs()[..] else { return None };
    if plan.expressions().iter().any(Expr::is_volatile) {
        return None;
    }
    let mut keys = trace_keys(input)?;
    let trace_all =
        |exprs: &[Expr], keys: &Keys| exprs.iter().map(|e| trace_expr(e, input.schema(), keys)).collect::<Keys>();
    match plan {
        LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Distinct(Distinct::All(_)) => {}
        LogicalPlan::Sort(sort) if sort.fetch.is_none() => {}
        LogicalPlan::Projection(projection) => keys = trace_all(&projection.expr, &keys),
        LogicalPlan::Aggregate(aggregate) => keys = trace_all(&aggregate.group_expr, &keys),
        LogicalPlan::Window(window) => {
            for call in &window.window_expr {
                let Expr::WindowFunction(call) = strip_aliases(call) else { return None };
                let shared = trace_all(&call.params.partition_by, &keys);
                keys.iter_mut().filter(|key| !shared.contains(key)).for_each(|key| *key = None);
            }
        }
        _ => return None,
    }
    keys.resize(plan.schema().fields().len(), None);
    Some(keys)
}

fn strip_aliases(expr: &Expr) -> &Expr {
    if let Expr::Alias(alias) = expr { strip_aliases(&alias.expr) } else { expr }
}

fn trace_expr(expr: &Expr, schema: &DFSchema, keys: &[Option<String>]) -> Option<String> {
    let Expr::Column(column) = strip_aliases(expr) else { return None };
    keys.get(schema.maybe_index_of_column(column)?)?.clone()
}
