//! The passes that give DataFusion's logical plan PostgreSQL's semantics, in the order in which they run.
//!
//! One list drives both whole plans and lone expressions (defaults, checks). At level `trace` each finished pass is
//! logged by name, without the plan, whose literals may be secret.

use std::sync::Arc;

use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{Expr, LogicalPlan};
use sightline_context::error::from_datafusion;
use sightline_context::protect::may_protect;
use sightline_context::protect::privacy::has_privacy_policies;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::coerce::{common_type, element_types, numeric_promotion, unknown_literals};
use sightline_passes::compare::{lower_comparisons, lower_comparisons_in};
use sightline_passes::datatype::{bpchar, comparison_keys, enums, intervals, json};
use sightline_passes::lower::{
    deferred_aggregates, distinct_on, grouping_sets, long_unions, set_operations, subquery_order,
};
use sightline_passes::overload::coerce::{coerce_extension_types, coerce_extension_types_in};
use sightline_passes::workaround::{group_dependencies, unnest_dependencies};
use tracing::trace;

use crate::collation::{apply_collations, project_sort_keys, seal};
use crate::datatype::{reg_types, row_values};
use crate::function::sequences;
use crate::relation::join_using;
use crate::runtime::{CachedSessionState, PlannerRuntime};
use crate::subquery::{correlated, lateral};
use crate::{NameScope, has_types, protect, style_now, window};

type PlanRule = fn(&Arc<QueryContext>, LogicalPlan) -> Result<LogicalPlan>;
type ExprRule = fn(&QueryContext, Expr, &DFSchema) -> Result<Expr>;

enum Step {
    Rule(PlanRule),
    /// It needs the query's scope, and what it finds out seals the finished plan.
    Collations,
}

/// One named step.
struct Pass {
    name: &'static str,
    step: Step,
    /// The same step for a lone expression, if it concerns expressions.
    expr: Option<ExprRule>,
    applies: fn(&QueryContext) -> bool,
    /// It moves subqueries into functions, where no visitor of the plan finds them.
    hides_subqueries: bool,
}

impl Pass {
    const fn new(name: &'static str, plan: PlanRule) -> Pass {
        Pass::from_step(name, Step::Rule(plan))
    }

    const fn from_step(name: &'static str, step: Step) -> Pass {
        Pass { name, step, expr: None, applies: |_| true, hides_subqueries: false }
    }

    const fn hiding_subqueries(self) -> Pass {
        Pass { hides_subqueries: true, ..self }
    }

    const fn with_expr(self, expr: ExprRule) -> Pass {
        Pass { expr: Some(expr), ..self }
    }

    const fn only_if(self, applies: fn(&QueryContext) -> bool) -> Pass {
        Pass { applies, ..self }
    }
}

const PASSES: &[Pass] = &[
    // Runs first, since no other pass sees a deferred aggregate.
    Pass::new("restore_aggregates", |_, plan| deferred_aggregates::restore_aggregates(plan)),
    // Runs while the scans that metrics are joined to still show their keys.
    Pass::new("expand_metrics", crate::metrics::expand_metrics),
    // Runs before the next pass, which refuses every remaining scan that a privacy policy binds.
    Pass::new("plan_private_aggregates", protect::privacy::plan_private_aggregates).only_if(has_privacy_policies),
    Pass::new("expand_protected_tables", protect::expand_protected_tables).only_if(may_protect),
    Pass::new("expand_partitions", crate::relation::partition::expand_partitions).only_if(may_protect),
    Pass::new("flatten_unions", |_, plan| long_unions::flatten_unions(plan)),
    Pass::new("merge_using_columns", |_, plan| join_using::merge_using_columns(plan)),
    Pass::new("apply_feature_passes", |_, plan| apply_feature_passes(plan)),
    Pass::new("project_grouping_sets", |_, plan| grouping_sets::project_grouping_sets(plan)),
    Pass::new("postpone_effects", |_, plan| crate::effects::postpone_effects(plan)),
    Pass::new("project_distinct_on", |_, plan| distinct_on::project_distinct_on(plan)),
    // Runs before the passes that copy sort keys or look at literals, which COLLATE would hide.
    Pass::from_step("apply_collations", Step::Collations),
    Pass::new("inherit_subquery_order", |_, plan| subquery_order::inherit_subquery_order(plan)),
    Pass::new("annotate_element_types", |_, plan| element_types::annotate_element_types(plan)),
    Pass::new("resolve_reg_types", reg_types::resolve_reg_types),
    Pass::new("resolve_enums", |_, plan| enums::resolve_enums(plan).and_then(element_types::annotate_element_types))
        .with_expr(|_, expr, schema| enums::resolve_enums_in(expr, schema))
        .only_if(has_types),
    // Runs after the enum pass, before which an enum can look like an integer.
    Pass::new("lower_comparisons", |ctx, plan| lower_comparisons(plan, find_state(ctx).state.expr_planners()))
        .with_expr(|ctx, expr, schema| lower_comparisons_in(expr, schema, find_state(ctx).state.expr_planners())),
    Pass::new("coerce_extension_types", |_, plan| coerce_extension_types(plan))
        .with_expr(|_, expr, schema| coerce_extension_types_in(expr, schema)),
    Pass::new("check_common_types", |_, plan| common_type::check(&plan).map(|()| plan))
        .with_expr(|_, expr, schema| common_type::check_in(&expr, schema).map(|()| expr)),
    // Runs after the enum pass, which must see literals while they are still untyped.
    Pass::new("coerce_unknown_literals", |_, plan| unknown_literals::coerce_unknown_literals(plan))
        .with_expr(|_, expr, schema| unknown_literals::coerce_unknown_literals_in(expr, schema)),
    Pass::new("resolve_common_types", |_, plan| common_type::resolve_common_types(plan))
        .with_expr(|_, expr, schema| common_type::resolve_common_types_in(expr, schema)),
    Pass::new("count_set_duplicates", |_, plan| set_operations::count_set_duplicates(plan)),
    Pass::new("resolve_intervals", |ctx, plan| intervals::resolve_intervals(plan, &style_now(ctx)))
        .with_expr(|ctx, expr, schema| intervals::resolve_intervals_in(expr, schema, &style_now(ctx))),
    Pass::new("promote_numbers", |_, plan| numeric_promotion::promote_numbers(plan))
        .with_expr(|_, expr, schema| numeric_promotion::promote_numbers_in(expr, schema)),
    Pass::new("rewrite_row_null_tests", |_, plan| row_values::rewrite_row_null_tests(plan)),
    Pass::new("resolve_json_types", |_, plan| json::resolve_json_types(plan))
        .with_expr(|_, expr, schema| json::resolve_json_types_in(expr, schema)),
    Pass::new("trim_bpchar", |_, plan| bpchar::trim_bpchar(plan))
        .with_expr(|_, expr, schema| bpchar::trim_bpchar_in(expr, schema)),
    Pass::new("add_comparison_keys", |_, plan| comparison_keys::add_comparison_keys(plan))
        .with_expr(|_, expr, schema| comparison_keys::add_comparison_keys_in(expr, schema)),
    Pass::new("lower_window_frames", |ctx, plan| window::lower_window_frames(plan, ctx)),
    // Runs once comparisons have their types and keys.
    Pass::new("lower_asof_joins", |_, plan| crate::relation::asof_join::lower_asof_joins(plan)),
    Pass::new("warn_of_batched_draws", |_, plan| sequences::current::warn_of_batched_draws(plan))
        .only_if(|ctx| !ctx.snapshot.catalog.sequences.is_empty()),
    Pass::new("clear_group_dependencies", |_, plan| group_dependencies::clear_group_dependencies(plan)),
    // Runs before subqueries become functions, which hides their plans, and again because LATERAL adds unnests.
    Pass::new("clear_unnest_dependencies", |_, plan| unnest_dependencies::clear_unnest_dependencies(plan)),
    Pass::new("lower_lateral_joins", |ctx, plan| lateral::rewrite(ctx, plan).map_err(to_datafusion))
        .hiding_subqueries(),
    Pass::new("clear_unnest_dependencies", |_, plan| unnest_dependencies::clear_unnest_dependencies(plan)),
    Pass::new("lower_correlated_subqueries", |ctx, plan| correlated::rewrite(ctx, plan).map_err(to_datafusion))
        .hiding_subqueries(),
];

fn find_state(ctx: &QueryContext) -> Arc<CachedSessionState> {
    PlannerRuntime::of(&ctx.database).state(&ctx.settings)
}

fn apply_feature_passes(plan: LogicalPlan) -> Result<LogicalPlan> {
    let passes = sightline_context::registry::entries::<crate::refine::FeaturePass>();
    passes.iter().try_fold(plan, |plan, pass| (pass.0)(plan))
}

/// Runs all passes over a plan that comes from DataFusion's SQL planner.
pub(crate) fn apply_pg_semantics(
    ctx: &Arc<QueryContext>,
    mut plan: LogicalPlan,
    scope: &NameScope,
) -> sightline_types::error::Result<LogicalPlan> {
    let mut collations = None;
    for pass in PASSES.iter().filter(|pass| (pass.applies)(ctx) && !(scope.is_inspected && pass.hides_subqueries)) {
        ctx.limits.check()?;
        plan = match pass.step {
            Step::Rule(rule) => rule(ctx, plan).map_err(from_datafusion)?,
            Step::Collations if scope.collations.is_used() => {
                let (plan, derived) = apply_collations(ctx, &scope.search_path, plan).map_err(from_datafusion)?;
                collations = Some(derived);
                plan
            }
            Step::Collations => continue,
        };
        trace!(pass = pass.name, "ran");
    }
    let Some(collations) = collations else { return Ok(plan) };
    project_sort_keys(plan).and_then(|plan| seal::add_seal(plan, &collations)).map_err(from_datafusion)
}

/// Runs the passes that concern expressions over one that reads the columns of `schema`.
pub(crate) fn apply_pg_semantics_to_expr(
    ctx: &QueryContext,
    expr: Expr,
    schema: &DFSchema,
) -> sightline_types::error::Result<Expr> {
    let mut rules = PASSES.iter().filter(|pass| (pass.applies)(ctx)).filter_map(|pass| pass.expr);
    rules.try_fold(expr, |expr, rule| rule(ctx, expr, schema)).map_err(from_datafusion)
}
