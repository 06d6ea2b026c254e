//! The value of a column filter, which is one text in an address, as a condition in SQL.

use serde_json::Value;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_ident;

use super::{BoundColumn, ColumnFilter, Scale};

const VALUES_MAX: usize = 1000;
/// Of `last N days` and its kin.
const PERIODS_MAX: u32 = 10_000;

type Bound = (&'static str, String);

/// What a filter's value asks of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// `None` stands for NULL.
    OneOf(Vec<Option<String>>),
    /// Each is an operator and its right side, as SQL.
    Bounds(Vec<Bound>),
}

impl Condition {
    /// None if the value lets all rows pass.
    ///
    /// # Errors
    /// 22023; 54000 for too many values.
    pub fn parse(filter: &ColumnFilter<'_>, value: &str) -> Result<Option<Condition>> {
        let name = &filter.parameter.name;
        let (bounds, hint) = match filter.scale {
            _ if value.is_empty() => return Ok(None),
            Scale::Values => {
                let values = parse_list(value).unwrap_or_else(|| vec![Some(value.to_string())]);
                if values.len() > VALUES_MAX {
                    let message = format!("filter \"{name}\" can have at most {VALUES_MAX} values");
                    return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
                }
                return Ok((!values.is_empty()).then_some(Condition::OneOf(values)));
            }
            Scale::Numbers => (parse_ends(value, write_number), "It takes 10..20, 10.. or ..20."),
            Scale::Times => (
                parse_period(&value.to_lowercase()).or_else(|| parse_ends(value, write_time)),
                "It takes 2026-01-01..2026-03-31, today, yesterday, this month, last month or last 30 days.",
            ),
        };
        let message = || format!("invalid value for filter \"{name}\": \"{value:.60}\"");
        let bounds = bounds.ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, message()).hint(hint))?;
        Ok((!bounds.is_empty()).then_some(Condition::Bounds(bounds)))
    }

    /// The condition on a column. `prefix` is empty, or the name of its relation and a dot.
    pub(super) fn write_sql(&self, prefix: &str, bound: &BoundColumn<'_>) -> String {
        let column = format!("{prefix}{}", quote_ident(&bound.name.column));
        let write_bound = |(operator, value): &Bound| match bound.is_real {
            true => format!("{column} {operator} CAST({value} AS real)"),
            false => format!("{column} {operator} {value}"),
        };
        let (terms, operator) = match self {
            Condition::Bounds(bounds) => (bounds.iter().map(write_bound).collect(), " AND "),
            Condition::OneOf(values) => {
                let known = Vec::from_iter(values.iter().flatten().map(|value| literal(value))).join(", ");
                let listed = (!known.is_empty()).then(|| format!("{column} IN ({known})"));
                let unknown = values.contains(&None).then(|| format!("{column} IS NULL"));
                (Vec::from_iter(listed.into_iter().chain(unknown)), " OR ")
            }
        };
        format!("({})", terms.join(operator))
    }

    /// The value for a reader: a list loses its JSON.
    pub fn describe(&self, value: &str) -> String {
        match self {
            Condition::Bounds(_) => value.to_string(),
            Condition::OneOf(values) => {
                Vec::from_iter(values.iter().map(|v| v.as_deref().unwrap_or("NULL"))).join(", ")
            }
        }
    }
}

/// None unless it is a JSON array of strings, numbers, booleans and nulls.
fn parse_list(value: &str) -> Option<Vec<Option<String>>> {
    let read = |item| match item {
        Value::Null => Some(None),
        Value::String(text) => Some(Some(text)),
        Value::Number(_) | Value::Bool(_) => Some(Some(item.to_string())),
        Value::Array(_) | Value::Object(_) => None,
    };
    serde_json::from_str::<Vec<Value>>(value).ok()?.into_iter().map(read).collect()
}

/// `write` is given one end of the range, and whether it is the upper one.
fn parse_ends(value: &str, write: fn(&str, bool) -> Option<Bound>) -> Option<Vec<Bound>> {
    let (from, to) = value.split_once("..").unwrap_or((value, value));
    let ends = [(from.trim(), false), (to.trim(), true)];
    ends.into_iter().filter(|(end, _)| !end.is_empty()).map(|(end, is_upper)| write(end, is_upper)).collect()
}

fn write_number(text: &str, is_upper: bool) -> Option<Bound> {
    // A finite float has only digits, signs, a point and an exponent, so it is a constant of SQL too.
    text.parse::<f64>().ok().filter(|number| number.is_finite())?;
    Some((if is_upper { "<=" } else { ">=" }, text.to_string()))
}

fn write_time(text: &str, is_upper: bool) -> Option<Bound> {
    const DATE: &[u8] = b"0000-00-00";
    let fits = |(byte, shape): (&u8, &u8)| if *shape == b'0' { byte.is_ascii_digit() } else { byte == shape };
    text.as_bytes().get(..DATE.len()).filter(|start| start.iter().zip(DATE).all(fits))?;
    Some(match (text.len() == DATE.len(), is_upper) {
        (true, false) => (">=", format!("DATE '{text}'")),
        (true, true) => ("<", format!("DATE '{text}' + 1")),
        (false, false) => (">=", literal(text)),
        (false, true) => ("<=", literal(text)),
    })
}

/// Whole days, weeks, months, quarters or years, of which the last is the current one. Without a count, `last` means the previous one.
fn parse_period(value: &str) -> Option<Vec<Bound>> {
    let (unit, first, end) = match Vec::from_iter(value.split_whitespace())[..] {
        ["today"] => ("day", 0, 1),
        ["yesterday"] => ("day", -1, 0),
        ["this", unit] => (unit, 0, 1),
        ["last", unit] => (unit, -1, 0),
        ["last", count, unit] => {
            let count = count.parse::<u32>().ok().filter(|count| (1..=PERIODS_MAX).contains(count))?;
            (unit.strip_suffix('s').unwrap_or(unit), 1 - i64::from(count), 1)
        }
        _ => return None,
    };
    let (length, step) = match unit {
        "day" | "week" | "month" | "year" => (1, unit),
        "quarter" => (3, "month"),
        _ => return None,
    };
    let write_start = |periods: i64| {
        format!("(date_trunc('{unit}', current_date::timestamp) + interval '{} {step}')::date", periods * length)
    };
    Some(vec![(">=", write_start(first)), ("<", write_start(end))])
}
