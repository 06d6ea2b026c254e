//! Reads foreign tables. The reader needs privileges on the table, and the table's owner needs USAGE on the server.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::catalog::{Session, TableProvider};
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableType};
use datafusion::physical_plan::ExecutionPlan;
use futures::FutureExt;
use sightline_connectors::database::{Chunks, Comparison, Condition, RemoteColumn, RemoteName, Scan};
use sightline_context::external::{ExternalRows, ForeignTable, build_schema};
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_macros::{async_impl, boxed};
use sightline_storage::catalog::{ColumnDef, TableDef, TableKind};
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::condition::{Translator, write_value};
use crate::convert::{build_style, build_table_exec};
use crate::options::mask_settings;
use crate::server::{Remote, Server, check_usage, find_wrapper};

/// The options of a table that name its remote schema. The other wrappers' names for it are accepted too.
pub(crate) const SCHEMA_OPTIONS: [&str; 3] = ["schema_name", "dbname", "database"];
pub(crate) const TABLE_OPTIONS: [&str; 2] = ["table_name", "collection"];

pub(crate) fn register(registry: &mut Registry) {
    registry.add(ExternalRows { kind: TableKind::Foreign, open: open_provider, is_hidden: |_| false });
}

/// Reads all columns in one remote snapshot. With `from` it returns at least the rows where that column has at least that value.
///
/// # Errors
/// 42501 if the table's owner has no USAGE on the server; those of the connector.
#[boxed]
pub async fn read_table(ctx: &QueryContext, table: &TableDef, from: Option<(&str, &str)>) -> Result<Chunks> {
    let target = Target::find(ctx, table)?;
    let conditions =
        from.and_then(|(column, value)| target.build_lower_bound(ctx, column, value)).into_iter().collect();
    let columns = target.columns.into_iter().map(|(_, column)| column).collect();
    let scan = Scan { table: target.name, columns, conditions, limit: None };
    start_scan(ctx, table, &target.server, &scan).await
}

async fn start_scan(ctx: &QueryContext, table: &TableDef, server: &Server, scan: &Scan) -> Result<Chunks> {
    let explain = |error: Error| error.detail(format!("The owner of foreign table \"{}\" needs USAGE.", table.name));
    check_usage(&ctx.identity_of(table.owner)?, server).map_err(explain)?;
    let remote = Remote::open(ctx, server)?;
    remote.read(remote.wrapper.scan(&remote.context, &remote.options, scan)).await
}

/// Where the rows of a foreign table are.
#[derive(Debug)]
struct Target {
    server: Server,
    name: RemoteName,
    /// By their local names.
    columns: Vec<(String, RemoteColumn)>,
}

impl Target {
    fn find(ctx: &QueryContext, table: &TableDef) -> Result<Target> {
        let catalog = &ctx.snapshot.catalog;
        let foreign = ForeignTable::of_table(catalog, table.id.0)?.ok_or_else(|| refuse_kind(&table.name))?;
        let find_option = |names: &[&str]| names.iter().find_map(|name| foreign.options.get(*name)).cloned();
        let name = find_option(&TABLE_OPTIONS).unwrap_or_else(|| table.name.clone());
        let describe = |column: &ColumnDef| {
            let name = foreign.columns.get(&column.id.0).unwrap_or(&column.name).clone();
            (column.name.clone(), RemoteColumn { name, ty: column.ty.base().clone(), is_nullable: true })
        };
        Ok(Target {
            server: Server::find_by_id(catalog, foreign.server)?,
            name: RemoteName { schema: find_option(&SCHEMA_OPTIONS), name },
            columns: table.columns.iter().map(describe).collect(),
        })
    }

    fn build_lower_bound(&self, ctx: &QueryContext, column: &str, value: &str) -> Option<Condition> {
        let (_, column) = self.columns.iter().find(|(name, _)| name == column)?;
        let mut builder = ColumnBuilder::with_capacity(&column.ty, 1);
        builder.append_text(value, &build_style(ctx)).ok()?;
        let value = write_value(&builder.finish().ok()?, &column.ty)?;
        Some(Condition::Compare { column: column.clone(), operator: Comparison::GreaterOrEqual, value })
    }
}

pub(crate) fn refuse_kind(name: &str) -> Error {
    Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a foreign table"))
}

#[derive(Debug)]
struct ForeignProvider {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    target: Target,
    schema: SchemaRef,
}

fn open_provider(ctx: &Arc<QueryContext>, table: &Arc<TableDef>) -> Result<Arc<dyn TableProvider>> {
    let target = Target::find(ctx, table)?;
    Ok(Arc::new(ForeignProvider { ctx: ctx.clone(), table: table.clone(), target, schema: build_schema(table) }))
}

impl ForeignProvider {
    fn plan_scan(&self, positions: &[usize], filters: &[Expr], limit: Option<usize>) -> Result<Arc<dyn ExecutionPlan>> {
        let (Target { server, name, columns }, translator) = (&self.target, Translator(&self.target.columns));
        let scan = Scan {
            table: name.clone(),
            columns: positions.iter().map(|at| columns[*at].1.clone()).collect(),
            conditions: filters.iter().filter_map(|filter| translator.translate_filter(filter)).collect(),
            limit: limit.filter(|_| filters.is_empty()).map(|limit| limit as u64),
        };
        let text = find_wrapper(&server.wrapper)?.explain_scan(&mask_settings(&server.options), &scan)?;
        let label = format!("ForeignScan: server={}, remote={text}", server.name);
        let output = positions.iter().map(|at| &self.table.columns[*at]);
        let output: Vec<(String, SqlType)> = output.map(|column| (column.name.clone(), column.ty.clone())).collect();
        let shared = Arc::new((self.ctx.clone(), self.table.clone(), server.clone(), scan));
        let open = move || {
            let shared = shared.clone();
            async move {
                let (ctx, table, server, scan) = &*shared;
                start_scan(ctx, table, server, scan).await
            }
            .boxed()
        };
        Ok(build_table_exec(&self.ctx, &self.table, label, output, Arc::new(open)))
    }
}

#[async_impl]
impl TableProvider for ForeignProvider {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(
        &self,
        filters: &[&Expr],
    ) -> datafusion::common::Result<Vec<TableProviderFilterPushDown>> {
        let translator = Translator(&self.target.columns);
        let choose = |filter: &&Expr| match translator.translate_filter(filter) {
            Some(_) => TableProviderFilterPushDown::Inexact,
            None => TableProviderFilterPushDown::Unsupported,
        };
        Ok(filters.iter().map(choose).collect())
    }

    async fn scan(
        &self,
        _state: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> datafusion::common::Result<Arc<dyn ExecutionPlan>> {
        let positions = projection.cloned().unwrap_or_else(|| (0..self.table.columns.len()).collect());
        self.plan_scan(&positions, filters, limit).map_err(to_datafusion)
    }
}
