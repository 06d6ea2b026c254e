//! The built-in range types, with their constructors, functions and operators
//! (<https://www.postgresql.org/docs/15/functions-range.html>).

mod codec;
mod value;

use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryBuilder, BooleanArray, Date32Array, Int32Array, Int64Array, LargeBinaryArray};
use arrow::datatypes::{Date32Type, Int32Type, Int64Type, TimestampMicrosecondType};
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, Extent, Overload};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType::{self, DateRange, Int4Range, Int8Range, NumRange, TsRange, TsTzRange};
use sightline_types::sql_type::SqlType::{self, Boolean, Text};

use self::codec::build_codec;
use self::value::{Bound, DATA_EXCEPTION, Element, Range, Span, build_range, read_range, write_range};

const RANGES: [ExtensionType; 6] = [Int4Range, Int8Range, NumRange, DateRange, TsRange, TsTzRange];

type Test = for<'a> fn(Range<'a>, Range<'a>) -> bool;
type Combine = for<'a> fn(Range<'a>, Range<'a>) -> Result<Range<'a>>;

pub(crate) fn register(registry: &mut Registry) {
    let codecs =
        [build_codec::<0>, build_codec::<1>, build_codec::<2>, build_codec::<3>, build_codec::<4>, build_codec::<5>];
    codecs.into_iter().for_each(|build| registry.add(build()));
    for ty in RANGES {
        list_functions(ty).into_iter().chain(list_operators(ty)).for_each(|overload| registry.add(overload));
    }
}

fn find_subtype(ty: ExtensionType) -> SqlType {
    ty.range_subtype().expect("only range types are registered here")
}

fn read_element<'a>(ty: ExtensionType, call: &'a Call, n: usize, row: usize) -> Element<'a> {
    match ty {
        Int4Range => Element::Integer(call.value::<Int32Type>(n, row).into()),
        Int8Range => Element::Integer(call.value::<Int64Type>(n, row)),
        DateRange => Element::Integer(call.value::<Date32Type>(n, row).into()),
        NumRange => Element::Numeric(call.bytes(n, row)),
        _ => Element::Integer(call.value::<TimestampMicrosecondType>(n, row)),
    }
}

fn list_functions(ty: ExtensionType) -> Vec<Overload> {
    let element = || find_subtype(ty);
    let test = |name, test: fn(Range) -> bool| {
        let body =
            move |call: &Call| call.map::<BooleanArray, _>(|row| Ok(Some(test(read_range(ty, call.bytes(0, row))))));
        Overload::function(name, [ty.sql()], Boolean, body)
    };
    let constructs = "A range with the bounds `[)`, or those of the third argument. A NULL bound is infinite.";
    vec![
        Overload::function(ty.name(), [element(), element()], ty.sql(), move |call| construct(ty, call))
            .describe(constructs),
        Overload::function(ty.name(), [element(), element(), Text], ty.sql(), move |call| construct(ty, call))
            .describe(constructs),
        Overload::function("lower", [ty.sql()], element(), move |call| extract_bounds(ty, call, |span| span.lower))
            .describe("The lower bound; NULL if it is infinite or the range is empty."),
        Overload::function("upper", [ty.sql()], element(), move |call| extract_bounds(ty, call, |span| span.upper))
            .describe("The upper bound; NULL if it is infinite or the range is empty."),
        test("isempty", |range| range.is_none()).describe("Whether the range is empty."),
        test("lower_inc", |range| range.is_some_and(|span| span.lower.is_inclusive))
            .describe("Whether the lower bound is inclusive."),
        test("upper_inc", |range| range.is_some_and(|span| span.upper.is_inclusive))
            .describe("Whether the upper bound is inclusive."),
        test("lower_inf", |range| range.is_some_and(|span| span.lower.value.is_none()))
            .describe("Whether there is no lower bound."),
        test("upper_inf", |range| range.is_some_and(|span| span.upper.value.is_none()))
            .describe("Whether there is no upper bound."),
        Overload::function("range_merge", [ty.sql(), ty.sql()], ty.sql(), move |call| {
            combine_pairs(ty, call, |a, b| Ok(merge(a, b)))
        })
        .describe("The smallest range that contains both."),
    ]
}

fn read_inclusive(call: &Call, row: usize) -> Result<[bool; 2]> {
    if call.count() < 3 {
        return Ok([true, false]);
    }
    if call.is_null(2, row) {
        return Err(Error::new(DATA_EXCEPTION, "range constructor flags argument must not be null"));
    }
    match call.text(2, row).as_bytes() {
        [lower @ (b'[' | b'('), upper @ (b']' | b')')] => Ok([*lower == b'[', *upper == b']']),
        _ => Err(Error::new(SqlState::SYNTAX_ERROR, "invalid range bound flags")
            .hint("Valid values are \"[]\", \"[)\", \"(]\", and \"()\".")),
    }
}

fn construct(ty: ExtensionType, call: &Call) -> Result<ArrayRef> {
    let (mut ranges, mut stored) = (BinaryBuilder::with_capacity(call.rows, 0), Vec::new());
    for row in 0..call.rows {
        let inclusive = read_inclusive(call, row)?;
        let bounds = [0, 1].map(|n| ((!call.is_null(n, row)).then(|| read_element(ty, call, n, row)), inclusive[n]));
        stored.clear();
        write_range(build_range(ty, bounds)?, false, &mut stored);
        ranges.append_value(&stored);
    }
    Ok(ty.wrap(ranges.finish()))
}

fn extract_bounds(ty: ExtensionType, call: &Call, select: for<'a> fn(Span<'a>) -> Bound<'a>) -> Result<ArrayRef> {
    let element = |row: usize| read_range(ty, call.bytes(0, row)).and_then(|span| select(span).value);
    let integer = |row: usize| if let Some(Element::Integer(value)) = element(row) { Some(value) } else { None };
    match ty {
        Int4Range => call.map::<Int32Array, _>(|row| Ok(integer(row).map(|value| value as i32))),
        DateRange => call.map::<Date32Array, _>(|row| Ok(integer(row).map(|day| day as i32))),
        NumRange => call.map::<LargeBinaryArray, _>(|row| {
            Ok(if let Some(Element::Numeric(value)) = element(row) { Some(value) } else { None })
        }),
        _ => Ok(arrow::compute::cast(&call.map::<Int64Array, _>(|row| Ok(integer(row)))?, &find_subtype(ty).arrow())?),
    }
}

fn list_operators(ty: ExtensionType) -> Vec<Overload> {
    let test = |name, test: Test| {
        Overload::operator(name, [ty.sql(), ty.sql()], Boolean, move |call| {
            call.map::<BooleanArray, _>(|row| {
                Ok(Some(test(read_range(ty, call.bytes(0, row)), read_range(ty, call.bytes(1, row)))))
            })
        })
    };
    let combine = |name, combine: Combine| {
        Overload::operator(name, [ty.sql(), ty.sql()], ty.sql(), move |call| combine_pairs(ty, call, combine))
    };
    // Every range contains the empty one, which itself contains nothing else and overlaps nothing.
    let (outer, inner) = (build_extent(ty, [i64::MAX, i64::MIN]), build_extent(ty, [i64::MIN, i64::MAX]));
    let point: Extent = Arc::new(move |call, row| [read_element(ty, call, 0, row).to_code(); 2]);
    vec![
        test("@>", contains).with_extents([outer.clone(), inner.clone()]),
        test("<@", |a, b| contains(b, a)).with_extents([inner, outer.clone()]),
        test("&&", |a, b| a.zip(b).is_some_and(|(a, b)| a.overlaps(b))).with_extents([outer.clone(), outer.clone()]),
        test("<<", |a, b| a.zip(b).is_some_and(|(a, b)| a.precedes(b))),
        test(">>", |a, b| a.zip(b).is_some_and(|(a, b)| b.precedes(a))),
        test("&<", |a, b| a.zip(b).is_some_and(|(a, b)| a.upper.compare(b.upper).is_le())),
        test("&>", |a, b| a.zip(b).is_some_and(|(a, b)| a.lower.compare(b.lower).is_ge())),
        test("-|-", |a, b| a.zip(b).is_some_and(|(a, b)| a.is_adjacent(b))),
        combine("+", unite),
        combine("*", |a, b| Ok(a.zip(b).and_then(|(a, b)| a.intersect(b)))),
        combine("-", |a, b| a.zip(b).map_or(Ok(a), |(a, b)| a.subtract(b))),
        Overload::operator("@>", [ty.sql(), find_subtype(ty)], Boolean, move |call| test_elements(ty, call, 0))
            .with_extents([outer.clone(), point.clone()]),
        Overload::operator("<@", [find_subtype(ty), ty.sql()], Boolean, move |call| test_elements(ty, call, 1))
            .with_extents([point, outer]),
    ]
}

fn build_extent(ty: ExtensionType, empty: [i64; 2]) -> Extent {
    Arc::new(move |call, row| {
        read_range(ty, call.bytes(0, row)).map_or(empty, |Span { lower, upper }| {
            [lower.value.map_or(i64::MIN, Element::to_code), upper.value.map_or(i64::MAX, Element::to_code)]
        })
    })
}

/// `n` is the argument that is a range.
fn test_elements(ty: ExtensionType, call: &Call, n: usize) -> Result<ArrayRef> {
    call.map::<BooleanArray, _>(|row| {
        let range = read_range(ty, call.bytes(n, row));
        Ok(Some(range.is_some_and(|span| span.contains_element(read_element(ty, call, 1 - n, row)))))
    })
}

fn combine_pairs(ty: ExtensionType, call: &Call, combine: Combine) -> Result<ArrayRef> {
    call.map_values(ty, |row, out| {
        write_range(combine(read_range(ty, call.bytes(0, row)), read_range(ty, call.bytes(1, row)))?, false, out);
        Ok(true)
    })
}

fn contains<'a>(outer: Range<'a>, inner: Range<'a>) -> bool {
    inner.is_none_or(|inner| outer.is_some_and(|outer| outer.contains(inner)))
}

fn merge<'a>(left: Range<'a>, right: Range<'a>) -> Range<'a> {
    left.zip(right).map(|(left, right)| left.merge(right)).or(left).or(right)
}

fn unite<'a>(left: Range<'a>, right: Range<'a>) -> Result<Range<'a>> {
    if left.zip(right).is_some_and(|(left, right)| !left.overlaps(right) && !left.is_adjacent(right)) {
        return Err(Error::new(DATA_EXCEPTION, "result of range union would not be contiguous"));
    }
    Ok(merge(left, right))
}
