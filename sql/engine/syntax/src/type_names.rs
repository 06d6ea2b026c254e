//! Types as written in SQL, to [`SqlType`] and to DataFusion's fields.

use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::{IntervalFields, Precise, RegKind, SqlType};
use sqlparser::ast::{
    self, ArrayElemTypeDef, CharacterLength, DataType, ExactNumberInfo, Ident, ObjectName, ObjectNamePart,
    ObjectNamePartFunction, TimezoneInfo,
};

use crate::column_names::element;
use crate::words::fold;

/// The longest `varchar(n)` and `char(n)`, as in PostgreSQL.
const LENGTH_MAX: u64 = 10_485_760;

/// A type as written, with its modifiers.
///
/// # Errors
/// 42704 for an unknown one, 22023 for a modifier out of range, 0A000 for a type we do not have.
pub fn sql_type(ty: &DataType) -> Result<SqlType> {
    use sqlparser::ast::DataType as T;
    Ok(match ty {
        T::Boolean | T::Bool => SqlType::Boolean,
        T::SmallInt(_) | T::Int2(_) => SqlType::SmallInt,
        T::Int(_) | T::Int4(_) | T::Integer(_) => SqlType::Integer,
        T::BigInt(_) | T::Int8(_) => SqlType::BigInt,
        T::Real | T::Float4 => SqlType::Real,
        T::Float(info) => float(info)?,
        T::DoublePrecision | T::Float8 => SqlType::Double,
        T::Numeric(info) | T::Decimal(info) | T::Dec(info) => numeric(info)?,
        T::Text => SqlType::Text,
        T::Varchar(n) | T::CharacterVarying(n) | T::CharVarying(n) => SqlType::Varchar(length("varchar", n)?),
        T::Char(n) | T::Character(n) => SqlType::Char(length("char", n)?.or(Some(1))),
        T::Bytea => SqlType::Bytea,
        T::Date => SqlType::Date,
        T::Time(p, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => precise(SqlType::Time, *p, Precise::Time),
        T::Time(p, _) => SqlType::Extension(ExtensionType::TimeTz, p.map(|p| p.min(6) as i32)),
        T::TsVector => ExtensionType::TsVector.sql(),
        T::TsQuery => ExtensionType::TsQuery.sql(),
        T::Timestamp(p, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => {
            precise(SqlType::Timestamp, *p, Precise::Timestamp)
        }
        T::Timestamp(p, _) => precise(SqlType::TimestampTz, *p, Precise::TimestampTz),
        T::Interval { fields, precision } => interval(fields.as_ref(), *precision),
        T::Uuid => SqlType::Uuid,
        T::JSON => SqlType::Json,
        T::JSONB => SqlType::Jsonb,
        T::Regclass => SqlType::Reg(RegKind::Class),
        // An array literal of several dimensions: see `rewrite/arrays.rs`.
        T::Array(ArrayElemTypeDef::AngleBracket(item)) => SqlType::Array(Box::new(sql_type(item)?)),
        T::Array(ArrayElemTypeDef::SquareBracket(item, _)) | T::Array(ArrayElemTypeDef::Parenthesis(item)) => {
            match sql_type(item)? {
                nested @ SqlType::Array(_) => nested,
                item => SqlType::Array(Box::new(item)),
            }
        }
        T::Custom(name, modifiers) => custom(name, modifiers)?,
        other => return Err(unknown(&other.to_string().to_lowercase())),
    })
}

/// A type of seconds with their digits, if written. More than six are taken as six, as PostgreSQL says in a warning.
fn precise(plain: SqlType, digits: Option<u64>, make: fn(u8) -> Precise) -> SqlType {
    digits.map_or(plain, |p| SqlType::Precise(make(p.min(6) as u8)))
}

fn interval(fields: Option<&ast::IntervalFields>, digits: Option<u64>) -> SqlType {
    use sqlparser::ast::IntervalFields as F;
    let fields = match fields {
        None => IntervalFields::All,
        Some(F::Year) => IntervalFields::Year,
        Some(F::Month) => IntervalFields::Month,
        Some(F::Day) => IntervalFields::Day,
        Some(F::Hour) => IntervalFields::Hour,
        Some(F::Minute) => IntervalFields::Minute,
        Some(F::Second) => IntervalFields::Second,
        Some(F::YearToMonth) => IntervalFields::YearToMonth,
        Some(F::DayToHour) => IntervalFields::DayToHour,
        Some(F::DayToMinute) => IntervalFields::DayToMinute,
        Some(F::DayToSecond) => IntervalFields::DayToSecond,
        Some(F::HourToMinute) => IntervalFields::HourToMinute,
        Some(F::HourToSecond) => IntervalFields::HourToSecond,
        Some(F::MinuteToSecond) => IntervalFields::MinuteToSecond,
    };
    match digits {
        None if fields == IntervalFields::All => SqlType::Interval,
        digits => SqlType::Precise(Precise::Interval(fields, digits.map(|p| p.min(6) as u8))),
    }
}

fn unknown(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("type \"{name}\" does not exist"))
}

fn float(info: &ExactNumberInfo) -> Result<SqlType> {
    match info {
        ExactNumberInfo::None => Ok(SqlType::Double),
        ExactNumberInfo::Precision(0) => {
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "precision for type float must be at least 1 bit"))
        }
        ExactNumberInfo::Precision(p) if *p <= 24 => Ok(SqlType::Real),
        ExactNumberInfo::Precision(p) if *p <= 53 => Ok(SqlType::Double),
        _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "precision for type float must be less than 54 bits")),
    }
}

fn numeric(info: &ExactNumberInfo) -> Result<SqlType> {
    let (precision, scale) = match info {
        ExactNumberInfo::None => return Ok(SqlType::Numeric(None)),
        ExactNumberInfo::Precision(p) => (*p, 0),
        ExactNumberInfo::PrecisionAndScale(p, s) => (*p, *s),
    };
    if precision == 0 || precision > 1000 {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("NUMERIC precision {precision} must be between 1 and 1000"),
        ));
    }
    let modifier = u16::try_from(precision).ok().zip(i16::try_from(scale).ok().filter(|s| (-1000..=1000).contains(s)));
    let Some(modifier) = modifier else {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("NUMERIC scale {scale} must be between -1000 and 1000"),
        ));
    };
    Ok(SqlType::Numeric(Some(modifier)))
}

fn length(type_name: &str, n: &Option<CharacterLength>) -> Result<Option<u32>> {
    let n = match n {
        None | Some(CharacterLength::Max) => return Ok(None),
        Some(CharacterLength::IntegerLength { length, .. }) => *length,
    };
    if n == 0 {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("length for type {type_name} must be at least 1"),
        ));
    }
    if n > LENGTH_MAX {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("length for type {type_name} cannot exceed {LENGTH_MAX}"),
        ));
    }
    Ok(Some(u32::try_from(n).expect("at most LENGTH_MAX")))
}

/// The digits in `pg_catalog.timestamp(3)`.
fn written_digits(modifiers: &[String]) -> Option<u64> {
    modifiers.first().and_then(|m| m.trim().parse().ok())
}

/// The length in `bpchar(3)`, whose modifiers the parser keeps as text.
fn written_length(modifiers: &[String]) -> Option<CharacterLength> {
    let length = modifiers.first()?.parse().ok()?;
    Some(CharacterLength::IntegerLength { length, unit: None })
}

/// Precision and scale in `pg_catalog.numeric(10, 2)`.
fn written_precision(modifiers: &[String]) -> ExactNumberInfo {
    let number = |n: usize| modifiers.get(n).and_then(|m| m.trim().parse::<i64>().ok());
    match (number(0).and_then(|p| u64::try_from(p).ok()), number(1)) {
        (Some(precision), Some(scale)) => ExactNumberInfo::PrecisionAndScale(precision, scale),
        (Some(precision), None) => ExactNumberInfo::Precision(precision),
        (None, _) => ExactNumberInfo::None,
    }
}

/// Types that the parser knows by name only.
fn custom(name: &ObjectName, modifiers: &[String]) -> Result<SqlType> {
    if let Some(ty) = decode_type_name(name) {
        return Ok(ty);
    }
    let mut parts = crate::words::name_parts(name)?;
    if parts.len() > 1 && parts[0] == "pg_catalog" {
        parts.remove(0);
    }
    // A dump names the schema into which its extension was installed.
    if let [_, name] = parts.as_slice()
        && let Some(ty) = ExtensionType::from_name(name).filter(|ty| !ty.is_in_core())
    {
        return read_extension(ty, modifiers);
    }
    let quoted = name.0.last().and_then(|p| p.as_ident()).is_some_and(|i| i.quote_style.is_some());
    let [name] = parts.as_slice() else { return Err(unknown(&parts.join("."))) };
    Ok(match name.as_str() {
        "char" if quoted => SqlType::InternalChar,
        "bool" => SqlType::Boolean,
        "int2" => SqlType::SmallInt,
        "int4" | "integer" | "int" => SqlType::Integer,
        "int8" | "bigint" => SqlType::BigInt,
        "float4" => SqlType::Real,
        "float8" => SqlType::Double,
        "numeric" | "decimal" => numeric(&written_precision(modifiers))?,
        "text" => SqlType::Text,
        "varchar" => SqlType::Varchar(length("varchar", &written_length(modifiers))?),
        // Without a length it has any; `char` alone is one character.
        "bpchar" => SqlType::Char(length("char", &written_length(modifiers))?),
        "timestamptz" => precise(SqlType::TimestampTz, written_digits(modifiers), Precise::TimestampTz),
        "timestamp" => precise(SqlType::Timestamp, written_digits(modifiers), Precise::Timestamp),
        "date" => SqlType::Date,
        "time" => precise(SqlType::Time, written_digits(modifiers), Precise::Time),
        "interval" => interval(None, written_digits(modifiers)),
        "bytea" => SqlType::Bytea,
        "uuid" => SqlType::Uuid,
        "json" => SqlType::Json,
        "jsonb" => SqlType::Jsonb,
        "oid" | "xid" | "cid" => SqlType::Oid,
        "name" => SqlType::Name,
        reg if let Some(kind) = RegKind::named(reg) => SqlType::Reg(kind),
        name if let Some(ty) = ExtensionType::from_name(name) => read_extension(ty, modifiers)?,
        other => match other.strip_prefix('_') {
            // `pg_type.typname` of an array.
            Some(item) if !item.starts_with('_') => {
                let name = ObjectName(vec![ObjectNamePart::Identifier(Ident::new(item))]);
                return custom(&name, &[]).map(|item| SqlType::Array(Box::new(item))).map_err(|_| unknown(other));
            }
            _ => return Err(unknown(other)),
        },
    })
}

fn read_extension(ty: ExtensionType, modifiers: &[String]) -> Result<SqlType> {
    if modifiers.is_empty() {
        return Ok(ty.sql());
    }
    let Some(modifier) = &ty.codec()?.modifier else {
        let message = format!("type modifier is not allowed for type \"{}\"", ty.name());
        return Err(Error::new(SqlState::SYNTAX_ERROR, message));
    };
    Ok(SqlType::Extension(ty, Some((modifier.parse)(modifiers)?)))
}

/// `pg_type.typname`, which is not the name that `format_type` shows.
pub fn type_name(ty: &SqlType) -> String {
    match ty {
        SqlType::Boolean => "bool".to_string(),
        SqlType::SmallInt => "int2".to_string(),
        SqlType::Integer => "int4".to_string(),
        SqlType::BigInt => "int8".to_string(),
        SqlType::Real => "float4".to_string(),
        SqlType::Double => "float8".to_string(),
        SqlType::Numeric(_) => "numeric".to_string(),
        SqlType::Varchar(_) => "varchar".to_string(),
        SqlType::Char(_) => "bpchar".to_string(),
        SqlType::Time => "time".to_string(),
        SqlType::Timestamp => "timestamp".to_string(),
        SqlType::TimestampTz => "timestamptz".to_string(),
        SqlType::Precise(precise) => type_name(&precise.plain()),
        SqlType::InternalChar => "char".to_string(),
        SqlType::Extension(ty, _) => ty.name().to_string(),
        SqlType::Array(item) => format!("_{}", type_name(element(item))),
        other => other.user().map_or_else(|| other.to_string(), |id| id.name.clone()),
    }
}

/// A type as a name that nobody can write: all of it.
pub fn encode_type_name(ty: &SqlType) -> DataType {
    let part = ObjectNamePartFunction { name: Ident::new(ty.encode()), args: Vec::new() };
    DataType::Custom(ObjectName(vec![ObjectNamePart::Function(part)]), Vec::new())
}

/// What [`encode_type_name`] wrote.
fn decode_type_name(name: &ObjectName) -> Option<SqlType> {
    match name.0.as_slice() {
        [ObjectNamePart::Function(part)] => SqlType::parse(&part.name.value),
        _ => None,
    }
}

/// The integer type behind `serial` and its kin; none for another type.
///
/// # Errors
/// 0A000 for an array of them.
pub fn serial(ty: &DataType) -> Result<Option<SqlType>> {
    let ty = match ty {
        DataType::Array(ArrayElemTypeDef::SquareBracket(inner, _) | ArrayElemTypeDef::AngleBracket(inner)) => {
            return match serial(inner)? {
                Some(_) => Err(Error::unsupported("array of serial is not implemented")),
                None => Ok(None),
            };
        }
        DataType::Custom(name, modifiers) if modifiers.is_empty() => name,
        _ => return Ok(None),
    };
    let [only] = ty.0.as_slice() else { return Ok(None) };
    let name = only.as_ident().map(fold).unwrap_or_default();
    Ok(match name.as_str() {
        "smallserial" | "serial2" => Some(SqlType::SmallInt),
        "serial" | "serial4" => Some(SqlType::Integer),
        "bigserial" | "serial8" => Some(SqlType::BigInt),
        _ => None,
    })
}
