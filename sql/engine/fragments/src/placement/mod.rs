//! Cuts a logical plan into stages, where that is cheaper than running it at the home.
//!
//! From the leaves up, each node gets two candidates: the cheapest plan whose rows are all at the home, and the cheapest whose
//! rows are spread over the nodes, each row on exactly one. An exchange turns one kind into the other, and ends a stage.
//!
//! Two more kinds save exchanges: for each key that a later operator needs, the cheapest plan whose tables are read in
//! [slices](crate::slices) of that key; and the plan by which every node computes all rows itself.
//!
//! Only a join spreads rows again that were at the home, and none of a sorted subquery, whose order must reach its reader.

mod aggregate;
mod cost;
mod join;
mod keys;
mod scan;
mod slicing;
mod subqueries;

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::{Expr, FetchType, Limit, LogicalPlan, SkipType, Subquery, Window};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_optimizer::{NodeSize, SizeHint, estimate_sizes, rewrite_shared_queries};
use sightline_passes::walk::Walk;
use sightline_plan::protect::barrier::Barrier;
use sightline_storage::snapshot::TenantSnapshot;

use self::cost::{QUERY, STAGE, price_exchange, price_node, price_write, strip_aliases};
use self::subqueries::list_repeated;
use crate::codec::functions::Functions;
use crate::codec::plan::{build_limit, check_node};
use crate::slices::Reading;
use crate::stage::{Exchange, Stage, StageInput, find_extension};

/// Deeper nodes stay at the home, which bounds the recursion here and in the codec.
const DEPTH_MAX: usize = 64;
/// A plan with more stays at the home, since each needs a connection between any two nodes.
const STAGES_MAX: usize = 48;
/// Estimates are rough, so spreading must promise to take at most this share of the time.
const GAIN_MIN: f64 = 0.85;
/// What an operator costs at the home if distribution is forced.
const FORCED_PENALTY: f64 = 1e12;
/// Fewer rows go through the log, and each node would write a tiny part.
const WRITTEN_ROWS_MIN: f64 = 128.0 * 1024.0;
/// One node looks at so many rows in about the time that it takes to ask another.
const RANKED_ROWS_MAX: f64 = 500_000.0;

/// One way to compute a node.
#[derive(Clone)]
struct Candidate {
    plan: LogicalPlan,
    cost: f64,
    /// The part of the cost that falls if a join above gives the scan a filter. None if no filter would reach a scan, since
    /// none crosses an exchange.
    filterable: Option<f64>,
    /// All that it reads, each after its inputs.
    stages: Vec<Arc<Stage>>,
    is_spread: bool,
    /// If not empty, the positions of the columns by which its rows were shuffled.
    keys: Vec<usize>,
    /// For each scan above the last exchanges, unless it runs at the home.
    readings: Vec<Reading>,
    /// The positions of the columns that each tell the node of a row. If there are any, all of its slices have the same cuts.
    sliced_by: Vec<usize>,
}

struct Candidates {
    home: Candidate,
    /// Also at the home, but with no exchange above the scan that a join could filter.
    direct: Candidate,
    spread: Option<Candidate>,
    /// Other spread ones, each sliced by other columns.
    sliced: Vec<Candidate>,
    /// Returns all rows on whichever node runs it, without an exchange.
    whole: Option<Candidate>,
}

impl Candidates {
    fn list(&self) -> impl Iterator<Item = &Candidate> {
        self.spread.iter().chain([&self.home])
    }

    fn list_spread(&self) -> impl Iterator<Item = &Candidate> {
        self.spread.iter().chain(&self.sliced)
    }
}

/// The rows that an exchange sends.
#[derive(Clone, Copy)]
struct Traffic {
    rows: f64,
    width: f64,
    is_partial: bool,
}

impl From<&NodeSize> for Traffic {
    fn from(size: &NodeSize) -> Traffic {
        Traffic { rows: size.rows, width: size.width, is_partial: false }
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Placer<'a> {
    pub ctx: &'a QueryContext,
    pub state: &'a SessionState,
    /// What workers can know.
    pub committed: &'a TenantSnapshot,
    pub nodes: usize,
    pub is_forced: bool,
    /// Rows must come out as on one node, as far as that is possible.
    pub is_ordered: bool,
    /// Whether tables may be read in slices, or whole on every node.
    pub avoids_exchanges: bool,
    /// Files are divided only if the nodes also write the rows. Gathered rows would lose the order of the files.
    pub divides_files: bool,
    /// None to assume that all expressions can be sent.
    pub functions: Option<&'a Functions>,
    /// The scalar subqueries that several nodes of the query read.
    pub repeated: &'a [Subquery],
}

impl Placer<'_> {
    /// Returns what remains for the home, and the stages, each after its inputs. None if all should stay at the home.
    pub(crate) fn cut_plan(&self, plan: &LogicalPlan) -> Result<Option<(LogicalPlan, Vec<Arc<Stage>>)>> {
        let mut stages = Vec::new();
        let mut place = |plan: LogicalPlan| {
            let placed = self.place_query(&plan, DEPTH_MAX)?;
            stages.extend(placed.stages);
            Ok(placed.plan)
        };
        let root = rewrite_shared_queries(plan.clone(), &mut place).and_then(place)?;
        Ok((1..=STAGES_MAX).contains(&stages.len()).then_some((root, stages)))
    }

    /// Returns stages whose last one runs on every node and is to write its rows. None if the home should write them.
    pub(crate) fn cut_load(&self, plan: &LogicalPlan) -> Result<Option<Vec<Arc<Stage>>>> {
        let mut stages = Vec::new();
        let plan = rewrite_shared_queries(plan.clone(), &mut |shared: LogicalPlan| {
            let placed = self.place_query(&shared, DEPTH_MAX)?;
            stages.extend(placed.stages);
            Ok(placed.plan)
        })?;
        let size = estimate_sizes(self.ctx, self.state, &plan, DEPTH_MAX);
        let placer = Placer { repeated: &list_repeated(&plan)?, ..*self };
        let Some(spread) = Placer { divides_files: true, ..placer }.place_node(&plan, &size, &[], DEPTH_MAX)?.spread
        else {
            return Ok(None);
        };
        let written = self.add_exchange(spread, Exchange::Gather, Traffic { rows: 0.0, ..(&size).into() });
        let (gathered, writing) = (placer.place_node(&plan, &size, &[], DEPTH_MAX)?.home, price_write(&size));
        let gains = written.cost + writing / (self.nodes as f64) < (gathered.cost + writing) * GAIN_MIN;
        stages.extend(written.stages);
        Ok((stages.len() <= STAGES_MAX && (self.is_forced || (gains && size.rows >= WRITTEN_ROWS_MIN)))
            .then_some(stages))
    }

    fn place_query(&self, plan: &LogicalPlan, depth: usize) -> Result<Candidate> {
        let placer = Placer { repeated: &list_repeated(plan)?, ..*self };
        Ok(placer.place_node(plan, &estimate_sizes(self.ctx, self.state, plan, depth), &[], depth)?.home)
    }

    /// `wanted` are the positions of the columns that later operators join or group by.
    fn place_node(&self, node: &LogicalPlan, size: &NodeSize, wanted: &[usize], depth: usize) -> Result<Candidates> {
        self.ctx.limits.check().map_err(to_datafusion)?;
        if depth == 0 || self.stays_home(node, size)? {
            let home = start_candidate(node, 0.0, None);
            return Ok(Candidates { direct: home.clone(), home, spread: None, sliced: Vec::new(), whole: None });
        }
        let work = price_node(node, size);
        let inputs = node.inputs().into_iter().zip(&size.inputs).zip(slicing::list_wanted_keys(node, wanted));
        let inputs = inputs.map(|((input, size), wanted)| self.place_node(input, size, &wanted, depth - 1));
        let inputs = inputs.collect::<Result<Vec<_>>>()?;
        let own = self.place_subqueries(node, depth - 1)?;
        let (mut others, mut whole) = (Vec::new(), None);
        if let Some(sent) = self.broadcast_subqueries(node, &own)? {
            whole = self.repeat_node(&sent.node, size, &inputs, work)?;
            if inputs.iter().any(|input| input.spread.is_some()) {
                others = self.spread_node(&sent.node, size, &inputs, work)?;
            }
            others.iter_mut().chain(&mut whole).for_each(|candidate| sent.add_stages(candidate));
        }
        let mut at_home = match node {
            LogicalPlan::TableScan(scan) => {
                let scans = self.place_scan(node, scan, size, wanted)?;
                (others, whole) = (scans.spread, scans.whole);
                [scans.home.clone(), scans.home]
            }
            LogicalPlan::Join(join) => self.join_at_home(&own.node, join, size, &inputs)?,
            _ => [
                combine(&own.node, inputs.iter().map(|input| input.direct.clone()).collect(), work, false)?,
                combine(&own.node, inputs.iter().map(|input| input.home.clone()).collect(), work, false)?,
            ],
        };
        for candidate in &mut at_home {
            candidate.cost += if self.is_forced { FORCED_PENALTY } else { 0.0 };
            own.add_stages(candidate);
        }
        // Those that end at the home have a gather already.
        let (spread, gathered): (Vec<_>, Vec<_>) = others.into_iter().partition(|other| other.is_spread);
        let ([direct, home], (spread, sliced)) = (at_home, slicing::choose_spread(spread, wanted));
        let collected = spread.clone().map(|spread| self.add_exchange(spread, Exchange::Gather, size.into()));
        let best = find_cheapest(gathered.into_iter().chain(collected).chain([home]));
        let share_max = if self.is_forced { 1.0 } else { GAIN_MIN };
        let home = best.filter(|best| best.cost < direct.cost * share_max).unwrap_or_else(|| direct.clone());
        Ok(Candidates { home, direct, spread, sliced, whole })
    }

    /// Runs a node on the whole of its inputs on every node, if they would all get the same rows from it.
    fn repeat_node(
        &self,
        node: &LogicalPlan,
        size: &NodeSize,
        inputs: &[Candidates],
        work: f64,
    ) -> Result<Option<Candidate>> {
        let is_repeatable = match node {
            LogicalPlan::Extension(_) => Barrier::of(node).is_some() || find_extension::<SizeHint>(node).is_some(),
            LogicalPlan::Filter(_) | LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_) => true,
            _ => matches!(node, LogicalPlan::Join(_)),
        };
        let whole = inputs.iter().map(|input| input.whole.clone()).collect::<Option<Vec<_>>>();
        let Some(whole) = whole.filter(|_| is_repeatable && self.is_portable(node)) else { return Ok(None) };
        Ok(Some(match node {
            LogicalPlan::Join(join) => {
                self.combine_join(node, join, size, whole, [0, 1].map(|n| size.inputs[n].rows))?
            }
            _ => combine(node, whole, work, false)?,
        }))
    }

    /// Whether nothing below a node is distributed.
    fn stays_home(&self, node: &LogicalPlan, size: &NodeSize) -> Result<bool> {
        let reads_all = |node: &LogicalPlan| match node {
            LogicalPlan::Aggregate(aggregate) => Ok(!aggregate.aggr_expr.is_empty()),
            _ => Ok(matches!(node, LogicalPlan::Sort(_) | LogicalPlan::Window(_))),
        };
        Ok(match node {
            // Their inputs run more than once.
            LogicalPlan::RecursiveQuery(_) | LogicalPlan::Subquery(_) => true,
            _ if self.is_forced => false,
            // One node stops after the first rows.
            LogicalPlan::Limit(limit) => limit.fetch.is_some() && !limit.input.exists(reads_all)?,
            LogicalPlan::Sort(sort) => self.count_ranked_rows(sort, size).is_some_and(|rows| rows < RANKED_ROWS_MAX),
            LogicalPlan::Aggregate(aggregate) => aggregate::is_answered_by_statistics(aggregate),
            _ => false,
        })
    }

    /// The ways to run a node on all nodes. One of its inputs can be spread.
    fn spread_node(
        &self,
        node: &LogicalPlan,
        size: &NodeSize,
        inputs: &[Candidates],
        work: f64,
    ) -> Result<Vec<Candidate>> {
        let share = work / self.nodes as f64;
        let spread = inputs.iter().map(|input| input.spread.clone()).collect::<Option<Vec<_>>>();
        let found = match (node, spread) {
            (LogicalPlan::Limit(limit), Some(mut spread)) => self.spread_limit(node, limit, size, spread.remove(0))?,
            (LogicalPlan::Sort(sort), _) if sort.fetch.is_none() => None,
            _ if !self.is_portable(node) => None,
            (LogicalPlan::Join(join), _) => return self.spread_join(node, join, size, inputs),
            (_, None) => None,
            (LogicalPlan::Aggregate(aggregate), Some(_)) => {
                let found =
                    inputs[0].list_spread().map(|input| self.spread_aggregate(node, aggregate, size, input.clone()));
                return Ok(found.collect::<Result<Vec<_>>>()?.concat());
            }
            (LogicalPlan::Window(window), Some(_)) => {
                let keys = list_partition_keys(window);
                let found =
                    inputs[0].list_spread().filter_map(|input| self.colocate(input.clone(), &keys, &size.inputs[0]));
                return found.map(|input| combine_streaming(node, input, share)).collect();
            }
            (LogicalPlan::Sort(_), Some(spread)) => {
                Some(self.gather_first(node, combine(node, spread, share, true)?, size)?)
            }
            // The rows of its inputs would alternate.
            (LogicalPlan::Union(_), _) if self.is_ordered => None,
            (LogicalPlan::Union(_), Some(spread)) => Some(combine(node, spread, share, true)?),
            (_, Some(_)) => {
                return inputs[0].list_spread().map(|input| combine_streaming(node, input.clone(), share)).collect();
            }
        };
        Ok(Vec::from_iter(found))
    }

    fn spread_limit(
        &self,
        node: &LogicalPlan,
        limit: &Limit,
        size: &NodeSize,
        mut input: Candidate,
    ) -> Result<Option<Candidate>> {
        let (SkipType::Literal(skip), FetchType::Literal(Some(fetch))) =
            (limit.get_skip_type()?, limit.get_fetch_type()?)
        else {
            return Ok(None);
        };
        input.plan = build_limit(Arc::new(input.plan), fetch.saturating_add(skip));
        self.gather_first(node, input, size).map(Some)
    }

    /// Runs a node that picks the first rows again at the home, on those that each node has picked.
    fn gather_first(&self, node: &LogicalPlan, picked: Candidate, size: &NodeSize) -> Result<Candidate> {
        let rows = (size.rows * self.nodes as f64).min(size.inputs[0].rows);
        combine(node, vec![self.add_exchange(picked, Exchange::Gather, Traffic { rows, ..size.into() })], 0.0, false)
    }

    /// Ends a stage, and returns the leaf that reads it.
    fn add_exchange(&self, input: Candidate, exchange: Exchange, traffic: Traffic) -> Candidate {
        let Candidate { plan, mut cost, mut stages, is_spread, readings, .. } = input;
        let nodes = self.nodes as f64;
        cost += price_exchange(&exchange, is_spread, traffic.rows, traffic.width, nodes);
        let is_gathered = matches!(exchange, Exchange::Gather);
        let delay = if is_gathered { QUERY + STAGE } else { STAGE };
        cost += if self.is_forced { 0.0 } else { delay * self.state.config().target_partitions() as f64 };
        let (rows, keys) = match &exchange {
            Exchange::Shuffle(keys) => (traffic.rows / nodes, keys::find_positions(keys, plan.schema())),
            _ => (traffic.rows, Vec::new()),
        };
        let output = StageInput::new(plan.schema().clone());
        let leaf = output.to_plan();
        let (is_partial, rows) = (traffic.is_partial, rows as usize);
        stages.push(Arc::new(Stage { plan, exchange, is_spread, readings, is_partial, rows, output }));
        Candidate { stages, is_spread: !is_gathered, keys, ..start_candidate(&leaf, cost, None) }
    }

    fn is_portable(&self, node: &LogicalPlan) -> bool {
        let checked = check_node(node, self.functions);
        checked.inspect_err(|_| tracing::trace!("an operator stays at the home")).is_ok()
    }
}

/// A plan that runs at the home.
fn start_candidate(plan: &LogicalPlan, cost: f64, filterable: Option<f64>) -> Candidate {
    Candidate {
        plan: plan.clone(),
        cost,
        filterable,
        stages: Vec::new(),
        is_spread: false,
        keys: Vec::new(),
        readings: Vec::new(),
        sliced_by: Vec::new(),
    }
}

/// A node on top of these inputs.
fn combine(node: &LogicalPlan, inputs: Vec<Candidate>, work: f64, is_spread: bool) -> Result<Candidate> {
    let cost = work + inputs.iter().map(|input| input.cost).sum::<f64>();
    let stages = inputs.iter().flat_map(|input| input.stages.iter().cloned()).collect();
    let passes_filters = !matches!(node, LogicalPlan::Limit(_) | LogicalPlan::Sort(_) | LogicalPlan::Window(_));
    let filterable = inputs.iter().map(|input| input.filterable).chain([passes_filters.then_some(work)]).sum();
    let readings = inputs.iter().flat_map(|input| input.readings.iter().cloned()).collect();
    let sliced_by = slicing::follow_slices(node, &inputs);
    let mut inputs = inputs.into_iter();
    let replace =
        |_| Ok(Transformed::new(inputs.next().expect("one for each input").plan, true, TreeNodeRecursion::Continue));
    Ok(Candidate {
        plan: node.clone().map_children(replace)?.data,
        cost,
        filterable,
        stages,
        is_spread,
        keys: Vec::new(),
        readings,
        sliced_by,
    })
}

/// A node that leaves each row on the node where it is.
fn combine_streaming(node: &LogicalPlan, input: Candidate, work: f64) -> Result<Candidate> {
    let keys = keys::follow_keys(node, &input.keys);
    Ok(Candidate { keys, ..combine(node, vec![input], work, true)? })
}

fn find_cheapest(candidates: impl IntoIterator<Item = Candidate>) -> Option<Candidate> {
    candidates.into_iter().min_by(|a, b| a.cost.total_cmp(&b.cost))
}

/// The keys by which all functions of a window are partitioned.
fn list_partition_keys(window: &Window) -> Vec<Expr> {
    let mut lists = window.window_expr.iter().map(|expr| match strip_aliases(expr) {
        Expr::WindowFunction(call) => &call.params.partition_by[..],
        _ => &[],
    });
    let first = lists.next().unwrap_or_default();
    first.iter().filter(|key| lists.clone().all(|list| list.contains(key))).cloned().collect()
}
