//! The operators of each kind of column, written as SQL. Every value of a rule is checked and quoted here.

use chrono::NaiveDate;
use sightline_context::duration::parse_interval;
use sightline_functions::input::parse_text_styled;
use sightline_syntax::parser::object::literal;
use sightline_types::codec::Style;
use sightline_types::error::{Result, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use crate::place::Place;
use crate::tree::{Comparison, Operand};

const NUMBER_CHARS_MAX: usize = 100;
/// A longer period would leave the range of timestamps.
const PERIOD_DAYS_MAX: i64 = 366 * 200;

/// The types that share their operators.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Text,
    /// Values that are only compared for equality, such as enums and UUIDs.
    Label,
    Number,
    Boolean,
    Time,
    /// An array of texts or labels.
    List,
    Other,
}

impl Kind {
    pub(crate) fn of(ty: &SqlType) -> Kind {
        use SqlType as T;
        match ty.base().plain() {
            T::Text | T::Varchar(_) | T::Char(_) | T::Extension(ExtensionType::Citext, _) => Kind::Text,
            T::Enum(_) | T::Uuid | T::Extension(ExtensionType::Inet | ExtensionType::Cidr, _) => Kind::Label,
            T::SmallInt | T::Integer | T::BigInt | T::Real | T::Double | T::Numeric(_) => Kind::Number,
            T::Boolean => Kind::Boolean,
            T::Date | T::Timestamp | T::TimestampTz => Kind::Time,
            T::Array(item) if matches!(Kind::of(&item), Kind::Text | Kind::Label) => Kind::List,
            _ => Kind::Other,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::Text => "text",
            Kind::Label => "label",
            Kind::Number => "number",
            Kind::Boolean => "boolean",
            Kind::Time => "time",
            Kind::List => "list",
            Kind::Other => "other",
        }
    }

    fn list_operators(self) -> Vec<&'static str> {
        let own: &[&str] = match self {
            Kind::Text => &["=", "!=", "in", "not_in", "contains", "not_contains", "starts_with", "ends_with"],
            Kind::Label => &["=", "!=", "in", "not_in"],
            Kind::Number => &["=", "!=", "<", "<=", ">", ">=", "between", "in", "not_in"],
            Kind::Boolean => &["=", "!="],
            Kind::Time => &["=", "!=", "<", "<=", ">", ">=", "between", "within", "within_next", "older_than"],
            Kind::List => &["has_any", "has_all", "has_none"],
            Kind::Other => &[],
        };
        [own, &["is_set", "is_not_set"]].concat()
    }
}

/// An SQL condition or its complement. The condition may be NULL, which counts as false.
pub(crate) struct Predicate {
    sql: String,
    negated: bool,
}

impl Predicate {
    pub(crate) fn new(sql: String) -> Predicate {
        Predicate { sql, negated: false }
    }

    pub(crate) fn write(&self, negated: bool) -> String {
        if self.negated == negated { self.sql.clone() } else { format!("({}) IS NOT TRUE", self.sql) }
    }
}

/// The left side of a comparison.
pub(crate) struct Subject<'a> {
    pub(crate) sql: &'a str,
    pub(crate) ty: &'a SqlType,
}

impl Subject<'_> {
    /// Compiles the keys `op` and `value` of the condition at `place`.
    pub(crate) fn compare(&self, comparison: &Comparison, place: &Place) -> Result<Predicate> {
        let (kind, operator) = (Kind::of(self.ty), comparison.operator.as_str());
        if !kind.list_operators().contains(&operator) {
            let error = place.key("op").refuse(&format!("operator \"{operator}\" does not apply to type {}", self.ty));
            return Err(error.hint(format!("Valid operators are {}.", kind.list_operators().join(", "))));
        }
        let (positive, negated) = match operator {
            "!=" => ("=", true),
            "not_in" => ("in", true),
            "not_contains" => ("contains", true),
            "has_none" => ("has_any", true),
            "is_not_set" => ("is_set", true),
            _ => (operator, false),
        };
        let (subject, place) = (self.sql, place.key("value"));
        let refuse = |wanted: &str| Err(place.refuse(&format!("operator \"{operator}\" takes {wanted}")));
        let sql = match (positive, &comparison.operand) {
            ("is_set", Operand::None) => format!("{subject} IS NOT NULL"),
            ("is_set", _) => return refuse("no value"),
            ("between", Operand::List(values)) if values.len() == 2 => {
                let low = self.compare_one(">=", &values[0], &place.index(0))?;
                format!("({low} AND {})", self.compare_one("<=", &values[1], &place.index(1))?)
            }
            ("between", _) => return refuse("an array of two values"),
            ("in" | "has_any" | "has_all", Operand::List(values)) if !values.is_empty() => {
                let written =
                    values.iter().enumerate().map(|(index, text)| self.write_value(text, &place.index(index)));
                let list = written.collect::<Result<Vec<_>>>()?.join(", ");
                match positive {
                    "in" => format!("{subject} IN ({list})"),
                    "has_any" => format!("{subject}::text[] && ARRAY[{list}]"),
                    _ => format!("{subject}::text[] @> ARRAY[{list}]"),
                }
            }
            ("in" | "has_any" | "has_all", _) => return refuse("an array of one or more values"),
            (_, Operand::One(text)) => self.compare_one(positive, text, &place)?,
            _ => return refuse("one value"),
        };
        Ok(Predicate { sql, negated })
    }

    /// Compiles a positive operator that takes one value, which is at `place`.
    pub(crate) fn compare_one(&self, operator: &str, text: &str, place: &Place) -> Result<String> {
        let subject = self.sql;
        let (haystack, needle) = (format!("lower({subject}::text)"), format!("lower({})", literal(text)));
        Ok(match operator {
            "contains" => format!("strpos({haystack}, {needle}) > 0"),
            "starts_with" => format!("starts_with({haystack}, {needle})"),
            "ends_with" => format!("right({haystack}, length({needle})) = {needle}"),
            "within" => format!("({} AND {subject} <= now())", self.compare_to_age(text, place)?),
            "older_than" => format!("{subject} <= now() - {}", write_interval(text, place)?),
            "within_next" => {
                let start = if *self.ty.base() == SqlType::Date { "current_date" } else { "now()" };
                format!("({subject} >= {start} AND {subject} <= now() + {})", write_interval(text, place)?)
            }
            _ => {
                let value = self.write_value(text, place)?;
                // Beside a timestamp, a date stands for the whole day.
                let is_timestamp = matches!(self.ty.base().plain(), SqlType::Timestamp | SqlType::TimestampTz);
                let next_day = parse_date(text).filter(|_| is_timestamp).and_then(|day| day.succ_opt());
                match (operator, next_day.map(|day| literal(day.to_string().trim_start_matches('+')))) {
                    ("=", Some(next)) => format!("({subject} >= {value} AND {subject} < {next})"),
                    ("<=", Some(next)) => format!("{subject} < {next}"),
                    (">", Some(next)) => format!("{subject} >= {next}"),
                    _ => format!("{subject} {operator} {value}"),
                }
            }
        })
    }

    /// The condition that the time is less than an interval ago.
    pub(crate) fn compare_to_age(&self, interval: &str, place: &Place) -> Result<String> {
        Ok(format!("{} > now() - {}", self.sql, write_interval(interval, place)?))
    }

    fn write_value(&self, text: &str, place: &Place) -> Result<String> {
        let ty = self.ty.base().plain();
        match Kind::of(&ty) {
            Kind::Text | Kind::List => return Ok(literal(text)),
            // Unquoted, so that an integer column can be compared with a fraction or a larger number.
            Kind::Number if !matches!(ty, SqlType::Real | SqlType::Double) => return write_number(text, place),
            // Other forms depend on DateStyle or, like `now`, on when they are read.
            Kind::Time if text.get(..10).and_then(parse_date).is_none() => {
                let error = place.build_error(SqlState::INVALID_DATETIME_FORMAT, &format!("invalid date \"{text}\""));
                return Err(error.hint("Write dates as 2026-01-31, and times as 2026-01-31 18:30:00."));
            }
            _ => {}
        }
        parse_text_styled(&ty, text, &Style::default()).map_err(|e| place.locate(&e))?;
        Ok(literal(text))
    }
}

fn parse_date(text: &str) -> Option<NaiveDate> {
    NaiveDate::parse_from_str(text, "%Y-%m-%d").ok().filter(|day| day.to_string() == text)
}

fn write_number(text: &str, place: &Place) -> Result<String> {
    let mut parts = text.strip_prefix('-').unwrap_or(text).splitn(2, '.');
    if text.len() <= NUMBER_CHARS_MAX && parts.all(|part| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit()))
    {
        return Ok(text.to_string());
    }
    let error = place.build_error(SqlState::INVALID_TEXT_REPRESENTATION, &format!("invalid number \"{text}\""));
    Err(error.hint("Write numbers as 1000 or -2.5."))
}

/// Refuses an interval that is not positive, or is too long.
pub(crate) fn check_interval(text: &str, place: &Place) -> Result<()> {
    let interval = parse_interval(text).map_err(|e| place.locate(&e))?;
    let parts = [i64::from(interval.months), i64::from(interval.days), interval.nanoseconds];
    let days = parts[0] * 30 + parts[1] + parts[2] / 86_400_000_000_000;
    if parts.iter().any(|part| *part < 0) || parts == [0; 3] || days > PERIOD_DAYS_MAX {
        return Err(place.refuse(&format!("period \"{text}\" must be positive and at most 200 years")));
    }
    Ok(())
}

fn write_interval(text: &str, place: &Place) -> Result<String> {
    check_interval(text, place).map(|()| format!("interval {}", literal(text)))
}
