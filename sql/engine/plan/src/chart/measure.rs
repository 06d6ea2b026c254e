//! Derives from a logical plan how each column was computed, so that a chart sums only sums and counts.
//!
//! The plan of the chart's own query is fresh from the SQL planner, but those of views have been through the passes. There an
//! average is a function of a sum and a count, arithmetic may be a kernel, and a numeric key may be a `first_value`.

use std::collections::HashMap;
use std::sync::Arc;

use datafusion::common::DFSchema;
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::expr::{AggregateFunction, ScalarFunction};
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{Aggregate, Distinct, Expr, LogicalPlan, Operator, TableScan, TableSource};
use sightline_chart::spec::Measure;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_functions::numeric::Operator as NumericOperator;
use sightline_passes::walk::Walk;
use sightline_scan::table::Table;
use sightline_storage::catalog::TableKind;
use sightline_syntax::column_names::unhide;

use crate::subquery::materialized_cte;

/// Plans and expressions nested deeper than this are not inspected, which bounds the stack.
const DEPTH_MAX: usize = 200;
/// Aggregates whose results can be summed again.
const SUMS: [&str; 6] = ["count", "sum", "sum_real", "interval_sum", "numeric_sum", "regr_count"];
/// Functions whose result measures the same as their first argument: rounding, signs and casts.
const TRANSPARENT: [&str; 17] = [
    "round",
    "trunc",
    "floor",
    "ceil",
    "ceiling",
    "abs",
    "nullif",
    "pg_uminus",
    "numeric_uminus",
    "interval_um",
    "numeric",
    "numeric_cast",
    "numeric_of_field",
    "float8",
    "explicit",
    "foreseen",
    "justify_interval",
];
/// Words that mark a stored column as a statistic, as in `avg_ms` or `error_rate`.
const STATISTICS: [&str; 16] = [
    "avg",
    "average",
    "mean",
    "median",
    "stddev",
    "percentile",
    "p50",
    "p90",
    "p95",
    "p99",
    "pct",
    "percent",
    "percentage",
    "ratio",
    "rate",
    "max",
];

/// How a value was computed. In a mixture, as in CASE or UNION, the later variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    Constant,
    Key,
    /// A key of ROLLUP, CUBE or GROUPING SETS, which is NULL in the rows that hold totals.
    RollupKey,
    Stored,
    Additive,
    /// A stored column whose name says that it is an average or a ratio.
    Statistic,
    NonAdditive,
}

impl Origin {
    pub(super) const fn measure(self) -> Measure {
        match self {
            Origin::Constant | Origin::Stored => Measure::Plain,
            Origin::Key | Origin::RollupKey => Measure::Key,
            Origin::Additive => Measure::Additive,
            Origin::Statistic | Origin::NonAdditive => Measure::NonAdditive,
        }
    }
}

/// Follows columns down to the expressions that compute them.
pub(super) struct Tracer<'a> {
    ctx: &'a Arc<QueryContext>,
    /// How many views deep the chart is.
    view_depth: usize,
    depth: usize,
    /// The columns of WITH queries, by the address of their source: a chain of them may name each one twice.
    shared: HashMap<usize, (Arc<dyn TableSource>, Vec<Origin>)>,
    /// The columns of materialized views, by OID.
    views: HashMap<u32, Vec<Origin>>,
}

impl<'a> Tracer<'a> {
    pub(super) fn new(ctx: &'a Arc<QueryContext>, view_depth: usize) -> Tracer<'a> {
        Tracer { ctx, view_depth, depth: 0, shared: HashMap::new(), views: HashMap::new() }
    }

    /// One origin for each column of the plan.
    pub(super) fn trace_plan(&mut self, plan: &LogicalPlan) -> Vec<Origin> {
        self.depth += 1;
        let mut origins = if self.depth > DEPTH_MAX { Vec::new() } else { self.trace_node(plan) };
        self.depth -= 1;
        origins.resize(plan.schema().fields().len(), Origin::Stored);
        // The name is all that is known of a statistic that was stored in a table.
        for (origin, field) in origins.iter_mut().zip(plan.schema().fields()) {
            if *origin == Origin::Stored && names_statistic(unhide(field.name())) {
                *origin = Origin::Statistic;
            }
        }
        origins
    }

    fn trace_node(&mut self, plan: &LogicalPlan) -> Vec<Origin> {
        match plan {
            LogicalPlan::Projection(projection) => self.trace_list(&projection.expr, &projection.input),
            LogicalPlan::Distinct(Distinct::On(on)) => self.trace_list(&on.select_expr, &on.input),
            LogicalPlan::Aggregate(aggregate) => trace_aggregate(aggregate),
            LogicalPlan::SubqueryAlias(alias) => self.trace_plan(&alias.input),
            LogicalPlan::Subquery(subquery) => self.trace_plan(&subquery.subquery),
            LogicalPlan::TableScan(scan) => self.trace_scan(scan),
            LogicalPlan::Union(_) | LogicalPlan::RecursiveQuery(_) => self.trace_union(plan),
            // These return columns of their inputs, and a window adds its own.
            _ => {
                let inputs =
                    Vec::from_iter(plan.inputs().into_iter().map(|input| (input.schema(), self.trace_plan(input))));
                let added = if matches!(plan, LogicalPlan::Window(_)) { Origin::NonAdditive } else { Origin::Stored };
                let find = |column| {
                    inputs.iter().find_map(|(schema, origins)| Some(origins[schema.maybe_index_of_column(&column)?]))
                };
                plan.schema().columns().into_iter().map(|column| find(column).unwrap_or(added)).collect()
            }
        }
    }

    fn trace_union(&mut self, plan: &LogicalPlan) -> Vec<Origin> {
        let (mut origins, mut pending) = (vec![Origin::Constant; plan.schema().fields().len()], plan.inputs());
        while let Some(input) = pending.pop() {
            if matches!(input, LogicalPlan::Union(_)) {
                pending.extend(input.inputs());
            } else {
                origins.iter_mut().zip(self.trace_plan(input)).for_each(|(all, one)| *all = one.max(*all));
            }
        }
        origins
    }

    fn trace_list(&mut self, exprs: &[Expr], input: &LogicalPlan) -> Vec<Origin> {
        let origins = self.trace_plan(input);
        exprs.iter().map(|expr| self.trace_expr(expr, input.schema(), &origins)).collect()
    }

    fn trace_scan(&mut self, scan: &TableScan) -> Vec<Origin> {
        let address = Arc::as_ptr(&scan.source).cast::<()>() as usize;
        let all = if let Some((_, known)) = self.shared.get(&address) {
            known.clone()
        } else if let Some(query) = materialized_cte::query_of(&scan.source) {
            let origins = self.trace_plan(query);
            // Holding the source prevents another from reusing its address.
            self.shared.insert(address, (scan.source.clone(), origins.clone()));
            origins
        } else {
            self.trace_materialized_view(scan).unwrap_or_default()
        };
        match &scan.projection {
            Some(columns) => columns.iter().map(|n| all.get(*n).copied().unwrap_or(Origin::Stored)).collect(),
            None => all,
        }
    }

    /// Plans the view's definition as its owner, without running it. None for other relations, or if planning fails.
    fn trace_materialized_view(&mut self, scan: &TableScan) -> Option<Vec<Origin>> {
        let provider = source_as_provider(&scan.source).ok()?;
        let table = &provider.downcast_ref::<Table>()?.snapshot().def;
        let oid = (table.kind == TableKind::MaterializedView).then_some(table.id.0)?;
        if let Some(known) = self.views.get(&oid) {
            return Some(known.clone());
        }
        let catalog = &self.ctx.snapshot.catalog;
        let object = Object::by_oid(catalog, oid).ok()?;
        let query = sightline_syntax::parser::query(&object.query(catalog).ok()??).ok()?;
        let (owner, view) = (as_owner(self.ctx, &object.def).ok()?, super::named::as_view(&object.def));
        let depth = Some(self.view_depth + 1).filter(|depth| *depth < crate::provider::VIEW_DEPTH_MAX)?;
        let scope = crate::NameScope::session(&owner).enter(&owner, &view, depth).ok()?;
        let origins = self.trace_plan(&crate::plan_stored(&owner, &view, query, Vec::new(), &scope, None).ok()?);
        self.views.insert(oid, origins.clone());
        Some(origins)
    }

    /// The origin of an expression over columns that have these origins.
    pub(super) fn trace_expr(&mut self, expr: &Expr, schema: &DFSchema, columns: &[Origin]) -> Origin {
        if self.depth > DEPTH_MAX {
            return Origin::Stored;
        }
        self.depth += 1;
        let mut trace = |expr: &Expr| self.trace_expr(expr, schema, columns);
        let origin = match expr {
            Expr::Column(column) => schema.maybe_index_of_column(column).map_or(Origin::Stored, |n| columns[n]),
            Expr::Literal(..) | Expr::Placeholder(_) => Origin::Constant,
            Expr::Alias(alias) => trace(&alias.expr),
            Expr::Cast(cast) => trace(&cast.expr),
            Expr::TryCast(cast) => trace(&cast.expr),
            Expr::Negative(inner) => trace(inner),
            Expr::BinaryExpr(binary) => combine(binary.op, trace(&binary.left), trace(&binary.right)),
            Expr::Case(case) => {
                let branches = case.when_then_expr.iter().map(|(_, then)| then).chain(&case.else_expr);
                let origins = Vec::from_iter(branches.map(|branch| trace(branch)));
                // Constants that are chosen by a condition vary as the condition does.
                let read = expr.column_refs().into_iter().filter_map(|column| schema.maybe_index_of_column(column));
                let condition = read.map(|n| columns[n]).max().map_or(Origin::Constant, apply_nonlinear);
                choose(&origins).unwrap_or(if condition == Origin::RollupKey { Origin::Key } else { condition })
            }
            Expr::ScalarFunction(call) => trace_call(call, &Vec::from_iter(call.args.iter().map(trace))),
            Expr::ScalarSubquery(subquery) => {
                self.trace_plan(&subquery.subquery).first().copied().unwrap_or(Origin::Stored)
            }
            _ => Origin::Stored,
        };
        self.depth -= 1;
        origin
    }
}

fn trace_aggregate(aggregate: &Aggregate) -> Vec<Origin> {
    let rolls_up = aggregate.group_expr.iter().any(|expr| matches!(expr, Expr::GroupingSet(_)));
    let key = if rolls_up { Origin::RollupKey } else { Origin::Key };
    let keys = grouping_set_to_exprlist(&aggregate.group_expr).unwrap_or_default();
    let is_key = |value: &Expr| keys.iter().any(|key| key.exists(|part| Ok(part == value)).unwrap_or(false));
    let trace = |expr: &Expr| match expr.clone().unalias_nested().data {
        Expr::AggregateFunction(AggregateFunction { func, params }) => match func.name() {
            name if SUMS.contains(&name) && !params.distinct => Origin::Additive,
            "first" | "first_value" if params.args.first().is_some_and(is_key) => key,
            "grouping" => Origin::Key,
            _ => Origin::NonAdditive,
        },
        _ => Origin::NonAdditive,
    };
    let groups = aggregate.schema.fields().len() - aggregate.aggr_expr.len();
    std::iter::repeat_n(key, groups).chain(aggregate.aggr_expr.iter().map(trace)).collect()
}

fn trace_call(call: &ScalarFunction, arguments: &[Origin]) -> Origin {
    let operators = [
        (NumericOperator::Add, "interval_pl", Operator::Plus),
        (NumericOperator::Subtract, "interval_mi", Operator::Minus),
        (NumericOperator::Multiply, "interval_mul", Operator::Multiply),
        (NumericOperator::Divide, "interval_div", Operator::Divide),
    ];
    let operator =
        operators.into_iter().find(|(numeric, interval, _)| [numeric.name(), interval].contains(&call.name()));
    let is_epoch = matches!(call.args.first(), Some(Expr::Literal(field, _))
        if field.try_as_str().flatten().is_some_and(|field| field.eq_ignore_ascii_case("epoch")));
    match (call.name(), operator, arguments) {
        (_, Some((.., op)), [left, right]) => combine(op, *left, *right),
        (name, _, [first, ..]) if TRANSPARENT.contains(&name) => *first,
        ("extract" | "date_part", _, [_, duration]) if is_epoch => *duration,
        ("coalesce", ..) => choose(arguments).unwrap_or(Origin::Constant),
        // A function without arguments, such as random(), can differ by row.
        _ => arguments.iter().copied().max().map_or(Origin::Stored, apply_nonlinear),
    }
}

/// The origin of a value that is one of several. None if all are constants.
fn choose(branches: &[Origin]) -> Option<Origin> {
    let origin = branches.iter().copied().max().filter(|origin| *origin != Origin::Constant)?;
    // As in `coalesce(region, 'Total')`, where NULL no longer marks the totals.
    let labelled = origin == Origin::RollupKey && branches.contains(&Origin::Constant);
    Some(if labelled { Origin::Key } else { origin })
}

/// The origin of a function that does not preserve sums, such as a logarithm.
const fn apply_nonlinear(argument: Origin) -> Origin {
    match argument {
        Origin::Additive => Origin::NonAdditive,
        other => other,
    }
}

/// The origin of `left op right`. A sum stays one if it is scaled, or if another sum is added to it.
fn combine(op: Operator, left: Origin, right: Origin) -> Origin {
    match (op, left.min(right), left.max(right)) {
        (Operator::Divide, ..) if right == Origin::Constant => left,
        (Operator::Divide, ..) => Origin::NonAdditive,
        // As in `hours * hourly_rate`.
        (Operator::Multiply, amount @ (Origin::Stored | Origin::Additive), Origin::Statistic) => amount,
        (Operator::Multiply, Origin::Additive, _) => Origin::NonAdditive,
        (Operator::Multiply, _, most) | (Operator::Plus | Operator::Minus, Origin::Stored | Origin::Additive, most) => {
            most
        }
        (.., most) => apply_nonlinear(most),
    }
}

fn names_statistic(column: &str) -> bool {
    let name = column.to_lowercase();
    // The planner's own names, such as `t.rate * t.hours`, are expressions.
    let is_word = |c: char| c.is_alphanumeric() || matches!(c, '_' | ' ');
    let mut words = name.split(['_', ' ']);
    // `min` at the end is usually minutes.
    let english = name.starts_with("min_") || name == "min" || words.any(|word| STATISTICS.contains(&word));
    name.chars().all(is_word) && (english || name.contains("平均") || name.ends_with("均值") || name.ends_with('率'))
}
