//! Plans of queries that come again: prepared statements, and texts that clients such as dashboards send over and over.
//!
//! 1. A text that is parsed again gives the same [`Statement`] (`statement_cache`), and each statement
//!    has its [`PlanCache`].
//! 2. Planned for the second time, a query's plan is optimised, with `$1` … still inside, and kept.
//! 3. From then on only the tables are put in, which are those of the statement's own snapshot, and the parameters.
//!
//! A plan depends on its [`Key`]: the tenant, the role and the catalogs that hold their privileges, the types of parameters,
//! `search_path`, and the settings that casts read. In a condition or a series, `now()` becomes a parameter; elsewhere it is
//! replaced for each run, and the plan is optimised again. A plan that refers to its own statement is not cached ([`look`]): one with session or
//! catalog functions (`current_user`, `current_setting`), system relations, files, sequences, or literals such as `'today'`.
//! The settings and claims that a row policy reads are treated like `now()`.

use std::collections::HashMap;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use arrow::datatypes::SchemaRef;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, internal_datafusion_err};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::expr::Placeholder;
use datafusion::logical_expr::{
    Expr, LogicalPlan, TableProviderFilterPushDown, TableScan, TableSource, Volatility, WindowFunctionDefinition,
};
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{self, Visitor};
use parking_lot::Mutex;
use sightline_context::authorize::{Action, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::query::{PlanScope, QueryContext};
use sightline_passes::walk::{Walk, WalkNested};
use sightline_scan::table::Table;
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_syntax::parser::Statement;
use sightline_syntax::walk;
use sightline_types::column::Column;
use sightline_types::error;
use sightline_types::ids::{RoleId, TableId, TenantId};
use sightline_types::sql_type::SqlType;

use super::generic::{Generic, Hidden, parameterize_calls};
use crate::direct::Pipeline;
use crate::direct::series::Integers;
use crate::function::transaction_time;
use crate::interrupt::run_planning;
use crate::protect::session_values;
use crate::subquery::materialized_cte::{self, SharedQuery};
use crate::{Planned, PlannerRuntime, execute, refine};

/// Plans that a statement may have: one for each tenant, role and the like that it comes from.
const PLANS_MAX: usize = 8;
/// Words in a literal that stand for the time of the statement.
const TIMES: [&str; 4] = ["now", "today", "tomorrow", "yesterday"];

/// The plans of one statement.
#[derive(Debug, Default)]
pub struct PlanCache {
    /// It has been planned before.
    known: AtomicBool,
    plans: Mutex<Vec<Arc<CachedPlan>>>,
}

/// What a plan hangs on besides the text.
#[derive(Debug)]
struct Key {
    tenant: TenantId,
    role: RoleId,
    declared: Vec<Option<SqlType>>,
    settings: Arc<str>,
    meta: Weak<MetaCatalog>,
    catalog: Weak<TenantCatalog>,
}

#[derive(Debug)]
pub(crate) struct CachedPlan {
    key: Key,
    /// None if the plan cannot be kept.
    pub(super) made: Option<Made>,
}

#[derive(Debug)]
pub(super) struct Made {
    /// Tables are [`Absent`].
    plan: LogicalPlan,
    query: Option<Arc<ast::Query>>,
    number: u64,
    /// It calls a function such as `now()` outside conditions and series: then it is not optimised.
    timed: bool,
    /// Such functions in conditions and series, which have become parameters.
    hidden: Vec<Hidden>,
    pub(super) pipeline: Option<Arc<Pipeline>>,
    pub(super) columns: Arc<[Column]>,
    pub(super) parameters: Vec<SqlType>,
}

/// Stands for a table in a plan that is kept, as the table would pin its snapshot.
#[derive(Debug)]
struct Absent {
    is_protected: bool,
    table: TableId,
    schema: SchemaRef,
}

impl TableSource for Absent {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        Ok(vec![TableProviderFilterPushDown::Inexact; filters.len()])
    }
}

impl PlanCache {
    /// That of a statement.
    pub fn of(statement: &Statement) -> &PlanCache {
        statement.plans.get()
    }

    /// Whether a plan is cached.
    pub fn is_cached(&self) -> bool {
        self.plans.lock().iter().any(|kept| kept.made.is_some())
    }

    /// Its first plan is to be kept already.
    pub fn expect_again(&self) {
        self.known.store(true, Ordering::Relaxed);
    }

    /// The plan of the statement's query: a kept one, or what `plan` answers.
    ///
    /// # Errors
    /// Those of `plan`.
    pub fn planned(
        &self,
        ctx: &Arc<QueryContext>,
        query: &ast::Query,
        declared: &[Option<SqlType>],
        plan: impl FnOnce() -> error::Result<Planned>,
    ) -> error::Result<Planned> {
        if !PlanCache::may_share(ctx) {
            return plan();
        }
        if let Some(kept) = self.find(ctx, declared) {
            return kept.bind(ctx).unwrap_or_else(plan);
        }
        let tracker = ctx.track_plan();
        let planned = plan()?;
        if !self.known.swap(true, Ordering::Relaxed) {
            return Ok(planned);
        }
        let is_shared = tracker.find_scope() == PlanScope::Shared && !has_time(query);
        let made = if is_shared { Made::new(ctx, &planned) } else { None };
        // An interrupt must not be cached as a plan that cannot be kept.
        ctx.limits.check()?;
        let kept = Arc::new(CachedPlan { key: Key::new(ctx, declared), made });
        let mut plans = self.plans.lock();
        plans.retain(|kept| kept.key.may_come());
        if plans.len() >= PLANS_MAX {
            plans.remove(0);
        }
        plans.push(kept.clone());
        drop(plans);
        kept.bind(ctx).unwrap_or(Ok(planned))
    }

    /// Temporary relations are the session's own, and rows at hand the statement's.
    pub(super) fn may_share(ctx: &QueryContext) -> bool {
        let has_temporary = ctx.snapshot.catalog.schemas.contains_key(&ctx.temporary_name());
        !has_temporary && ctx.written.is_none() && ctx.given.is_empty() && ctx.done.is_none()
    }

    pub(super) fn find(&self, ctx: &QueryContext, declared: &[Option<SqlType>]) -> Option<Arc<CachedPlan>> {
        self.plans.lock().iter().find(|kept| kept.key.is_of(ctx, declared)).cloned()
    }
}

impl CachedPlan {
    /// The plan for a statement; none if it has to be planned by itself.
    fn bind(&self, ctx: &Arc<QueryContext>) -> Option<error::Result<Planned>> {
        let made = self.made.as_ref()?;
        Some(made.planned(ctx, made.evaluate_hidden(ctx)?))
    }
}

impl Key {
    fn new(ctx: &QueryContext, declared: &[Option<SqlType>]) -> Key {
        Key {
            tenant: ctx.identity.tenant,
            role: ctx.identity.role,
            declared: declared.to_vec(),
            settings: ctx.settings.planning().clone(),
            meta: Arc::downgrade(&ctx.meta),
            catalog: Arc::downgrade(&ctx.snapshot.catalog),
        }
    }

    fn is_of(&self, ctx: &QueryContext, declared: &[Option<SqlType>]) -> bool {
        self.tenant == ctx.identity.tenant
            && self.role == ctx.identity.role
            && std::ptr::eq(self.catalog.as_ptr(), Arc::as_ptr(&ctx.snapshot.catalog))
            && std::ptr::eq(self.meta.as_ptr(), Arc::as_ptr(&ctx.meta))
            && self.settings == *ctx.settings.planning()
            && self.declared == declared
    }

    /// False once one of the catalogs has changed.
    fn may_come(&self) -> bool {
        self.meta.strong_count() > 0 && self.catalog.strong_count() > 0
    }
}

impl Made {
    /// None if the plan cannot be used by another statement, or not be optimised without its parameters.
    fn new(ctx: &Arc<QueryContext>, planned: &Planned) -> Option<Made> {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let ready = PlannerRuntime::of(&ctx.database).state(&ctx.settings);
        let parts = materialized_cte::parts(&planned.plan).ok()?;
        let timed = parts.iter().try_fold(false, |timed, part| Some(timed | look(part, &ready.state)?))?;
        // WITH queries get the filters of their readers, which needs the values of parameters.
        let has_shared = parts.len() > 1;
        if has_shared && (timed || !planned.parameters.is_empty()) {
            return None;
        }
        if execute::is_shown_otherwise(&planned.plan) || !has_typed_parameters(planned) {
            return None;
        }
        let is_printed = planned.columns.iter().any(|column| execute::printer(&column.ty).is_some());
        let generic = match timed {
            true => parameterize_calls(&planned.plan, planned.parameters.len()).filter(|_| !is_printed),
            false => Some((planned.plan.clone(), Vec::new())),
        };
        let timed = generic.is_none();
        let (plan, hidden) = match generic {
            Some((plan, hidden)) => {
                (run_planning(ctx, || ready.state.optimize(&plan).map_err(from_datafusion)).ok()?, hidden)
            }
            None => (planned.plan.clone(), Vec::new()),
        };
        let plan = if has_shared { refine::prepare(ctx, &ready.state, plan).ok()? } else { plan };
        let mut has_table = false;
        let plan = with_sources(plan, &mut |scan: &TableScan| {
            if Integers::of(scan).is_some() {
                return Ok(scan.source.clone());
            }
            let provider = source_as_provider(&scan.source)?;
            let table = provider.downcast_ref::<Table>().map(|t| (t.snapshot().def.id, t.is_protected()));
            let (table, is_protected) = table.ok_or_else(|| internal_datafusion_err!("no table of a user"))?;
            has_table = true;
            Ok(Arc::new(Absent { is_protected, table, schema: scan.source.schema() }))
        });
        let plan = plan.ok()?;
        let find_table =
            |scan: &TableScan| scan.source.downcast_ref::<Absent>().map(|absent| (absent.table, absent.is_protected));
        let compile = || Pipeline::compile(&plan, &planned.columns, &find_table, ready.state.execution_props());
        Some(Made {
            pipeline: (has_table && !timed && !has_shared).then(compile).flatten().map(Arc::new),
            plan,
            query: planned.query.clone(),
            hidden,
            number: NEXT.fetch_add(1, Ordering::Relaxed),
            timed,
            columns: planned.columns.clone(),
            parameters: planned.parameters.clone(),
        })
    }

    /// None if one of the calls fails in this statement.
    pub(super) fn evaluate_hidden(&self, ctx: &QueryContext) -> Option<Vec<ScalarValue>> {
        self.hidden.iter().map(|call| call.evaluate(ctx)).collect()
    }

    /// Its number in the result cache; none if its rows depend on the time.
    pub(super) fn find_result_key(&self) -> Option<u64> {
        let reads_time = self.hidden.iter().any(|call| matches!(call, Hidden::Time(_)));
        (!self.timed && !reads_time).then_some(self.number)
    }

    /// The plan with the tables that the statement sees.
    fn planned(&self, ctx: &Arc<QueryContext>, hidden: Vec<ScalarValue>) -> error::Result<Planned> {
        let plan = with_sources(self.plan.clone(), &mut |scan: &TableScan| {
            let Some(absent) = scan.source.downcast_ref::<Absent>() else { return Ok(scan.source.clone()) };
            let table = ctx.snapshot.tables.get(&absent.table);
            let table = table.ok_or_else(|| internal_datafusion_err!("a plan without its table"))?;
            ctx.limits.0.inputs.add_table(table.def.id);
            let table = ctx.database.table(table.clone(), ctx.identity.tenant, &ctx.memory);
            Ok(provider_as_source(if absent.is_protected { table.mark_protected() } else { table }))
        });
        let plan = match self.timed {
            true => plan.and_then(|plan| session_values::rebind(transaction_time::with_time(plan, ctx)?, ctx)),
            false => plan,
        };
        Ok(Planned {
            plan: plan.map_err(from_datafusion)?,
            columns: self.columns.clone(),
            parameters: self.parameters.clone(),
            allowed: authorize(&ctx.identity, Action::OwnSession)?,
            optimized: self.find_result_key(),
            generic: (!self.timed).then(|| Generic { hidden, pipeline: self.pipeline.clone() }),
            source: None,
            query: self.query.clone(),
        })
    }
}

/// Whether another statement could use the plan; and if so, whether the time is in it.
fn look(plan: &LogicalPlan, state: &SessionState) -> Option<bool> {
    let (mut kept, mut timed) = (true, false);
    let looked = plan.apply_nested(|node| {
        kept &= match node {
            LogicalPlan::TableScan(scan) if SharedQuery::of(scan).is_some() || Integers::of(scan).is_some() => true,
            LogicalPlan::TableScan(scan) => {
                source_as_provider(&scan.source).is_ok_and(|p| p.downcast_ref::<Table>().is_some_and(Table::is_plain))
            }
            LogicalPlan::RecursiveQuery(_) => false,
            _ => true,
        };
        node.apply_expressions(|expr| {
            expr.apply(|e| {
                match e {
                    Expr::ScalarFunction(call) => {
                        kept &= call.func.signature().volatility != Volatility::Volatile;
                        timed |= Hidden::of(&call.func).is_some();
                    }
                    // One of ours is made for the statement.
                    Expr::WindowFunction(call) => {
                        if let WindowFunctionDefinition::WindowUDF(function) = &call.fun {
                            kept &= state.window_functions().values().any(|known| Arc::ptr_eq(known, function));
                        }
                    }
                    _ => {}
                }
                Ok(TreeNodeRecursion::Continue)
            })
        })?;
        Ok(if kept { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Stop })
    });
    looked.ok().filter(|_| kept).map(|_| timed)
}

/// Whether each parameter stands in the plan with the very type that its value will have: an optimised plan casts no more.
fn has_typed_parameters(planned: &Planned) -> bool {
    let typed = |placeholder: &Placeholder| {
        let number = placeholder.id.trim_start_matches('$').parse::<usize>().ok();
        let ty = number.and_then(|n| planned.parameters.get(n.checked_sub(1)?)).map(SqlType::arrow);
        ty.is_some() && ty.as_ref() == placeholder.field.as_ref().map(|f| f.data_type())
    };
    let mut all = true;
    let looked = planned.plan.apply_nested(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|e| {
                all &= if let Expr::Placeholder(placeholder) = e { typed(placeholder) } else { true };
                Ok(TreeNodeRecursion::Continue)
            })
        })
    });
    looked.is_ok() && all
}

/// The plan with another source in each scan.
fn with_sources(
    plan: LogicalPlan,
    source: &mut impl FnMut(&TableScan) -> Result<Arc<dyn TableSource>>,
) -> Result<LogicalPlan> {
    materialized_cte::replace_tables(plan, source, &mut HashMap::new())
}

/// Whether a literal of the query may stand for the time of the statement, as `'yesterday'` does.
pub fn has_time(query: &ast::Query) -> bool {
    struct Literals;
    impl Visitor for Literals {
        type Break = ();

        fn pre_visit_value(&mut self, value: &ast::ValueWithSpan) -> ControlFlow<()> {
            match names_time(&value.value.clone().into_string().unwrap_or_default()) {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        }
    }
    walk::tree(query, &mut Literals).is_break()
}

/// Whether a text has a word that stands for the time of the statement.
pub fn names_time(text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphabetic());
    words.any(|word| TIMES.iter().any(|time| word.eq_ignore_ascii_case(time)))
}
