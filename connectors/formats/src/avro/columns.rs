//! The SQL columns of an Avro schema, for the JSON that its values are written as.

use sightline_types::sql_type::SqlType;

use super::schema::{Schema, WriterSchema};

/// PostgreSQL's limit for a declared precision.
const PRECISION_MAX: u64 = 1000;

impl WriterSchema {
    /// The fields of a record; none for any other schema.
    pub(super) fn list_fields(&self) -> Option<Vec<(String, SqlType)>> {
        let Schema::Record(fields) = self.resolve(&self.root) else { return None };
        Some(fields.iter().map(|field| (field.name.clone(), self.choose_type(&field.schema))).collect())
    }

    /// Records, maps, nested arrays and unions of several types are `jsonb`.
    pub(super) fn choose_type(&self, schema: &Schema) -> SqlType {
        match schema {
            Schema::Null | Schema::String | Schema::Enum(_) => SqlType::Text,
            Schema::Boolean => SqlType::Boolean,
            Schema::Int => SqlType::Integer,
            Schema::Long => SqlType::BigInt,
            Schema::Float => SqlType::Real,
            Schema::Double => SqlType::Double,
            Schema::Binary { .. } => SqlType::Bytea,
            Schema::UuidText | Schema::Uuid { .. } => SqlType::Uuid,
            Schema::Decimal { precision, scale, .. } if *precision <= PRECISION_MAX => {
                SqlType::Numeric(Some((*precision as u16, *scale as i16)))
            }
            Schema::Decimal { .. } | Schema::BigDecimal => SqlType::Numeric(None),
            Schema::Date => SqlType::Date,
            Schema::Time(_) => SqlType::Time,
            Schema::Timestamp { has_zone: true, .. } => SqlType::TimestampTz,
            Schema::Timestamp { has_zone: false, .. } => SqlType::Timestamp,
            Schema::Duration => SqlType::Interval,
            Schema::Array(item) => match self.choose_type(item) {
                SqlType::Jsonb | SqlType::Array(_) => SqlType::Jsonb,
                item => SqlType::Array(Box::new(item)),
            },
            Schema::Union(variants) => match &variants[..] {
                [only] | [Schema::Null, only] | [only, Schema::Null] => self.choose_type(only),
                _ => SqlType::Jsonb,
            },
            // Only records, enums and fixed types have names, so this ends.
            Schema::Named(_) => self.choose_type(self.resolve(schema)),
            Schema::Record(_) | Schema::Map(_) => SqlType::Jsonb,
        }
    }
}
