//! Builds the `find` command of a scan.
//!
//! A field may have any type in each document, and MongoDB compares only values of the same type. So a filter tests the
//! types that match the column's, and passes all documents where the field has another. The caller filters again.

use bson::oid::ObjectId;
use bson::{Bson, DateTime, Document, doc};
use sightline_connectors::database::{Comparison, Condition, RemoteColumn, Scan};
use sightline_types::sql_type::SqlType;

use crate::values::{ID, ID_TYPE, WHOLE_DOCUMENT};

// The type numbers of `$type`.
const DOUBLE: i32 = 1;
const STRING: i32 = 2;
const ARRAY: i32 = 4;
const UNDEFINED: i32 = 6;
const OBJECT_ID: i32 = 7;
const BOOLEAN: i32 = 8;
const DATE: i32 = 9;
const NULL: i32 = 10;
const INT32: i32 = 16;
const INT64: i32 = 18;
const DECIMAL: i32 = 19;
const MIN_KEY: i32 = -1;
const MAX_KEY: i32 = 127;
/// Each level of AND or OR takes two of the 200 levels that a command may have.
const DEPTH_MAX: usize = 32;

pub(crate) fn build_find(scan: &Scan) -> Document {
    let mut command = doc! { "find": scan.table.name.as_str() };
    if let Some(filter) = build_conjunction(&scan.conditions, 0) {
        command.insert("filter", filter);
    }
    if let Some(projection) = build_projection(&scan.columns) {
        command.insert("projection", projection);
    }
    // No filter is exact.
    if let Some(limit) = scan.limit.filter(|_| scan.conditions.is_empty()) {
        command.insert("limit", limit.clamp(1, i64::MAX as u64) as i64);
    }
    command
}

pub(crate) fn tests_id(condition: &Condition) -> bool {
    match condition {
        Condition::And(parts) | Condition::Or(parts) => parts.iter().any(tests_id),
        Condition::Compare { column, .. } | Condition::In { column, .. } | Condition::StartsWith { column, .. } => {
            column.name == ID
        }
        Condition::IsNull(_) | Condition::IsNotNull(_) => false,
    }
}

/// Selects top-level fields, since deeper paths may overlap or index arrays.
fn build_projection(columns: &[RemoteColumn]) -> Option<Document> {
    let mut projection = doc! { ID: 1 };
    for column in columns {
        let field =
            column.name.split('.').next().filter(|field| column.name != WHOLE_DOCUMENT && is_field_name(field))?;
        projection.insert(field, 1);
    }
    Some(projection)
}

fn is_field_name(name: &str) -> bool {
    !name.is_empty() && !name.starts_with('$') && !name.contains('\0')
}

fn build_conjunction(conditions: &[Condition], depth: usize) -> Option<Document> {
    let mut parts: Vec<Document> =
        conditions.iter().filter_map(|condition| build_filter(condition, depth + 1)).collect();
    if parts.len() > 1 { Some(doc! { "$and": parts }) } else { parts.pop() }
}

fn build_filter(condition: &Condition, depth: usize) -> Option<Document> {
    match condition {
        _ if depth > DEPTH_MAX => None,
        Condition::And(parts) => build_conjunction(parts, depth),
        Condition::Or(parts) => {
            let parts = parts.iter().map(|part| build_filter(part, depth + 1)).collect::<Option<Vec<_>>>()?;
            (!parts.is_empty()).then(|| doc! { "$or": parts })
        }
        Condition::IsNotNull(column) => Some(doc! { get_path(column)?: { "$exists": true } }),
        Condition::IsNull(column) => {
            let path = get_path(column)?;
            let mut parts = vec![doc! { path: Bson::Null }, doc! { path: { "$type": UNDEFINED } }];
            // MongoDB looks into the arrays on a path, where the column is NULL.
            parts.extend(path.match_indices('.').map(|(end, _)| doc! { &path[..end]: { "$type": "array" } }));
            Some(doc! { "$or": parts })
        }
        Condition::Compare { column, operator: Comparison::Equal, value } => {
            build_equality(column, std::slice::from_ref(value))
        }
        Condition::In { column, values } => build_equality(column, values),
        Condition::Compare { column, operator, value } => {
            let (value, types) = convert_value(&column.ty, value)?;
            // A time is rounded down to milliseconds, so its bounds are inclusive.
            let operator = match (operator, types == [DATE]) {
                (Comparison::NotEqual, false) => "$ne",
                (Comparison::Less, false) => "$lt",
                (Comparison::Greater, false) => "$gt",
                (Comparison::Less | Comparison::LessOrEqual, _) => "$lte",
                (Comparison::Greater | Comparison::GreaterOrEqual, _) => "$gte",
                (Comparison::Equal | Comparison::NotEqual, _) => return None,
            };
            build_test(column, doc! { operator: value }, types)
        }
        Condition::StartsWith { column, prefix } => {
            // The limit of a pattern is 32 KB.
            let escape = |c: char| c.is_ascii_punctuation().then_some('\\').into_iter().chain([c]);
            let pattern: String = std::iter::once('^').chain(prefix.chars().take(256).flat_map(escape)).collect();
            is_text(&column.ty).then(|| build_test(column, doc! { "$regex": pattern }, &[STRING]))?
        }
    }
}

fn build_equality(column: &RemoteColumn, texts: &[String]) -> Option<Document> {
    let mut values = Vec::new();
    let mut types: &[i32] = &[];
    for text in texts {
        let (value, value_types) = convert_value(&column.ty, text)?;
        values.push(value);
        types = value_types;
        // These are common as keys, so their index should find one value.
        if is_text(&column.ty) {
            values.extend(ObjectId::parse_str(text).ok().map(Bson::ObjectId));
            values.extend(text.parse::<i64>().ok().map(Bson::Int64));
            types = &[STRING, OBJECT_ID, INT32, INT64];
        }
    }
    build_test(column, doc! { "$in": values }, types)
}

/// `types` are those that the test decides.
fn build_test(column: &RemoteColumn, test: Document, types: &[i32]) -> Option<Document> {
    let path = get_path(column)?;
    // A test for arrays fetches every document. The `_id` of a collection cannot be one, so its index stays useful.
    let impossible = [UNDEFINED, if path == ID { ARRAY } else { NULL }];
    let is_passed = |number: &i32| !types.contains(number) && !impossible.contains(number);
    let others: Vec<i32> = (DOUBLE..=DECIMAL).chain([MIN_KEY, MAX_KEY]).filter(is_passed).collect();
    let mut parts = vec![doc! { path: test }, doc! { path: { "$type": others } }];
    // NaN is the largest double in SQL, and unordered in MongoDB.
    if types.contains(&DOUBLE) {
        parts.push(doc! { path: f64::NAN });
    }
    Some(doc! { "$or": parts })
}

/// None if MongoDB would interpret the path differently.
fn get_path(column: &RemoteColumn) -> Option<&str> {
    let is_plain = column.name.split('.').all(|step| is_field_name(step) && step.parse::<usize>().is_err());
    (is_plain && ![WHOLE_DOCUMENT, ID_TYPE].contains(&column.name.as_str())).then_some(column.name.as_str())
}

fn is_text(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Text | SqlType::Varchar(None))
}

/// Returns the value, and the types that compare with it as their text does in SQL.
fn convert_value(ty: &SqlType, text: &str) -> Option<(Bson, &'static [i32])> {
    let converted: (Bson, &[i32]) = match ty {
        _ if is_text(ty) => (Bson::String(text.to_string()), &[STRING]),
        SqlType::Boolean if matches!(text, "t" | "true" | "f" | "false") => {
            (Bson::Boolean(text.starts_with('t')), &[BOOLEAN])
        }
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Numeric(None | Some((_, 0..))) => {
            (Bson::Int64(text.parse().ok()?), &[INT32, INT64])
        }
        SqlType::Double => {
            (Bson::Double(text.parse::<f64>().ok().filter(|number| number.is_finite())?), &[DOUBLE, INT32])
        }
        SqlType::Timestamp | SqlType::TimestampTz => {
            let utc = ["+00", "+00:00", "Z"].iter().find_map(|zone| text.strip_suffix(zone)).unwrap_or(text);
            let time = DateTime::parse_rfc3339_str(format!("{}Z", utc.replacen(' ', "T", 1))).ok()?;
            // Before 1970 the library rounds up.
            (Bson::DateTime((time.timestamp_millis() > 0).then_some(time)?), &[DATE])
        }
        _ => return None,
    };
    Some(converted)
}
