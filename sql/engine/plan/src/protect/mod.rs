//! The one place that protects a table: scan, policy filter, [`barrier`], masks.
//!
//! The provider returns a [`Protected`] source, so that clauses such as AS OF can still replace the scan inside it. The pass
//! [`expand_protected_tables`] then puts the plan nodes in its place. A source that the pass misses cannot be scanned.

pub mod barrier;
mod barrier_exec;
pub mod check;
mod leakproof;
pub mod privacy;
pub(crate) mod session_values;

use std::sync::Arc;

use arrow::datatypes::{Field, FieldRef, Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result, TableReference, internal_datafusion_err, internal_err};
use datafusion::datasource::{DefaultTableSource, ViewTable, provider_as_source, source_as_provider};
use datafusion::logical_expr::{
    Expr, LogicalPlan, LogicalPlanBuilder, TableScan, TableScanBuilder, TableSource, TableType,
};
use datafusion::physical_plan::ExecutionPlan;
use sightline_context::error::from_datafusion;
use sightline_context::masking::{ColumnMask, plan_masks};
use sightline_context::protect::policy::{self, Command, Condition, Predicate};
use sightline_context::protect::privacy::TablePrivacy;
use sightline_context::protect::{list_row_filters, may_protect, name_select_policies};
use sightline_context::query::QueryContext;
use sightline_context::resolve::stored_column_name;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_scan::table::Table;
use sightline_storage::catalog::{ColumnDef, TableDef, ViewDef};
use sightline_syntax::parser;
use sightline_types::error::{self, Error, SqlState};
use sightline_types::ids::ColumnId;

use self::barrier::Barrier;
use crate::NameScope;
use crate::collation::seal;
use crate::provider::{VIEW_DEPTH_MAX, refuse_column};

type Source = Arc<dyn TableSource>;

/// What stands between a table and one reader.
#[derive(Debug)]
pub(crate) struct Protection {
    table: Arc<TableDef>,
    conditions: Vec<Condition>,
    masks: Vec<ColumnMask>,
    /// If set, only [`privacy::PrivateRows`] may read the table.
    privacy: Option<TablePrivacy>,
    /// Columns without a privilege. Policies and masks may still read them.
    refused: Vec<ColumnId>,
    /// The table is the target of a write: hidden columns have the stored values of the masked ones.
    pub(crate) is_target: bool,
    scope: NameScope,
}

impl Protection {
    /// The protection of a table against the readers of a scope, or none if they see all of it.
    ///
    /// # Errors
    /// 42501 under `row_security = off`; 42P17 if a policy needs itself.
    pub(crate) fn find(
        ctx: &QueryContext,
        scope: &NameScope,
        table: &Arc<TableDef>,
        commands: &[Command],
        refused: &[ColumnId],
    ) -> error::Result<Option<Protection>> {
        if !may_protect(ctx) {
            return Ok(None);
        }
        let conditions = list_row_filters(ctx, table, &scope.readers, commands)?;
        let masks = plan_masks(ctx, table, &scope.readers.list_masked())?;
        let privacy = TablePrivacy::find(ctx, table.id, &scope.readers.list_masked())?;
        if conditions.is_empty() && masks.is_empty() && privacy.is_none() {
            return Ok(None);
        }
        let has_subquery = || list_predicates(&conditions).any(|predicate| !predicate.reads.is_empty());
        if (scope.expanding.contains(&table.id) || scope.depth >= VIEW_DEPTH_MAX) && has_subquery() {
            let message = format!("infinite recursion detected in policy for relation \"{}\"", table.name);
            return Err(Error::new(SqlState::new("42P17"), message));
        }
        let (table, refused, scope) = (table.clone(), refused.to_vec(), scope.clone());
        Ok(Some(Protection { table, conditions, masks, privacy, refused, is_target: false, scope }))
    }

    /// The protected form of the table's rows.
    pub(crate) fn wrap(self: Arc<Self>, rows: Source) -> Source {
        // A mask may return NULL for a NOT NULL column.
        let relax = |field: &FieldRef| match self.find_mask(field.name()) {
            Some(_) => Arc::new(Field::clone(field).with_nullable(true)),
            None => field.clone(),
        };
        let stored = self.list_stored().map(|(column, name)| column.ty.field_ref(&name));
        let schema = Arc::new(Schema::new(rows.schema().fields().iter().map(relax).chain(stored).collect::<Vec<_>>()));
        provider_as_source(Arc::new(Protected { protection: self, rows, schema }))
    }

    /// The masked columns of a target, each with the name of its hidden column.
    fn list_stored(&self) -> impl Iterator<Item = (&ColumnDef, String)> {
        let masked =
            self.masks.iter().filter(|_| self.is_target).filter_map(|mask| self.table.column_by_id(mask.column));
        masked.map(|column| (column, stored_column_name(self.table.id, column.id)))
    }

    fn find_mask(&self, column: &str) -> Option<&ColumnMask> {
        self.masks.iter().find(|mask| self.table.column_by_id(mask.column).is_some_and(|own| own.name == column))
    }

    fn expand(&self, ctx: &Arc<QueryContext>, scan: TableScan, rows: Source) -> Result<LogicalPlan> {
        let (has_filters, name) = (!scan.filters.is_empty(), name_table(ctx, &self.table));
        let mut plan =
            LogicalPlan::TableScan(TableScanBuilder::new(name, rows.clone()).with_filters(scan.filters).build()?);
        if !self.conditions.is_empty() {
            let rows = if has_filters { provider_as_source(Arc::new(ViewTable::new(plan, None))) } else { rows };
            let filtered = plan_filter(ctx, &self.scope, &self.table, &self.conditions, rows).map_err(to_datafusion)?;
            let policies = name_select_policies(ctx, &self.table, &self.scope.readers).map_err(to_datafusion)?;
            let is_opaque = !policy::is_owner(&ctx.identity, self.table.owner);
            plan = Barrier::wrap(filtered, &self.table.name, policies, is_opaque);
        }
        LogicalPlanBuilder::from(self.apply_masks(plan)?).alias(scan.table_name)?.build()
    }

    /// Replaces masked and refused columns. It is above the barrier, so a mask never runs on a hidden row.
    fn apply_masks(&self, plan: LogicalPlan) -> Result<LogicalPlan> {
        if self.masks.is_empty() && self.refused.is_empty() && self.privacy.is_none() {
            return Ok(plan);
        }
        let schema = plan.schema().clone();
        let read_stored = |id: &ColumnId| -> Result<Expr> {
            let column =
                self.table.column_by_id(*id).ok_or_else(|| internal_datafusion_err!("a mask without its column"))?;
            Ok(Expr::from(schema.qualified_field_with_unqualified_name(&column.name)?))
        };
        let mut columns = Vec::with_capacity(schema.fields().len());
        for (qualifier, field) in schema.iter() {
            let (name, stored) = (field.name(), Expr::from((qualifier, field)));
            let is_refused =
                !self.refused.is_empty() && self.table.column(name).is_some_and(|c| self.refused.contains(&c.id));
            columns.push(match self.find_mask(name) {
                _ if is_refused => refuse_column(stored, field, "table", &self.table.name),
                Some(mask) => {
                    mask.function.call(mask.arguments.iter().map(read_stored).collect::<Result<_>>()?).alias(name)
                }
                None => stored,
            });
        }
        for (column, name) in self.list_stored() {
            columns.push(read_stored(&column.id)?.alias(name));
        }
        if let Some(found) = &self.privacy {
            columns.push(read_stored(&ColumnId(found.policy.unit))?.alias(privacy::STORED_UNIT));
        }
        LogicalPlanBuilder::from(plan).project(columns)?.build()
    }
}

/// A table whose protection is not in the plan yet.
struct Protected {
    protection: Arc<Protection>,
    rows: Source,
    schema: SchemaRef,
}

impl std::fmt::Debug for Protected {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Protected({})", self.protection.table.name)
    }
}

#[async_impl]
impl TableProvider for Protected {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        _: &dyn Session,
        _: Option<&Vec<usize>>,
        _: &[Expr],
        _: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        internal_err!("the protection of table {} was not applied", self.protection.table.name)
    }
}

fn find_protected(source: &Source) -> Option<&Protected> {
    source.downcast_ref::<DefaultTableSource>()?.table_provider.downcast_ref()
}

/// The stored rows of a protected source, and the columns that are masked in it.
pub(crate) fn unwrap_rows(source: &Source) -> (&Source, Vec<ColumnId>) {
    match find_protected(source) {
        Some(found) => (&found.rows, found.protection.masks.iter().map(|mask| mask.column).collect()),
        None => (source, Vec::new()),
    }
}

/// Replaces the rows of a table by others with the same columns first, under the same protection.
pub(crate) fn replace_rows(source: &Source, replace: impl FnOnce(&Source) -> Result<Source>) -> Result<Source> {
    let replace = |rows: &Source| crate::relation::partition::replace_rows(rows, replace);
    match find_protected(source) {
        Some(protected) => Ok(protected.protection.clone().wrap(replace(&protected.rows)?)),
        None => replace(source),
    }
}

/// Replaces each scan of a protected table by the nodes that protect it.
pub(crate) fn expand_protected_tables(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    let expanded = plan.transform_up_nested(|node| {
        let LogicalPlan::TableScan(scan) = node else { return Ok(Transformed::no(node)) };
        let source = scan.source.clone();
        match find_protected(&source) {
            Some(protected) if let Some(found) = &protected.protection.privacy => {
                let hint = "Select dp_count, dp_sum or dp_avg from the table alone, without a list of column aliases.";
                Err(to_datafusion(found.refuse_rows().hint(hint)))
            }
            Some(protected) => protected.protection.expand(ctx, scan, protected.rows.clone()).map(Transformed::yes),
            None => Ok(Transformed::no(LogicalPlan::TableScan(scan))),
        }
    });
    Ok(expanded?.data)
}

/// Puts a barrier above the plan of a view that has the option `security_barrier`.
pub(crate) fn protect_view(ctx: &QueryContext, view: &ViewDef, plan: LogicalPlan) -> error::Result<LogicalPlan> {
    if !policy::ViewSecurity::of(&ctx.snapshot.catalog, view.id.0)?.is_barrier() {
        return Ok(plan);
    }
    add_barrier(ctx, view, plan)
}

/// Tells the tables of a plan that the reader may not see all their rows.
fn mark_tables(plan: LogicalPlan) -> Result<LogicalPlan> {
    let marked = plan.transform_up_nested(|node| {
        let LogicalPlan::TableScan(mut scan) = node else { return Ok(Transformed::no(node)) };
        let provider = source_as_provider(&scan.source).ok();
        let Some(table) = provider.as_ref().and_then(|provider| provider.downcast_ref::<Table>()) else {
            return Ok(Transformed::no(LogicalPlan::TableScan(scan)));
        };
        scan.source = provider_as_source(table.mark_protected());
        Ok(Transformed::yes(LogicalPlan::TableScan(scan)))
    });
    Ok(marked?.data)
}

/// Puts a barrier above the plan of a view or endpoint.
pub(crate) fn add_barrier(ctx: &QueryContext, view: &ViewDef, plan: LogicalPlan) -> error::Result<LogicalPlan> {
    let is_opaque = !policy::is_owner(&ctx.identity, view.owner);
    let plan = if is_opaque { mark_tables(plan).map_err(from_datafusion)? } else { plan };
    // A barrier does not maintain an order, so the view's ORDER BY stays above it.
    let placed = session_values::detach(ctx, plan)?.transform_down(|node| {
        Ok(match ends_with_sort(&node) {
            true => Transformed::no(node),
            false => {
                Transformed::new(Barrier::wrap(node, &view.name, Vec::new(), is_opaque), true, TreeNodeRecursion::Stop)
            }
        })
    });
    Ok(placed.map_err(from_datafusion)?.data)
}

fn ends_with_sort(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(projection) => ends_with_sort(&projection.input),
        LogicalPlan::Filter(filter) if seal::read_seal(plan).is_some() => ends_with_sort(&filter.input),
        other => matches!(other, LogicalPlan::Sort(sort) if sort.fetch.is_none()),
    }
}

fn name_table(ctx: &QueryContext, table: &TableDef) -> TableReference {
    let schema = ctx.snapshot.catalog.schema(table.schema).map_or("", |schema| &schema.name);
    TableReference::partial(schema, table.name.as_str())
}

fn list_predicates(conditions: &[Condition]) -> impl Iterator<Item = &Predicate> {
    conditions.iter().flat_map(|condition| &condition.alternatives)
}

/// Plans the `rows` of a table that meet all conditions. Subqueries in them are read by the readers of the scope.
fn plan_filter(
    ctx: &Arc<QueryContext>,
    scope: &NameScope,
    table: &TableDef,
    conditions: &[Condition],
    rows: Source,
) -> error::Result<LogicalPlan> {
    list_predicates(conditions).try_for_each(|predicate| predicate.check_reads(&ctx.snapshot.catalog, table))?;
    let view = Predicate::combine(conditions).to_view(&ctx.snapshot.catalog, table);
    let mut scope = NameScope { depth: scope.depth + 1, search_path: view.search_path.clone(), ..scope.clone() };
    scope.expanding.push(table.id);
    scope.collations.record(table.has_collations());
    let (stored, base) = (rows.schema(), (name_table(ctx, table), rows));
    let plan = crate::plan_stored(ctx, &view, parser::packed_query(&view.query)?, Vec::new(), &scope, Some(base))?;
    let (plan, sealed) = seal::remove_seal(plan);
    let LogicalPlan::Projection(list) = session_values::detach(ctx, plan)? else {
        return Err(Error::internal("a policy was not planned as a filter"));
    };
    let columns = list.input.schema().columns().into_iter().take(stored.fields().len()).collect::<Vec<_>>();
    if !columns.iter().map(|column| &column.name).eq(stored.fields().iter().map(|field| field.name())) {
        return Err(Error::internal("a policy changed the columns of its table"));
    }
    // The projection is where the optimizer drops the columns that only the policy reads.
    let projected = LogicalPlanBuilder::from(list.input).project(columns.into_iter().map(Expr::Column));
    let plan = projected.and_then(LogicalPlanBuilder::build).map_err(from_datafusion)?;
    if sealed.is_some() { seal::seal_table_rows(plan, table).map_err(from_datafusion) } else { Ok(plan) }
}
