//! Declares the types of parameters from those of their Arrow columns.

use arrow::datatypes::{DataType, Field, Schema};
use sightline_server_http::envelope::Failure;
use sightline_server_http::work::{Step, Values};
use sightline_sql::session::Session;
use sightline_storage::types::SqlType;

use crate::decode::UUID_EXTENSION;

pub(crate) struct ParameterTypes {
    /// None where the statement decides.
    pub declared: Vec<Option<SqlType>>,
    pub resolved: Vec<SqlType>,
}

/// Which types each attempt declares. Clients send any integer as 64 bits, for which `day + $1` has no operator. The last attempt
/// keeps those that would change as text: an offset would be ignored, and 1.0 would be no integer.
const ATTEMPTS: [fn(&SqlType) -> bool; 3] = [
    |_| true,
    |ty| !matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Array(_)),
    |ty| matches!(ty, SqlType::TimestampTz | SqlType::Real | SqlType::Double),
];

/// Declares as many types as the statement accepts.
pub(crate) async fn choose_types(
    session: &mut Session,
    step: &mut Step,
    columns: &Schema,
) -> Result<ParameterTypes, Failure> {
    let mut attempt = 0;
    loop {
        let declared = Vec::from_iter(columns.fields().iter().map(|field| map_field(field).filter(ATTEMPTS[attempt])));
        step.values = Values::Typed(Vec::new(), declared.clone());
        attempt += 1;
        match step.prepare(session).await {
            Ok(prepared) => return Ok(ParameterTypes { declared, resolved: prepared.parameters }),
            Err(failure) if attempt == ATTEMPTS.len() || !failure.error.code().as_str().starts_with("42") => {
                return Err(failure);
            }
            Err(_) => {}
        }
    }
}

fn map_field(field: &Field) -> Option<SqlType> {
    if field.extension_type_name() == Some(UUID_EXTENSION) { Some(SqlType::Uuid) } else { map_type(field.data_type()) }
}

/// A string stays untyped, like a literal.
fn map_type(ty: &DataType) -> Option<SqlType> {
    Some(match ty {
        DataType::Boolean => SqlType::Boolean,
        DataType::Int8 | DataType::UInt8 | DataType::Int16 => SqlType::SmallInt,
        DataType::UInt16 | DataType::Int32 => SqlType::Integer,
        DataType::UInt32 | DataType::Int64 => SqlType::BigInt,
        DataType::Float16 | DataType::Float32 => SqlType::Real,
        DataType::Float64 => SqlType::Double,
        ty if ty.is_numeric() => SqlType::Numeric(None),
        DataType::Date32 | DataType::Date64 => SqlType::Date,
        DataType::Time32(_) | DataType::Time64(_) => SqlType::Time,
        DataType::Timestamp(_, None) => SqlType::Timestamp,
        DataType::Timestamp(_, Some(_)) => SqlType::TimestampTz,
        DataType::Duration(_) | DataType::Interval(_) => SqlType::Interval,
        DataType::Binary | DataType::LargeBinary | DataType::BinaryView | DataType::FixedSizeBinary(_) => {
            SqlType::Bytea
        }
        DataType::Dictionary(_, values) => map_type(values)?,
        DataType::List(item) | DataType::LargeList(item) | DataType::FixedSizeList(item, _)
            if !item.data_type().is_nested() =>
        {
            SqlType::Array(Box::new(map_type(item.data_type())?))
        }
        _ => return None,
    })
}
