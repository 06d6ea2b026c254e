//! Generic plans: optimised before the values of their parameters, or the time of the statement, are known.

use std::sync::{Arc, LazyLock};

use arrow::datatypes::Field;
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::logical_expr::expr::Placeholder;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{Expr, LogicalPlan, ScalarUDF};
use datafusion::scalar::ScalarValue;
use regex::{Captures, Regex};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_passes::walk::{Walk, WalkNested};

use crate::direct::Pipeline;
use crate::direct::series::find_constant_list;
use crate::function::transaction_time;
use crate::interrupt::run_planning;
use crate::protect::session_values::SessionCall;
use crate::{Planned, PlannerRuntime, execute};

/// How DataFusion begins the name of an unnested column.
const UNNEST_PLACEHOLDER: &str = "__unnest_placeholder(";

static GENERATED_NAME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("(__(?:common_expr|correlated_sq|scalar_sq)_)[0-9]+").expect("a constant pattern"));

/// What a statement needs to run a cached plan that is optimised already.
#[derive(Clone, Debug)]
pub struct Generic {
    /// The values of [`Hidden`] calls, which are parameters behind those of the client.
    pub(crate) hidden: Vec<ScalarValue>,
    pub(crate) pipeline: Option<Arc<Pipeline>>,
}

impl Planned {
    /// Whether only the values of its parameters are missing from the optimised plan.
    pub(crate) fn is_optimized(&self) -> bool {
        self.generic.is_some()
    }

    /// The values of all parameters of the plan, given those of the client.
    pub(crate) fn with_hidden(&self, mut values: Vec<ScalarValue>) -> Vec<ScalarValue> {
        if let Some(generic) = self.generic.as_ref().filter(|generic| !generic.hidden.is_empty()) {
            values.truncate(self.parameters.len());
            values.extend_from_slice(&generic.hidden);
        }
        values
    }
}

/// A call whose value comes from the statement, and which a generic plan has as a parameter.
#[derive(Debug)]
pub(super) enum Hidden {
    /// `now()` or a similar function, by name.
    Time(String),
    /// A setting or claim that a policy reads.
    Session(SessionCall),
}

impl Hidden {
    pub(super) fn of(function: &ScalarUDF) -> Option<Hidden> {
        match transaction_time::is_time(function) {
            true => Some(Hidden::Time(function.name().to_string())),
            false => SessionCall::of(function).cloned().map(Hidden::Session),
        }
    }

    /// None if the call fails in this statement.
    pub(super) fn evaluate(&self, ctx: &QueryContext) -> Option<ScalarValue> {
        match self {
            Hidden::Time(name) => transaction_time::current_value(ctx, name),
            Hidden::Session(call) => call.evaluate(ctx),
        }
    }
}

/// Replaces each [`Hidden`] call by a parameter behind the first `count`, and returns the calls. None if there is one that is
/// neither in a condition nor in the arguments of a function in FROM.
pub(super) fn parameterize_calls(plan: &LogicalPlan, count: usize) -> Option<(LogicalPlan, Vec<Hidden>)> {
    let (mut calls, mut is_elsewhere) = (Vec::new(), false);
    let mut is_list = false;
    let replaced = plan.clone().transform_down_nested(|node| {
        // The array is in the node that comes next, the input of the one that unnests it.
        let unnests = matches!(&node, LogicalPlan::Unnest(unnest) if find_constant_list(unnest).is_some());
        let is_allowed =
            std::mem::replace(&mut is_list, unnests) || matches!(node, LogicalPlan::Filter(_) | LogicalPlan::Join(_));
        let names = NamePreserver::new(&node);
        node.map_expressions(|expr| {
            let name = names.save(&expr);
            let replaced = expr.transform_up(|expr| {
                let Expr::ScalarFunction(call) = &expr else { return Ok(Transformed::no(expr)) };
                let Some(hidden) = Hidden::of(&call.func) else { return Ok(Transformed::no(expr)) };
                if !is_allowed {
                    is_elsewhere = true;
                    return Ok(Transformed::no(expr));
                }
                calls.push(hidden);
                let field = Field::new("", call.func.return_type(&[])?, true);
                let id = format!("${}", count + calls.len());
                Ok(Transformed::yes(Expr::Placeholder(Placeholder::new_with_field(id, Some(Arc::new(field))))))
            })?;
            Ok(if replaced.transformed { replaced.update_data(|expr| name.restore(expr)) } else { replaced })
        })
    });
    Some((replaced.ok().filter(|_| !is_elsewhere)?.data, calls))
}

/// Whether a generic plan, given these values, becomes the plan that the query gets when the values are written as literals.
pub fn is_equivalent(ctx: &QueryContext, generic: Planned, values: Vec<ScalarValue>, literal: &Planned) -> bool {
    if !generic.is_optimized() || generic.columns != literal.columns {
        return false;
    }
    let ready = PlannerRuntime::of(&ctx.database).state(&ctx.settings);
    run_planning(ctx, || {
        let values = generic.with_hidden(values);
        let bound = execute::bind_optimized(&ready, generic.plan, values)?;
        let expected = ready.state.optimize(&literal.plan).and_then(|plan| describe_nodes(&plan));
        Ok(describe_nodes(&bound).map_err(from_datafusion)? == expected.map_err(from_datafusion)?)
    })
    .unwrap_or(false)
}

/// One line for each node, with the conditions of a conjunction in a fixed order.
fn describe_nodes(plan: &LogicalPlan) -> Result<Vec<String>> {
    fn sorted<'a>(conditions: impl IntoIterator<Item = &'a Expr>) -> Vec<String> {
        let mut texts = conditions.into_iter().flat_map(split_conjunction).map(Expr::to_string).collect::<Vec<_>>();
        texts.sort_unstable();
        texts.dedup();
        texts
    }
    let (mut lines, mut unnested) = (Vec::new(), Vec::new());
    plan.apply_nested(|node| {
        if let LogicalPlan::Unnest(unnest) = node {
            unnested.extend(
                unnest.exec_columns.iter().filter_map(|column| column.name.strip_suffix(')').map(str::to_owned)),
            );
        }
        lines.push(match node {
            LogicalPlan::Join(join) => {
                let (kind, keys) = ((join.join_type, join.null_equality, join.null_aware), join.on.iter());
                let keys = keys.map(|(left, right)| format!("{left} = {right}")).collect::<Vec<_>>();
                format!("Join: {kind:?} {keys:?} {:?}", sorted(&join.filter))
            }
            LogicalPlan::Filter(filter) => format!("Filter: {:?}", sorted([&filter.predicate])),
            LogicalPlan::TableScan(scan) => {
                format!(
                    "TableScan: {} {:?} {:?} {:?}",
                    scan.table_name,
                    scan.projection,
                    scan.fetch,
                    sorted(&scan.filters)
                )
            }
            other => other.display().to_string(),
        });
        Ok(TreeNodeRecursion::Continue)
    })?;
    // An unnested column is named after its expression as written, with literals or with parameters.
    for (number, name) in unnested.iter().enumerate().filter(|(_, name)| name.starts_with(UNNEST_PLACEHOLDER)) {
        lines.iter_mut().for_each(|line| *line = line.replace(name, &format!("{UNNEST_PLACEHOLDER}{number}")));
    }
    // Generated names are numbered across all plans of a node.
    let mut names = Vec::new();
    let mut renumber = |found: &Captures<'_>| {
        let position = names.iter().position(|name: &String| *name == found[0]).unwrap_or(names.len());
        if position == names.len() {
            names.push(found[0].to_string());
        }
        format!("{}{position}", &found[1])
    };
    Ok(lines.iter().map(|line| GENERATED_NAME.replace_all(line, &mut renumber).into_owned()).collect())
}
