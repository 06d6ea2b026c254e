//! Rows that a statement has at hand, as a relation of its next query: what an INSERT proposes while it is held against the
//! rows that are there, or what a statement returns while more is asked of it.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, RecordBatchOptions};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use datafusion::catalog::TableProvider;
use datafusion::datasource::MemTable;
use datafusion::execution::memory_pool::MemoryReservation;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::error::{Error, Result};
use sightline_storage::ids::{ColumnId, RoleId, SchemaId, TableId};
use sightline_storage::types::SqlType;

use super::numeric::cast_body;
use crate::answer::Column;
use crate::error::from_datafusion;
use crate::statement::table::stored_type;
pub(crate) use crate::words::{given_name, given_place};

/// The rows of one relation, in order.
#[derive(Debug)]
pub(crate) struct Given {
    pub(crate) def: Arc<TableDef>,
    schema: SchemaRef,
    batches: Vec<RecordBatch>,
    rows: u64,
    _memory: Option<MemoryReservation>,
}

impl Given {
    /// The hidden column that numbers the rows from 0.
    pub(crate) const NUMBER: &'static str = "\u{2}number";

    /// Rows in the columns of a table, and the hold on their memory.
    ///
    /// # Errors
    /// XX000 for rows in other columns.
    pub(crate) fn new(def: TableDef, batches: Vec<RecordBatch>, memory: Option<MemoryReservation>) -> Result<Given> {
        let fields = def.columns.iter().map(|c| Arc::new(c.ty.field(&c.name, true))).collect::<Vec<_>>();
        let schema: SchemaRef = Arc::new(Schema::new(fields));
        let fitted = |batch: &RecordBatch| {
            let columns = batch.columns().iter().zip(schema.fields());
            let columns = columns.map(|(column, field)| fitted(column, field)).collect::<Result<Vec<_>>>()?;
            let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
            Ok::<_, Error>(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?)
        };
        let batches = batches.iter().map(fitted).collect::<Result<Vec<_>>>()?;
        let rows = batches.iter().map(|b| b.num_rows() as u64).sum();
        Ok(Given { def: Arc::new(def), schema, batches, rows, _memory: memory })
    }

    /// The rows that a query has answered.
    ///
    /// # Errors
    /// As for [`new`](Given::new).
    pub(crate) fn of_query(
        name: &str,
        columns: &[Column],
        batches: Vec<RecordBatch>,
        memory: Option<MemoryReservation>,
    ) -> Result<Given> {
        let columns =
            columns.iter().map(|c| ColumnDef { ty: stored_type(c), not_null: false, ..hidden_column(&c.name) });
        Given::new(TableDef { columns: columns.collect(), ..Given::definition(name) }, batches, memory)
    }

    /// As [`new`](Given::new), with the rows' numbers in a hidden column behind the others.
    ///
    /// # Errors
    /// As for [`new`](Given::new).
    pub(crate) fn numbered(
        table: &TableDef,
        batches: Vec<RecordBatch>,
        memory: Option<MemoryReservation>,
    ) -> Result<Given> {
        let mut def = TableDef { indexes: Vec::new(), ..table.clone() };
        def.columns.push(hidden_column(Given::NUMBER));
        let mut rows = 0;
        let mut numbered = Vec::with_capacity(batches.len());
        for batch in batches {
            let next = rows + batch.num_rows() as u64;
            let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values((rows..next).map(u64::cast_signed)));
            rows = next;
            let number = Arc::new(Field::new(Given::NUMBER, DataType::Int64, false));
            let fields = batch.schema().fields().iter().cloned().chain([number]).collect::<Vec<_>>();
            let columns = batch.columns().iter().cloned().chain([numbers]).collect();
            numbered.push(RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?);
        }
        Given::new(def, numbered, memory)
    }

    /// A relation of this name that is no table; it has no columns yet.
    pub(crate) fn definition(name: &str) -> TableDef {
        TableDef {
            id: TableId(0),
            schema: SchemaId(0),
            name: name.to_string(),
            owner: RoleId(0),
            version: 0,
            columns: Vec::new(),
            next_column: 0,
            checks: Vec::new(),
            indexes: Vec::new(),
            foreign_keys: Vec::new(),
            partition_by: Vec::new(),
            cluster_by: Vec::new(),
            history: Default::default(),
            kind: Default::default(),
            retention_us: None,
            comment: None,
            created_at: 0,
        }
    }

    /// A column for values of a query's column.
    pub(crate) fn column(field: &FieldRef) -> ColumnDef {
        ColumnDef { ty: SqlType::of_field(field), not_null: false, ..hidden_column(field.name()) }
    }

    /// How many rows there are.
    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }

    /// The rows with their numbers.
    pub(crate) fn batches(&self) -> &[RecordBatch] {
        &self.batches
    }

    pub(super) fn provider(&self) -> datafusion::common::Result<Arc<dyn TableProvider>> {
        Ok(Arc::new(MemTable::try_new(self.schema.clone(), vec![self.batches.clone()])?))
    }
}

/// A column in the type that its relation says: rows of a query may have numerics of any scale.
fn fitted(column: &ArrayRef, field: &FieldRef) -> Result<ArrayRef> {
    if column.data_type() == field.data_type() {
        return Ok(column.clone());
    }
    match cast_body(column.data_type(), field) {
        Some(body) => body(std::slice::from_ref(column)).map_err(from_datafusion),
        None => Ok(cast(column, field.data_type())?),
    }
}

/// A column that only we name.
pub(super) fn hidden_column(name: &str) -> ColumnDef {
    ColumnDef {
        id: ColumnId(0),
        name: name.to_string(),
        stored_name: name.to_string(),
        ty: SqlType::BigInt,
        not_null: true,
        default: None,
        missing: None,
        comment: None,
        identity: None,
        generated: None,
    }
}
