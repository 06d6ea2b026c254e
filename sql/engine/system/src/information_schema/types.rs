//! Types in the standard's words: `data_type`, lengths and precisions, and PostgreSQL's own name in `udt_name`.

use sightline_context::catalog::pg_type;
use sightline_syntax::type_names::type_name;
use sightline_types::sql_type::SqlType;

/// What the columns of `information_schema` say of a type.
#[derive(Clone, Debug, Default)]
pub(super) struct Described {
    pub(super) data_type: String,
    /// In characters and in bytes.
    pub(super) length: (Option<i64>, Option<i64>),
    pub(super) precision: Option<i32>,
    pub(super) radix: Option<i32>,
    pub(super) scale: Option<i32>,
    pub(super) datetime_precision: Option<i32>,
    /// Schema and name; of a domain those of its base.
    pub(super) udt: (String, String),
    pub(super) domain: Option<(String, String)>,
}

/// A type of ours.
pub(super) fn described(ty: &SqlType) -> Described {
    let (precision, radix, scale) = numbers(ty.base());
    let domain = match ty {
        SqlType::Domain(d) => Some((d.id.schema.clone(), d.id.name.clone())),
        _ => None,
    };
    // A domain over a domain says what that one is.
    let named = match ty {
        SqlType::Domain(d) => &d.base,
        other => other,
    };
    Described {
        data_type: data_type(ty),
        length: length(ty.base()),
        precision,
        radix,
        scale,
        datetime_precision: datetime_precision(ty.base()),
        udt: (schema(named), type_name(named)),
        domain,
    }
}

/// A built-in type by its OID, which need not be one of ours.
pub(super) fn described_oid(oid: u32) -> Described {
    let Some(ty) = pg_type::by_oid(oid) else { return Described::default() };
    if let Some((base, modifier)) = ty.domain() {
        let known = match SqlType::from_oid(base).unwrap_or(SqlType::Text) {
            SqlType::Varchar(_) if modifier > 4 => SqlType::Varchar(u32::try_from(modifier - 4).ok()),
            other => other,
        };
        let mut described = described(&known);
        if described.datetime_precision.is_some() && modifier >= 0 {
            described.datetime_precision = Some(modifier);
        }
        described.domain = Some(("information_schema".to_string(), ty.name.to_string()));
        return described;
    }
    match SqlType::from_oid(oid) {
        Some(known) => described(&known),
        None => Described {
            data_type: match ty.category {
                "A" => "ARRAY".to_string(),
                _ => pg_type::format(oid, None).unwrap_or_default(),
            },
            udt: ("pg_catalog".to_string(), ty.name.to_string()),
            ..Described::default()
        },
    }
}

fn data_type(ty: &SqlType) -> String {
    match ty {
        SqlType::Array(_) => "ARRAY".to_string(),
        SqlType::Numeric(_) => "numeric".to_string(),
        SqlType::Precise(precise) => precise.plain().to_string(),
        SqlType::Varchar(_) => "character varying".to_string(),
        SqlType::Char(_) => "character".to_string(),
        SqlType::Domain(d) => data_type(&d.base),
        SqlType::Extension(ty, _) if ty.is_in_core() => ty.format_name(None),
        SqlType::Enum(_) | SqlType::Composite(_) | SqlType::Extension(..) => "USER-DEFINED".to_string(),
        other => other.to_string(),
    }
}

/// Where the type is; of an array where its elements' is.
fn schema(ty: &SqlType) -> String {
    let item = match ty {
        SqlType::Array(item) => item.as_ref(),
        other => other,
    };
    item.user().map_or_else(|| "pg_catalog".to_string(), |id| id.schema.clone())
}

/// In characters, and in bytes.
fn length(ty: &SqlType) -> (Option<i64>, Option<i64>) {
    match ty {
        SqlType::Varchar(Some(n)) | SqlType::Char(Some(n)) => (Some(i64::from(*n)), Some(i64::from(*n) * 4)),
        SqlType::Text | SqlType::Varchar(None) | SqlType::Char(None) => (None, Some(1 << 30)),
        _ => (None, None),
    }
}

/// Precision, its radix, and scale.
fn numbers(ty: &SqlType) -> (Option<i32>, Option<i32>, Option<i32>) {
    match ty {
        SqlType::SmallInt => (Some(16), Some(2), Some(0)),
        SqlType::Integer => (Some(32), Some(2), Some(0)),
        SqlType::BigInt => (Some(64), Some(2), Some(0)),
        SqlType::Real => (Some(24), Some(2), None),
        SqlType::Double => (Some(53), Some(2), None),
        SqlType::Numeric(Some((precision, scale))) => (Some((*precision).into()), Some(10), Some((*scale).into())),
        // Of no precision: the radix alone is known.
        SqlType::Numeric(None) => (None, Some(10), None),
        _ => (None, None, None),
    }
}

fn datetime_precision(ty: &SqlType) -> Option<i32> {
    match ty {
        SqlType::Date => Some(0),
        SqlType::Extension(sightline_types::extension::ExtensionType::TimeTz, digits) => Some(digits.unwrap_or(6)),
        SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz | SqlType::Interval => Some(6),
        SqlType::Precise(precise) => Some(precise.digits().unwrap_or(6).into()),
        _ => None,
    }
}
