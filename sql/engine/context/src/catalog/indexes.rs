//! The column names and operator classes of indexes.

use sightline_storage::catalog::{IndexDef, IndexKey, TableDef};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

/// A type as comparisons see it: without domain and precision.
pub fn comparison_type(ty: &SqlType) -> SqlType {
    match ty.base() {
        SqlType::Precise(precise) => precise.plain(),
        other => other.clone(),
    }
}

/// The names of an index's own columns: no two alike.
pub fn part_names(table: &TableDef, index: &IndexDef) -> Vec<String> {
    let name_of = |id| table.column_by_id(id).map(|c| c.name.clone()).unwrap_or_default();
    let keys = index.columns.iter().map(|c| match &c.key {
        IndexKey::Column(id) => name_of(*id),
        IndexKey::Expression { name, .. } => name.clone(),
    });
    let mut names: Vec<String> = Vec::new();
    for name in keys.chain(index.include.iter().map(|id| name_of(*id))) {
        let numbered = (1..).map(|n| format!("{name}{n}"));
        let free = std::iter::once(name.clone()).chain(numbered).find(|n| !names.contains(n));
        names.extend(free);
    }
    names
}

/// Which values a class is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum For {
    Bool,
    Int2,
    Int4,
    Int8,
    Float4,
    Float8,
    Numeric,
    Text,
    Bpchar,
    Bytea,
    Date,
    Time,
    Timestamp,
    TimestampTz,
    Interval,
    Uuid,
    Jsonb,
    Array,
    Enum,
    Record,
    Name,
    Range,
    Extension(ExtensionType),
    /// Without classes, as json.
    None,
}

pub fn kind(ty: &SqlType) -> For {
    match comparison_type(ty) {
        SqlType::Boolean => For::Bool,
        SqlType::SmallInt => For::Int2,
        SqlType::Integer => For::Int4,
        SqlType::BigInt => For::Int8,
        SqlType::Real => For::Float4,
        SqlType::Double => For::Float8,
        SqlType::Numeric(_) => For::Numeric,
        SqlType::Text | SqlType::Varchar(_) => For::Text,
        SqlType::Char(_) => For::Bpchar,
        SqlType::Bytea => For::Bytea,
        SqlType::Date => For::Date,
        SqlType::Time => For::Time,
        SqlType::Timestamp => For::Timestamp,
        SqlType::TimestampTz => For::TimestampTz,
        SqlType::Interval => For::Interval,
        SqlType::Uuid => For::Uuid,
        SqlType::Jsonb => For::Jsonb,
        SqlType::Array(_) => For::Array,
        SqlType::Enum(_) => For::Enum,
        SqlType::Composite(_) => For::Record,
        SqlType::Name => For::Name,
        SqlType::Extension(ty, _) if ty.range_subtype().is_some() => For::Range,
        SqlType::Extension(ExtensionType::Cidr, _) => For::Extension(ExtensionType::Inet),
        SqlType::Extension(ty, _) => For::Extension(ty),
        _ => For::None,
    }
}

/// The default class of a type is named for it: `int4_ops`.
pub const CLASSES: [(&str, For); 28] = [
    ("tsvector_ops", For::Extension(ExtensionType::TsVector)),
    ("inet_ops", For::Extension(ExtensionType::Inet)),
    ("timetz_ops", For::Extension(ExtensionType::TimeTz)),
    ("citext_ops", For::Extension(ExtensionType::Citext)),
    ("range_ops", For::Range),
    ("name_ops", For::Name),
    ("bool_ops", For::Bool),
    ("int2_ops", For::Int2),
    ("int4_ops", For::Int4),
    ("int8_ops", For::Int8),
    ("float4_ops", For::Float4),
    ("float8_ops", For::Float8),
    ("numeric_ops", For::Numeric),
    ("text_ops", For::Text),
    ("varchar_ops", For::Text),
    ("bpchar_ops", For::Bpchar),
    ("bytea_ops", For::Bytea),
    ("date_ops", For::Date),
    ("time_ops", For::Time),
    ("timestamp_ops", For::Timestamp),
    ("timestamptz_ops", For::TimestampTz),
    ("interval_ops", For::Interval),
    ("uuid_ops", For::Uuid),
    ("jsonb_ops", For::Jsonb),
    ("array_ops", For::Array),
    ("enum_ops", For::Enum),
    ("record_ops", For::Record),
    ("record_image_ops", For::Record),
];

/// Whether the class is what the type has without one being said.
pub fn is_default_class(class: &str, ty: &SqlType) -> bool {
    let kind = kind(ty);
    CLASSES.iter().any(|(name, of)| *name == class && *of == kind && *name != "record_image_ops")
}
