//! SELECT on a source, and `EXECUTE SOURCE`. Both read from where the options say, and move no position.

use std::sync::Arc;
use std::time::Duration;

use arrow::array::{Array, StringArray};
use arrow::datatypes::SchemaRef;
use datafusion::catalog::{self, TableProvider};
use datafusion::logical_expr::{Expr, TableType};
use datafusion::physical_plan::ExecutionPlan;
use futures::future::BoxFuture;
use sightline_connectors::chunk::Chunk;
use sightline_connectors::database::Chunks;
use sightline_connectors::stream::{ReadRequest, Start};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::external::build_schema;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_foreign::convert::build_styled_exec;
use sightline_macros::async_impl;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::source::ExecuteSource;
use sightline_types::codec::Style;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::connection::Connection;
use super::{Source, qualify_table};
use crate::pipeline::batch::Converter;

/// How long one read waits if the source has nothing yet.
const READ_WAIT: Duration = Duration::from_millis(200);

#[derive(Debug)]
struct SourceTable {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    schema: SchemaRef,
    style: Style,
}

pub(super) fn open_provider(ctx: &Arc<QueryContext>, table: &Arc<TableDef>) -> Result<Arc<dyn TableProvider>> {
    let style = Source::load(&ctx.snapshot.catalog, table)?.build_style(ctx)?;
    Ok(Arc::new(SourceTable { ctx: ctx.clone(), table: table.clone(), schema: build_schema(table), style }))
}

#[async_impl]
impl TableProvider for SourceTable {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        _state: &dyn catalog::Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        _limit: Option<usize>,
    ) -> datafusion::common::Result<Arc<dyn ExecutionPlan>> {
        let positions = projection.cloned().unwrap_or_else(|| (0..self.table.columns.len()).collect());
        let columns = positions.into_iter().map(|at| &self.table.columns[at]);
        let columns = columns.map(|column| (column.name.clone(), column.ty.clone())).collect::<Vec<_>>();
        let names = columns.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>();
        let (ctx, table) = (self.ctx.clone(), self.table.clone());
        let open = move || -> BoxFuture<'static, Result<Chunks>> {
            Box::pin(read_chunks(ctx.clone(), table.clone(), names.clone()))
        };
        let label = format!("SourceScan: source={}", qualify_table(&self.ctx, &self.table));
        Ok(build_styled_exec(&self.ctx, &self.table, label, columns, Arc::new(open), self.style.clone()))
    }
}

async fn open_preview(ctx: &QueryContext, table: &Arc<TableDef>) -> Result<Connection> {
    Connection::open(ctx, table, ReadRequest { start: Start::Initial, is_preview: true, cursor: None }).await
}

/// Reads these columns up to the present end.
async fn read_chunks(ctx: Arc<QueryContext>, table: Arc<TableDef>, names: Vec<String>) -> Result<Chunks> {
    let connection = open_preview(&ctx, &table).await?;
    let positions = names.iter().map(|name| connection.columns.iter().position(|(own, _)| own == name));
    let positions = positions.collect::<Vec<_>>();
    let chunks = futures::stream::try_unfold(Some((connection, positions)), |state| async move {
        let Some((mut connection, positions)) = state else { return Ok(None) };
        let batch = connection.read(READ_WAIT).await?;
        let chunk = project_chunk(batch.chunk, &positions);
        Ok::<_, Error>(Some((chunk, (!batch.is_at_end).then_some((connection, positions)))))
    });
    Ok(Box::pin(chunks))
}

fn project_chunk(chunk: Chunk, positions: &[Option<usize>]) -> Chunk {
    let pick = |at: &Option<usize>| {
        at.map_or_else(|| StringArray::new_null(chunk.origins.len()), |at| chunk.columns[at].clone())
    };
    let columns = positions.iter().map(pick).collect();
    Chunk { columns, ..chunk }
}

pub(super) fn list_test_columns() -> Arc<[Column]> {
    let columns = [
        ("rows", SqlType::BigInt),
        ("rejected", SqlType::BigInt),
        ("lag", SqlType::BigInt),
        ("latency", SqlType::Interval),
        ("first_error", SqlType::Text),
    ];
    columns
        .into_iter()
        .map(|(name, ty)| Column { name: name.to_string(), ty, table: 0, number: 0, collation: None })
        .collect()
}

/// Connects, and decodes the first chunk. An error may quote a value that a mask hides, so only the owner may test.
pub(super) async fn test_connection(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let ExecuteSource(name) =
        statement.downcast::<ExecuteSource>().ok_or_else(|| Error::internal("not EXECUTE SOURCE"))?;
    let ctx = session.write_context()?;
    let table = names::table(&ctx, name)?;
    authorize(&ctx.identity, Action::ChangeTable(&table))?;
    let started_us = ctx.database.engine.clock().now_us();
    let mut connection = open_preview(&ctx, &table).await?;
    let mut first = connection.read(READ_WAIT).await?;
    while !first.is_at_end && first.chunk.count_rows() == 0 && first.chunk.rejects.is_empty() {
        first = connection.read(READ_WAIT).await?;
    }
    let latency_us = ctx.database.engine.clock().now_us() - started_us;
    let converter = Converter::new(&table, &connection.columns, connection.style.clone());
    let (part, rejects) = run_blocking(true, || converter.convert(first.chunk))?;
    let row = vec![
        Value::Int(part.rows.num_rows() as i64),
        Value::Int(rejects.len() as i64),
        first.lag.map(u64::cast_signed).into(),
        latency_us.into(),
        rejects.first().map(|reject| format!("{}: {}", reject.position, reject.error.message())).into(),
    ];
    let columns = list_test_columns();
    let rows = batch(columns.iter().map(|column| (column.name.as_str(), &column.ty)), vec![row])?;
    let tag = RowsTag::Fixed(statement.command().to_string());
    Ok(Answer::Rows { columns, rows: Box::pin(futures::stream::iter([Ok(rows)])), tag })
}
