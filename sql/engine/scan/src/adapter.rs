//! Reads parts in the table's present columns: finds a column under its stored name, fills in what rows older than a
//! column hold, and casts what was stored in another type or physical form.
//!
//! Expressions are rewritten, not batches, and before DataFusion prunes row groups and pages: so pruning works for
//! renamed columns, too, and a column that is not there folds away.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{RecordBatch, new_empty_array};
use arrow::datatypes::{DataType, FieldRef, Schema, SchemaRef};
use datafusion::common::metadata::FieldMetadata;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode};
use datafusion::common::{DataFusionError, Result, ScalarValue, exec_err};
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{CastExpr, Column, Literal};
use datafusion::physical_expr_adapter::{PhysicalExprAdapter, PhysicalExprAdapterFactory};
use sightline_functions::error::to_datafusion;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::numeric;
use sightline_storage::table::shredding::{ShreddedColumn, Source};
use sightline_storage::table::stored::{converted, missing_value};
use sightline_types::codec::float::normalize_nans;

use crate::Place;
use crate::extracted::ExtractedColumns;
use crate::shredded::build_source_expr;

/// A table's columns as parts know them. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct StoredColumns {
    by_name: Arc<HashMap<String, StoredColumn>>,
    /// Whether floats are normalised, which prevents pruning by them.
    has_nan: bool,
    extracted: ExtractedColumns,
}

#[derive(Debug)]
struct StoredColumn {
    stored_name: String,
    field: FieldRef,
    /// What rows without the column hold.
    missing: ScalarValue,
}

impl StoredColumns {
    /// # Errors
    /// XX001 if the definition is damaged.
    pub(crate) fn new(def: &TableDef) -> Result<StoredColumns> {
        let columns = def.columns.iter().map(|c| Ok((c.name.clone(), StoredColumn::new(c)?)));
        let by_name = Arc::new(columns.collect::<Result<_>>()?);
        Ok(StoredColumns { by_name, has_nan: false, extracted: ExtractedColumns::default() })
    }

    pub(crate) fn with_extracted(self, extracted: ExtractedColumns) -> StoredColumns {
        StoredColumns { extracted, ..self }
    }

    pub(crate) fn with_nan(self, has_nan: bool) -> StoredColumns {
        StoredColumns { has_nan, ..self }
    }

    /// What rows written before the column existed hold.
    pub(crate) fn missing(&self, column: &ColumnDef) -> Option<&ScalarValue> {
        self.by_name.get(&column.name).map(|c| &c.missing)
    }
}

impl StoredColumn {
    fn new(column: &ColumnDef) -> Result<StoredColumn> {
        let missing = missing_value(column).map_err(|e| DataFusionError::External(Box::new(e)))?;
        Ok(StoredColumn {
            stored_name: column.stored_name.clone(),
            field: Arc::new(column.ty.field(&column.name, !column.not_null)),
            missing: ScalarValue::try_from_array(&missing, 0)?,
        })
    }
}

impl PhysicalExprAdapterFactory for StoredColumns {
    fn create(
        &self,
        logical_file_schema: SchemaRef,
        physical_file_schema: SchemaRef,
    ) -> Result<Arc<dyn PhysicalExprAdapter>> {
        Ok(Arc::new(PartAdapter { columns: self.clone(), table: logical_file_schema, part: physical_file_schema }))
    }
}

/// Rewrites expressions over the table into expressions over one part.
#[derive(Debug)]
struct PartAdapter {
    columns: StoredColumns,
    table: SchemaRef,
    part: SchemaRef,
}

impl PhysicalExprAdapter for PartAdapter {
    fn rewrite(&self, expr: Arc<dyn PhysicalExpr>) -> Result<Arc<dyn PhysicalExpr>> {
        let rewrite = |e: Arc<dyn PhysicalExpr>| match e.downcast_ref::<Column>() {
            Some(column) => self.column(column).map(Transformed::yes),
            None => Ok(Transformed::no(e)),
        };
        expr.transform_up(rewrite).data()
    }
}

impl PartAdapter {
    fn column(&self, column: &Column) -> Result<Arc<dyn PhysicalExpr>> {
        let Some(known) = self.columns.by_name.get(column.name()) else {
            if let Some(extracted) = self.columns.extracted.list().iter().find(|e| e.field.name() == column.name()) {
                let documents = Column::new(self.table.field(extracted.source).name(), extracted.source);
                return Ok(match self.find_shredded(documents.name())? {
                    Some(shredded) => extracted.build_shredded_expr(&shredded, &self.part),
                    None => extracted.build_expr(self.column(&documents)?),
                });
            }
            // Made by the reader.
            if column.name() == Place::POSITION
                && let Some((position, _)) = self.part.column_with_name(Place::POSITION)
            {
                return Ok(Arc::new(Column::new(Place::POSITION, position)));
            }
            return exec_err!("column \"{}\" is not of the table that is scanned", column.name());
        };
        let Some((position, stored)) = self.part.column_with_name(&known.stored_name) else {
            let metadata = FieldMetadata::from(known.field.as_ref());
            return Ok(Arc::new(Literal::new_with_metadata(known.missing.clone(), Some(metadata))));
        };
        let read = build_source_expr(
            Source::of_column(&self.part, position).map_err(to_datafusion)?,
            &self.part,
            &known.field,
        );
        if self.columns.has_nan && known.field.data_type().is_floating() {
            return Ok(Arc::new(LegacyColumn { read, field: known.field.clone() }));
        }
        if stored.data_type() == known.field.data_type() {
            return Ok(read);
        }
        if numeric::of_stored(&new_empty_array(stored.data_type()), known.field.data_type()).is_some() {
            return Ok(Arc::new(LegacyColumn { read, field: known.field.clone() }));
        }
        Ok(Arc::new(CastExpr::new_with_target_field(read, known.field.clone(), None)))
    }

    /// The table's column of this name, if the part stores paths of it.
    fn find_shredded(&self, name: &str) -> Result<Option<ShreddedColumn<'_>>> {
        let stored = self.columns.by_name.get(name).and_then(|known| self.part.column_with_name(&known.stored_name));
        stored.map_or(Ok(None), |(position, _)| ShreddedColumn::find(&self.part, position).map_err(to_datafusion))
    }
}

/// Converts what earlier releases stored: a decimal for a `numeric`, and a NaN with any bits.
#[derive(Debug, Clone)]
struct LegacyColumn {
    read: Arc<dyn PhysicalExpr>,
    field: FieldRef,
}

impl PartialEq for LegacyColumn {
    fn eq(&self, other: &Self) -> bool {
        self.read.eq(&other.read) && self.field == other.field
    }
}

impl Eq for LegacyColumn {}

impl Hash for LegacyColumn {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.read.hash(state);
        self.field.hash(state);
    }
}

impl std::fmt::Display for LegacyColumn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "stored({})", self.read)
    }
}

impl PhysicalExpr for LegacyColumn {
    fn data_type(&self, _: &Schema) -> Result<DataType> {
        Ok(self.field.data_type().clone())
    }

    fn nullable(&self, input: &Schema) -> Result<bool> {
        self.read.nullable(input)
    }

    fn return_field(&self, _: &Schema) -> Result<FieldRef> {
        Ok(self.field.clone())
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let stored = self.read.evaluate(batch)?.into_array(batch.num_rows())?;
        let values = converted(&stored, self.field.data_type()).map_err(|e| DataFusionError::External(Box::new(e)))?;
        Ok(ColumnarValue::Array(normalize_nans(values)))
    }

    fn children(&self) -> Vec<&Arc<dyn PhysicalExpr>> {
        vec![&self.read]
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Arc<dyn PhysicalExpr>>) -> Result<Arc<dyn PhysicalExpr>> {
        match <[Arc<dyn PhysicalExpr>; 1]>::try_from(children) {
            Ok([read]) => Ok(Arc::new(LegacyColumn { read, field: self.field.clone() })),
            Err(_) => exec_err!("a stored value is read from one column"),
        }
    }

    fn fmt_sql(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self}")
    }
}
