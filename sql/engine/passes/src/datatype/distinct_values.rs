//! DISTINCT for the aggregates whose accumulators ignore it. DataFusion removes the duplicates for them only if no other
//! aggregate stands beside, and then by their bytes, to which `1 day` is not `24 hours`.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::type_coercion::functions::fields_with_udf;
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, ExprSchemable, Signature};
use sightline_functions::comparable::ordered_bytes;
use sightline_functions::scalars::collect_scalars;

/// How the names of the statistics of floats begin.
const STATISTICS: [&str; 5] = ["corr", "covar_", "regr_", "stddev", "var"];
/// Of floats and intervals.
const TOTALS: [&str; 5] = ["avg", "interval_avg", "interval_sum", "sum", "sum_real"];
/// What a map and the allocator add to each value.
const VALUE_OVERHEAD: usize = 96;

/// Gives a call with DISTINCT a function that heeds it. Returns whether it needed one.
pub(super) fn heed_distinct(call: &mut AggregateFunction, schema: &DFSchema) -> bool {
    let (name, args) = (call.func.name(), &call.params.args);
    let is_inexact = |ty: DataType| ty.is_floating() || matches!(ty, DataType::Interval(_));
    let is_total = TOTALS.contains(&name) && args.iter().any(|arg| arg.get_type(schema).is_ok_and(is_inexact));
    let is_needed = call.params.distinct && (is_total || STATISTICS.iter().any(|prefix| name.starts_with(prefix)));
    if is_needed {
        call.func = wrap_distinct(call.func.clone(), args.len());
        // With the flag, DataFusion groups by a lone argument first, which can spill. It cannot do that for two.
        call.params.distinct = args.len() == 1;
    }
    is_needed
}

/// The aggregate of the distinct rows of its arguments. `inner` gets the first `count` of them; others only tell rows apart.
pub(super) fn wrap_distinct(inner: Arc<AggregateUDF>, count: usize) -> Arc<AggregateUDF> {
    let (name, signature) =
        (format!("distinct {}", inner.name()), Signature::user_defined(inner.signature().volatility));
    Arc::new(AggregateUDF::new_from_impl(OfDistinct { name, inner, count, signature }))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct OfDistinct {
    /// Not that of `inner`, which optimizer rules would split into partial results.
    name: String,
    inner: Arc<AggregateUDF>,
    count: usize,
    signature: Signature,
}

impl OfDistinct {
    fn coerce_inner(&self, types: &[DataType]) -> Result<Vec<FieldRef>> {
        let fields = types.iter().take(self.count).map(|ty| Arc::new(Field::new("", ty.clone(), true)));
        fields_with_udf(&fields.collect::<Vec<_>>(), self.inner.as_ref())
    }
}

impl AggregateUDFImpl for OfDistinct {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        let own = self.coerce_inner(types)?;
        Ok(own.iter().map(|field| field.data_type()).chain(types.iter().skip(self.count)).cloned().collect())
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        Ok(self.inner.return_field(&self.coerce_inner(types)?)?.data_type().clone())
    }

    fn default_value(&self, ty: &DataType) -> Result<ScalarValue> {
        self.inner.default_value(ty)
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let list = |(n, field): (usize, &FieldRef)| {
            let ty = DataType::new_list(field.data_type().clone(), true);
            Arc::new(Field::new(format!("{}[{n}]", args.name), ty, true))
        };
        Ok(args.input_fields.iter().enumerate().map(list).collect())
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        let (fields, count) = (args.expr_fields.to_vec(), self.count);
        let (exprs, expr_fields) = (&args.exprs[..count], &args.expr_fields[..count]);
        let inner = self.inner.accumulator(AccumulatorArgs { is_distinct: false, exprs, expr_fields, ..args })?;
        Ok(Box::new(DistinctRows { inner, count, fields, rows: BTreeMap::new(), bytes: 0 }))
    }
}

#[derive(Debug)]
struct DistinctRows {
    /// It gets the rows when the group ends, sorted as PostgreSQL adds them up.
    inner: Box<dyn Accumulator>,
    count: usize,
    fields: Vec<FieldRef>,
    /// By their comparison keys.
    rows: BTreeMap<Vec<Option<Vec<u8>>>, Vec<ScalarValue>>,
    bytes: usize,
}

impl DistinctRows {
    fn list_values(&self, column: usize) -> Vec<ScalarValue> {
        self.rows.values().map(|row| row[column].clone()).collect()
    }
}

impl Accumulator for DistinctRows {
    fn update_batch(&mut self, columns: &[ArrayRef]) -> Result<()> {
        let keys = columns.iter().zip(&self.fields).map(|(column, field)| ordered_bytes(column, field));
        let keys = keys.collect::<Result<Vec<_>>>()?;
        for row in 0..columns[0].len() {
            let key = Vec::from_iter(keys.iter().map(|key| key.is_valid(row).then(|| key.value(row).to_vec())));
            if let Entry::Vacant(entry) = self.rows.entry(key) {
                let values = columns.iter().map(|column| ScalarValue::try_from_array(column, row));
                let values = values.collect::<Result<Vec<_>>>()?;
                self.bytes += entry.key().iter().flatten().map(Vec::len).sum::<usize>();
                self.bytes += values.iter().map(|value| value.size() + VALUE_OVERHEAD).sum::<usize>();
                entry.insert(values);
            }
        }
        Ok(())
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        for row in 0..states[0].len() {
            self.update_batch(&Vec::from_iter(states.iter().map(|lists| lists.as_list::<i32>().value(row))))?;
        }
        Ok(())
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let list = |(n, field): (usize, &FieldRef)| {
            ScalarValue::List(ScalarValue::new_list_nullable(&self.list_values(n), field.data_type()))
        };
        Ok(self.fields.iter().enumerate().map(list).collect())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        if !self.rows.is_empty() {
            let columns = (0..self.count).map(|n| collect_scalars(self.list_values(n))).collect::<Result<Vec<_>>>()?;
            self.inner.update_batch(&columns)?;
            (self.rows, self.bytes) = (BTreeMap::new(), 0);
        }
        self.inner.evaluate()
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.inner.size() + self.bytes
    }
}
