//! Hands the dictionary codes of cached text columns to an operator that can use them, instead of expanding them to strings.

use std::any::Any;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::datasource::physical_plan::FileScanConfig;
use datafusion::datasource::source::DataSourceExec;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::metrics::Count;
use sightline_storage::column_cache::Values;

use crate::filter::selection::{Block, Selection};
use crate::fused::FusedFilter;
use crate::source::HybridSource;

/// A copy of a scan, with its filter and barrier, that may emit any of these columns as `Dictionary(UInt16, Utf8View)`. None for
/// other plans.
///
/// Its batches then differ from its schema and from each other, so it must be read directly and never be put into a plan.
/// It shares the metrics of the original.
pub fn request_codes(plan: &Arc<dyn ExecutionPlan>, columns: &[usize]) -> Option<Arc<dyn ExecutionPlan>> {
    if let Some(filter) = (plan.as_ref() as &dyn Any).downcast_ref::<FusedFilter>() {
        return Some(Arc::new(filter.with_codes(columns)?));
    }
    if plan.name() == "BarrierExec" && plan.schema().fields().iter().all(|field| !field.data_type().is_nested()) {
        return replace_children_if_necessary(plan.clone(), vec![request_codes(plan.children()[0], columns)?]).ok();
    }
    Some(DataSourceExec::from_data_source(configure_codes(HybridSource::of_plan(plan)?.0, columns)?))
}

pub(crate) fn configure_codes(scan: &FileScanConfig, columns: &[usize]) -> Option<FileScanConfig> {
    let source = scan.file_source.downcast_ref::<HybridSource>()?.with_codes(columns)?;
    let mut scan = scan.clone();
    scan.file_source = Arc::new(source);
    Some(scan)
}

/// The output of a scan that computes no column.
#[derive(Debug)]
pub(crate) struct CodedOutput {
    /// Of each output column in a block.
    pub(crate) positions: Vec<usize>,
    /// The output columns that may be codes.
    pub(crate) wanted: Vec<usize>,
    pub(crate) schema: SchemaRef,
    pub(crate) rows: Count,
}

impl CodedOutput {
    pub(crate) fn build_batch(
        &self,
        block: &Block,
        selection: &Selection,
        find_codes: impl Fn(usize) -> Option<ArrayRef>,
    ) -> Result<RecordBatch> {
        let mut columns: Vec<Values> = self.positions.iter().map(|column| block.columns[*column].clone()).collect();
        let (mut fields, mut has_codes) = (self.schema.fields().to_vec(), false);
        for &column in &self.wanted {
            let Some(codes) = find_codes(self.positions[column]) else { continue };
            Arc::make_mut(&mut fields[column]).set_data_type(codes.data_type().clone());
            columns[column] = Values::Plain(codes);
            has_codes = true;
        }
        self.rows.add(if has_codes { selection.count() } else { 0 });
        let output = Block { columns, rows: block.rows, live: None };
        let arrays = selection.output(&output, &Vec::from_iter(0..fields.len()), true)?;
        Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)?)
    }
}
