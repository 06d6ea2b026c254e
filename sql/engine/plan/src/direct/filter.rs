//! The filters of a pipeline.

use arrow::array::{Array, BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::filter_record_batch;
use datafusion::common::cast::as_boolean_array;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::Expr;
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::physical_expr::expressions::{BinaryExpr, Column, Literal};

use super::Expression;
use super::parameters::Parameterized;

/// Conditions that must all be true.
#[derive(Debug)]
pub(super) struct Filter(Parameterized);

impl Filter {
    pub(super) fn compile<'a>(
        predicates: impl IntoIterator<Item = &'a Expr>,
        input: &DFSchema,
        props: &ExecutionProps,
    ) -> Result<Filter> {
        Parameterized::compile(predicates.into_iter().flat_map(split_conjunction), input, props).map(Filter)
    }

    /// The conditions with the values of their parameters.
    pub(super) fn bind(&self, values: &[ScalarValue]) -> Result<Vec<Expression>> {
        let mut bound = self.0.bind(values)?;
        put_cheap_first(&mut bound);
        Ok(bound)
    }
}

/// A window of time should narrow the rows before a policy compares texts.
pub(super) fn put_cheap_first(conditions: &mut [Expression]) {
    conditions.sort_by_key(|condition| !is_cheap(condition));
}

/// The rows that pass all conditions. A condition that is costly, or may fail, sees only the rows that passed those before it.
pub(super) fn apply(conditions: &[Expression], mut batch: RecordBatch) -> Result<RecordBatch> {
    let mut passed: Option<BooleanBuffer> = None;
    for condition in conditions {
        if let Some(mask) = passed.take_if(|_| !is_cheap(condition)) {
            batch = select(batch, mask)?;
        }
        if batch.num_rows() == 0 {
            return Ok(batch);
        }
        let values = condition.evaluate(&batch)?.into_array_of_size(batch.num_rows())?;
        let values = as_boolean_array(&values)?;
        let mask = values.nulls().map_or_else(|| values.values().clone(), |nulls| values.values() & nulls.inner());
        passed = Some(match passed {
            Some(passed) => &passed & &mask,
            None => mask,
        });
    }
    match passed {
        Some(mask) => select(batch, mask),
        None => Ok(batch),
    }
}

/// Whether it compares a column with a constant of fixed width.
fn is_cheap(condition: &Expression) -> bool {
    condition.downcast_ref::<BinaryExpr>().is_some_and(|binary| {
        let constant = binary.right().downcast_ref::<Literal>();
        binary.left().is::<Column>() && constant.is_some_and(|constant| constant.value().data_type().is_primitive())
    })
}

fn select(batch: RecordBatch, mask: BooleanBuffer) -> Result<RecordBatch> {
    let (from, to) = mask.set_slices().next().unwrap_or_default();
    if to - from == batch.num_rows() {
        return Ok(batch);
    }
    // A window of time is usually one run of rows, which needs no copy.
    if to - from == mask.count_set_bits() {
        return Ok(batch.slice(from, to - from));
    }
    Ok(filter_record_batch(&batch, &BooleanArray::new(mask, None))?)
}
