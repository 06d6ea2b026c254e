//! Rows that a statement has at hand, as a relation of its next query: what an INSERT proposes while it is held against the
//! rows that are there, or what a statement returns while more is asked of it.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, RecordBatchOptions};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use datafusion::catalog::TableProvider;
use datafusion::datasource::MemTable;
use datafusion::execution::memory_pool::MemoryReservation;
use sightline_passes::datatype::numeric::cast_body;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, RoleId, SchemaId, TableId};
use sightline_types::sql_type::SqlType;

use crate::collation::INDETERMINATE;
use crate::error::from_datafusion;
use crate::table_columns::stored_type;

/// The rows of one relation, in order.
#[derive(Debug)]
pub struct TransientRelation {
    pub def: Arc<TableDef>,
    schema: SchemaRef,
    batches: Vec<RecordBatch>,
    rows: u64,
    _memory: Option<MemoryReservation>,
}

impl TransientRelation {
    /// The hidden column that numbers the rows from 0.
    pub const NUMBER: &'static str = "\u{2}number";

    /// Rows in the columns of a table, and the hold on their memory.
    ///
    /// # Errors
    /// XX000 for rows in other columns.
    pub fn new(
        def: TableDef,
        batches: Vec<RecordBatch>,
        memory: Option<MemoryReservation>,
    ) -> Result<TransientRelation> {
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
        Ok(TransientRelation { def: Arc::new(def), schema, batches, rows, _memory: memory })
    }

    /// The rows that a query has answered.
    ///
    /// # Errors
    /// As for [`new`](TransientRelation::new).
    pub fn of_query(
        name: &str,
        columns: &[Column],
        batches: Vec<RecordBatch>,
        memory: Option<MemoryReservation>,
    ) -> Result<TransientRelation> {
        let columns = columns.iter().map(|c| ColumnDef {
            ty: stored_type(c),
            collation: c.collation.filter(|oid| *oid != INDETERMINATE),
            not_null: false,
            ..hidden_column(&c.name)
        });
        TransientRelation::new(
            TableDef { columns: columns.collect(), ..TransientRelation::definition(name) },
            batches,
            memory,
        )
    }

    /// As [`new`](TransientRelation::new), with the rows' numbers in a hidden column behind the others.
    ///
    /// # Errors
    /// As for [`new`](TransientRelation::new).
    pub fn numbered(
        table: &TableDef,
        batches: Vec<RecordBatch>,
        memory: Option<MemoryReservation>,
    ) -> Result<TransientRelation> {
        let mut def = TableDef { indexes: Vec::new(), ..table.clone() };
        def.columns.push(hidden_column(TransientRelation::NUMBER));
        let mut rows = 0;
        let mut numbered = Vec::with_capacity(batches.len());
        for batch in batches {
            let next = rows + batch.num_rows() as u64;
            let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values((rows..next).map(u64::cast_signed)));
            rows = next;
            let number = Arc::new(Field::new(TransientRelation::NUMBER, DataType::Int64, false));
            let fields = batch.schema().fields().iter().cloned().chain([number]).collect::<Vec<_>>();
            let columns = batch.columns().iter().cloned().chain([numbers]).collect();
            numbered.push(RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?);
        }
        TransientRelation::new(def, numbered, memory)
    }

    /// A relation of this name that is no table; it has no columns yet.
    pub fn definition(name: &str) -> TableDef {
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
    pub fn column(field: &FieldRef) -> ColumnDef {
        ColumnDef { ty: SqlType::of_field(field), not_null: false, ..hidden_column(field.name()) }
    }

    /// How many rows there are.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// The rows with their numbers.
    pub fn batches(&self) -> &[RecordBatch] {
        &self.batches
    }

    pub fn provider(&self) -> datafusion::common::Result<Arc<dyn TableProvider>> {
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
pub(crate) fn hidden_column(name: &str) -> ColumnDef {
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
        collation: None,
    }
}

/// What `alert_rows()` is found by among the rows that a statement has at hand.
pub const ALERT_ROWS: &str = "\u{2}alert rows";
