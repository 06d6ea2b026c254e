//! Decides at a query's home which fragments are distributed, and plans the query around them.

use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::stats::Precision;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result as PlanResult, Statistics};
use datafusion::datasource::provider_as_source;
use datafusion::logical_expr::{Expr, LogicalPlan, Sort, TableScanBuilder, TableType};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::statistics::{StatisticsArgs, StatisticsContext};
use futures::future::BoxFuture;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_passes::walk::Walk;
use sightline_plan::distribute::Source;
use sightline_plan::refine::refine;
use sightline_plan::runtime::CachedSessionState;
use sightline_storage::cluster::NodeId;
use sightline_storage::snapshot::TableSnapshot;
use sightline_types::error::Result;

use crate::Fragments;
use crate::fingerprint::{hash_fragment, hash_types};
use crate::fragment::{Finder, Fragment, Scan, runs_inputs_once};
use crate::gather::{GatherExec, show_local_shares};
use crate::physical::{Plan, SharePlan, find_partial, plan_share};
use crate::protocol::{Request, Statement, TableRows};
use crate::remote::{Job, REDUCTION_MIN, Remote, list_tables};
use crate::shares::{Share, divide_evenly, divide_in_order};
use crate::statement::{describe_statement, plan_at_home};
use crate::tables::{HOT_BYTES_MAX, assemble_table, can_describe, replace_parts};

/// A smaller share is read in about the time that it takes to ask another node.
const SHARE_ROWS_MIN: u64 = 500_000;
/// Every node reads the other tables whole, so the split one must be this many times larger than all of them.
const SPLIT_FACTOR_MIN: u64 = 2;
/// A worker plans the statement once for each.
const FRAGMENTS_MAX: usize = 4;
/// A forced fragment of fewer rows returns them in the order of one node.
const ORDERED_ROWS_MAX: u64 = 100_000;

/// A fragment that is worth distributing.
struct Choice {
    /// The position of its root among the nodes that a walk of the plan visits.
    position: usize,
    fragment: Fragment,
    split: usize,
    /// Rows of the split table that its filters do not rule out.
    rows: u64,
}

struct Planner<'a> {
    ctx: &'a Arc<QueryContext>,
    fragments: Arc<Fragments>,
    state: &'a Arc<CachedSessionState>,
    is_forced: bool,
}

/// Implements [`Distributor`](sightline_plan::distribute::Distributor).
pub(crate) fn distribute_query<'a>(
    ctx: &'a Arc<QueryContext>,
    source: &'a Source,
    plan: &'a LogicalPlan,
    state: &'a Arc<CachedSessionState>,
) -> BoxFuture<'a, Option<Plan>> {
    Box::pin(async move {
        let planner = Planner { ctx, fragments: ctx.database.share_extension(), state, is_forced: source.is_forced };
        // An error in the query itself comes up again when it is planned for one node.
        planner.plan_query(source, plan).await.unwrap_or_else(|error| {
            tracing::debug!(code = %error.code(), "a query could not be distributed");
            None
        })
    })
}

impl Planner<'_> {
    async fn plan_query(&self, source: &Source, original: &LogicalPlan) -> Result<Option<Plan>> {
        let Planner { ctx, state, .. } = *self;
        // Workers know only the committed catalog.
        let committed = ctx.database.engine.snapshot(ctx.identity.tenant)?;
        if !Arc::ptr_eq(&committed.catalog, &ctx.snapshot.catalog) || self.choose_fragments(original)?.is_empty() {
            return Ok(None);
        }
        let workers = self.fragments.list_workers(&ctx.database, ctx.identity.tenant, self.is_forced)?;
        if workers.is_empty() {
            return Ok(None);
        }
        let Some(plan) = plan_at_home(ctx, source).await? else { return Ok(None) };
        if hash_types(plan.schema().as_arrow()) != hash_types(original.schema().as_arrow()) {
            return Ok(None);
        }
        let statement = describe_statement(ctx, source)?;
        let mut replacements = Vec::new();
        for choice in self.choose_fragments(&plan)? {
            let position = choice.position;
            let replacement = Box::pin(self.plan_fragment(choice, &workers, &statement)).await;
            replacements.push((position, replacement.map_err(from_datafusion)?));
        }
        if replacements.iter().all(|(_, replacement)| replacement.is_none()) {
            return Ok(None);
        }
        let plan = refine(ctx, &state.state, self.replace_fragments(plan, replacements).map_err(from_datafusion)?)?;
        let physical = state.state.query_planner().create_physical_plan(&plan, &state.state).await;
        physical.and_then(show_local_shares).map(Some).map_err(from_datafusion)
    }

    /// The outermost fragments that are worth distributing.
    fn choose_fragments(&self, plan: &LogicalPlan) -> Result<Vec<Choice>> {
        let (mut finder, mut choices, mut position) = (Finder::default(), Vec::new(), 0);
        let visited = plan.apply(|node| {
            position += 1;
            if let Some(fragment) = finder.visit(node)
                && let Some((split, rows)) = self.choose_split(&fragment)?
            {
                choices.push(Choice { position, fragment, split, rows });
                return Ok(if choices.len() < FRAGMENTS_MAX {
                    TreeNodeRecursion::Jump
                } else {
                    TreeNodeRecursion::Stop
                });
            }
            Ok(if self.descends(node) { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Jump })
        });
        visited.map_err(from_datafusion)?;
        Ok(choices)
    }

    /// Whether fragments are looked for below a node. Joins are not reordered around a fragment, whose size is unknown.
    fn descends(&self, node: &LogicalPlan) -> bool {
        runs_inputs_once(node) && (self.is_forced || count_joins(node) < 2)
    }

    /// Positions are those of `choose_fragments`, in ascending order.
    fn replace_fragments(
        &self,
        plan: LogicalPlan,
        replacements: Vec<(usize, Option<LogicalPlan>)>,
    ) -> PlanResult<LogicalPlan> {
        let (mut replacements, mut position) = (replacements.into_iter().peekable(), 0);
        let replaced = plan.transform_down(|node| {
            position += 1;
            Ok(match replacements.next_if(|(wanted, _)| *wanted == position) {
                Some((_, Some(replacement))) => Transformed::new(replacement, true, TreeNodeRecursion::Jump),
                None if self.descends(&node) => Transformed::no(node),
                _ => Transformed::new(node, false, TreeNodeRecursion::Jump),
            })
        });
        Ok(replaced?.data)
    }

    /// The largest scan that can be split, and its rows.
    fn choose_split(&self, fragment: &Fragment) -> PlanResult<Option<(usize, u64)>> {
        let count_rows = |scan: &Scan| match scan.table.snapshot().rows() {
            rows if self.is_forced || rows < SHARE_ROWS_MIN => Ok(rows),
            _ => scan.table.rows_left(&self.state.state, &scan.filters),
        };
        let sizes = fragment.scans.iter().map(count_rows).collect::<PlanResult<Vec<_>>>()?;
        let splittable = (0..sizes.len()).filter(|&n| fragment.scans[n].split_key.is_some());
        let Some(split) = splittable.max_by_key(|&n| sizes[n]) else { return Ok(None) };
        let (rows, other_rows) = (sizes[split], sizes.iter().sum::<u64>() - sizes[split]);
        let is_possible = (0..sizes.len()).all(|n| n == split || can_describe(fragment.scans[n].table.snapshot()));
        let is_profitable = || {
            rows >= (2 * SHARE_ROWS_MIN).max(SPLIT_FACTOR_MIN * other_rows)
                && !is_answered_by_statistics(&fragment.plan)
                && !self.fragments.is_unprofitable(hash_fragment(&fragment.plan))
        };
        Ok((is_possible && rows > 0 && (self.is_forced || is_profitable())).then_some((split, rows)))
    }

    /// Returns what takes the place of the fragment, or none if it stays at home after all.
    async fn plan_fragment(
        &self,
        choice: Choice,
        workers: &[NodeId],
        statement: &Statement,
    ) -> PlanResult<Option<LogicalPlan>> {
        let Choice { fragment, split, rows, position: _ } = choice;
        let (database, scan) = (&self.ctx.database, &fragment.scans[split]);
        let wanted = if self.is_forced { workers.len() } else { (rows / SHARE_ROWS_MIN - 1) as usize };
        let is_ordered = rows < ORDERED_ROWS_MAX;
        let nodes = workers.iter().copied().take(wanted).chain([database.engine.node()]).collect::<Vec<_>>();
        // Floats round as on one node only if one node adds them all.
        let cuts = if is_ordered && aggregates_floats(&fragment.plan) { 1 } else { nodes.len() };
        let (shares, own) = self.divide_table(scan, &nodes, is_ordered.then_some(cuts))?;
        let shares = nodes.into_iter().zip(shares).filter(|(_, share)| share.count_rows() > 0).collect::<Vec<_>>();
        if shares.is_empty() {
            return Ok(None);
        }
        let label = format!("table={}, home=[node {}: {} rows]", own.def.name, database.engine.node(), own.rows());
        let own_rows = own.rows();
        let local = fragment.replace_tables(list_tables(&fragment, split, own))?;
        let SharePlan { plan: local, merge } = plan_share(self.ctx, fragment.kind, local, &self.state.state).await?;
        let estimate = estimate_rows(&local)?;
        let has_large_result = match merge.as_ref().and_then(find_partial) {
            Some(partial) => has_large_state(partial, own_rows)?,
            None => estimate.is_none_or(|estimate| estimate as u64 > own_rows / REDUCTION_MIN),
        };
        if has_large_result && !self.is_forced {
            return Ok(None);
        }
        let request = Request {
            version: database.options.version.clone(),
            statement: statement.clone(),
            fingerprint: hash_fragment(&fragment.plan),
            split_key: scan.split_key.expect("the scan was chosen by its key"),
            output_types: hash_types(&local.schema()),
            share: TableRows::default(),
            tables: Vec::new(),
        };
        let mut statistics = Statistics::new_unknown(&local.schema());
        if let Some(estimate) = estimate {
            statistics.num_rows = Precision::Inexact(estimate.max(1).saturating_mul(shares.len() + 1));
        }
        let (fragments, state, schema) = (self.fragments.clone(), self.state.clone(), local.schema());
        let job = Arc::new(Job { ctx: self.ctx.clone(), fragments, fragment, split, state, schema, request });
        let remotes = shares.into_iter().map(|(node, share)| Remote::new(job.clone(), node, share)).collect();
        let gather: Plan = Arc::new(GatherExec::new(label, remotes, local, is_ordered, statistics));
        let physical = match merge {
            Some(merge) => replace_children_if_necessary(merge, vec![gather])?,
            None => gather,
        };
        wrap_physical(&job.fragment.plan, physical).map(Some)
    }

    /// Returns the workers' shares, and the rows that remain for the home, which is the last node. With
    /// `consecutive`, that many nodes get consecutive rows.
    fn divide_table(
        &self,
        scan: &Scan,
        nodes: &[NodeId],
        consecutive: Option<usize>,
    ) -> PlanResult<(Vec<Share>, Arc<TableSnapshot>)> {
        let table = scan.table.snapshot();
        let parts = scan.table.kept_parts(&self.state.state, &scan.filters)?;
        let divide = || {
            // Sending hot rows costs more than scanning them.
            let sends_hot = self.is_forced && table.hot_bytes() <= HOT_BYTES_MAX;
            let hot = if sends_hot { table.hot()? } else { Arc::default() };
            let mut shares = match consecutive.or(parts.is_empty().then_some(nodes.len())) {
                Some(count) => divide_in_order(&parts, &hot, count)?,
                None => divide_evenly(&parts, nodes, table.hot_rows())?,
            };
            shares.resize(nodes.len(), Share::default());
            let own = shares.pop().expect("the home has a share");
            let own = match shares.iter().all(|share| share.hot.is_empty()) {
                true => replace_parts(TableSnapshot::clone(table), own.parts),
                false => assemble_table(table, own.parts, own.hot)?,
            };
            Ok((shares, own))
        };
        divide().map_err(to_datafusion)
    }
}

fn aggregates_floats(plan: &LogicalPlan) -> bool {
    let LogicalPlan::Aggregate(aggregate) = plan else { return false };
    aggregate.schema.fields().iter().rev().take(aggregate.aggr_expr.len()).any(|field| field.data_type().is_floating())
}

/// The joins in the tree of joins whose root this node is.
fn count_joins(root: &LogicalPlan) -> usize {
    let (mut count, mut pending) = (0, Vec::from_iter(Some(root).filter(|root| matches!(root, LogicalPlan::Join(_)))));
    while let Some(node) = pending.pop() {
        count += usize::from(matches!(node, LogicalPlan::Join(_)));
        if matches!(node, LogicalPlan::Join(_) | LogicalPlan::Projection(_) | LogicalPlan::Filter(_)) {
            pending.extend(node.inputs());
        }
    }
    count
}

/// Whether it only asks for counts and extremes of a whole table, which need no scan.
fn is_answered_by_statistics(plan: &LogicalPlan) -> bool {
    let LogicalPlan::Aggregate(aggregate) = plan else { return false };
    let mut input = aggregate.input.as_ref();
    while let LogicalPlan::SubqueryAlias(alias) = input {
        input = &alias.input;
    }
    let is_known = |call: &Expr| match call.clone().unalias_nested().data {
        Expr::AggregateFunction(call) => {
            ["count", "min", "max"].contains(&call.func.name())
                && !call.params.distinct
                && call.params.filter.is_none()
                && matches!(call.params.args[..], [Expr::Column(_) | Expr::Literal(..)])
        }
        _ => false,
    };
    aggregate.group_expr.is_empty()
        && matches!(input, LogicalPlan::TableScan(_))
        && aggregate.aggr_expr.iter().all(is_known)
}

fn compute_statistics(plan: &Plan) -> PlanResult<Arc<Statistics>> {
    StatisticsContext::new().compute(plan.as_ref(), &StatisticsArgs::new())
}

fn estimate_rows(plan: &Plan) -> PlanResult<Option<usize>> {
    Ok(compute_statistics(plan)?.num_rows.get_value().copied())
}

/// Whether the partial states are known to be about as large as the input.
fn has_large_state(partial: &AggregateExec, share_rows: u64) -> PlanResult<bool> {
    for call in partial.aggr_expr() {
        let collects_values = call.state_fields()?.iter().any(|field| field.data_type().is_list());
        if collects_values && !call.is_distinct() && !call.fun().name().starts_with("approx") {
            return Ok(true);
        }
    }
    let input = compute_statistics(partial.input())?;
    let is_large = |count: &Precision<usize>| count.get_value().is_some_and(|&n| n as u64 > share_rows / REDUCTION_MIN);
    let mut keys = partial.group_expr().expr().iter().filter_map(|(key, _)| key.downcast_ref::<Column>());
    Ok(is_large(&input.num_rows)
        && keys.any(|key| input.column_statistics.get(key.index()).is_some_and(|c| is_large(&c.distinct_count))))
}

/// A logical plan with the columns of `fragment` that becomes `physical`.
fn wrap_physical(fragment: &LogicalPlan, physical: Plan) -> PlanResult<LogicalPlan> {
    let mut scan = TableScanBuilder::new("fragment", provider_as_source(Arc::new(Gathered(physical)))).build()?;
    scan.projected_schema = fragment.schema().clone();
    let scan = LogicalPlan::TableScan(scan);
    Ok(match fragment {
        LogicalPlan::Sort(sort) => LogicalPlan::Sort(Sort { input: Arc::new(scan), ..sort.clone() }),
        _ => scan,
    })
}

/// Carries a physical plan through the physical planner. No logical rule may see it, because it declares no columns.
#[derive(Debug)]
struct Gathered(Plan);

#[async_impl]
impl TableProvider for Gathered {
    fn schema(&self) -> SchemaRef {
        Arc::new(Schema::empty())
    }

    fn table_type(&self) -> TableType {
        TableType::View
    }

    async fn scan(&self, _: &dyn Session, _: Option<&Vec<usize>>, _: &[Expr], _: Option<usize>) -> PlanResult<Plan> {
        Ok(self.0.clone())
    }
}
