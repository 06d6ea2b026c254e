//! The SQL columns of an Avro schema, for the JSON that its values are written as.

use std::collections::HashMap;

use apache_avro::Schema;
use apache_avro::schema::{DecimalSchema, Name};
use sightline_types::sql_type::SqlType;

/// PostgreSQL's limit for a declared precision.
const PRECISION_MAX: usize = 1000;

/// The fields of a record; none for any other schema.
pub(super) fn list_fields(root: &Schema, named: &HashMap<Name, Schema>) -> Option<Vec<(String, SqlType)>> {
    let Schema::Record(record) = root else { return None };
    Some(record.fields.iter().map(|field| (field.name.clone(), choose_type(&field.schema, named))).collect())
}

/// Records, maps, nested arrays and unions of several types are `jsonb`.
pub(super) fn choose_type(schema: &Schema, named: &HashMap<Name, Schema>) -> SqlType {
    match schema {
        Schema::Null | Schema::String | Schema::Enum(_) => SqlType::Text,
        Schema::Boolean => SqlType::Boolean,
        Schema::Int => SqlType::Integer,
        Schema::Long => SqlType::BigInt,
        Schema::Float => SqlType::Real,
        Schema::Double => SqlType::Double,
        Schema::Bytes | Schema::Fixed(_) => SqlType::Bytea,
        Schema::Uuid(_) => SqlType::Uuid,
        Schema::Decimal(DecimalSchema { precision, scale, .. })
            if (*scale..=PRECISION_MAX).contains(&precision.get()) =>
        {
            SqlType::Numeric(Some((precision.get() as u16, *scale as i16)))
        }
        Schema::Decimal(_) | Schema::BigDecimal => SqlType::Numeric(None),
        Schema::Date => SqlType::Date,
        Schema::TimeMillis | Schema::TimeMicros => SqlType::Time,
        Schema::TimestampMillis | Schema::TimestampMicros | Schema::TimestampNanos => SqlType::TimestampTz,
        Schema::LocalTimestampMillis | Schema::LocalTimestampMicros | Schema::LocalTimestampNanos => SqlType::Timestamp,
        Schema::Duration(_) => SqlType::Interval,
        Schema::Array(array) => match choose_type(&array.items, named) {
            SqlType::Jsonb | SqlType::Array(_) => SqlType::Jsonb,
            item => SqlType::Array(Box::new(item)),
        },
        Schema::Union(union) => match union.variants() {
            [only] | [Schema::Null, only] | [only, Schema::Null] => choose_type(only, named),
            _ => SqlType::Jsonb,
        },
        // Only records, enums and fixed types have names, so this ends.
        Schema::Ref { name } => named.get(name).map_or(SqlType::Jsonb, |schema| choose_type(schema, named)),
        Schema::Record(_) | Schema::Map(_) => SqlType::Jsonb,
    }
}
