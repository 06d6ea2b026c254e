//! What all statements of a node share to plan and run: functions, optimizer rules, the runtime with its memory pool.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use datafusion::common::config::ConfigNonZeroUsize;
use datafusion::execution::TaskContext;
use datafusion::execution::context::SessionContext;
use datafusion::execution::runtime_env::{RuntimeEnv, RuntimeEnvBuilder};
use datafusion::execution::session_state::{SessionState, SessionStateBuilder};
use datafusion::optimizer::{Analyzer, Optimizer};
use datafusion::prelude::SessionConfig;
use parking_lot::Mutex;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::feature_function::{self, Implementation};
use sightline_context::memory::{Owner, StatementMemory};
use sightline_context::registry::{self, OptimizerRules, PhysicalRule};
use sightline_context::settings::Settings;
use sightline_passes::coerce::cast_semantics::Meaning;
use sightline_passes::datatype::arrays::Arrays;
use sightline_passes::datatype::datetime_operators::Operators;
use sightline_passes::datatype::json::JsonOperators;
use sightline_passes::interrupt;
use sightline_passes::lower::short_circuit::{GuardFilters, Guards};
use sightline_passes::optimize::late_projection::physical_rules;
use sightline_passes::optimize::tie_order::Ties;
use sightline_scan::{FuseScans, LateColumns, OrderFilteredScans};
use sightline_storage::budget::{Holder, Sizes};
use sightline_syntax::statement_cache::StatementCache;
use sightline_types::error::Result;

use crate::cache::results::Results;
use crate::chart::Planner;
use crate::datatype::row_values::Records;
use crate::memory::{BoundMemory, measured_array_agg, with_join_sides};
use crate::query_queue::QueryQueue;
use crate::relation::as_of::Past;
use crate::relation::join_using::Relations;

/// The most states kept, one a combination of settings that change a plan.
const STATES_MAX: usize = 256;
/// Plans that read fewer rows run in one partition: splitting costs more than it gains.
pub(crate) const SMALL_ROWS: usize = 100_000;

/// With so few threads a join is faster if one of them makes the hash table: else both sides are copied, dealt out by their
/// keys. Over TPC-H that is a sixth of the time on two cores.
const FEW_THREADS: usize = 4;
/// The largest side that a table is made of at once then.
const BUILD_BYTES_MAX: usize = 256 << 20;
const BUILD_ROWS_MAX: usize = 4 << 20;

/// Where there is memory enough, a join's table is an array of places by key if one key in 33 is there, and not only one in 7: the
/// array takes at most 132 bytes a row, and finds a row in half the time.
const ARRAY_DENSITY: f64 = 0.03;
const ARRAY_MEMORY_MIN: u64 = 4 << 30;

/// Rows are grouped twice, before they are dealt out to threads and after. The first time is left out once so many rows have shown more
/// groups than this share of them: over the questions of `bench web` that group by much, a third of the time.
const GROUPS_SHARE: f64 = 0.3;
const GROUPS_ROWS: usize = 32 * 1024;

/// What is a batch, and a side of a join that is too large for one hash table, under [`Parallelism::Regress`].
const REGRESS_BATCH_ROWS: usize = 3;
const REGRESS_BUILD_BYTES: usize = 128;
const REGRESS_BUILD_ROWS: usize = 8;

/// In how many partitions a plan runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Parallelism {
    /// In one: for few rows.
    Serial,
    /// In one for each thread.
    Parallel,
    /// `force_parallel_mode = regress`: a dozen rows are planned and run as millions would be, so that tests meet those plans.
    Regress,
}

/// The planning state of a node.
pub struct PlannerRuntime {
    runtime: Arc<RuntimeEnv>,
    threads: usize,
    sort_reserve: usize,
    /// Whether the node has much memory.
    ample: bool,
    states: Mutex<States>,
    pub texts: StatementCache,
    pub(crate) results: Arc<Results>,
    pub(crate) queue: Arc<QueryQueue>,
    /// Texts that ran as their templates.
    pub shared_queries: AtomicU64,
    /// Queries that ran without the physical planner.
    pub direct_queries: AtomicU64,
}

/// By the settings that planning reads, and how their plans run.
type States = HashMap<(Arc<str>, Parallelism), Arc<CachedSessionState>>;

/// A state, made once: it holds large maps of functions.
pub struct CachedSessionState {
    pub state: SessionState,
    pub parallelism: Parallelism,
    /// For plans that are optimised but for the values of their parameters.
    pub simplifier: Optimizer,
    /// What tasks take of it: no maps of functions, as these would be copied for each statement.
    task: Task,
}

impl PlannerRuntime {
    /// Makes the runtime over the engine's objects.
    ///
    /// # Errors
    /// XX000 if DataFusion refuses the settings.
    pub fn new(database: &Database) -> Result<PlannerRuntime> {
        let Database { options, memory, .. } = database;
        let Sizes { metadata_cache: cache, statement_cache, .. } = Sizes::new(memory.budget().limit());
        memory.budget().take(Holder::Caches, cache + statement_cache);
        let node = memory.statement(Owner::node());
        let runtime = RuntimeEnvBuilder::new()
            .with_memory_pool(node.pool())
            .with_metadata_cache_limit(usize::try_from(cache).unwrap_or(usize::MAX))
            .build_arc()
            .map_err(from_datafusion)?;
        sightline_scan::register_objects(&runtime, database.engine.objects());
        let cores = std::thread::available_parallelism().map_or(2, NonZeroUsize::get);
        let threads = if options.threads == 0 { cores } else { options.threads };
        let states = Mutex::default();
        Ok(PlannerRuntime {
            runtime,
            threads,
            sort_reserve: node.sort_reserve(),
            ample: memory.budget().limit() >= ARRAY_MEMORY_MIN,
            states,
            texts: StatementCache::new(statement_cache),
            shared_queries: AtomicU64::new(0),
            direct_queries: AtomicU64::new(0),
            results: Results::new(memory.budget().clone(), options.result_cache_bytes),
            queue: Arc::new(QueryQueue::new(database.configuration.limits.clone(), threads)),
        })
    }

    /// That of a node.
    pub fn of(database: &Database) -> &PlannerRuntime {
        database.extension()
    }

    /// What the runtimes of all statements have in common.
    pub fn runtime(&self) -> &Arc<RuntimeEnv> {
        &self.runtime
    }

    /// How many queries were answered by results that were kept.
    pub fn result_hits(&self) -> u64 {
        self.results.hits()
    }

    /// The state for these settings, for plans of any size.
    pub fn state(&self, settings: &Settings) -> Arc<CachedSessionState> {
        self.ready(settings, Parallelism::Parallel)
    }

    /// The state for these settings, whose plans run so.
    pub fn ready(&self, settings: &Settings, parallelism: Parallelism) -> Arc<CachedSessionState> {
        let key = (settings.format_key().clone(), parallelism);
        let mut states = self.states.lock();
        if let Some(found) = states.get(&key) {
            return found.clone();
        }
        if states.len() >= STATES_MAX {
            states.clear();
        }
        let made = Arc::new(self.make(settings, parallelism));
        states.insert(key, made.clone());
        made
    }

    fn make(&self, settings: &Settings, parallelism: Parallelism) -> CachedSessionState {
        let mut config = SessionConfig::new()
            .with_target_partitions(if parallelism == Parallelism::Serial { 1 } else { self.threads })
            .with_information_schema(false)
            .with_create_default_catalog_and_schema(false);
        let options = config.options_mut();
        options.sql_parser.default_null_ordering = "nulls_max".to_string();
        options.sql_parser.parse_float_as_decimal = true;
        // Who sorts a subquery wants its rows in that order, also where no LIMIT makes it count.
        options.sql_parser.enable_subquery_sort_elimination = false;
        options.execution.time_zone = Some(settings.time_zone().to_string());
        options.execution.parquet.pushdown_filters = false;
        options.execution.parquet.bloom_filter_on_read = true;
        // Logical and physical expressions do not agree on what can be NULL, as of `b IS TRUE`.
        options.execution.skip_physical_aggregate_schema_check = true;
        options.execution.collect_statistics = true;
        options.execution.sort_spill_reservation_bytes = self.sort_reserve;
        // One batch per spill file of an exchange. Two writers can have a file open each, and the reader then waits for the
        // first to grow while its batch is in the second: a deadlock.
        options.execution.max_spill_file_size_bytes = ConfigNonZeroUsize::try_new(1).expect("1 is not zero");
        if self.threads <= FEW_THREADS {
            options.optimizer.hash_join_single_partition_threshold = BUILD_BYTES_MAX;
            options.optimizer.hash_join_single_partition_threshold_rows = BUILD_ROWS_MAX;
        }
        options.execution.skip_partial_aggregation_probe_ratio_threshold = GROUPS_SHARE;
        options.execution.skip_partial_aggregation_probe_rows_threshold = GROUPS_ROWS;
        if self.ample {
            options.execution.perfect_hash_join_min_key_density = ARRAY_DENSITY;
        }
        options.explain.logical_plan_only = false;
        if parallelism == Parallelism::Regress {
            options.execution.skip_partial_aggregation_probe_rows_threshold = REGRESS_BATCH_ROWS;
            options.optimizer.hash_join_single_partition_threshold = REGRESS_BUILD_BYTES;
            options.optimizer.hash_join_single_partition_threshold_rows = REGRESS_BUILD_ROWS;
            config = config.with_batch_size(REGRESS_BATCH_ROWS).with_target_partitions(self.threads.max(2));
        }
        let mut rules = Analyzer::new().rules;
        rules.push(Arc::new(Meaning::new(settings.format())));
        let mut logical = sightline_passes::workaround::logical();
        let simplify = logical.iter().find(|rule| rule.name() == "simplify_expressions").cloned();
        let mut physical = with_join_sides(physical_rules());
        physical.extend([Arc::new(Guards) as PhysicalRule, Arc::new(Ties), Arc::new(BoundMemory)]);
        for feature in registry::entries::<OptimizerRules>() {
            (feature.logical)(&mut logical);
            (feature.physical)(&mut physical);
        }
        let sort_pushdown = physical.iter().position(|rule| rule.name() == "PushdownSort");
        let at = sort_pushdown.expect("DataFusion has this rule");
        physical.splice(at..at, [Arc::new(LateColumns) as PhysicalRule, Arc::new(OrderFilteredScans)]);
        physical.extend([Arc::new(FuseScans) as PhysicalRule, Arc::new(GuardFilters)]);
        let mut builder = SessionStateBuilder::new()
            .with_config(config)
            .with_runtime_env(self.runtime.clone())
            .with_default_features()
            .with_analyzer_rules(rules)
            .with_optimizer_rules(interrupt::wrap_logical_rules(logical))
            .with_physical_optimizer_rules(interrupt::wrap_physical_rules(physical));
        let planners = [
            Arc::new(sightline_passes::planner_bypass::Connectives) as _,
            Arc::new(sightline_passes::overload::planner::OverloadPlanner(settings.format())) as _,
            Arc::new(Records) as _,
            Arc::new(JsonOperators) as _,
            Arc::new(Arrays) as _,
            Arc::new(Operators) as _,
            Arc::new(sightline_passes::planner_bypass::Detour) as _,
        ];
        builder.expr_planners().get_or_insert_default().splice(0..0, planners);
        let builder = builder.with_relation_planners(vec![
            Arc::new(sightline_passes::lower::tablesample::Sample),
            Arc::new(Relations),
            Arc::new(Past),
            Arc::new(crate::relation::packed_values::PackedValues(settings.format())),
        ]);
        let state = builder.with_query_planner(Arc::new(Planner)).build();
        let context = SessionContext::new_with_state(state);
        for function in sightline_functions::register_all() {
            context.register_udf(function.as_ref().clone());
        }
        sightline_functions::anomaly::all().for_each(|function| context.register_udwf(function));
        context.register_udf(sightline_passes::datatype::generate_series::generate_series());
        context.register_udf(sightline_passes::lower::set_operations::with_ties_function());
        sightline_passes::coerce::unknown_literals::marks().into_iter().for_each(|mark| context.register_udf(mark));
        context.register_udf(crate::window::mark_function());
        context.register_udf(crate::relation::asof_join::mark_function());
        for function in sightline_passes::datatype::json::functions(&settings.format()) {
            context.register_udf(function);
        }
        context.register_udaf(measured_array_agg());
        for function in sightline_functions::register_all_aggregates() {
            context.register_udaf(function.as_ref().clone());
        }
        sightline_passes::datatype::numeric::wrapped(&context);
        sightline_passes::datatype::numeric::aggregates(&context);
        for function in feature_function::list() {
            match &function.implementation {
                Implementation::Scalar(scalar) => context.register_udf(scalar.as_ref().clone()),
                Implementation::Aggregate(aggregate) => context.register_udaf(aggregate.as_ref().clone()),
                Implementation::Window(window) => context.register_udwf(window.as_ref().clone()),
                Implementation::Relation | Implementation::External => {}
            }
        }
        let state = context.state();
        let config = state.config().clone();
        let task = Task { session: state.session_id().to_string(), last: Mutex::new(config.clone()), config };
        CachedSessionState { state, parallelism, simplifier: Optimizer::with_rules(Vec::from_iter(simplify)), task }
    }
}

impl CachedSessionState {
    /// Where a statement runs.
    pub(crate) fn task(&self, memory: &StatementMemory, shared: &RuntimeEnv) -> Result<Arc<TaskContext>> {
        let runtime = memory.runtime(shared).map_err(from_datafusion)?;
        let Task { session, config, last } = &self.task;
        let (scalar, higher, aggregate, window) = Default::default();
        let reserve = memory.sort_reserve();
        let is_right = |c: &SessionConfig| c.options().execution.sort_spill_reservation_bytes == reserve;
        let config = if is_right(config) {
            config.clone()
        } else {
            let mut last = last.lock();
            if !is_right(&last) {
                last.options_mut().execution.sort_spill_reservation_bytes = reserve;
            }
            last.clone()
        };
        Ok(Arc::new(TaskContext::new(None, session.clone(), config, scalar, higher, aggregate, window, runtime)))
    }
}

struct Task {
    session: String,
    config: SessionConfig,
    /// As `config`, for the last statement whose sorts may have less memory: its plans share it.
    last: Mutex<SessionConfig>,
}

impl std::fmt::Debug for PlannerRuntime {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared").field("threads", &self.threads).finish_non_exhaustive()
    }
}
