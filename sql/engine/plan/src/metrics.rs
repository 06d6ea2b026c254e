//! What the planner offers to the feature that implements metrics.
//!
//! The provider returns a [`MetricsSource`] for a view of CREATE METRICS, so DataFusion resolves the query's names as for any
//! table. The [`MetricsPass`] then replaces each scan of it. A source that the pass misses cannot be scanned.

use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::{LogicalPlan, TableScan, TableSource};
use datafusion::sql::sqlparser::ast;
use sightline_context::catalog::object_view::check_unhidden;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_passes::lower::deferred_aggregates::restore_aggregates;
use sightline_scan::table::Table;
use sightline_storage::catalog::definition::METRICS_KIND;
use sightline_storage::catalog::{TableDef, ViewDef};
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;

use crate::relation::partition;
use crate::{NameScope, protect, provider};

/// Replaces the scans of metrics, and the calls of `measure`, in a plan from the SQL planner.
pub struct MetricsPass(pub fn(&Arc<QueryContext>, LogicalPlan) -> datafusion::common::Result<LogicalPlan>);

impl ExtensionPoint for MetricsPass {}

pub(crate) fn expand_metrics(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> datafusion::common::Result<LogicalPlan> {
    if ctx.snapshot.catalog.definitions.list_kind(METRICS_KIND).next().is_none() {
        return Ok(plan);
    }
    registry::entries::<MetricsPass>().iter().try_fold(plan, |plan, pass| (pass.0)(ctx, plan))
}

/// Metrics whose query is not in the plan yet.
pub struct MetricsSource {
    pub view: Arc<ViewDef>,
    /// The columns that the reader has no privilege on.
    pub refused: Vec<ColumnId>,
    /// The scope inside the view.
    scope: NameScope,
    schema: SchemaRef,
}

impl MetricsSource {
    pub(crate) fn enter(view: Arc<ViewDef>, scope: NameScope, refused: Vec<ColumnId>) -> MetricsSource {
        let fields = Vec::from_iter(view.columns.iter().map(|(name, ty)| ty.field_ref(name)));
        MetricsSource { view, refused, scope, schema: Arc::new(Schema::new(fields)) }
    }

    /// A source for checking the definition, with the session's own privileges.
    pub fn for_check(ctx: &QueryContext, view: Arc<ViewDef>) -> MetricsSource {
        let scope = NameScope { depth: 1, search_path: view.search_path.clone(), ..NameScope::session(ctx) };
        MetricsSource::enter(view, scope, Vec::new())
    }

    pub fn of(scan: &TableScan) -> Option<&MetricsSource> {
        scan.source.downcast_ref()
    }

    /// Plans a query with the view's names and readers, as far as the SQL planner does.
    ///
    /// # Errors
    /// Those of planning.
    pub fn draft_plan(&self, ctx: &Arc<QueryContext>, query: ast::Query) -> Result<LogicalPlan> {
        check_unhidden(ctx, &self.view, &query)?;
        let query = crate::rewrite_stored(ctx, &self.view, query)?;
        restore_aggregates(crate::draft_plan(ctx, query, Vec::new(), &self.scope, None)?).map_err(from_datafusion)
    }

    /// Runs the passes over a part of a draft, and protects it as the view is protected. Its first columns are the view's.
    ///
    /// # Errors
    /// Those of planning.
    pub fn complete_plan(&self, ctx: &Arc<QueryContext>, draft: LogicalPlan) -> Result<LogicalPlan> {
        let plan = protect::protect_view(ctx, &self.view, crate::complete_draft(ctx, draft, &[], &self.scope)?)?;
        provider::guarded(plan, &self.view, &self.refused).map_err(from_datafusion)
    }
}

impl TableSource for MetricsSource {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }
}

/// The stored table whose present rows a scan reads, and the columns that are masked for its reader.
pub fn find_stored_table(scan: &TableScan) -> Option<(Arc<TableDef>, Vec<ColumnId>)> {
    let (rows, masked) = protect::unwrap_rows(&scan.source);
    let table = match partition::find_definition(rows) {
        Some(partition) => partition.clone(),
        None => source_as_provider(rows).ok()?.downcast_ref::<Table>()?.snapshot().def.clone(),
    };
    Some((table, masked))
}
