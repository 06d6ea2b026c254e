//! `retention(condition, …)`: which conditions a group meets, given that it meets the first.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, ListArray, UInt32Array};
use arrow::datatypes::{DataType, Field, FieldRef, Int32Type, UInt32Type};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::AggregateOrderSensitivity;
use datafusion::logical_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, GroupsAccumulator, Signature, Volatility,
};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;

use super::accumulator::{build_masks, select_true};
use super::coerce_conditions;

const SYNTAX: &str = "retention(condition, …)";

pub(super) fn register(registry: &mut Registry) {
    let function = AggregateUDF::new_from_impl(Retention { signature: Signature::user_defined(Volatility::Immutable) });
    registry.add(FeatureFunction::aggregate(function).document(
        SYNTAX,
        "An array with 1 for each condition that some row meets, or only zeros if no row meets the first.",
        "SELECT retention(week = 1, week = 2, week = 3) FROM (VALUES (1), (3)) visits (week)",
    ));
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Retention {
    signature: Signature,
}

impl AggregateUDFImpl for Retention {
    fn name(&self) -> &str {
        "retention"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        coerce_conditions(types, SYNTAX).map_err(to_datafusion)
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::new_list(DataType::Int32, true))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[met]", args.name), DataType::UInt32, true))])
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(OneGroup { conditions: args.exprs.len(), mask: 0 }))
    }

    fn groups_accumulator_supported(&self, _: AccumulatorArgs) -> bool {
        true
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(ManyGroups { conditions: args.exprs.len(), masks: Vec::new() }))
    }
}

fn build_results(masks: &[u32], conditions: usize) -> ArrayRef {
    let flags = |mask: u32| (0..conditions).map(move |n| Some(((mask >> n) & mask & 1) as i32));
    Arc::new(ListArray::from_iter_primitive::<Int32Type, _, _>(masks.iter().map(|mask| Some(flags(*mask)))))
}

struct ManyGroups {
    conditions: usize,
    masks: Vec<u32>,
}

impl GroupsAccumulator for ManyGroups {
    fn update_batch(
        &mut self,
        args: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        total: usize,
    ) -> Result<()> {
        let states = self.convert_to_state(args, filter)?;
        self.merge_batch(&states, groups, total)
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], total: usize) -> Result<()> {
        self.masks.resize(total, 0);
        for (mask, group) in states[0].as_primitive::<UInt32Type>().iter().zip(groups) {
            self.masks[*group] |= mask.unwrap_or(0);
        }
        Ok(())
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        Ok(build_results(&emit_to.take_needed(&mut self.masks), self.conditions))
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        Ok(vec![Arc::new(UInt32Array::from(emit_to.take_needed(&mut self.masks)))])
    }

    fn convert_to_state(&self, args: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        let selected = filter.map(|filter| select_true(filter).into());
        Ok(vec![Arc::new(UInt32Array::new(build_masks(args, args[0].len()).into(), selected))])
    }

    fn size(&self) -> usize {
        self.masks.capacity() * size_of::<u32>()
    }
}

#[derive(Debug)]
struct OneGroup {
    conditions: usize,
    mask: u32,
}

impl Accumulator for OneGroup {
    fn update_batch(&mut self, args: &[ArrayRef]) -> Result<()> {
        for (n, condition) in args.iter().enumerate() {
            self.mask |= u32::from(condition.as_boolean().true_count() > 0) << n;
        }
        Ok(())
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.mask = states[0].as_primitive::<UInt32Type>().iter().flatten().fold(self.mask, |all, mask| all | mask);
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        ScalarValue::try_from_array(&build_results(&[self.mask], self.conditions), 0)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![ScalarValue::UInt32(Some(self.mask))])
    }

    fn size(&self) -> usize {
        size_of_val(self)
    }
}
