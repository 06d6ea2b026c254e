//! What DataFusion's planner asks for: relations, functions, types, all seen from one statement of one tenant.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arrow::array::ArrayRef;
use arrow::datatypes::{DataType, FieldRef, SchemaRef};
use datafusion::catalog::TableFunctionArgs;
use datafusion::common::config::ConfigOptions;
use datafusion::common::{Column, DFSchema, Result, TableReference, plan_err};
use datafusion::datasource::cte_worktable::CteWorkTable;
use datafusion::datasource::provider_as_source;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::planner::{ContextProvider, ExprPlanner, RelationPlanner, TypePlanner};
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::{
    AggregateUDF, Expr, HigherOrderUDF, LogicalPlan, LogicalPlanBuilder, ScalarUDF, TableSource, Volatility, WindowUDF,
};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use sightline_context::authorize::privileges::unreadable;
use sightline_context::authorize::{Action, authorize};
use sightline_context::protect::Readers;
use sightline_context::query::{QueryContext, Relation, run_blocking};
use sightline_context::resolve;
use sightline_functions::error;
use sightline_passes::datatype::type_planner::PgTypePlanner;
use sightline_passes::datatype::{enum_functions, json};
use sightline_passes::inline_udf::Kernel;
use sightline_storage::catalog::ViewDef;
use sightline_types::ids::{ColumnId, ViewId};
use sightline_types::privileges::denied;

use crate::NameScope;
use crate::chart::named;
use crate::datatype::{composites, domains, json_populate, row_values};
use crate::endpoint;
use crate::function::{sequences, transaction_time};
use crate::metrics::MetricsSource;
use crate::protect::{Protection, session_values};

/// Views inside views deeper than this are an error: a view can't contain itself, but its text may be replaced.
pub(crate) const VIEW_DEPTH_MAX: usize = 64;

/// The name of the table that a policy filters, and its rows.
pub(crate) type Base = (TableReference, Arc<dyn TableSource>);

/// One statement's view of names.
pub(crate) struct Provider<'a> {
    pub ctx: &'a Arc<QueryContext>,
    pub state: &'a SessionState,
    /// How many views deep.
    pub depth: usize,
    /// Where names without a schema are looked up: the session's `search_path`, or that of the view being planned.
    pub search_path: Vec<String>,
    /// In whose name relations are read: the session's role, or the owner of the view being planned.
    pub readers: &'a Readers,
    pub scope: &'a NameScope,
    /// In the query of a policy, what FROM reads. It is looked up first, and subqueries of the same name do not get it.
    pub base: Cell<Option<Base>>,
    /// Those of the statement, which it may hand to a chart.
    pub parameters: Vec<Option<FieldRef>>,
    /// Those of `state`, and those that need the statement.
    pub relation_planners: Vec<Arc<dyn RelationPlanner>>,
    pub routines: crate::routine::PlannedFunctions,
}

impl Provider<'_> {
    /// The relation of this name, if it may be read: whatever a plan reads comes through here.
    fn relation(&self, name: &TableReference) -> sightline_types::error::Result<Relation> {
        let parts = match name {
            TableReference::Bare { table } => vec![table.to_string()],
            TableReference::Partial { schema, table } => vec![schema.to_string(), table.to_string()],
            TableReference::Full { catalog, schema, table } => {
                vec![catalog.to_string(), schema.to_string(), table.to_string()]
            }
        };
        let relation = match self.depth {
            0 => resolve::find_relation(self.ctx, &self.search_path, &parts),
            _ => resolve::find_known(self.ctx, &self.search_path, &parts),
        };
        let relation = relation.or_else(|e| resolve::or_object(self.ctx, &self.search_path, &parts, e))?;
        if !resolve::is_ours(name.table()) {
            authorize(&self.readers.reader, Action::Read(&relation))?;
        }
        let oid = match &relation {
            Relation::Table(table) => table.id.0,
            Relation::View(view) => view.id.0,
            Relation::Sequence(_) | Relation::System(..) => 0,
        };
        if resolve::list_commands(name.table()).is_some() {
            sightline_context::derived::check_readable(self.ctx, oid, self.readers)?;
            if let Relation::Table(table) = &relation {
                sightline_context::partition::check_readable(self.ctx, table, self.readers)?;
            }
        }
        Ok(relation)
    }

    fn view(&self, view: &Arc<ViewDef>) -> sightline_types::error::Result<LogicalPlan> {
        let scope = self.scope.enter(self.ctx, view, self.deeper(view)?)?;
        self.ctx.view_bytes.fetch_add(view.query.len(), Ordering::Relaxed);
        // Views on views can make a short statement arbitrarily large, and only the outermost one encloses all of that work.
        let nests = || view.depends_on.iter().any(|oid| self.ctx.snapshot.catalog.view(ViewId(*oid)).is_some());
        run_blocking(self.depth == 0 && (self.ctx.is_long() || nests()), || crate::plan_view(self.ctx, view, &scope))
    }

    fn chart(&self, call: &str) -> sightline_types::error::Result<LogicalPlan> {
        let (view, query, publisher) = named::view(self.ctx, &self.search_path, &self.readers.reader, call)?;
        sightline_context::catalog::object_view::check_unhidden(self.ctx, &view, &query)?;
        let published = publisher.map(|dashboard| self.scope.enter(self.ctx, &dashboard, self.depth)).transpose()?;
        let scope = published.as_ref().unwrap_or(self.scope).enter(self.ctx, &view, self.deeper(&view)?)?;
        crate::plan_stored(self.ctx, &view, query, self.parameters.clone(), &scope, None)
    }

    fn plan_endpoint(&self, call: &str) -> sightline_types::error::Result<LogicalPlan> {
        if self.depth > 0 {
            return Err(sightline_context::object::endpoint::refuse_stored_call());
        }
        let (view, query) = endpoint::resolve_call(self.ctx, &self.search_path, &self.readers.reader, call)?;
        sightline_context::catalog::object_view::check_unhidden(self.ctx, &view, &query)?;
        let scope = self.scope.enter(self.ctx, &view, self.deeper(&view)?)?;
        let plan = crate::plan_stored(self.ctx, &view, query, self.parameters.clone(), &scope, None)?;
        // The caller's conditions must not see the rows that the endpoint filters out.
        crate::protect::add_barrier(self.ctx, &view, endpoint::name_columns(plan)?)
    }

    fn bind_function(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        let function = sightline_context::registry::bind_function(self.ctx, name)?;
        // Such a function may read any state of the node.
        if self.ctx.limits.0.inputs.is_recording() && !session_values::is_of_session(name) {
            self.ctx.limits.0.inputs.mark_unstable();
            self.ctx.limits.0.inputs.mark_private();
        }
        Some(function)
    }

    fn deeper(&self, view: &ViewDef) -> sightline_types::error::Result<usize> {
        if self.depth >= VIEW_DEPTH_MAX {
            return Err(sightline_types::error::Error::new(
                sightline_types::error::SqlState::STATEMENT_TOO_COMPLEX,
                format!("views are nested too deeply at \"{}\"", view.name),
            ));
        }
        Ok(self.depth + 1)
    }
}

impl ContextProvider for Provider<'_> {
    fn get_table_source(&self, name: TableReference) -> Result<Arc<dyn TableSource>> {
        let to_df = error::to_datafusion;
        // The planner goes on with the other arms of a union after an error.
        self.ctx.limits.check().map_err(to_df)?;
        if let Some((table, rows)) = self.base.take() {
            let refuse = || to_df(sightline_types::error::Error::unsupported("a policy cannot read system columns"));
            return if table == name { Ok(rows) } else { Err(refuse()) };
        }
        if let Some(call) = sightline_files::Call::of_relation(name.table()).filter(|_| name.schema().is_none()) {
            self.ctx.limits.0.inputs.mark_unstable();
            if let Some((_, table)) = self.ctx.opened_files.iter().find(|(opened, _)| opened == name.table()) {
                self.ctx.mark_uncacheable();
                return Ok(provider_as_source(table.clone()));
            }
            // The beginnings of the files are read here.
            let table = run_blocking(true, || sightline_files::open(self.ctx, &call)).map_err(to_df)?;
            return Ok(provider_as_source(table));
        }
        if let Some(call) = name.table().strip_prefix(named::MARK) {
            return Ok(provider_as_source(Arc::new(datafusion::datasource::ViewTable::new(
                self.chart(call).map_err(to_df)?,
                None,
            ))));
        }
        if let Some(call) = name.table().strip_prefix(endpoint::MARK) {
            let plan = self.plan_endpoint(call).map_err(to_df)?;
            return Ok(provider_as_source(Arc::new(datafusion::datasource::ViewTable::new(plan, None))));
        }
        if let Some((table, column)) = crate::relation::ctid::asked(&name) {
            return crate::relation::ctid::added(self.ctx, &self.get_table_source(table)?, column);
        }
        if let Some(given) = self.ctx.given_named(name.table()) {
            self.scope.collations.record(given.def.has_collations());
            return Ok(provider_as_source(given.provider()?));
        }
        let relation = self.relation(&name).map_err(to_df)?;
        self.scope.collations.record(matches!(&relation, Relation::Table(def) if def.has_collations()));
        match &relation {
            Relation::Table(def) => self.ctx.limits.0.inputs.add_table(self.ctx.snapshot.catalog.find_root(def.id)),
            Relation::Sequence(_) | Relation::System(..) => self.ctx.limits.0.inputs.mark_unstable(),
            Relation::View(_) => {}
        }
        let refused = match resolve::is_ours(name.table()) {
            true => Vec::new(),
            false => unreadable(&self.readers.reader, &relation),
        };
        match relation {
            // ALTER TABLE checks and rewrites the stored rows, of which there are none.
            Relation::Table(def) if def.kind.is_external() && resolve::list_commands(name.table()).is_some() => {
                crate::relation::external::open_table(self.ctx, self.scope, &def, refused)
            }
            Relation::Table(def)
                if !sightline_context::catalog::provider::is_populated(self.ctx, &def)
                    && !resolve::is_ours(name.table()) =>
            {
                Ok(provider_as_source(sightline_context::catalog::provider::unpopulated(self.ctx, &def)))
            }
            Relation::Table(def) => {
                let written = self.ctx.written.as_ref().filter(|_| resolve::is_written(name.table()));
                let Some(snapshot) = written.or_else(|| self.ctx.snapshot.tables.get(&def.id)) else {
                    return plan_err!("table {} has no snapshot", def.name);
                };
                let tenant = self.ctx.identity.tenant;
                let root = Some(self.ctx.snapshot.catalog.find_root(def.id)).filter(|root| *root != def.id);
                let root = root.and_then(|root| self.ctx.snapshot.tables.get(&root));
                let table = self.ctx.database.table(root.unwrap_or(snapshot).clone(), tenant, &self.ctx.memory);
                // Asked for with the places of its rows.
                let places = def.columns.len() > snapshot.def.columns.len();
                let table = if places { table.with_places() } else { table };
                let protection = resolve::list_commands(name.table()).map_or(Ok(None), |commands| {
                    Protection::find(self.ctx, self.scope, &snapshot.def, &commands, &refused)
                });
                let is_open = matches!(protection, Ok(None)) && refused.is_empty();
                let table = if is_open { table } else { table.mark_protected() };
                let select_rows = |refused: Vec<ColumnId>| match root {
                    Some(_) => crate::relation::partition::wrap(&snapshot.def, refused, provider_as_source(table)),
                    None => Ok(provider_as_source(if refused.is_empty() { table } else { table.without(refused) })),
                };
                match protection.map_err(to_df)? {
                    Some(mut protection) => {
                        protection.is_target = places;
                        Ok(Arc::new(protection).wrap(select_rows(Vec::new())?))
                    }
                    None => select_rows(refused),
                }
            }
            Relation::View(view) if self.ctx.snapshot.catalog.is_metrics(view.id) => {
                let scope = self.deeper(&view).and_then(|depth| self.scope.enter(self.ctx, &view, depth));
                Ok(Arc::new(MetricsSource::enter(view, scope.map_err(to_df)?, refused)))
            }
            Relation::View(view) => {
                let plan = guarded(self.view(&view).map_err(to_df)?, &view, &refused)?;
                let renamed = LogicalPlanBuilder::from(plan).build()?;
                Ok(provider_as_source(Arc::new(datafusion::datasource::ViewTable::new(renamed, None))))
            }
            Relation::Sequence(def) => {
                Ok(provider_as_source(Arc::new(sequences::SequenceRelation { ctx: self.ctx.clone(), def })))
            }
            Relation::System(schema, table) => {
                match sightline_context::catalog::system_table(self.ctx, schema, &table)? {
                    Some(provider) => Ok(provider_as_source(provider)),
                    None => plan_err!("relation {schema}.{table} is not built"),
                }
            }
        }
    }

    fn get_table_function_source(&self, name: &str, args: Vec<Expr>) -> Result<Arc<dyn TableSource>> {
        let Some(function) = self.state.table_functions().get(name).cloned() else {
            return Err(error::to_datafusion(error::undefined_function(name)));
        };
        let simplifier = ExprSimplifier::new(
            SimplifyContext::builder().with_config_options(Arc::clone(self.state.config_options())).build(),
        );
        let schema = DFSchema::empty();
        let args = args
            .into_iter()
            .map(|arg| simplifier.coerce(arg, &schema).and_then(|e| simplifier.simplify(e)))
            .collect::<Result<Vec<_>>>()?;
        let provider = function.create_table_provider_with_args(TableFunctionArgs::new(&args, self.state))?;
        Ok(provider_as_source(provider))
    }

    fn create_cte_work_table(&self, name: &str, schema: SchemaRef) -> Result<Arc<dyn TableSource>> {
        Ok(provider_as_source(Arc::new(CteWorkTable::new(name, schema))))
    }

    fn get_expr_planners(&self) -> &[Arc<dyn ExprPlanner>] {
        self.state.expr_planners()
    }

    fn get_relation_planners(&self) -> &[Arc<dyn RelationPlanner>] {
        &self.relation_planners
    }

    fn get_type_planner(&self) -> Option<Arc<dyn TypePlanner>> {
        Some(Arc::new(PgTypePlanner))
    }

    fn get_function_meta(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        if self.depth > 0 && sightline_context::authorize::ISSUERS.contains(&name) {
            return None;
        }
        let marker = crate::collation::marker::find_function(name);
        let declared = crate::collation::declared::find_result_collation(self.ctx, name);
        self.scope.collations.record(marker.is_some() || declared.is_some());
        marker
            .or_else(|| transaction_time::session_function(self.ctx, name))
            .or_else(|| self.routines.find_scalar(name))
            .or_else(|| enum_functions::find(name))
            .or_else(|| domains::function(self.ctx, name))
            .or_else(|| sightline_passes::coerce::recursive_cte_types::function(name))
            .or_else(|| composites::function(self.ctx, name))
            .or_else(|| row_values::function(self.ctx, &self.search_path, name))
            .or_else(|| json::subscripts(name))
            .or_else(|| json_populate::function(self.ctx, name))
            .or_else(|| crate::datatype::subscript_assignment::function(name))
            .or_else(|| self.bind_function(name))
            .or_else(|| self.state.scalar_functions().get(name).cloned())
            .or_else(|| sightline_passes::overload::find_placeholder(name))
            .inspect(|function| {
                if function.signature().volatility == Volatility::Volatile {
                    self.ctx.limits.0.inputs.mark_unstable();
                }
            })
    }

    fn get_higher_order_meta(&self, name: &str) -> Option<Arc<HigherOrderUDF>> {
        self.state.higher_order_functions().get(name).cloned()
    }

    fn get_aggregate_meta(&self, name: &str) -> Option<Arc<AggregateUDF>> {
        if let Some(aggregate) = self.routines.find_aggregate(name) {
            return Some(aggregate);
        }
        let found =
            self.state.aggregate_functions().get(name).cloned().map(sightline_passes::datatype::intervals::widened);
        if crate::has_types(self.ctx) { found.map(sightline_passes::datatype::enums::keeping) } else { found }
    }

    fn get_window_meta(&self, name: &str) -> Option<Arc<WindowUDF>> {
        self.state.window_functions().get(name).cloned()
    }

    fn get_variable_type(&self, _variable_names: &[String]) -> Option<DataType> {
        None
    }

    fn options(&self) -> &ConfigOptions {
        self.state.config_options()
    }

    fn udf_names(&self) -> Vec<String> {
        self.state.scalar_functions().keys().cloned().collect()
    }

    fn higher_order_function_names(&self) -> Vec<String> {
        self.state.higher_order_functions().keys().cloned().collect()
    }

    fn udaf_names(&self) -> Vec<String> {
        self.state.aggregate_functions().keys().cloned().collect()
    }

    fn udwf_names(&self) -> Vec<String> {
        self.state.window_functions().keys().cloned().collect()
    }
}

/// The view's columns, of which those that may not be read fail once a query needs them.
pub(crate) fn guarded(plan: LogicalPlan, view: &ViewDef, refused: &[ColumnId]) -> Result<LogicalPlan> {
    if refused.is_empty() {
        return Ok(plan);
    }
    let fields = plan.schema().iter().map(|(relation, field)| (relation.cloned(), field.clone()));
    let guarded = |(number, (relation, field)): (u16, (Option<TableReference>, FieldRef))| {
        let column = Expr::Column(Column::new(relation, field.name()));
        if refused.contains(&ColumnId(number)) { refuse_column(column, &field, "view", &view.name) } else { column }
    };
    let exprs = (1..).zip(fields).map(guarded).collect::<Vec<_>>();
    LogicalPlanBuilder::from(plan).project(exprs)?.build()
}

/// A column that fails with 42501 once a query needs it.
pub(crate) fn refuse_column(column: Expr, field: &FieldRef, noun: &'static str, relation: &str) -> Expr {
    let relation = relation.to_owned();
    let refuse = move |_: &[ArrayRef]| -> Result<ArrayRef> { Err(error::to_datafusion(denied(noun, &relation))) };
    Kernel::call(&format!("unreadable {}", field.name()), field.clone(), vec![column], Arc::new(refuse))
        .alias(field.name())
}
