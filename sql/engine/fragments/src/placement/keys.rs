//! Chooses the keys of a shuffle, and follows them through the plan so that no second shuffle is made for the same keys.

use arrow::datatypes::DataType;
use datafusion::common::DFSchema;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan};
use sightline_optimizer::NodeSize;

use super::cost::{find_column, strip_aliases};
use super::{Candidate, Placer};
use crate::stage::Exchange;

impl Placer<'_> {
    /// Brings the rows with equal values of `keys` to one node. None if no key can be hashed.
    pub(super) fn colocate(&self, input: Candidate, keys: &[Expr], size: &NodeSize) -> Option<Candidate> {
        let is_sliced = input.sliced_by.iter().any(|&column| find_key(keys, input.plan.schema(), column).is_some());
        if is_sliced || match_keys(&input, keys).is_some() {
            return Some(input);
        }
        let keys = keys.iter().filter(|key| find_hashable_type(key, input.plan.schema()).is_some());
        let keys = keys.map(|key| strip_aliases(key).clone()).collect::<Vec<_>>();
        (!keys.is_empty()).then(|| self.add_exchange(input, Exchange::Shuffle(keys), size.into()))
    }
}

/// The type of a key whose equal values have equal bytes. Zero has two as a float, and a numeric has one for each scale.
pub(super) fn find_hashable_type(key: &Expr, schema: &DFSchema) -> Option<DataType> {
    use DataType::{Binary, BinaryView, Date32, Decimal128, FixedSizeBinary, Time64, Timestamp};
    key.get_type(schema).ok().filter(|ty| {
        let is_plain = matches!(ty, Date32 | Time64(_) | Timestamp(..) | Decimal128(..));
        let is_bytes = ty.is_string() || matches!(ty, Binary | BinaryView | FixedSizeBinary(_));
        key.any_column_refs() && (ty.is_integer() || is_plain || is_bytes)
    })
}

/// For each column by which the input was shuffled, its position among `keys`. None unless all are there.
pub(super) fn match_keys(input: &Candidate, keys: &[Expr]) -> Option<Vec<usize>> {
    let found = input.keys.iter().map(|&wanted| find_key(keys, input.plan.schema(), wanted));
    found.collect::<Option<Vec<_>>>().filter(|found| !found.is_empty())
}

/// The positions of the keys in `schema`; empty unless all are columns.
pub(super) fn find_positions(keys: &[Expr], schema: &DFSchema) -> Vec<usize> {
    keys.iter().map(|key| find_position(key, schema)).collect::<Option<_>>().unwrap_or_default()
}

/// Where the columns at these positions of a node's input are in its output; empty unless all are there.
pub(super) fn follow_keys(node: &LogicalPlan, keys: &[usize]) -> Vec<usize> {
    let (exprs, input) = match node {
        LogicalPlan::Projection(list) => (&list.expr, &list.input),
        LogicalPlan::Aggregate(aggregate) => (&aggregate.group_expr, &aggregate.input),
        _ => return keys.to_vec(),
    };
    keys.iter().map(|&wanted| find_key(exprs, input.schema(), wanted)).collect::<Option<_>>().unwrap_or_default()
}

fn find_key(keys: &[Expr], schema: &DFSchema, wanted: usize) -> Option<usize> {
    keys.iter().position(|key| find_position(key, schema) == Some(wanted))
}

pub(super) fn find_position(key: &Expr, schema: &DFSchema) -> Option<usize> {
    schema.maybe_index_of_column(find_column(key)?)
}
