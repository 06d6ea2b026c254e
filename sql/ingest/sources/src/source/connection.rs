//! A reader of a source, opened as the source's owner. It removes secrets from errors, and stores the secrets that the other
//! side replaces.

use std::sync::Arc;
use std::time::Duration;

use sightline_connectors::memory::Memory;
use sightline_connectors::options::Options;
use sightline_connectors::stream::{Batch, ReadRequest, Reader, SourceSpec};
use sightline_context::database::Database;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_foreign::options::{Setting, resolve_settings};
use sightline_lifecycle::record::try_ops;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::secret::Secret;
use sightline_types::sql_type::SqlType;
use sightline_types::zone::Zone;
use tracing::warn;

use super::Source;
use super::plugin::{Function, decode_messages};
use super::time_zone::localize_instants;

/// How often a new secret is proposed if other changes of the catalog come first.
const ROTATION_TRIES_MAX: usize = 20;

pub(crate) struct Connection {
    reader: Box<dyn Reader>,
    database: Arc<Database>,
    tenant: TenantId,
    table: Arc<TableDef>,
    source: Source,
    spec: SourceSpec,
    function: Option<Arc<Function>>,
    memory: Arc<dyn Memory>,
    /// The columns of its chunks.
    pub(crate) columns: Vec<(String, SqlType)>,
    /// In which their texts are read.
    pub(crate) style: Style,
}

/// What a connection reads.
enum Scope<'a> {
    Whole(ReadRequest),
    Piece(&'a str),
}

impl Connection {
    pub(crate) async fn open(ctx: &QueryContext, table: &Arc<TableDef>, request: ReadRequest) -> Result<Connection> {
        // Only the home can store a replaced secret.
        ctx.limits.require_home("reading a source")?;
        Connection::connect(ctx, table, Scope::Whole(request)).await
    }

    /// Opens a piece of another connection's backlog, on any node.
    pub(crate) async fn open_piece(ctx: &QueryContext, table: &Arc<TableDef>, piece: &str) -> Result<Connection> {
        Connection::connect(ctx, table, Scope::Piece(piece)).await
    }

    async fn connect(ctx: &QueryContext, table: &Arc<TableDef>, scope: Scope<'_>) -> Result<Connection> {
        let source = Source::load(&ctx.snapshot.catalog, table)?;
        let spec = source.build_spec(table, |settings| resolve_settings(ctx, settings))?;
        // A reader may live for months, and must not pin the parts of tables.
        let mut snapshot = TenantSnapshot::clone(&ctx.snapshot);
        snapshot.tables.clear();
        let identity = ctx.identity_of(table.owner)?;
        let owner = Arc::new(QueryContext { identity, ..ctx.with_snapshot(Arc::new(snapshot), None) });
        let function = source.open_function(&owner)?;
        let source_type = source.find_type_with(&owner, function.clone())?;
        let context = sightline_foreign::build_context(&owner);
        let opening = match scope {
            Scope::Whole(request) => source_type.open(&context, &spec, request),
            Scope::Piece(piece) => source_type.open_piece(&context, &spec, piece),
        };
        let reader = opening.await.map_err(|error| redact(&spec, error))?;
        let columns = spec.columns.iter().cloned().chain(source_type.list_hidden_columns());
        let columns = columns.map(|column| (column.name, column.ty)).collect();
        let (database, tenant) = (ctx.database.clone(), ctx.identity.tenant);
        let style = source.build_style(ctx)?;
        let (table, memory) = (table.clone(), context.memory);
        Ok(Connection { reader, database, tenant, table, source, spec, function, memory, columns, style })
    }

    /// Whether the source, its secrets and its function are still those that it was opened with.
    pub(crate) fn is_current(&self, ctx: &QueryContext, table: &TableDef) -> Result<bool> {
        let source = Source::load(&ctx.snapshot.catalog, table)?;
        let spec = source.build_spec(table, |settings| resolve_settings(ctx, settings))?;
        Ok(*self.table == *table
            && source.columns == self.source.columns
            && spec.format == self.spec.format
            && spec.format_options == self.spec.format_options
            && spec.options == self.spec.options
            && source.function == self.source.function
            && self.function.as_ref().map_or(Ok(true), |function| function.is_current(ctx, table.owner))?)
    }

    pub(crate) async fn read(&mut self, wait: Duration) -> Result<Batch> {
        let mut batch = self.reader.read(wait).await.map_err(|error| redact(&self.spec, error))?;
        let has_messages = self.source.source_type == "kafka" && batch.chunk.count_rows() > 0;
        if let Some(function) = self.function.clone().filter(|_| has_messages) {
            let (spec, messages, mut memory) = (self.spec.clone(), batch.chunk, self.memory.open_reservation());
            let decoding =
                tokio::task::spawn_blocking(move || decode_messages(&spec, function, messages, &mut *memory));
            batch.chunk =
                decoding.await.map_err(|cause| Error::internal("a plug-in was interrupted").source(cause))??;
        }
        let has_instants = matches!(self.spec.format.as_deref(), Some("avro" | "parquet"))
            || self.spec.format_options.get("epoch_unit").is_some();
        if has_instants && self.style.zone != Zone::UTC {
            run_blocking(true, || localize_instants(&mut batch.chunk, &self.columns, &self.style));
        }
        let rotated = self.list_rotated(&batch.rotated_secrets);
        if !rotated.is_empty() {
            // The old values are void, so the new ones are stored even if the statement is cancelled now.
            let storing = tokio::spawn(store_secrets(self.database.clone(), self.tenant, rotated));
            storing.await.map_err(|cause| Error::internal("storing a replaced secret failed").source(cause))??;
        }
        Ok(batch)
    }

    pub(crate) fn get_reader(&self) -> &dyn Reader {
        self.reader.as_ref()
    }

    pub(crate) async fn pass_pieces(&mut self, positions: &[String]) -> Result<Batch> {
        self.reader.pass_pieces(positions).await.map_err(|error| redact(&self.spec, error))
    }

    pub(crate) async fn acknowledge(&mut self, position: &str) {
        if let Err(error) = self.reader.acknowledge(position).await {
            let error = redact(&self.spec, error);
            warn!(%error, source = self.table.name, "a position could not be reported to its source");
        }
    }

    fn list_rotated(&self, rotated: &Options) -> Vec<(ObjectId, Secret)> {
        let named = rotated.iter().filter_map(|(option, value)| match self.source.options.get(option)? {
            Setting::Secret(oid) => Some((ObjectId(*oid), Secret::new(value))),
            Setting::Text(_) => None,
        });
        named.collect()
    }
}

/// A call on a blocking thread would outlive the reader.
impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(function) = &self.function {
            function.stop();
        }
    }
}

fn redact(spec: &SourceSpec, error: Error) -> Error {
    spec.format_options.redact(spec.options.redact(error))
}

/// Commits by itself, whatever becomes of the transaction that reads.
async fn store_secrets(database: Arc<Database>, tenant: TenantId, rotated: Vec<(ObjectId, Secret)>) -> Result<()> {
    for _ in 0..ROTATION_TRIES_MAX {
        let (snapshot, mut ops) = (database.engine.snapshot(tenant)?, Vec::new());
        for (id, value) in &rotated {
            if let Some(def) = snapshot.catalog.object(*id) {
                let (clauses, since) =
                    (database.options.secret_key.seal(tenant, value)?, database.engine.clock().now_us());
                ops.push(Op::PutObject(ObjectDef { clauses, since, ..ObjectDef::clone(def) }));
            }
        }
        if ops.is_empty() || try_ops(&database, None, &snapshot, ops).await? {
            return Ok(());
        }
    }
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "a replaced secret could not be stored"))
}
