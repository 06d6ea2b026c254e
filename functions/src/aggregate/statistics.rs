//! Variances, covariances and regressions of floats by PostgreSQL's method, that of Youngs and Cramer, whose digits differ
//! from those of DataFusion's (<https://www.postgresql.org/docs/15/functions-aggregate.html#FUNCTIONS-AGGREGATE-STATISTICS-TABLE>).

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Float64Array, Int64Array, ListArray};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{DataType, Field, FieldRef, Float64Type};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, GroupsAccumulator, Signature, Volatility};
use datafusion_functions_aggregate_common::aggregate::groups_accumulator::nulls::filter_to_nulls;
use sightline_types::codec::float::normalize_f64;

use crate::error::refuse;
use crate::udf::Type::{Float8, Float8Array};
use crate::udf::{Call, Form, Function, no_such_function};

/// What comes of the sums; none is NULL.
type Final = fn(&Sums) -> Option<f64>;

/// Aggregates of one number, and what they answer.
const SINGLE: [(&str, Final); 6] = [
    ("var_pop", |s| s.of(1.0, s.sxx / s.n)),
    ("var_samp", |s| s.of(2.0, s.sxx / (s.n - 1.0))),
    ("variance", |s| s.of(2.0, s.sxx / (s.n - 1.0))),
    ("stddev_pop", |s| s.of(1.0, (s.sxx / s.n).sqrt())),
    ("stddev_samp", |s| s.of(2.0, (s.sxx / (s.n - 1.0)).sqrt())),
    ("stddev", |s| s.of(2.0, (s.sxx / (s.n - 1.0)).sqrt())),
];
/// Aggregates of two numbers: the dependent one first.
const DOUBLE: [(&str, Final); 12] = [
    ("covar_pop", |s| s.of(1.0, s.sxy / s.n)),
    ("covar_samp", |s| s.of(2.0, s.sxy / (s.n - 1.0))),
    ("corr", |s| if s.sxx == 0.0 || s.syy == 0.0 { None } else { s.of(1.0, s.sxy / (s.sxx * s.syy).sqrt()) }),
    ("regr_avgx", |s| s.of(1.0, s.sx / s.n)),
    ("regr_avgy", |s| s.of(1.0, s.sy / s.n)),
    ("regr_sxx", |s| s.of(1.0, s.sxx)),
    ("regr_syy", |s| s.of(1.0, s.syy)),
    ("regr_sxy", |s| s.of(1.0, s.sxy)),
    ("regr_slope", |s| if s.sxx == 0.0 { None } else { s.of(1.0, s.sxy / s.sxx) }),
    ("regr_intercept", |s| if s.sxx == 0.0 { None } else { s.of(1.0, (s.sy - s.sx * s.sxy / s.sxx) / s.n) }),
    ("regr_r2", |s| {
        if s.sxx == 0.0 {
            None
        } else if s.syy == 0.0 {
            s.of(1.0, 1.0)
        } else {
            s.of(1.0, s.sxy * s.sxy / (s.sxx * s.syy))
        }
    }),
    ("regr_count", |s| Some(s.n)),
];

/// All of them.
pub(super) fn all() -> impl Iterator<Item = Arc<AggregateUDF>> {
    let made = |name, last, pair| {
        let signature = Signature::user_defined(Volatility::Immutable);
        Arc::new(AggregateUDF::new_from_impl(Statistic { name, last: Finish(last), pair, signature }))
    };
    let single = SINGLE.into_iter().map(move |(name, last)| made(name, last, false));
    single.chain(DOUBLE.into_iter().map(move |(name, last)| made(name, last, true)))
}

/// The last step of an aggregate, which its name stands for.
#[derive(Clone, Copy)]
struct Finish(Final);

impl std::fmt::Debug for Finish {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Finish")
    }
}

impl PartialEq for Finish {
    fn eq(&self, _: &Finish) -> bool {
        true
    }
}

impl Eq for Finish {}

impl std::hash::Hash for Finish {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Statistic {
    name: &'static str,
    last: Finish,
    /// Whether it is of two numbers.
    pair: bool,
    signature: Signature,
}

impl AggregateUDFImpl for Statistic {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(if self.name == "regr_count" { DataType::Int64 } else { DataType::Float64 })
    }

    fn coerce_types(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        let fits = |t: &DataType| t.is_numeric() || matches!(t, DataType::Null | DataType::Utf8);
        if given.len() != 1 + usize::from(self.pair) || !given.iter().all(fits) {
            return Err(no_such_function(self.name, given));
        }
        Ok(vec![DataType::Float64; given.len()])
    }

    fn accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(self.create_groups(1)))
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs) -> bool {
        !args.is_distinct
    }

    fn create_groups_accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(self.create_groups(0)))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let field = |part| Arc::new(Field::new(format!("{}[{part}]", args.name), DataType::Float64, false));
        Ok(["n", "sx", "sxx", "sy", "syy", "sxy"].into_iter().map(field).collect())
    }
}

impl Statistic {
    fn create_groups(&self, count: usize) -> Groups {
        Groups { sums: vec![Sums::default(); count], last: self.last, counts: self.name == "regr_count" }
    }
}

/// The sums so far: of x and y, and of the squares of their distances from the mean.
#[derive(Clone, Copy, Debug, Default)]
struct Sums {
    n: f64,
    sx: f64,
    sxx: f64,
    sy: f64,
    syy: f64,
    sxy: f64,
}

fn overflow<T>() -> Result<T> {
    refuse("22003", "value out of range: overflow")
}

impl Sums {
    /// The value, if there were as many rows.
    fn of(&self, least: f64, value: f64) -> Option<f64> {
        (self.n >= least).then_some(value)
    }

    fn to_array(self) -> [f64; 6] {
        [self.n, self.sx, self.sxx, self.sy, self.syy, self.sxy]
    }

    #[inline(always)]
    fn add(&mut self, y: f64, x: f64) -> Result<()> {
        let (before, operands) = (self.n, [self.sx, self.sy, x, y]);
        self.n += 1.0;
        self.sx += x;
        self.sy += y;
        if before == 0.0 {
            if !x.is_finite() {
                (self.sxx, self.sxy) = (f64::NAN, f64::NAN);
            }
            if !y.is_finite() {
                (self.syy, self.sxy) = (f64::NAN, f64::NAN);
            }
            return Ok(());
        }
        let (dx, dy) = (x * self.n - self.sx, y * self.n - self.sy);
        let scale = 1.0 / (self.n * before);
        self.sxx += dx * dx * scale;
        self.syy += dy * dy * scale;
        self.sxy += dx * dy * scale;
        let sums = [self.sx, self.sxx, self.sy, self.syy, self.sxy];
        // Their total is checked first, with one branch.
        if !sums.iter().sum::<f64>().is_finite() && sums.iter().any(|s| s.is_infinite()) {
            if operands.iter().all(|operand| operand.is_finite()) {
                return overflow();
            }
            for sum in [&mut self.sxx, &mut self.syy, &mut self.sxy] {
                if sum.is_infinite() {
                    *sum = f64::NAN;
                }
            }
        }
        Ok(())
    }

    /// One number only: as PostgreSQL computes it, which rounds otherwise than for two.
    #[inline(always)]
    fn add_one(&mut self, x: f64) -> Result<()> {
        let before = (self.n, self.sx);
        self.n += 1.0;
        self.sx += x;
        if before.0 == 0.0 {
            if !x.is_finite() {
                self.sxx = f64::NAN;
            }
            return Ok(());
        }
        let distance = x * self.n - self.sx;
        self.sxx += distance * distance / (self.n * before.0);
        if self.sx.is_infinite() || self.sxx.is_infinite() {
            if before.1.is_finite() && x.is_finite() {
                return overflow();
            }
            self.sxx = f64::NAN;
        }
        Ok(())
    }

    fn merge(&mut self, other: [f64; 6]) {
        let [n, sx, sxx, sy, syy, sxy] = other;
        if n == 0.0 {
            return;
        }
        if self.n == 0.0 {
            (self.n, self.sx, self.sxx, self.sy, self.syy, self.sxy) = (n, sx, sxx, sy, syy, sxy);
            return;
        }
        let total = self.n + n;
        let (dx, dy) = (self.sx / self.n - sx / n, self.sy / self.n - sy / n);
        self.sxx += sxx + self.n * n * dx * dx / total;
        self.syy += syy + self.n * n * dy * dy / total;
        self.sxy += sxy + self.n * n * dx * dy / total;
        self.sx += sx;
        self.sy += sy;
        self.n = total;
    }
}

/// Adds the rows that pass the filter and have no NULL to the sums of their groups.
fn add_rows(
    sums: &mut [Sums],
    values: &[ArrayRef],
    filter: Option<&BooleanArray>,
    find_group: impl Fn(usize) -> usize,
) -> Result<()> {
    let valid = |valid: Option<NullBuffer>, column: &ArrayRef| NullBuffer::union(valid.as_ref(), column.nulls());
    let valid = values.iter().fold(filter.map(filter_to_nulls), valid);
    let columns: Vec<&[f64]> = values.iter().map(|column| &column.as_primitive::<Float64Type>().values()[..]).collect();
    match (columns.as_slice(), &valid) {
        ([x], None) => (0..x.len()).try_for_each(|row| sums[find_group(row)].add_one(x[row])),
        ([x], Some(valid)) => valid.valid_indices().try_for_each(|row| sums[find_group(row)].add_one(x[row])),
        ([y, x], None) => (0..x.len()).try_for_each(|row| sums[find_group(row)].add(y[row], x[row])),
        ([y, x], Some(valid)) => valid.valid_indices().try_for_each(|row| sums[find_group(row)].add(y[row], x[row])),
        _ => datafusion_common::internal_err!("a statistic of {} columns", values.len()),
    }
}

fn build_states(sums: &[Sums]) -> Vec<ArrayRef> {
    (0..6).map(|n| Arc::new(Float64Array::from_iter_values(sums.iter().map(|sums| sums.to_array()[n]))) as _).collect()
}

/// The sums of each group. As an [`Accumulator`] it has one.
#[derive(Debug)]
struct Groups {
    sums: Vec<Sums>,
    last: Finish,
    /// The answer is a `bigint`.
    counts: bool,
}

impl Groups {
    fn merge_states(&mut self, states: &[ArrayRef], find_group: impl Fn(usize) -> usize) {
        let columns: [_; 6] = std::array::from_fn(|n| states[n].as_primitive::<Float64Type>());
        for row in 0..columns[0].len() {
            self.sums[find_group(row)].merge(columns.map(|column| column.value(row)));
        }
    }

    fn compute_results(&self, sums: &[Sums]) -> ArrayRef {
        match self.counts {
            true => Arc::new(Int64Array::from_iter_values(sums.iter().map(|sums| sums.n as i64))),
            false => Arc::new(sums.iter().map(|sums| self.last.0(sums).map(normalize_f64)).collect::<Float64Array>()),
        }
    }
}

impl Accumulator for Groups {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        // A local copy stays in registers.
        let mut sums = [self.sums[0]];
        add_rows(&mut sums, values, None, |_| 0)?;
        self.sums[0] = sums[0];
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        ScalarValue::try_from_array(&self.compute_results(&self.sums), 0)
    }

    fn size(&self) -> usize {
        size_of_val(self) + size_of::<Sums>()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(self.sums[0].to_array().map(|sum| ScalarValue::Float64(Some(sum))).to_vec())
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.merge_states(states, |_| 0);
        Ok(())
    }
}

impl GroupsAccumulator for Groups {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        self.sums.resize(group_count, Sums::default());
        add_rows(&mut self.sums, values, filter, |row| groups[row])
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], group_count: usize) -> Result<()> {
        self.sums.resize(group_count, Sums::default());
        self.merge_states(states, |row| groups[row]);
        Ok(())
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        let sums = emit_to.take_needed(&mut self.sums);
        Ok(self.compute_results(&sums))
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        Ok(build_states(&emit_to.take_needed(&mut self.sums)))
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        let mut sums = vec![Sums::default(); values[0].len()];
        add_rows(&mut sums, values, filter, |row| row)?;
        Ok(build_states(&sums))
    }

    fn size(&self) -> usize {
        self.sums.capacity() * size_of::<Sums>()
    }
}

/// The steps of these aggregates as functions, whose sums are arrays.
pub(crate) const STEPS: &[Function] = &[
    Function::new(
        "float8_accum",
        "The sums of a variance with one more number.",
        &[Form::new(&[Float8Array, Float8], Float8Array, |call| step(call, "float8_accum", 3))],
    ),
    Function::new(
        "float8_combine",
        "The sums of two variances in one.",
        &[Form::new(&[Float8Array, Float8Array], Float8Array, |call| step(call, "float8_combine", 3))],
    ),
    Function::new(
        "float8_regr_accum",
        "The sums of a regression with one more pair.",
        &[Form::new(&[Float8Array, Float8, Float8], Float8Array, |call| step(call, "float8_regr_accum", 6))],
    ),
    Function::new(
        "float8_regr_combine",
        "The sums of two regressions in one.",
        &[Form::new(&[Float8Array, Float8Array], Float8Array, |call| step(call, "float8_regr_combine", 6))],
    ),
];

/// Merges the arguments that are arrays of `width` sums, and adds the others.
fn step(call: &Call, name: &str, width: usize) -> Result<ArrayRef> {
    let (states, numbers): (Vec<_>, Vec<_>) = call.args.iter().partition(|arg| arg.data_type().is_nested());
    let one = |row: usize| {
        let mut sums = Sums::default();
        for state in states.iter().map(|states| states.as_list::<i32>().value(row)) {
            let given = state.as_primitive_opt::<Float64Type>().filter(|s| s.len() == width && s.null_count() == 0);
            let Some(given) = given else {
                return refuse("22023", format!("{name}: expected {width}-element float8 array"));
            };
            sums.merge(std::array::from_fn(|n| given.values().get(n).copied().unwrap_or_default()));
        }
        if !numbers.is_empty() {
            let numbers = numbers.iter().map(|numbers| numbers.slice(row, 1)).collect::<Vec<_>>();
            add_rows(std::slice::from_mut(&mut sums), &numbers, None, |_| 0)?;
        }
        Ok(sums.to_array().into_iter().take(width).map(Some))
    };
    let rows = (0..call.rows).map(|row| (!call.has_null(row)).then(|| one(row)).transpose());
    Ok(Arc::new(ListArray::from_iter_primitive::<Float64Type, _, _>(rows.collect::<Result<Vec<_>>>()?)))
}
