//! Recognises the window functions that have a vectorised form, and computes them.
//!
//! A function reaches the physical plan in one of three shapes: as DataFusion's aggregate over a frame, as one of
//! DataFusion's own window functions, or as a `FramedCall`, whose frame is passed in its arguments. All become a
//! [`Call`]. Whatever is not recognised with certainty gives None, which leaves the node to DataFusion.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, Int32Array, RecordBatch, UInt32Array};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::compute::kernels::zip::zip;
use arrow::compute::take;
use arrow::datatypes::{DataType, SchemaRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::functions_aggregate::min_max::{max_udaf, min_udaf};
use datafusion::physical_expr::aggregate::{AggregateExprBuilder, AggregateFunctionExpr};
use datafusion::physical_expr::expressions::{CastExpr, Literal};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::window::{
    PlainAggregateWindowExpr, SlidingAggregateWindowExpr, StandardWindowExpr, StandardWindowFunctionExpr,
};
use datafusion::physical_plan::WindowExpr;
use datafusion::physical_plan::windows::WindowUDFExpr;
use sightline_functions::aggregate::extreme_of_floats;
use sightline_plan::window::{FrameSpec, FramedCall};

use super::fold::Fold;
use super::rank::Rank;
use super::short_frames::{FRAME_ROWS_MAX, aggregate_frames};
use crate::adjacent::{AggregateCall, number_rows};
use crate::{Expression, evaluate_in_pieces, to_selection};

/// Whole partitions, sorted. There are fewer than 2^32 rows.
pub(super) struct Partitions<'a> {
    pub(super) batches: &'a [RecordBatch],
    pub(super) ranges: &'a [Range<usize>],
    /// The runs of rows that are equal in the order. Empty unless a function uses them.
    pub(super) peers: &'a [Range<usize>],
}

impl Partitions<'_> {
    pub(super) fn count_rows(&self) -> usize {
        self.ranges.last().map_or(0, |last| last.end)
    }

    fn evaluate(&self, expression: &Expression) -> Result<ArrayRef> {
        evaluate_in_pieces(expression, self.batches)
    }
}

#[derive(Clone)]
pub(super) struct Frame {
    spec: FrameSpec,
    arguments: Vec<Expression>,
    /// How many of the first arguments are offsets. Those are constant, so only their first row is read.
    offset_count: usize,
}

impl Frame {
    fn is_short(&self) -> bool {
        let offsets =
            self.arguments.iter().take(self.offset_count).map(|offset| u32::try_from(read_integer(offset)?).ok());
        let reach = offsets.map(|offset| offset.map(|rows| rows as usize)).sum::<Option<usize>>();
        self.spec.is_bounded_by_rows() && reach.is_some_and(|rows| rows < FRAME_ROWS_MAX)
    }

    fn find_frames(&self, partitions: &Partitions<'_>) -> Result<Vec<Range<usize>>> {
        let first_row = [partitions.batches[0].slice(0, 1)];
        let read = |(n, argument)| {
            evaluate_in_pieces(argument, if n < self.offset_count { &first_row } else { partitions.batches })
        };
        let arguments = self.arguments.iter().enumerate().map(read).collect::<Result<Vec<_>>>()?;
        self.spec.find_frames(&arguments, partitions.ranges, partitions.peers)
    }
}

pub(super) enum Call {
    Rank(Rank),
    /// `lag` and `lead`: the value `offset` rows ahead, or behind if that is negative.
    Shift {
        value: Expression,
        offset: i64,
        default: Option<Expression>,
    },
    /// The value of a row of the frame, counted from 0, or else of its last row.
    Pick {
        value: Expression,
        index: Option<usize>,
        frame: Frame,
    },
    Moving {
        fold: Fold,
        value: Expression,
        filter: Option<Expression>,
        frame: Frame,
        result: DataType,
    },
    /// Another aggregate, over short frames.
    Short {
        function: Arc<AggregateFunctionExpr>,
        filter: Option<Expression>,
        frame: Frame,
    },
    /// An aggregate of the whole partition.
    Total(AggregateCall),
}

impl Call {
    pub(super) fn new(function: &dyn WindowExpr, input: &SchemaRef) -> Option<Call> {
        let result = function.field().ok()?.data_type().clone();
        let spec = FrameSpec::of(function.get_window_frame());
        let plain_frame = || Some(Frame { spec: spec?, arguments: Vec::new(), offset_count: 0 });
        if let Some(aggregate) = find_aggregate(function) {
            if spec?.is_whole(!function.order_by().is_empty()) {
                return Call::create_total(aggregate, input);
            }
            let name = (!aggregate.is_distinct()).then_some(aggregate.fun().name())?;
            return Call::create_moving(name, &aggregate.expressions(), None, plain_frame()?, result, input);
        }
        let call = function.as_any().downcast_ref::<StandardWindowExpr>()?.get_standard_func_expr();
        let call = call.as_any().downcast_ref::<WindowUDFExpr>()?;
        let name = call.fun().name();
        let Some(framed) = FramedCall::of(call.fun(), call.args()) else {
            return Call::create_standard(call, plain_frame(), &result, input);
        };
        if framed.frame_arguments.iter().take(framed.offset_count).any(|offset| !collect_columns(offset).is_empty()) {
            return None;
        }
        let frame =
            Frame { spec: framed.frame, arguments: framed.frame_arguments.to_vec(), offset_count: framed.offset_count };
        let read_count = |count: &Expression| usize::try_from(read_integer(count)?).ok().filter(|count| *count > 0);
        Some(match (name, framed.arguments) {
            _ if let Some(function) = framed.aggregate => {
                let (arguments, filter) = (framed.arguments, framed.filter.cloned());
                let moving = Call::create_moving(name, arguments, filter.clone(), frame.clone(), result.clone(), input);
                return moving.or_else(|| {
                    let builder = AggregateExprBuilder::new(Arc::new(function.clone()), arguments.to_vec());
                    let function = builder.schema(input.clone()).alias(name).build().ok()?;
                    let is_small = *function.field().data_type() == result && has_fixed_width(&result);
                    (is_small && frame.is_short() && function.groups_accumulator_supported()).then(|| Call::Short {
                        function: Arc::new(function),
                        filter,
                        frame,
                    })
                });
            }
            ("ntile", [buckets]) => Call::Rank(Rank::Tile(read_count(buckets)?)),
            (_, [value, ..]) if !is_flat(value, &result, input) => return None,
            ("first_value", [value]) => Call::Pick { value: value.clone(), index: Some(0), frame },
            ("last_value", [value]) => Call::Pick { value: value.clone(), index: None, frame },
            ("nth_value", [value, n]) => Call::Pick { value: value.clone(), index: Some(read_count(n)? - 1), frame },
            ("lag" | "lead", [value, offset, default @ ..]) if default.iter().all(|d| is_flat(d, &result, input)) => {
                let offset = i64::from(i32::try_from(read_integer(offset)?).ok()?);
                let offset = if name == "lag" { -offset } else { offset };
                Call::Shift { value: value.clone(), offset, default: default.first().cloned() }
            }
            _ => return None,
        })
    }

    /// Translates one of DataFusion's functions. It does not expose whether it is reversed or ignores NULLs, so its
    /// evaluator is probed.
    fn create_standard(
        call: &WindowUDFExpr,
        frame: Option<Frame>,
        result: &DataType,
        input: &SchemaRef,
    ) -> Option<Call> {
        let name = call.fun().name();
        let Some(value) = call.args().first().cloned() else { return Rank::of(name, result).map(Call::Rank) };
        let mut evaluator = call.create_evaluator().ok().filter(|_| is_flat(&value, result, input))?;
        // Functions with EXCLUDE have more arguments, and do not use DataFusion's frames.
        if matches!(name, "first_value" | "last_value") && call.args().len() == 1 && evaluator.uses_window_frame() {
            // Both ends of this frame are NULL, so only IGNORE NULLS finds a value.
            let probe: ArrayRef = Arc::new(Int32Array::from(vec![None, Some(1), None]));
            let respects_nulls = evaluator.evaluate(&[probe], &(0..3)).ok()?.is_null();
            let index = (name == "first_value").then_some(0);
            return respects_nulls.then_some(Call::Pick { value, index, frame: frame? });
        }
        if !matches!(name, "lag" | "lead") || !evaluator.supports_bounded_execution() {
            return None;
        }
        // The rows that the evaluator needs around a row far from both ends show its real direction.
        const ROW: usize = 1 << 40;
        let distance = call.args().get(1).map_or(Some(1), read_integer)?.unsigned_abs();
        let distance = u32::try_from(distance).ok().filter(|distance| *distance > 0)?;
        let offset = match evaluator.get_range(ROW, 2 * ROW).ok()? {
            range if range == (ROW - distance as usize..ROW + 1) => -i64::from(distance),
            range if range == (ROW..ROW + distance as usize) => i64::from(distance),
            _ => return None,
        };
        let default = match call.args().get(2) {
            Some(default) => Some(Arc::new(Literal::new(read_constant(default)?.cast_to(result).ok()?)) as _),
            None => None,
        };
        Some(Call::Shift { value, offset, default })
    }

    fn create_moving(
        name: &str,
        arguments: &[Expression],
        filter: Option<Expression>,
        frame: Frame,
        result: DataType,
        input: &SchemaRef,
    ) -> Option<Call> {
        let [value] = arguments else { return None };
        let fold = Fold::of(name, &value.data_type(input).ok()?, &result)?;
        Some(Call::Moving { fold, value: value.clone(), filter, frame, result })
    }

    fn create_total(aggregate: &AggregateFunctionExpr, input: &SchemaRef) -> Option<Call> {
        let result = aggregate.field().data_type().clone();
        // Each row gets a copy of the result, so it must be small.
        if !has_fixed_width(&result) {
            return None;
        }
        // In a window, `min` and `max` are wrapped and have no form for groups.
        let is_ordered = Fold::of("min", &result, &result).is_some();
        let function = match aggregate.fun().name() {
            name @ ("min" | "max") if is_ordered => {
                let function = if name == "min" { min_udaf() } else { max_udaf() };
                let function = if result.is_floating() { extreme_of_floats(function) } else { function };
                let builder = AggregateExprBuilder::new(function, aggregate.expressions());
                builder.schema(input.clone()).alias(aggregate.name()).build().ok()?
            }
            _ => aggregate.clone(),
        };
        Some(Call::Total(AggregateCall { function: Arc::new(function), filter: None, is_sorted: false }))
    }

    pub(super) fn uses_peers(&self) -> bool {
        match self {
            Call::Rank(rank) => rank.uses_peers(),
            Call::Pick { frame, .. } | Call::Moving { frame, .. } => frame.spec.uses_peers(),
            Call::Shift { .. } | Call::Short { .. } | Call::Total(_) => false,
        }
    }

    /// The result for each row.
    pub(super) fn evaluate(&self, partitions: &Partitions<'_>) -> Result<ArrayRef> {
        match self {
            Call::Rank(rank) => Ok(rank.evaluate(partitions)),
            Call::Shift { value, offset, default } => {
                let mut rows = Vec::with_capacity(partitions.count_rows());
                for range in partitions.ranges {
                    let find =
                        |row: usize| Some(row.wrapping_add_signed(*offset as isize)).filter(|row| range.contains(row));
                    rows.extend(range.clone().map(|row| find(row).map_or(NO_ROW, |row| row as u32)));
                }
                let (values, is_found) = take_found(&partitions.evaluate(value)?, rows)?;
                let Some(default) = default else { return Ok(values) };
                // The default replaces a row outside the partition, but not a NULL value inside it.
                Ok(zip(&is_found, &values, &partitions.evaluate(default)?)?)
            }
            Call::Pick { value, index, frame } => {
                let pick = |mut rows: Range<usize>| index.map_or(rows.clone().next_back(), |index| rows.nth(index));
                let rows =
                    frame.find_frames(partitions)?.into_iter().map(|rows| pick(rows).map_or(NO_ROW, |row| row as u32));
                Ok(take_found(&partitions.evaluate(value)?, rows.collect())?.0)
            }
            Call::Moving { fold, value, filter, frame, result } => {
                let values = partitions.evaluate(value)?;
                let selected = filter.as_ref().map(|filter| partitions.evaluate(filter)).transpose()?;
                let selected = selected.map(|rows| NullBuffer::new(to_selection(&rows).values().clone()));
                let valid = NullBuffer::union(values.logical_nulls().as_ref(), selected.as_ref());
                fold.evaluate(&values, valid.as_ref(), &frame.find_frames(partitions)?, result)
            }
            Call::Short { function, filter, frame } => {
                let arguments = function
                    .expressions()
                    .iter()
                    .map(|value| partitions.evaluate(value))
                    .collect::<Result<Vec<_>>>()?;
                let selected = filter.as_ref().map(|filter| partitions.evaluate(filter)).transpose()?;
                aggregate_frames(
                    function,
                    &arguments,
                    selected.as_ref().map(to_selection).as_ref(),
                    &frame.find_frames(partitions)?,
                )
            }
            Call::Total(call) => {
                let totals = call.evaluate(partitions.batches, partitions.ranges)?;
                Ok(take(&totals, &UInt32Array::from(number_rows(partitions.ranges, |n| n as u32)), None)?)
            }
        }
    }
}

const NO_ROW: u32 = u32::MAX;

/// The values of some rows, with NULL for [`NO_ROW`]; and which rows were found.
fn take_found(values: &ArrayRef, mut rows: Vec<u32>) -> Result<(ArrayRef, BooleanArray)> {
    let found = BooleanBuffer::collect_bool(rows.len(), |n| rows[n] != NO_ROW);
    rows.iter_mut().for_each(|row| *row = if *row == NO_ROW { 0 } else { *row });
    let rows = UInt32Array::new(rows.into(), Some(NullBuffer::new(found.clone())));
    Ok((take(values, &rows, None)?, BooleanArray::new(found, None)))
}

/// The aggregate, unless it has a FILTER. DataFusion shows that only in its debug output.
fn find_aggregate(function: &dyn WindowExpr) -> Option<&AggregateFunctionExpr> {
    let aggregate = match function.as_any().downcast_ref::<PlainAggregateWindowExpr>() {
        Some(plain) => plain.get_aggregate_expr(),
        None => function.as_any().downcast_ref::<SlidingAggregateWindowExpr>()?.get_aggregate_expr(),
    };
    format!("{function:?}").ends_with("filter: None }").then_some(aggregate)
}

fn has_fixed_width(ty: &DataType) -> bool {
    ty.is_primitive() || *ty == DataType::Boolean
}

/// Whether an argument has the type of the result, and that is neither nested nor the type of NULL.
fn is_flat(value: &Expression, result: &DataType, input: &SchemaRef) -> bool {
    !result.is_nested() && !result.is_null() && value.data_type(input).is_ok_and(|ty| ty == *result)
}

fn read_constant(expression: &Expression) -> Option<ScalarValue> {
    match expression.downcast_ref::<CastExpr>() {
        Some(cast) => read_constant(cast.expr())?.cast_to(cast.cast_type()).ok(),
        None => Some(expression.downcast_ref::<Literal>()?.value().clone()),
    }
}

fn read_integer(expression: &Expression) -> Option<i64> {
    let value = read_constant(expression).filter(|value| value.data_type().is_integer())?;
    value.cast_to(&DataType::Int64).ok()?.try_into().ok()
}
