//! `remote_query(server, query)`: runs a read-only query in the other side's language.

use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::datasource::provider_as_source;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, TableType};
use datafusion::physical_plan::ExecutionPlan;
use futures::{FutureExt, StreamExt, TryStreamExt};
use sightline_connectors::chunk::Chunk;
use sightline_connectors::database::{Chunks, RemoteColumn};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_context::user_types::sql_type_in;
use sightline_macros::async_impl;
use sightline_plan::relation_function::{RelationCall, RelationFunction};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::ColumnDef;

use crate::convert::build_exec;
use crate::server::{Remote, Server, check_usage};
use crate::tables::parse_columns;

const NAME: &str = "remote_query";

pub(crate) fn register(registry: &mut Registry) {
    RelationFunction { name: NAME, parameters: &["server", "query", "columns"], required: 2, plan: plan_call }.register(
        registry,
        "The rows of a read-only query that a foreign server runs. See [Other databases](databases.md#remote-queries).",
        "CREATE SERVER crm FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host 'db.example.com', user 'reader');\n\
         EXPLAIN SELECT * FROM remote_query('crm', 'SELECT count(*) FROM customers', columns => 'n bigint')",
    );
}

fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let ctx = call.ctx.clone();
    // No commit shows that the rows have changed, so neither the plan nor its result may be cached.
    ctx.mark_uncacheable();
    ctx.limits.0.inputs.mark_unstable();
    let server = Server::find_named(&ctx.snapshot.catalog, &read_argument(call, "server")?)?;
    check_usage(call.reader(), &server)?;
    let text = read_argument(call, "query")?;
    let columns = match call.text("columns")? {
        Some(list) => declare_columns(&ctx, &list)?,
        None => {
            let remote = Remote::open(&ctx, &server)?;
            ctx.wait_for(remote.call(remote.wrapper.describe_query(&remote.context, &remote.options, &text)))?
        }
    };
    let output = name_columns(&columns);
    let schema = Arc::new(Schema::new(output.iter().map(|(name, ty)| ty.field(name, true)).collect::<Vec<_>>()));
    let provider = QueryProvider { query: Arc::new(RemoteQuery { ctx, server, text, columns }), output, schema };
    let scan = LogicalPlanBuilder::scan(NAME, provider_as_source(Arc::new(provider)), None);
    scan.and_then(LogicalPlanBuilder::build).map_err(from_datafusion)
}

fn read_argument(call: &mut RelationCall<'_>, name: &str) -> Result<String> {
    let refuse = || Error::new(SqlState::new("22004"), format!("argument \"{name}\" of {NAME} must not be null"));
    call.text(name)?.ok_or_else(refuse)
}

fn declare_columns(ctx: &QueryContext, list: &str) -> Result<Vec<RemoteColumn>> {
    let refuse = || {
        let message = format!("argument \"columns\" of {NAME} must be a list of names and types");
        Error::new(SqlState::INVALID_PARAMETER_VALUE, message).hint("An example is 'id bigint, name text'.")
    };
    let create = parse_columns(list).map_err(|_| refuse())?;
    let has_more = !(create.constraints.is_empty() && create.keys.is_empty() && create.likes.is_empty());
    if has_more || create.columns.is_empty() || create.columns.iter().any(|column| !column.options.is_empty()) {
        return Err(refuse());
    }
    let declare = |column: &ColumnDef| {
        let ty = sql_type_in(ctx, &column.data_type)?.base().clone();
        Ok(RemoteColumn { name: fold(&column.name), ty, is_nullable: true })
    };
    create.columns.iter().map(declare).collect()
}

/// A result may repeat a name, as in `count, count`. The repetitions get a number.
fn name_columns(columns: &[RemoteColumn]) -> Vec<(String, SqlType)> {
    let mut named: Vec<(String, SqlType)> = Vec::new();
    for column in columns {
        let (mut name, mut number) = (column.name.clone(), 1);
        while named.iter().any(|(taken, _)| *taken == name) {
            number += 1;
            name = format!("{}_{number}", column.name);
        }
        named.push((name, column.ty.clone()));
    }
    named
}

#[derive(Debug)]
struct RemoteQuery {
    ctx: Arc<QueryContext>,
    server: Server,
    text: String,
    columns: Vec<RemoteColumn>,
}

impl RemoteQuery {
    async fn read_columns(self: Arc<Self>, positions: Vec<usize>) -> Result<Chunks> {
        let remote = Remote::open(&self.ctx, &self.server)?;
        let rows = remote.wrapper.run_query(&remote.context, &remote.options, &self.text, &self.columns);
        let project = move |chunk: Chunk| {
            let columns = positions.iter().map(|at| chunk.columns[*at].clone()).collect();
            Chunk { columns, ..chunk }
        };
        Ok(remote.read(rows).await?.map_ok(project).boxed())
    }
}

#[derive(Debug)]
struct QueryProvider {
    query: Arc<RemoteQuery>,
    output: Vec<(String, SqlType)>,
    schema: SchemaRef,
}

#[async_impl]
impl TableProvider for QueryProvider {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        _state: &dyn Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        _limit: Option<usize>,
    ) -> datafusion::common::Result<Arc<dyn ExecutionPlan>> {
        let positions = projection.cloned().unwrap_or_else(|| (0..self.output.len()).collect());
        let output = positions.iter().map(|at| self.output[*at].clone()).collect();
        let query = self.query.clone();
        let label = format!("ForeignScan: server={}, remote={}", query.server.name, query.text);
        let open = move || query.clone().read_columns(positions.clone()).boxed();
        Ok(build_exec(&self.query.ctx, label, output, Arc::new(open)))
    }
}
