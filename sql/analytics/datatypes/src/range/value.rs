//! A range, its stored bytes and its set operations.
//!
//! An empty range is one zero. Any other is its two bounds, each a tag that tells an infinite one, the value, and a byte that
//! tells whether it is inclusive. The bytes are chosen so that ranges sort by them, except for the numerics of a `numrange`.

use std::cmp::Ordering;

use sightline_numeric::bytes;
use sightline_types::codec::datetime::END_DAY_OF_DATE;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType;

pub(super) const DATA_EXCEPTION: SqlState = SqlState::new("22000");

const EMPTY: u8 = 0;
const NO_LOWER_BOUND: u8 = 1;
const FINITE: u8 = 2;
const NO_UPPER_BOUND: u8 = 3;

/// A value of the subtype.
#[derive(Clone, Copy, Debug)]
pub(super) enum Element<'a> {
    /// An integer, a date or a timestamp.
    Integer(i64),
    /// In the format of [`bytes`].
    Numeric(&'a [u8]),
}

impl Element<'_> {
    fn compare(self, other: Element) -> Ordering {
        match (self, other) {
            (Element::Integer(left), Element::Integer(right)) => left.cmp(&right),
            (Element::Numeric(left), Element::Numeric(right)) => bytes::key(left).cmp(bytes::key(right)),
            _ => Ordering::Equal,
        }
    }

    /// An integer that does not decrease as the value grows.
    pub(super) fn to_code(self) -> i64 {
        match self {
            Element::Integer(value) => value,
            Element::Numeric(value) => {
                i64::from_be_bytes(std::array::from_fn(|n| bytes::key(value).get(n).copied().unwrap_or(0))) ^ i64::MIN
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Bound<'a> {
    /// None if it is infinite.
    pub(super) value: Option<Element<'a>>,
    pub(super) is_inclusive: bool,
    pub(super) is_lower: bool,
}

impl<'a> Bound<'a> {
    fn compare_values(self, other: Bound) -> Ordering {
        let rank = |bound: Bound| bound.value.map_or(if bound.is_lower { -1 } else { 1 }, |_| 0);
        match self.value.zip(other.value) {
            Some((left, right)) => left.compare(right),
            None => rank(self).cmp(&rank(other)),
        }
    }

    /// An exclusive bound lies just inside its value.
    pub(super) fn compare(self, other: Bound) -> Ordering {
        let nudge = |bound: Bound| {
            if bound.is_inclusive {
                0
            } else if bound.is_lower {
                1
            } else {
                -1
            }
        };
        self.compare_values(other).then(nudge(self).cmp(&nudge(other)))
    }

    /// The bound of the neighbouring range.
    fn invert(self) -> Bound<'a> {
        Bound { is_inclusive: !self.is_inclusive, is_lower: !self.is_lower, ..self }
    }

    fn touches(self, other: Bound) -> bool {
        self.compare_values(other).is_eq() && self.is_inclusive != other.is_inclusive
    }

    /// A discrete range includes its lower bound and excludes its upper one.
    fn canonicalize(self, ty: ExtensionType) -> Result<Bound<'a>> {
        let (greatest, code, name) = match ty {
            ExtensionType::Int4Range => (i32::MAX.into(), SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "integer"),
            ExtensionType::Int8Range => (i64::MAX, SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "bigint"),
            ExtensionType::DateRange => (END_DAY_OF_DATE - 1, SqlState::DATETIME_FIELD_OVERFLOW, "date"),
            _ => return Ok(self),
        };
        let is_infinite_date =
            |day: i64| ty == ExtensionType::DateRange && [i32::MIN, i32::MAX].map(i64::from).contains(&day);
        match self.value {
            Some(Element::Integer(value)) if self.is_inclusive != self.is_lower && !is_infinite_date(value) => {
                if value >= greatest {
                    return Err(Error::new(code, format!("{name} out of range")));
                }
                Ok(Bound { value: Some(Element::Integer(value + 1)), is_inclusive: self.is_lower, ..self })
            }
            _ => Ok(self),
        }
    }

    /// With `as_key`, numerics lose their length and scale, and then sort too.
    fn write(self, as_key: bool, out: &mut Vec<u8>) {
        let Some(value) = self.value else {
            return out.push(if self.is_lower { NO_LOWER_BOUND } else { NO_UPPER_BOUND });
        };
        out.push(FINITE);
        match value {
            Element::Integer(value) => out.extend((value ^ i64::MIN).to_be_bytes()),
            Element::Numeric(value) if as_key => out.extend_from_slice(bytes::key(value)),
            Element::Numeric(value) => {
                out.extend((value.len() as u32).to_be_bytes());
                out.extend_from_slice(value);
            }
        }
        out.push(u8::from(self.is_inclusive != self.is_lower));
    }

    fn read(ty: ExtensionType, stored: &mut &'a [u8], is_lower: bool) -> Option<Bound<'a>> {
        if *stored.split_off_first()? != FINITE {
            return Some(Bound { value: None, is_inclusive: false, is_lower });
        }
        let value = if ty == ExtensionType::NumRange {
            let length = u32::from_be_bytes(stored.split_off(..4)?.try_into().ok()?);
            Element::Numeric(stored.split_off(..length as usize)?)
        } else {
            Element::Integer(i64::from_be_bytes(stored.split_off(..8)?.try_into().ok()?) ^ i64::MIN)
        };
        Some(Bound { value: Some(value), is_inclusive: (*stored.split_off_first()? == 1) != is_lower, is_lower })
    }
}

/// A range that is not empty.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span<'a> {
    pub(super) lower: Bound<'a>,
    pub(super) upper: Bound<'a>,
}

/// None is the empty range.
pub(super) type Range<'a> = Option<Span<'a>>;

/// A range in its canonical form, from the value of each bound and whether it is inclusive.
pub(super) fn build_range<'a>(ty: ExtensionType, bounds: [(Option<Element<'a>>, bool); 2]) -> Result<Range<'a>> {
    let [lower, upper] = [(bounds[0], true), (bounds[1], false)].map(|((value, is_inclusive), is_lower)| Bound {
        value,
        is_inclusive: is_inclusive && value.is_some(),
        is_lower,
    });
    if lower.compare_values(upper).is_gt() {
        return Err(Error::new(DATA_EXCEPTION, "range lower bound must be less than or equal to range upper bound"));
    }
    if Span::between(lower, upper).is_none() {
        return Ok(None);
    }
    Ok(Span::between(lower.canonicalize(ty)?, upper.canonicalize(ty)?))
}

pub(super) fn write_range(range: Range, as_key: bool, out: &mut Vec<u8>) {
    match range {
        Some(span) => [span.lower, span.upper].into_iter().for_each(|bound| bound.write(as_key, out)),
        None => out.push(EMPTY),
    }
}

pub(super) fn read_range(ty: ExtensionType, mut stored: &[u8]) -> Range<'_> {
    stored.first().filter(|tag| **tag != EMPTY)?;
    Some(Span { lower: Bound::read(ty, &mut stored, true)?, upper: Bound::read(ty, &mut stored, false)? })
}

impl<'a> Span<'a> {
    fn between(lower: Bound<'a>, upper: Bound<'a>) -> Range<'a> {
        lower.compare(upper).is_le().then_some(Span { lower, upper })
    }

    pub(super) fn contains_element(self, element: Element) -> bool {
        let point = Bound { value: Some(element), is_inclusive: true, is_lower: true };
        self.lower.compare(point).is_le() && self.upper.compare(point).is_ge()
    }

    pub(super) fn contains(self, other: Span) -> bool {
        self.lower.compare(other.lower).is_le() && self.upper.compare(other.upper).is_ge()
    }

    pub(super) fn precedes(self, other: Span) -> bool {
        self.upper.compare(other.lower).is_lt()
    }

    pub(super) fn overlaps(self, other: Span) -> bool {
        !self.precedes(other) && !other.precedes(self)
    }

    pub(super) fn is_adjacent(self, other: Span) -> bool {
        self.upper.touches(other.lower) || other.upper.touches(self.lower)
    }

    /// The smallest range that contains both.
    pub(super) fn merge(self, other: Span<'a>) -> Span<'a> {
        Span {
            lower: if self.lower.compare(other.lower).is_lt() { self.lower } else { other.lower },
            upper: if self.upper.compare(other.upper).is_gt() { self.upper } else { other.upper },
        }
    }

    pub(super) fn intersect(self, other: Span<'a>) -> Range<'a> {
        Span::between(
            if self.lower.compare(other.lower).is_ge() { self.lower } else { other.lower },
            if self.upper.compare(other.upper).is_le() { self.upper } else { other.upper },
        )
    }

    pub(super) fn subtract(self, other: Span<'a>) -> Result<Range<'a>> {
        match (self.lower.compare(other.lower).is_lt(), self.upper.compare(other.upper).is_gt()) {
            _ if !self.overlaps(other) => Ok(Some(self)),
            (true, true) => Err(Error::new(DATA_EXCEPTION, "result of range difference would not be contiguous")),
            (true, false) => Ok(Span::between(self.lower, other.lower.invert())),
            (false, true) => Ok(Span::between(other.upper.invert(), self.upper)),
            (false, false) => Ok(None),
        }
    }
}
