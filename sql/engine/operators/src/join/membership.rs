//! The condition that a join passes to the scans of its probe side: that a row's key is on the build side.
//!
//! It may pass rows without a match, since the join looks each row up again. So testing the columns of a composite key
//! separately is enough.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{DataType, Schema};
use datafusion::common::Result;
use datafusion::functions_aggregate::min_max::{MaxAccumulator, MinAccumulator};
use datafusion::logical_expr::{Accumulator, ColumnarValue, Operator};
use datafusion::physical_expr::expressions::{BinaryExpr, DynamicFilterPhysicalExpr, InListExpr, lit};
use datafusion::physical_expr::{PhysicalExpr, conjunction};

use super::index::JoinIndex;
use crate::keys::column::Column;
use crate::keys::hashed::MISSING;
use crate::keys::ranked::RankedSet;
use crate::{Expression, evaluate};

/// A list of values lets Parquet use its bloom filters, but is slower to test than a bitmap.
const LIST_ROWS_MAX: usize = 4;
const TEXT_LIST_ROWS_MAX: usize = 150;

/// Sets the filter from the build side's keys. Bounds come first, because zone maps can use them.
pub(super) fn publish(
    filter: &DynamicFilterPhysicalExpr,
    probe_schema: &Schema,
    keys: &[ArrayRef],
    index: &Arc<JoinIndex>,
    sets: &[Option<Arc<RankedSet>>],
) -> Result<()> {
    if index.count_keys() == 0 {
        return filter.update(lit(false));
    }
    let inputs: Vec<Expression> = filter.children().into_iter().cloned().collect();
    let (mut bounds, mut tests) = (Vec::new(), Vec::<Expression>::new());
    for ((input, values), set) in inputs.iter().zip(keys).zip(sets) {
        let ty = values.data_type();
        let is_text = matches!(ty, DataType::Utf8 | DataType::Utf8View);
        if !(is_text || ty.is_integer() || ty.is_decimal() || matches!(ty, DataType::Date32 | DataType::Timestamp(..)))
        {
            continue;
        }
        let extremes: [(Box<dyn Accumulator>, _); 2] = [
            (Box::new(MinAccumulator::try_new(ty)?), Operator::GtEq),
            (Box::new(MaxAccumulator::try_new(ty)?), Operator::LtEq),
        ];
        for (mut extreme, operator) in extremes {
            extreme.update_batch(std::slice::from_ref(values))?;
            bounds.push(Arc::new(BinaryExpr::new(input.clone(), operator, lit(extreme.evaluate()?))) as Expression);
        }
        if values.len() <= if set.is_some() { LIST_ROWS_MAX } else { TEXT_LIST_ROWS_MAX } {
            tests.push(Arc::new(InListExpr::try_new_from_array(input.clone(), values.clone(), false, probe_schema)?));
        } else if let Some(set) = set {
            tests.push(Arc::new(Membership { inputs: vec![input.clone()], set: Set::Integers(set.clone()) }));
        }
    }
    // The full lookup costs as much as the join's own, so it is the last resort.
    if tests.is_empty() {
        tests.push(Arc::new(Membership { inputs, set: Set::Keys(index.clone()) }));
    }
    filter.update(conjunction(bounds.into_iter().chain(tests)))
}

#[derive(Clone)]
enum Set {
    Integers(Arc<RankedSet>),
    Keys(Arc<JoinIndex>),
}

struct Membership {
    inputs: Vec<Expression>,
    set: Set,
}

impl Membership {
    fn identify(&self) -> (&[Expression], *const ()) {
        match &self.set {
            Set::Integers(set) => (&self.inputs, Arc::as_ptr(set).cast()),
            Set::Keys(index) => (&self.inputs, Arc::as_ptr(index).cast()),
        }
    }
}

impl PartialEq for Membership {
    fn eq(&self, other: &Membership) -> bool {
        self.identify() == other.identify()
    }
}

impl Eq for Membership {}

impl Hash for Membership {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.identify().hash(state);
    }
}

impl fmt::Display for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let inputs: Vec<String> = self.inputs.iter().map(ToString::to_string).collect();
        write!(f, "in_build_side({})", inputs.join(", "))
    }
}

impl fmt::Debug for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl PhysicalExpr for Membership {
    fn data_type(&self, _: &Schema) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn nullable(&self, _: &Schema) -> Result<bool> {
        Ok(false)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let keys = self.inputs.iter().map(|input| evaluate(input, batch)).collect::<Result<Vec<_>>>()?;
        let members = match &self.set {
            Set::Integers(set) => {
                let column = Column::new(&keys[0])?;
                let members = set.contains(&column);
                column.nulls.map_or_else(|| members.clone(), |nulls| &members & nulls.inner())
            }
            Set::Keys(index) => {
                let found = index.find(&keys, batch.num_rows())?;
                BooleanBuffer::collect_bool(found.len(), |row| found[row] != MISSING)
            }
        };
        Ok(ColumnarValue::Array(Arc::new(BooleanArray::new(members, None))))
    }

    fn children(&self) -> Vec<&Expression> {
        self.inputs.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, inputs: Vec<Expression>) -> Result<Expression> {
        Ok(Arc::new(Membership { inputs, set: self.set.clone() }))
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
