//! Tables whose rows come from a feature: see [`sightline_context::external`].

use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::Result;
use datafusion::datasource::provider_as_source;
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableSource, TableType};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::sql::sqlparser::ast::{Query, TableFactor, Visitor};
use sightline_context::external::ExternalRows;
use sightline_context::protect::policy::Command;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::Error;
use sightline_types::ids::ColumnId;
use sightline_types::privileges::denied;

use crate::NameScope;
use crate::protect::Protection;

/// Returns the rows under the table's policies and masks. `refused` are the columns that the reader has no privilege on.
pub(crate) fn open_table(
    ctx: &Arc<QueryContext>,
    scope: &NameScope,
    table: &Arc<TableDef>,
    refused: Vec<ColumnId>,
) -> Result<Arc<dyn TableSource>> {
    // No commit shows that the rows have changed, so neither the plan nor its result may be cached.
    ctx.mark_uncacheable();
    ctx.limits.0.inputs.mark_unstable();
    let batch = ctx.given.iter().rfind(|given| given.def.id == table.id);
    let rows = match (batch, ExternalRows::find(table.kind)) {
        (Some(batch), _) => batch.provider()?,
        (None, Some(feature)) => (feature.open)(ctx, table).map_err(to_datafusion)?,
        (None, None) => {
            return Err(to_datafusion(Error::unsupported(format!("this build cannot read a {}", table.kind.noun()))));
        }
    };
    let protection = Protection::find(ctx, scope, table, &[Command::Select], &refused).map_err(to_datafusion)?;
    let wrap = |refused| provider_as_source(Arc::new(ExternalTable { table: table.clone(), refused, rows }));
    Ok(match protection {
        Some(protection) => Arc::new(protection).wrap(wrap(Vec::new())),
        None => wrap(refused),
    })
}

/// Whether a query may read a source, whose hidden columns `*` must leave out.
pub(crate) fn names_source(ctx: &QueryContext, query: &Query) -> bool {
    struct Find<'a>(Vec<&'a str>);
    impl Visitor for Find<'_> {
        type Break = ();

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            let TableFactor::Table { name, .. } = factor else { return ControlFlow::Continue(()) };
            let last = name.0.last().and_then(|part| part.as_ident()).map(fold).unwrap_or_default();
            if self.0.contains(&last.as_str()) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }
    }
    let sources = ctx.snapshot.catalog.tables.values().filter(|table| table.kind == TableKind::Source);
    let mut find = Find(sources.map(|table| table.name.as_str()).collect());
    !find.0.is_empty() && walk::tree(query, &mut find).is_break()
}

/// Checks the privileges on columns, and names the table for the audit log.
#[derive(Debug)]
pub(crate) struct ExternalTable {
    pub(crate) table: Arc<TableDef>,
    refused: Vec<ColumnId>,
    rows: Arc<dyn TableProvider>,
}

#[async_impl]
impl TableProvider for ExternalTable {
    fn schema(&self) -> SchemaRef {
        self.rows.schema()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        self.rows.supports_filters_pushdown(filters)
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        for (position, column) in self.table.columns.iter().enumerate().filter(|(_, c)| self.refused.contains(&c.id)) {
            let is_filtered = filters.iter().flat_map(Expr::column_refs).any(|used| used.name == column.name);
            if is_filtered || projection.is_none_or(|wanted| wanted.contains(&position)) {
                return Err(to_datafusion(denied(self.table.kind.noun(), &self.table.name)));
            }
        }
        self.rows.scan(state, projection, filters, limit).await
    }
}
