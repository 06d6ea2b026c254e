//! Reads `jsonb` columns and their paths from a part that stores [paths as columns](sightline_storage::table::shredding).

use std::fmt;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::common::Result;
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::Column;
use sightline_functions::error::to_datafusion;
use sightline_functions::json::Extraction;
use sightline_storage::table::shredding::{Assembly, ShreddedColumn, Source};

use crate::filter::Expr;

/// The least that has to be read for an extraction, and what remains to be extracted from that.
pub(crate) fn narrow_extraction(extraction: &Extraction, column: &ShreddedColumn<'_>) -> (Source, Option<Extraction>) {
    let keys = extraction.list_leading_keys();
    let last = extraction.skip_steps(keys.len());
    if let Some(position) = column.find_text(&keys).filter(|_| last.is_whole_text()) {
        return (Source::Column(position), None);
    }
    let assembly = match last.list_needed_members() {
        Some(chains) => column.select_members(&keys, chains),
        None => column.select_values(&keys),
    };
    let rest = extraction.skip_steps(assembly.depth());
    (Source::Assembled(assembly), Some(rest).filter(|rest| !rest.is_whole()))
}

/// The expression over a part's columns. What it assembles is described by `field`.
pub(crate) fn build_source_expr(source: Source, part: &Schema, field: &FieldRef) -> Expr {
    let read = |position: usize| Arc::new(Column::new(part.field(position).name(), position)) as Expr;
    match source {
        Source::Column(position) => read(position),
        Source::Assembled(assembly) => Arc::new(AssembleExpr {
            inputs: assembly.list_inputs().map(read).collect(),
            assembly,
            field: field.clone(),
        }),
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct AssembleExpr {
    inputs: Vec<Expr>,
    assembly: Assembly,
    field: FieldRef,
}

impl fmt::Display for AssembleExpr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "assemble({})", self.field.name())
    }
}

impl PhysicalExpr for AssembleExpr {
    fn data_type(&self, _: &Schema) -> Result<DataType> {
        Ok(self.field.data_type().clone())
    }

    fn nullable(&self, _: &Schema) -> Result<bool> {
        Ok(self.field.is_nullable())
    }

    fn return_field(&self, _: &Schema) -> Result<FieldRef> {
        Ok(self.field.clone())
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let inputs = self.inputs.iter().map(|input| input.evaluate(batch)?.into_array(batch.num_rows()));
        self.assembly.evaluate(&inputs.collect::<Result<Vec<_>>>()?).map(ColumnarValue::Array).map_err(to_datafusion)
    }

    fn children(&self) -> Vec<&Expr> {
        self.inputs.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, inputs: Vec<Expr>) -> Result<Expr> {
        Ok(Arc::new(AssembleExpr { inputs, assembly: self.assembly.clone(), field: self.field.clone() }))
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}
