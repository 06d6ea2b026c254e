//! Masks the written rows before a RETURNING list sees them.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, new_null_array};
use arrow::datatypes::{Field, FieldRef};
use datafusion::common::DFSchema;
use datafusion::logical_expr::ident;
use datafusion::physical_plan::PhysicalExpr;
use datafusion::sql::sqlparser::ast::SelectItem;
use sightline_context::error::from_datafusion;
use sightline_context::masking::plan_masks;
use sightline_context::query::QueryContext;
use sightline_plan::compile;
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;

use crate::statement::reads::Reads;

/// The position of each masked column, and its mask. One that the list does not name has none and becomes NULL: its mask
/// might refuse to be read.
pub(super) struct RowMasks(Vec<(usize, Option<Arc<dyn PhysicalExpr>>)>);

impl RowMasks {
    pub(super) fn plan(ctx: &QueryContext, table: &TableDef, name: &str, items: &[SelectItem]) -> Result<RowMasks> {
        let masks = plan_masks(ctx, table, &[&ctx.identity])?;
        if masks.is_empty() {
            return Ok(RowMasks(Vec::new()));
        }
        let reads = Reads::new(table, name.to_string()).returned(Some(items));
        let schema = DFSchema::try_from(table.arrow_schema()).map_err(from_datafusion)?;
        let mut compiled = Vec::with_capacity(masks.len());
        for (position, column) in table.columns.iter().enumerate() {
            let Some(mask) = masks.iter().find(|mask| mask.column == column.id) else { continue };
            let arguments = mask.arguments.iter().filter_map(|id| table.column_by_id(*id)).map(|c| ident(&c.name));
            let call =
                reads.contains(column.id).then(|| compile(ctx, mask.function.call(arguments.collect()), &schema));
            compiled.push((position, call.transpose()?));
        }
        Ok(RowMasks(compiled))
    }

    /// The table's fields. A mask may return NULL for a NOT NULL column.
    pub(super) fn list_fields(&self, table: &TableDef) -> Vec<FieldRef> {
        let mut fields = table.arrow_schema().fields().to_vec();
        for (position, _) in &self.0 {
            fields[*position] = Arc::new(Field::clone(&fields[*position]).with_nullable(true));
        }
        fields
    }

    pub(super) fn apply(&self, rows: &RecordBatch) -> Result<Vec<ArrayRef>> {
        let (mut columns, count) = (rows.columns().to_vec(), rows.num_rows());
        for (position, mask) in &self.0 {
            columns[*position] = match mask {
                Some(mask) => {
                    mask.evaluate(rows).and_then(|values| values.into_array(count)).map_err(from_datafusion)?
                }
                None => new_null_array(columns[*position].data_type(), count),
            };
        }
        Ok(columns)
    }
}
