//! DataFusion's `array_agg`, with a size that includes the text of string views. The JSON aggregates use it too.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray};
use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::functions_aggregate::array_agg::array_agg_udaf;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::AggregateOrderSensitivity;
use datafusion::logical_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, Documentation, EmitTo, GroupsAccumulator, ReversedUDAF, Signature,
};
use sightline_functions::aggregate::size::shared_bytes;

pub(crate) fn measured_array_agg() -> AggregateUDF {
    AggregateUDF::new_from_impl(ArrayAgg(array_agg_udaf().as_ref().clone()))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct ArrayAgg(AggregateUDF);

impl AggregateUDFImpl for ArrayAgg {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        self.0.state_fields(args)
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        self.0.order_sensitivity()
    }

    fn with_beneficial_ordering(self: Arc<Self>, is_sorted: bool) -> Result<Option<Arc<dyn AggregateUDFImpl>>> {
        Ok(self.0.clone().with_beneficial_ordering(is_sorted)?.map(|inner| Arc::new(ArrayAgg(inner)) as _))
    }

    fn reverse_expr(&self) -> ReversedUDAF {
        ReversedUDAF::Reversed(Arc::new(measured_array_agg()))
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        // The other forms copy each value, and count it.
        let retains_batches = !args.is_distinct && args.order_bys.is_empty();
        let inner = self.0.accumulator(args)?;
        Ok(if retains_batches { Box::new(Measured { inner, text_bytes: 0 }) } else { inner })
    }

    fn create_sliding_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        self.0.create_sliding_accumulator(args)
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs) -> bool {
        self.0.groups_accumulator_supported(args)
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(Measured { inner: self.0.create_groups_accumulator(args)?, text_bytes: 0 }))
    }

    fn supports_null_handling_clause(&self) -> bool {
        self.0.supports_null_handling_clause()
    }

    fn documentation(&self) -> Option<&Documentation> {
        self.0.documentation()
    }
}

#[derive(Debug)]
struct Measured<A> {
    inner: A,
    text_bytes: usize,
}

impl Accumulator for Measured<Box<dyn Accumulator>> {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.text_bytes += shared_bytes(&values[0]);
        self.inner.update_batch(values)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.text_bytes += shared_bytes(&states[0]);
        self.inner.merge_batch(states)
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        self.inner.evaluate()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.inner.state()
    }

    fn size(&self) -> usize {
        self.inner.size() + self.text_bytes
    }
}

impl Measured<Box<dyn GroupsAccumulator>> {
    /// Emits groups. The text is assumed to shrink in proportion to the rest.
    fn emit<T>(&mut self, emit: impl FnOnce(&mut dyn GroupsAccumulator) -> Result<T>) -> Result<T> {
        let before = self.inner.size().max(1);
        let emitted = emit(self.inner.as_mut())?;
        self.text_bytes = (self.text_bytes as f64 * self.inner.size() as f64 / before as f64) as usize;
        Ok(emitted)
    }
}

impl GroupsAccumulator for Measured<Box<dyn GroupsAccumulator>> {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        self.text_bytes += shared_bytes(&values[0]);
        self.inner.update_batch(values, groups, filter, group_count)
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], group_count: usize) -> Result<()> {
        self.text_bytes += shared_bytes(&states[0]);
        self.inner.merge_batch(states, groups, group_count)
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        self.emit(|inner| inner.evaluate(emit_to))
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        self.emit(|inner| inner.state(emit_to))
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        self.inner.convert_to_state(values, filter)
    }

    fn size(&self) -> usize {
        // To emit, it builds 16 bytes of indices from the 8 that it stores for each row.
        self.inner.size() / 2 * 3 + self.text_bytes
    }
}
