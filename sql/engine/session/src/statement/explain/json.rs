//! EXPLAIN (FORMAT JSON): the optimised logical plan in the shape of PostgreSQL's tree. As there a projection is no node, but the
//! output of the one below, so that a client can follow a column to the side of the join that it comes from.

use std::time::Duration;

use datafusion::logical_expr::{JoinType, LogicalPlan};
use serde_json::{Value, json};

use super::cost::Cost;

/// The whole text. `operation` is what a statement writes, `rows` how many ANALYZE has seen, and `elapsed` how long its write took.
pub(super) fn document(
    plan: &LogicalPlan,
    operation: Option<&str>,
    verbose: bool,
    cost: Option<Cost>,
    rows: Option<usize>,
    elapsed: Option<Duration>,
) -> String {
    let mut top = node(plan, verbose);
    if let Some(operation) = operation {
        top["Parent Relationship"] = json!("Outer");
        top = json!({"Node Type": "ModifyTable", "Operation": operation, "Plans": [top]});
    }
    if let Some(cost) = cost {
        top["Startup Cost"] = json!(cost.startup);
        top["Total Cost"] = json!(cost.total);
        top["Plan Rows"] = json!(cost.rows);
        top["Plan Width"] = json!(cost.width);
    }
    if let Some(rows) = rows {
        top["Actual Rows"] = json!(rows);
    }
    let mut document = json!({"Plan": top});
    if let Some(elapsed) = elapsed {
        document["Execution Time"] = json!(elapsed.as_secs_f64() * 1e3);
    }
    format!("{:#}", json!([document]))
}

fn node(plan: &LogicalPlan, verbose: bool) -> Value {
    let mut made = match plan {
        LogicalPlan::Projection(projection) => node(&projection.input, verbose),
        LogicalPlan::SubqueryAlias(alias) => {
            let mut below = node(&alias.input, verbose);
            below["Alias"] = shown(&alias.alias);
            below
        }
        // A hint for the optimizer returns its input.
        LogicalPlan::Extension(hint)
            if let [input] = plan.inputs()[..]
                && hint.node.schema() == input.schema() =>
        {
            node(input, verbose)
        }
        other => with_inputs(other, verbose),
    };
    if verbose {
        made["Output"] = match plan {
            LogicalPlan::Projection(projection) => {
                projection.expr.iter().map(|e| shown(&e.clone().unalias())).collect()
            }
            other => other.schema().columns().iter().map(shown).collect(),
        };
    }
    made
}

fn with_inputs(plan: &LogicalPlan, verbose: bool) -> Value {
    let (mut made, mut inputs) = (json!({"Node Type": kind(plan)}), plan.inputs());
    match plan {
        LogicalPlan::TableScan(scan) => made["Relation Name"] = shown(&scan.table_name.table()),
        LogicalPlan::Filter(filter) => made["Filter"] = shown(&filter.predicate),
        LogicalPlan::Sort(sort) => made["Sort Key"] = sort.expr.iter().map(shown).collect(),
        LogicalPlan::Aggregate(groups) => made["Group Key"] = groups.group_expr.iter().map(shown).collect(),
        LogicalPlan::Join(join) => {
            // The side whose rows are kept is the outer one.
            if matches!(
                join.join_type,
                JoinType::Right | JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark
            ) {
                inputs.reverse();
            }
            made["Join Type"] = Value::from(match join.join_type {
                JoinType::Inner => "Inner",
                JoinType::Full => "Full",
                JoinType::Left | JoinType::Right | JoinType::LeftMark | JoinType::RightMark => "Left",
                JoinType::LeftSemi | JoinType::RightSemi => "Semi",
                JoinType::LeftAnti | JoinType::RightAnti => "Anti",
            });
        }
        _ => {}
    }
    let child = |(n, input)| {
        let mut child = node(input, verbose);
        child["Parent Relationship"] = Value::from(match (plan, n) {
            (LogicalPlan::Union(_), _) => "Member",
            (_, 0) => "Outer",
            _ => "Inner",
        });
        child
    };
    if !inputs.is_empty() {
        made["Plans"] = inputs.into_iter().enumerate().map(child).collect();
    }
    made
}

/// What PostgreSQL calls the node that does the same.
fn kind(plan: &LogicalPlan) -> &'static str {
    match plan {
        LogicalPlan::TableScan(_) => "Seq Scan",
        LogicalPlan::Values(_) => "Values Scan",
        LogicalPlan::Join(join) if join.on.is_empty() => "Nested Loop",
        LogicalPlan::Join(_) => "Hash Join",
        LogicalPlan::Aggregate(_) | LogicalPlan::Distinct(_) => "Aggregate",
        LogicalPlan::Window(_) => "WindowAgg",
        LogicalPlan::Sort(_) => "Sort",
        LogicalPlan::Limit(_) => "Limit",
        LogicalPlan::Union(_) => "Append",
        LogicalPlan::RecursiveQuery(_) => "Recursive Union",
        LogicalPlan::Unnest(_) => "ProjectSet",
        LogicalPlan::Extension(_) => "Custom Scan",
        _ => "Result",
    }
}

/// Without the mark of names that no user can write.
fn shown(part: &impl ToString) -> Value {
    sightline_context::resolve::remove_signatures(&part.to_string()).replace('\u{1}', ":").into()
}
