//! Conditions for a scan that follow from the rows on the other side of a join. Zone maps and indexes use them like any others.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef};
use arrow::datatypes::{DataType, Schema};
use datafusion::common::{Result, ScalarValue};
use datafusion::functions_aggregate::min_max::{MaxAccumulator, MinAccumulator};
use datafusion::logical_expr::{Accumulator, Operator};
use datafusion::physical_expr::expressions::{BinaryExpr, Column, in_list, lit};

use crate::direct::Expression;

/// More keys are passed only as their range.
pub(super) const KEYS_MAX: usize = 256;

/// It compares a plain column with constants, so it cannot fail and may pass the barrier of a row policy.
#[derive(Debug)]
pub(in crate::direct) struct Hint {
    /// Among the columns of the scan.
    column: usize,
    test: Test,
}

#[derive(Debug)]
enum Test {
    Compare(Operator, ScalarValue),
    OneOf(Vec<ScalarValue>),
}

/// Whether comparisons of the type agree with its sort order and with its hash.
pub(super) fn has_plain_order(ty: &DataType) -> bool {
    use DataType::{Date32, Decimal128, FixedSizeBinary, Time64, Timestamp, Utf8View};
    ty.is_integer() || matches!(ty, Date32 | Decimal128(..) | FixedSizeBinary(_) | Time64(_) | Timestamp(..) | Utf8View)
}

impl Hint {
    /// What follows if `column op value` holds for one of the values.
    pub(super) fn derive(column: usize, op: Operator, values: &ArrayRef) -> Result<Vec<Hint>> {
        if !has_plain_order(values.data_type()) || values.null_count() == values.len() {
            return Ok(Vec::new());
        }
        let reduce = |accumulator: &mut dyn Accumulator| {
            accumulator.update_batch(std::slice::from_ref(values))?;
            accumulator.evaluate()
        };
        let mut tests = Vec::new();
        if matches!(op, Operator::Eq | Operator::Gt | Operator::GtEq) {
            tests.push(Test::Compare(Operator::GtEq, reduce(&mut MinAccumulator::try_new(values.data_type())?)?));
        }
        if matches!(op, Operator::Eq | Operator::Lt | Operator::LtEq) {
            tests.push(Test::Compare(Operator::LtEq, reduce(&mut MaxAccumulator::try_new(values.data_type())?)?));
        }
        if op == Operator::Eq && values.len() <= KEYS_MAX {
            let valid = (0..values.len()).filter(|row| values.is_valid(*row));
            tests.push(Test::OneOf(valid.map(|row| ScalarValue::try_from_array(values, row)).collect::<Result<_>>()?));
        }
        Ok(tests.into_iter().map(|test| Hint { column, test }).collect())
    }

    pub(in crate::direct) fn build_condition(&self, scanned: &Schema) -> Result<Expression> {
        let column = Arc::new(Column::new(scanned.field(self.column).name(), self.column));
        match &self.test {
            Test::Compare(op, value) => Ok(Arc::new(BinaryExpr::new(column, *op, lit(value.clone())))),
            Test::OneOf(values) => in_list(column, values.iter().cloned().map(lit).collect(), &false, scanned),
        }
    }
}
