//! The internal tables that hold responses for a day: numbered chunks of bytes under a key.
//!
//! Chunks are sealed with the node's key, because a response may hold a new API key or rows that policies hide from others.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, AsArray, BinaryArray, Int64Array, RecordBatch, StringViewArray, TimestampMicrosecondArray,
};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Schema};
use bytes::Bytes;
use datafusion::logical_expr::{col, lit};
use datafusion::scalar::ScalarValue;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::internal::scan_internal;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_plan::Planned;
use sightline_session::session::Session;
use sightline_storage::catalog::{IndexColumn, IndexDef, IndexKey, PartitionExpr, TableDef};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::keys::KeySearch;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, IndexId, TableId, TenantId};
use sightline_types::sql_type::SqlType;

/// For how long a response is returned, in microseconds.
pub(crate) const LIFETIME_US: i64 = 24 * HOUR_US;
const HOUR_US: i64 = 3_600_000_000;

const COLUMNS: [(&str, SqlType); 4] =
    [("key", SqlType::Text), ("number", SqlType::BigInt), ("at", SqlType::TimestampTz), ("value", SqlType::Bytea)];
const KEY: ColumnId = ColumnId(1);
const TIME: ColumnId = ColumnId(3);

/// One such table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChunkTable {
    pub id: TableId,
    name: &'static str,
}

pub(crate) const IDEMPOTENCY_KEYS: ChunkTable = ChunkTable { id: TableId(15302), name: "idempotency_keys" };
pub(crate) const TASK_RESULTS: ChunkTable = ChunkTable { id: TableId(15303), name: "task_results" };

/// Proposes commands beside a session's transaction, within its tenure.
#[derive(Clone, Debug)]
pub(crate) struct Proposer {
    pub database: Arc<Database>,
    pub tenant: TenantId,
    tenure: Tenure,
}

impl Proposer {
    pub(crate) fn new(session: &Session) -> Proposer {
        Proposer {
            database: session.database.clone(),
            tenant: session.identity().tenant,
            tenure: session.tenure().clone(),
        }
    }

    pub(crate) fn now_us(&self) -> i64 {
        self.database.engine.clock().now_us()
    }

    /// Returns false if another command came first.
    pub(crate) async fn propose(&self, ops: Vec<Op>) -> Result<bool> {
        let engine = &self.database.engine;
        let command = Command::new(Some(self.tenant), self.now_us(), engine.snapshot(self.tenant)?.index, ops);
        Ok(matches!(engine.propose(command.within(Some(&self.tenure))).await?, Outcome::Applied(_)))
    }
}

impl ChunkTable {
    /// Creates the table if it is missing. A command of its own does that, so that no transaction depends on the catalog for it.
    ///
    /// # Errors
    /// 55000 until all nodes of a cluster are upgraded.
    pub(crate) async fn create(self, proposer: &Proposer) -> Result<()> {
        if proposer.database.engine.snapshot(proposer.tenant)?.tables.contains_key(&self.id) {
            return Ok(());
        }
        let table = TableDef {
            partition_by: vec![PartitionExpr::Hour(TIME)],
            retention_us: Some(LIFETIME_US + HOUR_US),
            ..TableDef::new_internal(self.id, self.name, COLUMNS, proposer.now_us())
        };
        proposer.propose(vec![Op::CreateTable(table)]).await.map(drop)
    }

    /// The operation that adds one chunk.
    pub(crate) fn append(self, proposer: &Proposer, key: &str, number: i64, value: Vec<u8>) -> Result<Op> {
        let sealed = proposer.database.options.secret_key.sealed(&self.describe_purpose(key), value)?;
        let values: [ArrayRef; 4] = [
            Arc::new(StringViewArray::from(vec![key])),
            Arc::new(Int64Array::from(vec![number])),
            Arc::new(TimestampMicrosecondArray::from(vec![proposer.now_us()])),
            Arc::new(BinaryArray::from(vec![sealed.as_slice()])),
        ];
        let schema = Schema::new(Vec::from_iter(COLUMNS.iter().map(|(name, ty)| ty.field(name, true))));
        let columns = values.iter().zip(schema.fields()).map(|(values, field)| cast(values, field.data_type()));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        Ok(Op::Append { table: self.id, version: 1, rows: RecordBatch::try_new(Arc::new(schema), columns)? })
    }

    /// Whether a key may have chunks; false is certain. It reads no values, and its cost does not grow with the table.
    pub(crate) async fn may_contain(self, engine: &Engine, snapshot: &TenantSnapshot, key: &str) -> Result<bool> {
        let Some(table) = snapshot.tables.get(&self.id) else { return Ok(false) };
        let Some(search) = KeySearch::new(snapshot.tenant, &table.def, &self.define_index()) else { return Ok(true) };
        let keys: [ArrayRef; 1] = [Arc::new(StringViewArray::from(vec![key]))];
        engine.may_have_keys(table, &search, &keys, &search.hashes(&keys)?).await
    }

    /// The chunks of a key, in order. Their query runs under the limits of the context's session.
    pub(crate) async fn read(self, ctx: &Arc<QueryContext>, key: &str) -> Result<BoxStream<'static, Result<Bytes>>> {
        let Some(scan) = scan_internal(ctx, self.id).map_err(from_datafusion)? else {
            return Ok(stream::empty().boxed());
        };
        let plan = scan
            .filter(col("key").eq(lit(ScalarValue::Utf8View(Some(key.to_string())))))
            .and_then(|rows| rows.sort([col("number").sort(true, false)])?.project([col("value")])?.build());
        let planned = Planned {
            plan: plan.map_err(from_datafusion)?,
            columns: Arc::new([Column {
                name: "value".to_string(),
                ty: SqlType::Bytea,
                table: 0,
                number: 0,
                collation: None,
            }]),
            parameters: Vec::new(),
            allowed: authorize(&ctx.identity, Action::OwnSession)?,
            optimized: None,
            query: None,
            generic: None,
            source: None,
        };
        let (database, purpose) = (ctx.database.clone(), self.describe_purpose(key));
        let open_batch = move |batch: Result<RecordBatch>| {
            let values = cast(batch?.column(0), &DataType::BinaryView)?;
            let (database, purpose) = (database.clone(), purpose.clone());
            Ok::<_, Error>(stream::iter(0..values.len()).map(move |row| {
                let opened = database.options.secret_key.opened(&purpose, values.as_binary_view().value(row).to_vec());
                opened.map(Bytes::from).ok_or_else(report_other_key)
            }))
        };
        Ok(sightline_plan::run(ctx, planned, Vec::new()).await?.map(open_batch).try_flatten().boxed())
    }

    pub(crate) fn describe_purpose(self, key: &str) -> Vec<u8> {
        format!("{} {key}", self.name).into()
    }

    /// An index of the keys. It is not stored.
    fn define_index(self) -> IndexDef {
        let key = IndexColumn {
            key: IndexKey::Column(KEY),
            descending: false,
            nulls_first: false,
            opclass: None,
            collation: None,
        };
        IndexDef {
            id: IndexId(self.id.0),
            name: self.name.to_string(),
            columns: vec![key],
            include: Vec::new(),
            predicate: None,
            unique: true,
            nulls_not_distinct: false,
            constraint: None,
            deferrable: false,
            deferred: false,
            method: "btree".to_string(),
            options: Vec::new(),
            clustered: false,
            comment: None,
            constraint_comment: None,
        }
    }
}

fn report_other_key() -> Error {
    Error::new(
        SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
        "the stored response was sealed by a server with another key",
    )
}
