//! Extension types: SQL types whose values are byte strings that only a feature's [`Codec`] understands.
//!
//! The Arrow form is a struct with one binary field that is named after the type. DataFusion drops field metadata in CASE,
//! aggregates and arrays, but it never changes a struct's fields, so a value cannot lose its type.

pub mod hstore;
mod modifier;

use std::sync::{Arc, LazyLock, OnceLock};

use arrow::array::{Array, ArrayRef, AsArray, BinaryArray, BinaryBuilder, StructArray};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{DataType, Field, Fields};

pub use self::modifier::ShapeModifier;
use crate::codec::Style;
use crate::error::{Error, Result};
use crate::sql_type::SqlType;

/// An extension type, without its modifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ExtensionType {
    Inet,
    Cidr,
    TimeTz,
    Citext,
    Int4Range,
    Int8Range,
    NumRange,
    DateRange,
    TsRange,
    TsTzRange,
    TsVector,
    TsQuery,
    Vector,
    Geometry,
    Geography,
    H3Index,
    Tid,
    Hstore,
    Money,
}

/// The type, its `pg_type.typname`, its OID and that of its array, in the order of the variants.
const TYPES: [(ExtensionType, &str, u32, u32); 19] = [
    (ExtensionType::Inet, "inet", 869, 1041),
    (ExtensionType::Cidr, "cidr", 650, 651),
    (ExtensionType::TimeTz, "timetz", 1266, 1270),
    (ExtensionType::Citext, "citext", 8100, 8101),
    (ExtensionType::Int4Range, "int4range", 3904, 3905),
    (ExtensionType::Int8Range, "int8range", 3926, 3927),
    (ExtensionType::NumRange, "numrange", 3906, 3907),
    (ExtensionType::DateRange, "daterange", 3912, 3913),
    (ExtensionType::TsRange, "tsrange", 3908, 3909),
    (ExtensionType::TsTzRange, "tstzrange", 3910, 3911),
    (ExtensionType::TsVector, "tsvector", 3614, 3643),
    (ExtensionType::TsQuery, "tsquery", 3615, 3645),
    (ExtensionType::Vector, "vector", 8102, 8103),
    (ExtensionType::Geometry, "geometry", 8104, 8105),
    (ExtensionType::Geography, "geography", 8106, 8107),
    (ExtensionType::H3Index, "h3index", 8108, 8109),
    (ExtensionType::Tid, "tid", 27, 1010),
    (ExtensionType::Hstore, "hstore", 8110, 8111),
    (ExtensionType::Money, "money", 790, 791),
];

/// PostgreSQL releases assign no OIDs from here to 9999.
const FIRST_OWN_OID: u32 = 8000;
/// Precedes the name of the struct's field, to tell it from a row with one `bytea`.
const FIELD_PREFIX: char = '$';

static FIELDS: LazyLock<[Fields; TYPES.len()]> = LazyLock::new(|| {
    TYPES.map(|(_, name, ..)| Fields::from(vec![Field::new(format!("{FIELD_PREFIX}{name}"), DataType::Binary, true)]))
});

static CODECS: OnceLock<&'static [Codec]> = OnceLock::new();

/// Appends one form of a value, given another.
pub type Convert = fn(&[u8], &mut Vec<u8>);

/// Converts the stored bytes of a type from and to its text and binary formats. Each function appends to its last argument, and
/// must not panic on any input.
#[derive(Debug)]
pub struct Codec {
    pub ty: ExtensionType,
    pub parse: fn(&str, &Style, &mut Vec<u8>) -> Result<()>,
    pub format: fn(&[u8], &Style, &mut Vec<u8>),
    pub receive: fn(&[u8], &mut Vec<u8>) -> Result<()>,
    pub send: Convert,
    /// Writes bytes that compare as the values do. None if the stored bytes do.
    pub key: Option<Convert>,
    pub modifier: Option<Modifier>,
}

/// The modifier of a type, such as the 3 of `vector(3)`.
#[derive(Debug)]
pub struct Modifier {
    pub parse: fn(&[String]) -> Result<i32>,
    /// Checks or adjusts one stored value.
    pub apply: fn(&mut Vec<u8>, i32) -> Result<()>,
}

/// Makes the codecs known to the process. Only the first call has an effect.
pub fn install_codecs(codecs: &'static [Codec]) {
    CODECS.get_or_init(|| codecs);
}

impl ExtensionType {
    pub fn all() -> impl Iterator<Item = ExtensionType> {
        TYPES.iter().map(|entry| entry.0)
    }

    /// `pg_type.typname`.
    pub fn name(self) -> &'static str {
        TYPES[self as usize].1
    }

    pub fn from_name(name: &str) -> Option<ExtensionType> {
        ExtensionType::all().find(|ty| ty.name() == name)
    }

    pub fn oid(self) -> u32 {
        TYPES[self as usize].2
    }

    pub fn array_oid(self) -> u32 {
        TYPES[self as usize].3
    }

    /// Whether PostgreSQL has it without CREATE EXTENSION.
    pub fn is_in_core(self) -> bool {
        self.oid() < FIRST_OWN_OID
    }

    /// The SQL type without a modifier.
    pub const fn sql(self) -> SqlType {
        SqlType::Extension(self, None)
    }

    pub fn arrow(self) -> DataType {
        DataType::Struct(FIELDS[self as usize].clone())
    }

    pub fn from_arrow(ty: &DataType) -> Option<ExtensionType> {
        let DataType::Struct(fields) = ty else { return None };
        let [field] = &fields[..] else { return None };
        let name = field.name().strip_prefix(FIELD_PREFIX).filter(|_| *field.data_type() == DataType::Binary)?;
        ExtensionType::from_name(name)
    }

    /// The type of a range's bounds.
    pub fn range_subtype(self) -> Option<SqlType> {
        Some(match self {
            ExtensionType::Int4Range => SqlType::Integer,
            ExtensionType::Int8Range => SqlType::BigInt,
            ExtensionType::NumRange => SqlType::Numeric(None),
            ExtensionType::DateRange => SqlType::Date,
            ExtensionType::TsRange => SqlType::Timestamp,
            ExtensionType::TsTzRange => SqlType::TimestampTz,
            _ => return None,
        })
    }

    /// A column of this type from its stored bytes.
    pub fn wrap(self, values: BinaryArray) -> ArrayRef {
        let nulls = values.nulls().cloned();
        Arc::new(StructArray::new(FIELDS[self as usize].clone(), vec![Arc::new(values)], nulls))
    }

    /// # Errors
    /// 0A000 if no feature of this program implements the type.
    pub fn codec(self) -> Result<&'static Codec> {
        let found = CODECS.get().and_then(|codecs| codecs.iter().find(|codec| codec.ty == self));
        found.ok_or_else(|| Error::unsupported(format!("type {} is not supported", self.name())))
    }

    /// Bytes that compare as the values of the column do.
    ///
    /// # Errors
    /// As [`codec`](ExtensionType::codec).
    pub fn comparison_keys(self, column: &dyn Array) -> Result<BinaryArray> {
        let values = stored_bytes(column);
        let Some(write_key) = self.codec()?.key else { return Ok(values) };
        let (mut keys, mut key) = (BinaryBuilder::with_capacity(values.len(), 0), Vec::new());
        for value in &values {
            key.clear();
            keys.append_option(value.map(|value| write_key(value, &mut key)).map(|()| &key));
        }
        Ok(keys.finish())
    }

    /// Checks or adjusts one stored value for a modifier.
    ///
    /// # Errors
    /// Those of the type for a value that does not fit.
    pub fn apply_modifier(self, value: &mut Vec<u8>, modifier: Option<i32>) -> Result<()> {
        match (modifier, &self.codec()?.modifier) {
            (Some(modifier), Some(rules)) => (rules.apply)(value, modifier),
            _ => Ok(()),
        }
    }
}

/// The stored bytes of a column of an extension type. Any other column counts as all NULL.
pub fn stored_bytes(column: &dyn Array) -> BinaryArray {
    let values = column.as_struct_opt().and_then(|rows| rows.columns().first()?.as_binary_opt::<i32>());
    let Some(values) = values else { return BinaryArray::new_null(column.len()) };
    let nulls = NullBuffer::union(column.nulls(), values.nulls());
    BinaryArray::new(values.offsets().clone(), values.values().clone(), nulls)
}

/// Appends what a `citext` is compared by. Key hashes in the log depend on it.
pub fn fold_case(text: &[u8], out: &mut Vec<u8>) {
    if text.is_ascii() {
        return out.extend(text.iter().map(u8::to_ascii_lowercase));
    }
    for letter in String::from_utf8_lossy(text).chars().filter_map(|letter| letter.to_lowercase().next()) {
        out.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
    }
}

impl SqlType {
    /// The extension type that it is, below any domain.
    pub fn extension(&self) -> Option<ExtensionType> {
        match self.base() {
            SqlType::Extension(ty, _) => Some(*ty),
            _ => None,
        }
    }

    /// Whether it is an extension type or is made of one.
    pub fn contains_extension(&self) -> bool {
        self.contains_extension_where(|_| true)
    }

    /// As [`contains_extension`](SqlType::contains_extension), for some of these types.
    pub fn contains_extension_where(&self, matches: fn(ExtensionType) -> bool) -> bool {
        match self.base() {
            SqlType::Extension(ty, _) => matches(*ty),
            SqlType::Array(item) => item.contains_extension_where(matches),
            SqlType::Composite(row) => row.fields.iter().any(|(_, ty)| ty.contains_extension_where(matches)),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_type_is_found_by_its_arrow_form_name_and_oid() {
        for (n, ty) in ExtensionType::all().enumerate() {
            assert_eq!(ty as usize, n);
            assert_eq!(SqlType::from_arrow(&ty.arrow()), ty.sql());
            assert_eq!(SqlType::from_oid(ty.oid()), Some(ty.sql()));
            assert_eq!(SqlType::parse(&ty.sql().encode()), Some(ty.sql()));
        }
    }

    #[test]
    fn modifiers_are_stored_as_format_type_shows_them() {
        for text in ["vector(3)", "time(2) with time zone", "geometry(Point,4326)", "geometry(MultiPolygon)[]"] {
            assert_eq!(SqlType::parse(text).unwrap().encode(), text);
        }
    }
}
