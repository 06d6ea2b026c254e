//! Relations whose rows are the same in every database: what there is of operators, casts, operator classes, text search
//! and so on. They are PostgreSQL's (`fixed/*.tsv`, exported by `tests/oracle/export_catalog.sh`), those over types that we do
//! not have included, as in `pg_type`.
//!
//! A file's first line names the columns, with `=value` behind those that have the same value in every row. It is read when
//! somebody first asks for the relation.

use std::borrow::Cow;
use std::sync::OnceLock;

use arrow::array::RecordBatch;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::relation::{Column, Relation};
use super::rows::{Value, array};
use crate::query::QueryContext;

macro_rules! files {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("data/fixed/", $name, ".tsv")))),*]
    };
}

/// Relations by name, with their rows as text.
const FILES: [(&str, &str); 23] = files![
    "pg_aggregate",
    "pg_amop",
    "pg_amproc",
    "pg_cast",
    "pg_collation",
    "pg_conversion",
    "pg_depend",
    "pg_description",
    "pg_language",
    "pg_opclass",
    "pg_operator",
    "pg_opfamily",
    "pg_range",
    "pg_timezone_abbrevs",
    "pg_ts_config",
    "pg_ts_config_map",
    "pg_ts_dict",
    "pg_ts_parser",
    "pg_ts_template",
    "sql_features",
    "sql_implementation_info",
    "sql_parts",
    "sql_sizing",
];

static MADE: [OnceLock<RecordBatch>; FILES.len()] = [const { OnceLock::new() }; FILES.len()];

/// As a [builder](crate::catalog::Build).
pub fn build(_ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    rows(relation)
}

/// The rows of a relation of [`FILES`].
pub fn rows(relation: &'static Relation) -> Result<RecordBatch> {
    let Some(at) = FILES.iter().position(|(name, _)| *name == relation.name) else {
        return Ok(RecordBatch::new_empty(relation.arrow.clone()));
    };
    if let Some(made) = MADE[at].get() {
        return Ok(made.clone());
    }
    let made = read(relation, FILES[at].1)?;
    Ok(MADE[at].get_or_init(|| made).clone())
}

/// The lines of a relation's file as fields, without those that are the same everywhere.
pub fn lines(name: &str) -> impl Iterator<Item = std::str::Split<'static, char>> {
    let text = FILES.iter().find(|(known, _)| *known == name).map_or("", |(_, text)| *text);
    text.lines().skip(1).map(|line| line.split('\t'))
}

fn read(relation: &'static Relation, text: &'static str) -> Result<RecordBatch> {
    let mut lines = text.lines();
    let header = lines.next().unwrap_or_default().split('\t').collect::<Vec<_>>();
    let varying = header.iter().filter(|h| !h.contains('=')).collect::<Vec<_>>();
    let rows = lines.map(|line| line.split('\t').collect::<Vec<_>>()).collect::<Vec<_>>();
    let column = |c: &Column| {
        let values = match varying.iter().position(|name| **name == c.name) {
            Some(at) => rows.iter().map(|row| value(&c.ty, row.get(at).copied().unwrap_or("\\N"))).collect::<Vec<_>>(),
            None => {
                let constant = header.iter().find_map(|h| h.split_once('=').filter(|(name, _)| *name == c.name));
                vec![value(&c.ty, constant.map_or("\\N", |(_, text)| text)); rows.len()]
            }
        };
        array(&c.ty, &values)
    };
    let arrays = relation.columns.iter().map(column).collect::<Result<Vec<_>>>()?;
    Ok(RecordBatch::try_new(relation.arrow.clone(), arrays)?)
}

/// One value as `COPY` writes it.
fn value(ty: &SqlType, text: &'static str) -> Value {
    if text == "\\N" {
        return Value::Null;
    }
    match ty {
        SqlType::Boolean => Value::Bool(text == "true"),
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Oid | SqlType::Reg(_) => {
            text.parse().map_or(Value::Null, Value::Int)
        }
        SqlType::Real | SqlType::Double => text.parse().map_or(Value::Null, Value::Float),
        SqlType::Interval => clock_us(text).map_or(Value::Null, Value::Int),
        SqlType::Array(item) => {
            let items = text.trim_matches(['{', '}']).split([',', ' ']).filter(|i| !i.is_empty());
            Value::List(items.map(|i| value(item, i)).collect())
        }
        _ => Value::Text(Cow::Borrowed(text)),
    }
}

/// `-03:30:00` as microseconds.
fn clock_us(text: &str) -> Option<i64> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    let parts = digits.split(':').map(str::parse).collect::<std::result::Result<Vec<i64>, _>>().ok()?;
    let [hours, minutes, seconds] = parts.as_slice() else { return None };
    Some(sign * ((hours * 60 + minutes) * 60 + seconds) * 1_000_000)
}
