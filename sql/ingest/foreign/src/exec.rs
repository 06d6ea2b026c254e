//! The plan leaf that reads chunks from a connector.

use std::fmt;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::EquivalenceProperties;
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PhysicalExpr, PlanProperties,
};
use futures::future::BoxFuture;
use futures::{StreamExt, TryFutureExt, TryStreamExt};
use sightline_connectors::chunk::{Chunk, Reject};
use sightline_connectors::database::Chunks;
use sightline_context::authorize::{Action, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_storage::catalog::TableDef;
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use crate::convert::{build_style, convert_chunk};

/// One chunk is converted while the next is read.
const CHUNKS_IN_FLIGHT: usize = 2;

/// Connects and starts to read, once for each execution.
pub type OpenChunks = Arc<dyn Fn() -> BoxFuture<'static, Result<Chunks>> + Send + Sync>;

type Plan = Arc<dyn ExecutionPlan>;

/// Returns a leaf with these columns, which EXPLAIN shows as `label`. A row that cannot be converted fails the query.
pub fn build_exec(ctx: &Arc<QueryContext>, label: String, columns: Vec<(String, SqlType)>, open: OpenChunks) -> Plan {
    Arc::new(ChunkExec::new(build_style(ctx), label, columns, open, None))
}

/// As [`build_exec`]. Only the table's owner sees the value that failed, since a policy or mask may hide it from others.
pub fn build_table_exec(
    ctx: &Arc<QueryContext>,
    table: &TableDef,
    label: String,
    columns: Vec<(String, SqlType)>,
    open: OpenChunks,
) -> Plan {
    build_styled_exec(ctx, table, label, columns, open, build_style(ctx))
}

/// As [`build_table_exec`], with the style in which texts are read.
pub fn build_styled_exec(
    ctx: &Arc<QueryContext>,
    table: &TableDef,
    label: String,
    columns: Vec<(String, SqlType)>,
    open: OpenChunks,
    style: Style,
) -> Plan {
    let is_owner = authorize(&ctx.identity, Action::ChangeTable(table)).is_ok();
    let hidden_error = (!is_owner).then(|| format!("{} \"{}\" has an invalid row", table.kind.noun(), table.name));
    Arc::new(ChunkExec::new(style, label, columns, open, hidden_error))
}

struct ChunkExec {
    label: String,
    open: OpenChunks,
    converter: Arc<Converter>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

struct Converter {
    schema: SchemaRef,
    types: Vec<SqlType>,
    style: Style,
    /// Replaces the message of a row's error.
    hidden_error: Option<String>,
}

impl ChunkExec {
    fn new(
        style: Style,
        label: String,
        columns: Vec<(String, SqlType)>,
        open: OpenChunks,
        hidden_error: Option<String>,
    ) -> ChunkExec {
        let schema = Arc::new(Schema::new(columns.iter().map(|(name, ty)| ty.field(name, true)).collect::<Vec<_>>()));
        let properties = Arc::new(PlanProperties::new(
            EquivalenceProperties::new(schema.clone()),
            Partitioning::UnknownPartitioning(1),
            EmissionType::Incremental,
            Boundedness::Bounded,
        ));
        let types = columns.into_iter().map(|(_, ty)| ty).collect();
        let converter = Arc::new(Converter { schema, types, style, hidden_error });
        ChunkExec { label, open, converter, properties, metrics: ExecutionPlanMetricsSet::new() }
    }
}

impl Converter {
    /// Returns the reservation too, so that a batch is counted while it waits for its turn.
    fn convert(&self, mut chunk: Chunk, memory: MemoryReservation) -> Result<(RecordBatch, MemoryReservation)> {
        memory.try_grow(2 * chunk.count_bytes()).map_err(from_datafusion)?;
        let converted = convert_chunk(&mut chunk, &self.schema, &self.types, &self.style)?;
        match converted.rejects.into_iter().next() {
            Some(reject) => Err(self.report_reject(reject)),
            None => Ok((converted.batch, memory)),
        }
    }

    fn report_reject(&self, Reject { origin, error, raw: _ }: Reject) -> Error {
        if let Some(message) = &self.hidden_error {
            return Error::new(error.code(), message.clone()).hint("Its owner sees the value in this error.");
        }
        if origin.is_empty() {
            return error;
        }
        let context = error.get_context().map_or_else(|| origin.clone(), |column| format!("{origin}, {column}"));
        error.context(context)
    }
}

impl fmt::Debug for ChunkExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.label)
    }
}

impl DisplayAs for ChunkExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.label)
    }
}

impl ExecutionPlan for ChunkExec {
    fn name(&self) -> &'static str {
        "ExternalScanExec"
    }

    fn children(&self) -> Vec<&Plan> {
        Vec::new()
    }

    fn with_new_children(self: Arc<Self>, _children: Vec<Plan>) -> datafusion::common::Result<Plan> {
        Ok(self)
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn apply_expressions(
        &self,
        _f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> datafusion::common::Result<TreeNodeRecursion>,
    ) -> datafusion::common::Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> datafusion::common::Result<SendableRecordBatchStream> {
        let (metrics, converter) = (BaselineMetrics::new(&self.metrics, partition), self.converter.clone());
        let memory = MemoryConsumer::new("external scan").register(context.memory_pool());
        let convert = move |chunk: Result<Chunk>| {
            let (converter, memory) = (converter.clone(), memory.new_empty());
            let task = tokio::task::spawn_blocking(move || converter.convert(chunk?, memory));
            task.unwrap_or_else(|cause| Err(Error::internal(format!("a conversion ended early: {cause}"))))
        };
        let batches = (self.open)().try_flatten_stream().map(convert).buffered(CHUNKS_IN_FLIGHT);
        let batches = batches.map_ok(move |(batch, _)| batch.record_output(&metrics)).map_err(to_datafusion);
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }
}
