//! `min` and `max` of an extension type, by its comparison keys.

use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryArray};
use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use datafusion::scalar::ScalarValue;
use sightline_functions::error::to_datafusion;
use sightline_types::extension::{ExtensionType, stored_bytes};
use sightline_types::sql_type::SqlType;

/// The aggregate, if the call is `min` or `max` of an extension type.
pub(super) fn find_extreme(name: &str, types: &[SqlType]) -> Option<Arc<AggregateUDF>> {
    let ("min" | "max", [SqlType::Extension(ty, _)]) = (name, types) else { return None };
    let signature = Signature::any(1, Volatility::Immutable);
    let extreme = Extreme { name: format!("{name} of {}", ty.name()), ty: *ty, is_max: name == "max", signature };
    Some(Arc::new(AggregateUDF::from(extreme)))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Extreme {
    /// Not plain `min`, which optimizer rules would compute from the order of the stored bytes.
    name: String,
    ty: ExtensionType,
    is_max: bool,
    signature: Signature,
}

impl AggregateUDFImpl for Extreme {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.ty.arrow())
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(vec![self.ty.sql().field_ref(&format!("{}[value]", args.name))])
    }

    fn accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Best { ty: self.ty, is_max: self.is_max, key: Vec::new(), value: None }))
    }
}

#[derive(Debug)]
struct Best {
    ty: ExtensionType,
    is_max: bool,
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

impl Accumulator for Best {
    fn update_batch(&mut self, arrays: &[ArrayRef]) -> Result<()> {
        let (keys, values) = (self.ty.comparison_keys(&arrays[0]).map_err(to_datafusion)?, stored_bytes(&arrays[0]));
        for (key, value) in keys.iter().zip(&values).filter_map(|(key, value)| key.zip(value)) {
            // Of equal values the last one wins, as in PostgreSQL.
            let is_better = if self.is_max { key >= self.key.as_slice() } else { key <= self.key.as_slice() };
            if is_better || self.value.is_none() {
                key.clone_into(&mut self.key);
                value.clone_into(self.value.get_or_insert_default());
            }
        }
        Ok(())
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.update_batch(states)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![self.evaluate()?])
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        ScalarValue::try_from_array(&self.ty.wrap(BinaryArray::from(vec![self.value.as_deref()])), 0)
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.key.capacity() + self.value.as_ref().map_or(0, Vec::capacity)
    }
}
