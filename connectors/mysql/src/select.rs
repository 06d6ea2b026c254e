//! Writes the SELECT of a scan. A condition is sent only if it means exactly the same on both sides.

use sightline_connectors::database::{Comparison, Condition, RemoteColumn, RemoteName, Scan};
use sightline_types::hex::push_hex;
use sightline_types::sql_type::SqlType;

use crate::rows::Field;
use crate::values::code;

/// The `decimals` of a float without a declared scale. With a scale, MySQL compares with a tolerance.
const FLOATING_DECIMALS: u8 = 31;

pub(crate) fn quote_name(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

pub(crate) fn quote_table(table: &RemoteName) -> String {
    table.schema.iter().chain([&table.name]).map(|name| quote_name(name)).collect::<Vec<_>>().join(".")
}

/// A literal that needs no escapes, so it means the same in each `sql_mode`.
pub(crate) fn quote_text(text: &str) -> String {
    if is_plain(text) {
        return format!("'{text}'");
    }
    let mut literal = "_utf8mb4 x'".to_string();
    push_hex(&mut literal, text.as_bytes());
    literal + "'"
}

fn is_plain(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b' '..=b'~') && !matches!(byte, b'\'' | b'\\'))
}

pub(crate) fn write_select<'a>(table: &RemoteName, columns: impl IntoIterator<Item = &'a RemoteColumn>) -> String {
    let names: Vec<String> = columns.into_iter().map(|column| quote_name(&column.name)).collect();
    let list = if names.is_empty() { "1".to_string() } else { names.join(", ") };
    format!("SELECT {list} FROM {}", quote_table(table))
}

/// A query whose fields are the columns that the conditions compare, if there are any.
pub(crate) fn write_type_query(scan: &Scan) -> Option<String> {
    let (mut pending, mut columns): (Vec<&Condition>, Vec<&RemoteColumn>) =
        (scan.conditions.iter().collect(), Vec::new());
    while let Some(condition) = pending.pop() {
        match condition {
            Condition::And(parts) | Condition::Or(parts) => pending.extend(parts),
            Condition::Compare { column, .. } | Condition::In { column, .. } | Condition::StartsWith { column, .. } => {
                columns.push(column);
            }
            Condition::IsNull(_) | Condition::IsNotNull(_) => {}
        }
    }
    columns.sort_by(|left, right| left.name.cmp(&right.name));
    columns.dedup();
    (!columns.is_empty()).then(|| write_select(&scan.table, columns))
}

/// `fields` is the result of [`write_type_query`]. Without it the declared types are trusted.
pub(crate) fn write_scan(scan: &Scan, fields: Option<&[Field]>) -> String {
    let mut text = write_select(&scan.table, &scan.columns);
    let sent: Vec<String> = scan.conditions.iter().filter_map(|condition| write_condition(condition, fields)).collect();
    if !sent.is_empty() {
        text += &format!(" WHERE {}", sent.join(" AND "));
    }
    match scan.limit {
        Some(limit) if sent.len() == scan.conditions.len() => format!("{text} LIMIT {limit}"),
        _ => text,
    }
}

fn write_condition(condition: &Condition, fields: Option<&[Field]>) -> Option<String> {
    let join = |parts: &[Condition], separator: &str| {
        let parts = parts.iter().map(|part| write_condition(part, fields)).collect::<Option<Vec<_>>>()?;
        (!parts.is_empty()).then(|| format!("({})", parts.join(separator)))
    };
    match condition {
        Condition::And(parts) => join(parts, " AND "),
        Condition::Or(parts) => join(parts, " OR "),
        Condition::IsNull(column) => Some(format!("{} IS NULL", quote_name(&column.name))),
        Condition::IsNotNull(column) => Some(format!("{} IS NOT NULL", quote_name(&column.name))),
        Condition::Compare { column, operator, value } => {
            let test = format!("{} {}", write_operator(*operator), write_literal(&column.ty, value)?);
            write_test(column, &test, *operator == Comparison::Equal && is_plain(value), fields)
        }
        Condition::In { values, .. } if values.is_empty() => None,
        Condition::In { column, values } => {
            let literals = values.iter().map(|value| write_literal(&column.ty, value)).collect::<Option<Vec<_>>>()?;
            let is_plain_equality = values.iter().all(|value| is_plain(value));
            write_test(column, &format!("IN ({})", literals.join(", ")), is_plain_equality, fields)
        }
        Condition::StartsWith { column, prefix } => (is_text(&column.ty) && is_comparable(column, fields))
            .then(|| format!("LEFT({}, {}) = {}", write_bytes(column), prefix.len(), quote_text(prefix))),
    }
}

/// Text is compared as UTF-8 bytes, since a collation may ignore case, accents and trailing spaces. An equality is also
/// sent on the bare column, so that an index applies. That needs ASCII, which every character set has.
fn write_test(column: &RemoteColumn, test: &str, is_plain_equality: bool, fields: Option<&[Field]>) -> Option<String> {
    let name = quote_name(&column.name);
    is_comparable(column, fields).then(|| match (is_text(&column.ty), is_plain_equality) {
        (false, _) => format!("{name} {test}"),
        (true, false) => format!("{} {test}", write_bytes(column)),
        (true, true) => format!("({name} {test} AND {} {test})", write_bytes(column)),
    })
}

fn write_bytes(column: &RemoteColumn) -> String {
    format!("CAST(CONVERT({} USING utf8mb4) AS BINARY)", quote_name(&column.name))
}

fn is_text(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Text | SqlType::Varchar(_))
}

/// Whether the conversion to the declared type preserves values and their order.
fn is_comparable(column: &RemoteColumn, fields: Option<&[Field]>) -> bool {
    let Some(fields) = fields else { return true };
    let Some(field) = fields.iter().find(|field| field.name.eq_ignore_ascii_case(&column.name)) else { return false };
    // Not YEAR: `year = 5` finds 2005.
    let is_integer = matches!(field.code, code::TINY | code::SHORT | code::INT24 | code::LONG | code::LONGLONG);
    match &column.ty {
        SqlType::Boolean => is_integer || field.code == code::BIT,
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => is_integer,
        SqlType::Numeric(modifier) => {
            let is_rounded = modifier.is_some_and(|(_, scale)| scale < i16::from(field.decimals));
            (is_integer || field.code == code::DECIMAL) && !is_rounded
        }
        SqlType::Real | SqlType::Double => field.choose_type() == column.ty && field.decimals >= FLOATING_DECIMALS,
        // A shorter varchar drops trailing spaces. The length counts four bytes for a character.
        SqlType::Varchar(length) => {
            field.choose_type() == SqlType::Text && length.is_none_or(|length| field.length / 4 <= length)
        }
        declared => field.choose_type() == *declared,
    }
}

fn write_operator(operator: Comparison) -> &'static str {
    match operator {
        Comparison::Equal => "=",
        Comparison::NotEqual => "<>",
        Comparison::Less => "<",
        Comparison::LessOrEqual => "<=",
        Comparison::Greater => ">",
        Comparison::GreaterOrEqual => ">=",
    }
}

/// None if MySQL has no exact counterpart of the value.
fn write_literal(ty: &SqlType, value: &str) -> Option<String> {
    let write_float = |number: f64| number.is_finite().then(|| format!("{number:e}"));
    let write_time = |text: &str, years: std::ops::RangeInclusive<&str>| {
        (is_iso_time(text) && years.contains(&&text[..4])).then(|| format!("'{text}'"))
    };
    match ty {
        SqlType::Text | SqlType::Varchar(_) => Some(quote_text(value)),
        SqlType::Boolean => match value {
            "t" | "true" => Some("1".to_string()),
            "f" | "false" => Some("0".to_string()),
            _ => None,
        },
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Numeric(_) => {
            is_decimal(value).then(|| value.to_string())
        }
        SqlType::Real => write_float(f64::from(value.parse::<f32>().ok()?)),
        SqlType::Double => write_float(value.parse().ok()?),
        SqlType::Date | SqlType::Timestamp => write_time(value, "1000"..="9999"),
        SqlType::TimestampTz => {
            write_time(["+00", "+00:00", "Z"].iter().find_map(|utc| value.strip_suffix(utc))?, "1971"..="2037")
        }
        _ => None,
    }
}

/// Whether MySQL reads the text as an exact number.
pub(crate) fn is_decimal(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    (1..=35).contains(&whole.len())
        && fraction.len() <= 30
        && whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit())
}

/// Whether the text is a date, or a timestamp without a zone.
pub(crate) fn is_iso_time(text: &str) -> bool {
    let matches_shape = |(byte, shape): (u8, u8)| match shape {
        b'0' => byte.is_ascii_digit(),
        b' ' => byte == b' ' || byte == b'T',
        _ => byte == shape,
    };
    matches!(text.len(), 10 | 19 | 21..=26) && text.bytes().zip("0000-00-00 00:00:00.000000".bytes()).all(matches_shape)
}
