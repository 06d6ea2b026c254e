//! Paths of `jsonb` columns that a scan returns as columns of their own, behind those of the table.
//!
//! The column cache keeps them without their documents. Elsewhere, a reference to one is replaced by the expression that
//! computes it.

use std::fmt;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::common::cast::as_string_view_array;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode};
use datafusion::common::{Result, internal_err};
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::Column;
use sightline_functions::json::Extraction;
use sightline_storage::column_cache::{Derivation, DerivedColumn};
use sightline_storage::table::shredding::{ShreddedColumn, Source};
use sightline_types::error::Error;
use sightline_types::sql_type::SqlType;

use crate::filter::Expr;
use crate::shredded::{build_source_expr, narrow_extraction};

/// A path of a stored column.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ExtractedColumn {
    /// The position of the stored column in its table.
    pub(crate) source: usize,
    extraction: Extraction,
    pub(crate) field: FieldRef,
}

impl ExtractedColumn {
    /// `name` must differ from those of all other columns of the scan.
    pub fn new(source: usize, extraction: Extraction, name: &str) -> ExtractedColumn {
        ExtractedColumn { source, field: extraction.result_type().field_ref(name), extraction }
    }

    pub(crate) fn evaluate(&self, documents: &ArrayRef) -> Result<ArrayRef> {
        self.extraction.evaluate(as_string_view_array(documents)?)
    }

    /// The expression that computes it from the values of its source.
    pub(crate) fn build_expr(&self, documents: Expr) -> Expr {
        Arc::new(ExtractExpr { documents, column: self.clone() })
    }

    /// The expression that computes it from the columns of a part.
    pub(crate) fn build_shredded_expr(&self, documents: &ShreddedColumn<'_>, part: &Schema) -> Expr {
        let (source, rest) = narrow_extraction(&self.extraction, documents);
        let read = build_source_expr(source, part, &SqlType::Jsonb.field_ref(self.field.name()));
        match rest {
            Some(extraction) => ExtractedColumn { extraction, ..self.clone() }.build_expr(read),
            None => read,
        }
    }

    fn to_derived(&self) -> DerivedColumn {
        let (name, ty) = (self.extraction.to_string().into(), self.extraction.result_type());
        DerivedColumn { source: self.source, name, ty, derivation: Arc::new(self.clone()) }
    }
}

impl Derivation for ExtractedColumn {
    fn derive(&self, documents: &ArrayRef) -> Result<ArrayRef, Error> {
        self.evaluate(documents).map_err(|e| Error::internal("a path could not be extracted").source(e))
    }

    fn narrow(&self, documents: &ShreddedColumn<'_>) -> (Source, Option<Arc<dyn Derivation>>) {
        let (source, rest) = narrow_extraction(&self.extraction, documents);
        (source, rest.map(|extraction| Arc::new(ExtractedColumn { extraction, ..self.clone() }) as _))
    }
}

/// Those of one scan. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExtractedColumns {
    /// The position of the first one.
    first: usize,
    columns: Arc<[ExtractedColumn]>,
    /// The same, for the column cache.
    derived: Arc<[DerivedColumn]>,
}

impl ExtractedColumns {
    pub(crate) fn new(first: usize, columns: Vec<ExtractedColumn>) -> ExtractedColumns {
        let derived = columns.iter().map(ExtractedColumn::to_derived).collect();
        ExtractedColumns { first, columns: columns.into(), derived }
    }

    pub(crate) fn list(&self) -> &[ExtractedColumn] {
        &self.columns
    }

    pub(crate) fn list_derived(&self) -> &[DerivedColumn] {
        &self.derived
    }

    /// The one at this position of the scan's schema.
    pub(crate) fn find(&self, position: usize) -> Option<&ExtractedColumn> {
        self.columns.get(position.checked_sub(self.first)?)
    }

    /// As [`find`](ExtractedColumns::find), for the column cache.
    pub(crate) fn find_derived(&self, position: usize) -> Option<&DerivedColumn> {
        self.derived.get(position.checked_sub(self.first)?)
    }

    /// An expression over the scan's schema, with stored columns only.
    pub(crate) fn inline(&self, expr: Expr, schema: &Schema) -> Result<Expr> {
        if self.columns.is_empty() {
            return Ok(expr);
        }
        let replace = |expr: Expr| {
            let Some(column) = expr.downcast_ref::<Column>().and_then(|column| self.find(column.index())) else {
                return Ok(Transformed::no(expr));
            };
            let documents = Column::new(schema.field(column.source).name(), column.source);
            Ok(Transformed::yes(column.build_expr(Arc::new(documents))))
        };
        expr.transform_up(replace).data()
    }
}

#[derive(Clone, Debug, Eq)]
struct ExtractExpr {
    documents: Expr,
    column: ExtractedColumn,
}

impl PartialEq for ExtractExpr {
    fn eq(&self, other: &Self) -> bool {
        self.documents.eq(&other.documents) && self.column == other.column
    }
}

impl std::hash::Hash for ExtractExpr {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.documents.hash(state);
        self.column.hash(state);
    }
}

impl fmt::Display for ExtractExpr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.documents, self.column.extraction)
    }
}

impl PhysicalExpr for ExtractExpr {
    fn data_type(&self, _: &Schema) -> Result<DataType> {
        Ok(self.column.field.data_type().clone())
    }

    fn nullable(&self, _: &Schema) -> Result<bool> {
        Ok(true)
    }

    fn return_field(&self, _: &Schema) -> Result<FieldRef> {
        Ok(self.column.field.clone())
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let documents = self.documents.evaluate(batch)?.into_array(batch.num_rows())?;
        self.column.evaluate(&documents).map(ColumnarValue::Array)
    }

    fn children(&self) -> Vec<&Expr> {
        vec![&self.documents]
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Expr>) -> Result<Expr> {
        match <[Expr; 1]>::try_from(children) {
            Ok([documents]) => Ok(self.column.build_expr(documents)),
            Err(_) => internal_err!("a path is extracted from one column"),
        }
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}
