//! Derives a range of a time column from a condition on its cast or its bucket, such as `at::date = current_date`.
//!
//! Bounds and indexes serve only conditions on the column itself. The range may be too wide, so the condition stays.

use std::sync::Arc;

use arrow::datatypes::{DataType, TimeUnit};
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result, ScalarValue};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::utils::{conjunction, split_conjunction};
use datafusion::logical_expr::{Expr, ExprSchemable, Filter, LogicalPlan, Operator, TableScan, lit};
use sightline_passes::inline_udf::Kernel;
use sightline_passes::walk::WalkNested;
use sightline_scan::table::Table;
use sightline_types::civil::DAY_US;

const HOUR_US: i64 = DAY_US / 24;
/// Constants beyond it, such as infinity, give no range. Sums of smaller ones cannot overflow.
const TIME_MAX_US: i64 = 1 << 58;
const CAST_SUFFIXES: [&str; 3] = ["_to_date", "_to_timestamp with time zone", "_to_timestamp without time zone"];

/// How much earlier and how much later the value of an expression can be than that of its column, in microseconds.
#[derive(Clone, Copy, Default)]
struct Drift {
    earlier: i64,
    later: i64,
}

/// Adds the ranges to the scans of an optimised plan, which runs in this time zone.
pub(crate) fn add_time_ranges(plan: LogicalPlan, zone: &str) -> Result<LogicalPlan> {
    let found = plan.apply_nested(|node| {
        let has_ranges = matches!(node, LogicalPlan::TableScan(scan) if !list_ranges(scan, zone).is_empty());
        Ok(if has_ranges { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    if found != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let mut is_added = false;
    let rewritten = plan.transform_up_nested(|node| match (std::mem::take(&mut is_added), node) {
        (_, LogicalPlan::TableScan(mut scan)) => {
            let ranges = list_ranges(&scan, zone);
            scan.filters.extend(ranges.iter().cloned());
            let scan = LogicalPlan::TableScan(scan);
            let Some(condition) = conjunction(ranges) else { return Ok(Transformed::no(scan)) };
            is_added = true;
            Ok(Transformed::yes(LogicalPlan::Filter(Filter::try_new(condition, Arc::new(scan))?)))
        }
        // A scan runs only one filter inside itself.
        (true, LogicalPlan::Filter(mut filter)) => {
            if let LogicalPlan::Filter(ranges) = filter.input.clone().as_ref() {
                (filter.predicate, filter.input) =
                    (ranges.predicate.clone().and(filter.predicate), ranges.input.clone());
            }
            Ok(Transformed::yes(LogicalPlan::Filter(filter)))
        }
        (_, other) => Ok(Transformed::no(other)),
    });
    rewritten.data()
}

fn list_ranges(scan: &TableScan, zone: &str) -> Vec<Expr> {
    let is_stored = || source_as_provider(&scan.source).is_ok_and(|provider| provider.is::<Table>());
    if scan.filters.is_empty() || !is_stored() {
        return Vec::new();
    }
    let conditions = scan.filters.iter().flat_map(split_conjunction);
    conditions.filter_map(|condition| derive_range(condition, &scan.projected_schema, zone)).flatten().collect()
}

fn derive_range(condition: &Expr, schema: &DFSchema, zone: &str) -> Option<Vec<Expr>> {
    let (operand, least, greatest) = match condition {
        Expr::BinaryExpr(binary) => {
            let (operand, op, time) = match read_time(&binary.right) {
                Some(time) => (&binary.left, binary.op, time),
                None => (&binary.right, binary.op.swap()?, read_time(&binary.left)?),
            };
            match op {
                Operator::Eq => (operand, Some(time), Some(time)),
                Operator::Gt | Operator::GtEq => (operand, Some(time), None),
                Operator::Lt | Operator::LtEq => (operand, None, Some(time)),
                _ => return None,
            }
        }
        Expr::InList(list) if !list.negated => {
            let times = list.list.iter().map(read_time).collect::<Option<Vec<_>>>()?;
            (&list.expr, times.iter().copied().min(), times.iter().copied().max())
        }
        _ => return None,
    };
    let (column, drift) =
        matches!(**operand, Expr::ScalarFunction(_)).then(|| measure_drift(operand, schema, zone))??;
    let column = Expr::Column(column.clone());
    let ty = column.get_type(schema).ok()?;
    let to_constant = |us: i64| match &ty {
        DataType::Timestamp(TimeUnit::Microsecond, zone) => {
            Some(ScalarValue::TimestampMicrosecond(Some(us), zone.clone()))
        }
        DataType::Date32 => Some(ScalarValue::Date32(Some(us.div_euclid(DAY_US).try_into().ok()?))),
        _ => None,
    };
    let lower = least.and_then(|us| to_constant(us - drift.later)).map(|bound| column.clone().gt_eq(lit(bound)));
    let upper = greatest.and_then(|us| to_constant(us + drift.earlier)).map(|bound| column.clone().lt_eq(lit(bound)));
    Some(lower.into_iter().chain(upper).collect())
}

/// Microseconds since 1970, in UTC or by the clock.
fn read_time(expr: &Expr) -> Option<i64> {
    let us = match expr.as_literal()? {
        ScalarValue::TimestampMicrosecond(us, _) => (*us)?,
        ScalarValue::Date32(days) => i64::from((*days)?).checked_mul(DAY_US)?,
        _ => return None,
    };
    (-TIME_MAX_US..TIME_MAX_US).contains(&us).then_some(us)
}

fn measure_drift<'a>(expr: &'a Expr, schema: &DFSchema, zone: &str) -> Option<(&'a Column, Drift)> {
    let call = match expr {
        Expr::Column(column) => return Some((column, Drift::default())),
        Expr::ScalarFunction(call) => call,
        _ => return None,
    };
    let (time, width, shift) = describe_call(call, schema, zone)?;
    let (column, inner) = measure_drift(time, schema, zone)?;
    let drift = Drift { earlier: inner.earlier + width + shift, later: inner.later + shift };
    (drift.earlier < TIME_MAX_US).then_some((column, drift))
}

/// The time that a call takes, the most by which it rounds that down, and the most by which a time zone may shift it.
fn describe_call<'a>(call: &'a ScalarFunction, schema: &DFSchema, zone: &str) -> Option<(&'a Expr, i64, i64)> {
    let read_text = |expr: &'a Expr| expr.as_literal()?.try_as_str()?;
    let shift_in = |time: &Expr, is_zoned: bool| match time.get_type(schema).ok()? {
        DataType::Timestamp(_, own) if own.is_some() || is_zoned => Some(find_shift_max(zone)),
        DataType::Date32 if is_zoned => Some(find_shift_max(zone)),
        DataType::Timestamp(..) | DataType::Date32 => Some(0),
        _ => None,
    };
    match (call.name(), &call.args[..]) {
        (name, [time]) if call.func.inner().is::<Kernel>() => {
            let [to_date, to_zoned, to_local] = CAST_SUFFIXES.map(|suffix| name.ends_with(suffix));
            let shift = (to_date || to_zoned || to_local).then(|| shift_in(time, to_zoned))??;
            Some((time, if to_date { DAY_US } else { 0 }, shift))
        }
        ("timezone", [zone, time]) => Some((time, 0, find_shift_max(read_text(zone)?))),
        ("date_trunc", [unit, time]) => Some((time, measure_unit(read_text(unit)?)?, shift_in(time, false)?)),
        ("date_trunc", [unit, time, zone]) => {
            Some((time, measure_unit(read_text(unit)?)?, find_shift_max(read_text(zone)?)))
        }
        ("time_bucket" | "date_bin", [width, time]) => Some((time, measure_interval(width)?, 0)),
        ("time_bucket" | "date_bin", [width, time, third]) => {
            let shift = read_time(third).map(|_| 0).or_else(|| read_text(third).map(find_shift_max))?;
            Some((time, measure_interval(width)?, shift))
        }
        _ => None,
    }
}

/// Covers a zone's offset from UTC, and its jumps. One that is given as a number may be a week off.
fn find_shift_max(zone: &str) -> i64 {
    match zone {
        "UTC" | "Etc/UTC" | "GMT" => 0,
        _ if zone.contains(|c: char| c.is_ascii_digit()) => 8 * DAY_US,
        _ => 25 * HOUR_US,
    }
}

fn measure_unit(unit: &str) -> Option<i64> {
    Some(match unit.to_ascii_lowercase().as_str() {
        "second" | "minute" => HOUR_US / 60,
        "hour" => HOUR_US,
        "day" => DAY_US,
        "week" => 7 * DAY_US,
        "month" => 31 * DAY_US,
        "quarter" => 92 * DAY_US,
        "year" => 366 * DAY_US,
        _ => return None,
    })
}

fn measure_interval(width: &Expr) -> Option<i64> {
    let ScalarValue::IntervalMonthDayNano(Some(width)) = width.as_literal()? else { return None };
    let is_positive = width.months >= 0 && width.days >= 0 && width.nanoseconds >= 0;
    let days = i64::from(width.months) * 31 + i64::from(width.days);
    let us = days.checked_mul(DAY_US)?.checked_add(width.nanoseconds / 1000)?;
    (is_positive && us < TIME_MAX_US).then_some(us)
}
