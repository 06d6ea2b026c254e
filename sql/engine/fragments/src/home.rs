//! Plans a query at its home for several nodes: its stages, each node's shares, and the requests to the workers.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::common::Result as PlanResult;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::{LogicalPlan, TableScan};
use futures::future::BoxFuture;
use sightline_context::error::from_datafusion;
use sightline_context::partition::is_in_tree;
use sightline_context::query::QueryContext;
use sightline_files::FileShare;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;
use sightline_plan::destination::Destination;
use sightline_plan::distribute::{Source, find_files, weigh_files};
use sightline_plan::execute::count_table_rows;
use sightline_plan::interrupt::await_planning;
use sightline_plan::runtime::CachedSessionState;
use sightline_scan::table::Table;
use sightline_storage::catalog::TableDef;
use sightline_storage::cluster::NodeId;
use sightline_storage::parts::Part;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_storage::table::Lease;
use sightline_types::error::{Error, Result, SqlState};

use crate::codec::functions::Functions;
use crate::codec::plan::{Node, encode_plan};
use crate::coordinator::Attempt;
use crate::load::{Load, LoadMessage};
use crate::placement::Placer;
use crate::protocol::{Open, Request, StageMessage, TableRows, describe_version};
use crate::query_exec::DistributedQueryExec;
use crate::runtime::link::TaskSummary;
use crate::shares::{Share, divide_evenly, divide_in_order};
use crate::slices::{Reading, Slice};
use crate::stage::{Stage, find_table};
use crate::statement::{OpenedFiles, describe_statement, plan_at_home};
use crate::tables::{HOT_BYTES_MAX, assemble_table, describe_rows, replace_parts};
use crate::task::plan_task;
use crate::transport::FRAME_BYTES_MAX;
use crate::{Fragments, Plan, hash_value};

/// A smaller share is read in about the time that it takes to ask another node.
const SHARE_ROWS_MIN: u64 = 500_000;
/// A forced query of fewer rows returns them in the order of one node.
const ORDERED_ROWS_MAX: u64 = 100_000;

/// A query that may be distributed.
pub(crate) struct Query {
    pub ctx: Arc<QueryContext>,
    pub source: Source,
    /// Refined, and for one node.
    plan: LogicalPlan,
    state: Arc<CachedSessionState>,
}

/// Implements [`Distributor`](sightline_plan::distribute::Distributor).
pub(crate) fn distribute_query<'a>(
    ctx: &'a Arc<QueryContext>,
    source: &'a Source,
    plan: &'a LogicalPlan,
    state: &'a Arc<CachedSessionState>,
) -> BoxFuture<'a, Option<Plan>> {
    Box::pin(async move {
        let query = Query { ctx: ctx.clone(), source: source.clone(), plan: plan.clone(), state: state.clone() };
        let (attempt, plans) = query.try_plan(&[], true).await?;
        Some(Arc::new(DistributedQueryExec::new(query, attempt, plans)) as Plan)
    })
}

impl Query {
    /// Returns an attempt without the `excluded` nodes, with the home's own plan and then its task of each stage. None if the
    /// query is to run at the home alone. Unless it `may_load`, its rows come to the home.
    pub(crate) async fn try_plan(&self, excluded: &[NodeId], may_load: bool) -> Option<(Attempt, Vec<Plan>)> {
        // An error in the query itself comes up again when it is planned for one node.
        await_planning(&self.ctx, Box::pin(self.plan_attempt(excluded, may_load))).await.unwrap_or_else(|error| {
            tracing::debug!(code = %error.code(), "a query could not be distributed");
            None
        })
    }

    pub(crate) async fn plan_locally(&self) -> Result<Plan> {
        await_planning(&self.ctx, self.create_operators(&self.plan)).await
    }

    async fn create_operators(&self, plan: &LogicalPlan) -> Result<Plan> {
        let state = &self.state.state;
        state.query_planner().create_physical_plan(plan, state).await.map_err(from_datafusion)
    }

    async fn plan_attempt(&self, excluded: &[NodeId], may_load: bool) -> Result<Option<(Attempt, Vec<Plan>)>> {
        let (ctx, is_forced) = (&self.ctx, self.source.is_forced);
        let (database, rows) = (&ctx.database, count_table_rows(&self.plan).map_err(from_datafusion)?);
        let destination = self.source.destination.as_deref().filter(|_| may_load);
        let file_rows = if destination.is_some() { weigh_files(&self.plan) } else { 0 };
        let mut nodes = Fragments::of(database).list_workers(database, ctx.identity.tenant, is_forced)?;
        nodes.retain(|node| !excluded.contains(node));
        let shares = ((rows + file_rows) / SHARE_ROWS_MIN) as usize;
        nodes.truncate(if is_forced { usize::MAX } else { shares.saturating_sub(1) });
        nodes.push(database.engine.node());
        let committed = database.engine.snapshot(ctx.identity.tenant)?;
        if nodes.len() == 1 || !is_alike(ctx, &committed) {
            return Ok(None);
        }
        let is_ordered = is_forced && rows < ORDERED_ROWS_MAX && file_rows == 0;
        let layout = Layout { query: self, committed: &committed, nodes: &nodes, is_ordered };
        let (state, count) = (&self.state.state, nodes.len());
        let placer = Placer {
            ctx,
            state,
            committed: &committed,
            nodes: count,
            is_forced,
            is_ordered,
            avoids_exchanges: self.may_avoid_exchanges(),
            divides_files: false,
            functions: None,
            repeated: &[],
        };
        let destination = destination.filter(|to| !is_ordered && is_known(ctx, &committed, to));
        // The text is planned again only for a query that would gain.
        if let Some(destination) = destination
            && let Some(hoped) = placer.cut_load(&self.plan).map_err(from_datafusion)?
            && let functions = self.collect_functions(&hoped, &committed).await?
            && let Some(stages) =
                (Placer { functions: Some(&functions), ..placer }).cut_load(&self.plan).map_err(from_datafusion)?
            && let Some(lease) =
                database.engine.open_lease(ctx.limits.tenure(), ctx.identity.tenant, destination.root.id)
        {
            let (attempt, mut plans) = layout.plan_stages(&stages, &functions, Some((destination, lease))).await?;
            plans.insert(0, stages[stages.len() - 1].output.find_operator().map_err(from_datafusion)?);
            return Ok(Some((attempt, plans)));
        }
        let Some((_, hoped)) = placer.cut_plan(&self.plan).map_err(from_datafusion)? else { return Ok(None) };
        let functions = self.collect_functions(&hoped, &committed).await?;
        let cut = Placer { functions: Some(&functions), ..placer }.cut_plan(&self.plan).map_err(from_datafusion)?;
        let Some((root, stages)) = cut else { return Ok(None) };
        let (attempt, mut plans) = layout.plan_stages(&stages, &functions, None).await?;
        plans.insert(0, self.create_operators(&root).await?);
        Ok(Some((attempt, plans)))
    }

    /// `force` is for testing the exchanges. The scripts that run under `regress` test them with every other query.
    fn may_avoid_exchanges(&self) -> bool {
        !self.source.is_forced
            || (!Source::is_explained(&self.ctx) && hash_value(&self.source.statement.text).is_multiple_of(2))
    }

    /// The types of the query's rows.
    pub(crate) fn schema(&self) -> SchemaRef {
        self.plan.schema().inner().clone()
    }

    fn list_files(&self) -> PlanResult<OpenedFiles> {
        let mut opened = Vec::new();
        self.plan.apply(|node| {
            if let LogicalPlan::TableScan(scan) = node
                && let Some(files) = find_files(scan)
            {
                opened.push((files.name(), source_as_provider(&scan.source)?));
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(opened)
    }

    /// The functions that workers will have.
    async fn collect_functions(&self, stages: &[Arc<Stage>], committed: &Arc<TenantSnapshot>) -> Result<Functions> {
        let registered = Functions::new(&self.ctx, None).map_err(from_datafusion)?;
        let needs_text = |stage: &Arc<Stage>| {
            let nodes = || encode_plan(&stage.plan, stages, &registered);
            stage.is_spread && nodes().ok().is_none_or(|nodes| nodes.iter().any(Node::needs_text))
        };
        if !stages.iter().any(needs_text) {
            return Ok(registered);
        }
        let files = self.list_files().map_err(from_datafusion)?;
        let plan = plan_at_home(&self.ctx, committed, &self.source, files).await.ok().flatten();
        Functions::new(&self.ctx, plan.as_ref()).map_err(from_datafusion)
    }
}

/// Workers know only the committed catalog, and make functions from its types and definitions.
pub(crate) fn is_alike(ctx: &QueryContext, committed: &TenantSnapshot) -> bool {
    let (known, own) = (&committed.catalog, &ctx.snapshot.catalog);
    Arc::ptr_eq(known, own) || (known.types == own.types && known.definitions.is_clone_of(&own.definitions))
}

/// Whether workers can check the rows of a destination. They look up its partitions in the committed catalog.
pub(crate) fn is_known(ctx: &QueryContext, committed: &TenantSnapshot, destination: &Destination) -> bool {
    let is_committed = |table: &Arc<TableDef>| committed.tables.get(&table.id).is_some_and(|known| known.def == *table);
    !is_in_tree(&ctx.snapshot.catalog, destination.root.id)
        || (is_committed(&destination.root) && is_committed(&destination.mapping.table))
}

/// Divides the stages of a query among nodes.
struct Layout<'a> {
    query: &'a Query,
    committed: &'a TenantSnapshot,
    /// The home is the last.
    nodes: &'a [NodeId],
    is_ordered: bool,
}

/// The scans of one stage on one node.
#[derive(Clone, Default)]
struct Assignment {
    /// Empty for the home.
    scans: Vec<TableRows>,
    files: Vec<FileShare>,
    rows: Option<u64>,
}

impl Layout<'_> {
    /// With a destination, the last stage writes under the lease.
    async fn plan_stages(
        &self,
        stages: &[Arc<Stage>],
        functions: &Functions,
        destination: Option<(&Destination, Lease)>,
    ) -> Result<(Attempt, Vec<Plan>)> {
        let Query { ctx, source, state, .. } = self.query;
        let (mut links, mut plans, mut messages) = (Vec::new(), Vec::new(), Vec::new());
        let mut inputs = vec![Assignment::default(); self.nodes.len() - 1];
        let describe_load = |(to, lease): &(&Destination, Lease)| Load {
            ctx: ctx.clone(),
            mapping: to.mapping.clone(),
            grant: lease.grant(),
        };
        let load = destination.as_ref().map(describe_load).map(Arc::new);
        for (position, stage) in stages.iter().enumerate() {
            let (own, assignments) = self.divide_stage(stage).map_err(from_datafusion)?;
            let load = load.as_ref().filter(|_| position + 1 == stages.len());
            let task = plan_task(stage, &stages[..position], Some(own), None, load, &state.state)
                .await
                .map_err(from_datafusion)?;
            let summarize =
                |(&node, given): (_, &Assignment)| TaskSummary { node, table_rows: given.rows, report: None };
            let first = if stage.is_spread { 0 } else { self.nodes.len() - 1 };
            *task.link.tasks.lock() = self.nodes.iter().zip(&assignments).skip(first).map(summarize).collect();
            for (all, assignment) in inputs.iter_mut().zip(assignments) {
                all.scans.extend(assignment.scans);
                all.files.extend(assignment.files);
            }
            messages.push(StageMessage::new(stage, stages, &task.link.schema, functions).map_err(from_datafusion)?);
            plans.extend(task.plan);
            links.push(task.link);
        }
        let has_guesses = inputs.iter().flat_map(|given| &given.files).any(FileShare::has_guesses);
        let needs_text = messages.iter().any(StageMessage::needs_text);
        let mut open = Open {
            version: describe_version(&ctx.database),
            id: uuid::Uuid::new_v4().as_u64_pair().1,
            statement: describe_statement(ctx, self.committed, needs_text.then_some(source))?,
            nodes: self.nodes.iter().map(|node| node.0).collect(),
            is_ordered: self.is_ordered,
            stages: messages,
            load: load.as_deref().map(LoadMessage::new).transpose()?,
            ..Open::default()
        };
        open.set_parallelism(state.parallelism.into());
        let encode = |Assignment { scans, files, rows: _ }| {
            Request::Open(Box::new(Open { scans, files, ..open.clone() })).to_frame()
        };
        let requests = inputs.into_iter().map(encode).collect::<Vec<_>>();
        if requests.iter().any(|request| request.len() > FRAME_BYTES_MAX) {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the request is too large"));
        }
        let (nodes, is_ordered) = (self.nodes.to_vec(), self.is_ordered);
        let lease = destination.map(|(_, lease)| lease).into();
        Ok((
            Attempt { id: open.id, nodes, is_ordered, has_guesses, links, requests, failed: Arc::default(), lease },
            plans,
        ))
    }

    /// Returns the stage's plan with the home's shares, and what each node reads.
    fn divide_stage(&self, stage: &Stage) -> PlanResult<(LogicalPlan, Vec<Assignment>)> {
        let mut assignments = vec![Assignment::default(); self.nodes.len()];
        if !stage.is_spread {
            return Ok((stage.plan.clone(), assignments));
        }
        let mut readings = stage.readings.iter();
        let divided = stage.plan.clone().transform_up(|node| {
            let LogicalPlan::TableScan(mut scan) = node else { return Ok(Transformed::no(node)) };
            let reading = readings.next().expect("each scan of a spread stage has a reading");
            if let Some((shares, own)) = find_files(&scan).map(|files| files.divide(self.nodes.len())) {
                assignments.iter_mut().zip(shares).for_each(|(given, share)| given.files.push(share));
                scan.source = provider_as_source(own);
                return Ok(Transformed::yes(LogicalPlan::TableScan(scan)));
            }
            let table = find_table(&scan).expect("only tables and files are spread");
            let slices = match reading {
                Reading::Slices { key, cuts } => Slice::list(&scan, table.snapshot(), *key, cuts)?,
                Reading::Shares | Reading::Whole => Vec::new(),
            };
            let workers = 0..self.nodes.len() - 1;
            let (shares, own) = if matches!(reading, Reading::Shares) {
                self.divide_table(table.snapshot(), self.find_parts(&scan, table, None)?).map_err(to_datafusion)?
            } else {
                let shares = workers.clone().map(|node| self.collect_rows(&scan, table, slices.get(node)));
                let parts = self.find_parts(&scan, table, slices.last())?;
                (shares.collect::<PlanResult<_>>()?, replace_parts((**table.snapshot()).clone(), parts))
            };
            let sizes = shares.iter().map(Share::count_rows).chain([own.rows()]);
            assignments.iter_mut().zip(sizes).for_each(|(given, rows)| *given.rows.get_or_insert(0) += rows);
            for node in workers {
                let rows = describe_rows(table.snapshot(), &shares[node], slices.get(node).copied());
                assignments[node].scans.push(rows.map_err(to_datafusion)?);
            }
            scan.source = provider_as_source(table.with_snapshot(own));
            Ok(Transformed::yes(match slices.last() {
                Some(slice) => slice.restrict_scan(scan)?,
                None => LogicalPlan::TableScan(scan),
            }))
        });
        Ok((divided?.data, assignments))
    }

    /// The parts that may have rows of a scan, or of one slice of it.
    fn find_parts(&self, scan: &TableScan, table: &Table, slice: Option<&Slice>) -> PlanResult<Vec<Arc<Part>>> {
        let conditions = slice.map(|slice| slice.list_conditions(scan)).transpose()?.unwrap_or_default();
        table.kept_parts(&self.query.state.state, &unnormalize_cols(scan.filters.iter().cloned().chain(conditions)))
    }

    /// What a worker needs to read a whole table, or one slice of it.
    fn collect_rows(&self, scan: &TableScan, table: &Table, slice: Option<&Slice>) -> PlanResult<Share> {
        let all = table.snapshot().hot().map_err(to_datafusion)?;
        let hot = all.iter().map(|rows| slice.map_or_else(|| Ok(rows.clone()), |slice| slice.filter_rows(scan, rows)));
        let mut hot = hot.collect::<PlanResult<Vec<_>>>()?;
        hot.retain(|rows| rows.num_rows() > 0);
        Ok(Share { parts: self.find_parts(scan, table, slice)?, hot })
    }

    /// Returns the workers' shares, and the rows that remain for the home.
    fn divide_table(&self, table: &TableSnapshot, parts: Vec<Arc<Part>>) -> Result<(Vec<Share>, Arc<TableSnapshot>)> {
        // Only the home has the parts of an open transaction, or those that were merged since an old snapshot.
        let current = self.committed.tables.get(&table.def.id).map(|current| current.parts.clone()).unwrap_or_default();
        let is_listed = |part: &Arc<Part>| current.is_same(&table.parts) || current.find(&part.meta.path).is_some();
        let (parts, private): (Vec<_>, Vec<_>) = parts.into_iter().partition(is_listed);
        // Sending hot rows costs more than scanning them.
        let sends_hot = self.query.source.is_forced && table.hot_bytes() <= HOT_BYTES_MAX;
        let mut shares = if self.is_ordered || parts.is_empty() {
            let hot = if sends_hot { table.hot()? } else { Arc::default() };
            divide_in_order(&parts, &hot, self.nodes.len())?
        } else {
            divide_evenly(&parts, self.nodes, table.hot_rows() + private.iter().map(|part| part.rows()).sum::<u64>())?
        };
        let mut own = shares.pop().expect("the home has a share");
        own.parts.extend(private);
        let own = match shares.iter().all(|share| share.hot.is_empty()) {
            true => replace_parts(table.clone(), own.parts),
            false => assemble_table(table, own.parts, own.hot)?,
        };
        Ok((shares, own))
    }
}
