//! Hashes of keys. They are in the log: what is hashed of a value, and how, never changes.

use std::hash::{DefaultHasher, Hash, Hasher};

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{
    ArrowPrimitiveType, DataType, Date32Type, Decimal128Type, Decimal256Type, Float32Type, Float64Type, Int16Type,
    Int32Type, Int64Type, IntervalMonthDayNanoType, Time64MicrosecondType, TimestampMicrosecondType, UInt32Type, i256,
};
use sightline_numeric::bytes;
use sightline_types::extension::{ExtensionType, fold_case, stored_bytes};

use crate::catalog::{ColumnDef, IndexDef, IndexKey, TableDef};
use crate::error::{Error, Result};
use crate::ids::{TableId, TenantId};
use crate::table::partition::hash_bytes;
use crate::types::SqlType;

/// Stands for a NULL where NULLs are equal.
const NULL: u64 = 0x6e75_6c6c;
const DAY_NS: i128 = 86_400_000_000_000;

/// Makes hashes of the keys of one index.
#[derive(Clone, Debug)]
pub struct KeyHasher {
    seed: u64,
    /// For each column of the key whether it is a `character`, whose blanks at the end do not count.
    blanks: Vec<bool>,
    nulls_equal: bool,
}

impl KeyHasher {
    /// None if a column is of a type whose equal values cannot be told by their bytes, as `jsonb`.
    pub fn new(tenant: TenantId, table: &TableDef, index: &IndexDef) -> Option<KeyHasher> {
        let mut blanks = Vec::with_capacity(index.columns.len());
        for column in &index.columns {
            let ty = match &column.key {
                IndexKey::Column(id) => &table.column_by_id(*id)?.ty,
                IndexKey::Expression { ty, .. } => ty,
            };
            blanks.push(has_blanks(ty.base())?);
        }
        let seed = mixed(u64::from(tenant.0), u64::from(index.id.0));
        Some(KeyHasher { seed, blanks, nulls_equal: index.nulls_not_distinct })
    }

    /// The hash of each row's key; none for a key that equals no other, because a NULL is in it.
    ///
    /// # Errors
    /// XX000 for columns of another index.
    pub fn hashes(&self, keys: &[ArrayRef]) -> Result<Vec<Option<u64>>> {
        let rows = keys.first().map_or(0, |column| column.len());
        let mut hashes = vec![Some(self.seed); rows];
        for (column, blanks) in keys.iter().zip(&self.blanks) {
            let nulls = column.logical_nulls();
            let is_null = |row: usize| nulls.as_ref().is_some_and(|n| n.is_null(row));
            for ((row, hash), value) in hashes.iter_mut().enumerate().zip(values(column, *blanks)?) {
                let value = match is_null(row) {
                    true if self.nulls_equal => Some(NULL),
                    true => None,
                    false => Some(value),
                };
                *hash = hash.zip(value).map(|(hash, value)| mixed(hash, value));
            }
        }
        Ok(hashes)
    }
}

/// Equal for columns whose stored rows read the same. Ids and versions cannot tell that, since a transaction that was rolled back
/// may have used them for something else. It is never stored.
pub(super) fn sign_columns<'a>(columns: impl IntoIterator<Item = &'a ColumnDef>) -> u64 {
    let mut hasher = DefaultHasher::new();
    for column in columns {
        (column.id, &column.stored_name, column.ty.arrow(), &column.missing).hash(&mut hasher);
    }
    hasher.finish()
}

/// The hash that stands for all keys of a table.
pub(crate) fn all_keys(tenant: TenantId, table: TableId) -> u64 {
    mixed(mixed(u64::from(tenant.0), u64::from(table.0)), u64::MAX)
}

fn mixed(a: u64, b: u64) -> u64 {
    hash_bytes([a.to_le_bytes(), b.to_le_bytes()].as_flattened())
}

/// Whether blanks at the end do not count; none if its values cannot be hashed.
fn has_blanks(ty: &SqlType) -> Option<bool> {
    match ty {
        SqlType::Char(_) => Some(true),
        SqlType::Boolean
        | SqlType::SmallInt
        | SqlType::Integer
        | SqlType::BigInt
        | SqlType::Real
        | SqlType::Double
        | SqlType::Numeric(_)
        | SqlType::Text
        | SqlType::Varchar(_)
        | SqlType::Bytea
        | SqlType::Date
        | SqlType::Time
        | SqlType::Timestamp
        | SqlType::TimestampTz
        | SqlType::Interval
        | SqlType::Precise(_)
        | SqlType::Uuid
        | SqlType::Enum(_) => Some(false),
        // Only their codecs know which values are equal.
        SqlType::Extension(
            ExtensionType::NumRange | ExtensionType::TsVector | ExtensionType::TsQuery | ExtensionType::Vector,
            _,
        ) => None,
        SqlType::Extension(..) => Some(false),
        SqlType::Json
        | SqlType::Jsonb
        | SqlType::Array(_)
        | SqlType::Domain(_)
        | SqlType::Composite(_)
        | SqlType::Oid
        | SqlType::Reg(_)
        | SqlType::Name
        | SqlType::InternalChar
        | SqlType::Unknown
        | SqlType::Void => None,
    }
}

/// The hash of each value of a column, whatever for a NULL: of whole numbers, dates and times as 8 bytes little endian; of floats
/// as a double, with one zero and one NaN; of decimals as 32 bytes, since columns keep their scale; of numerics as their
/// bytes without the scale; of intervals as 16 bytes of nanoseconds, a month of 30 days; of strings, bytea and uuid as they are.
fn values(column: &ArrayRef, blanks: bool) -> Result<Vec<u64>> {
    let integer = |v: i64| hash_bytes(&v.to_le_bytes());
    let text = |v: &str| hash_bytes(if blanks { v.trim_end_matches(' ') } else { v }.as_bytes());
    Ok(match column.data_type() {
        DataType::Boolean => column.as_boolean().values().iter().map(|v| integer(i64::from(v))).collect(),
        DataType::Int16 => each::<Int16Type>(column, |v| integer(v.into())),
        DataType::Int32 => each::<Int32Type>(column, |v| integer(v.into())),
        DataType::Int64 => each::<Int64Type>(column, integer),
        DataType::UInt32 => each::<UInt32Type>(column, |v| integer(v.into())),
        DataType::Date32 => each::<Date32Type>(column, |v| integer(v.into())),
        DataType::Time64(_) => each::<Time64MicrosecondType>(column, integer),
        DataType::Timestamp(_, _) => each::<TimestampMicrosecondType>(column, integer),
        DataType::Float32 => each::<Float32Type>(column, |v| float(v.into())),
        DataType::Float64 => each::<Float64Type>(column, float),
        DataType::Decimal128(_, _) => each::<Decimal128Type>(column, |v| hash_bytes(&i256::from_i128(v).to_le_bytes())),
        DataType::Decimal256(_, _) => each::<Decimal256Type>(column, |v| hash_bytes(&v.to_le_bytes())),
        DataType::Interval(_) => each::<IntervalMonthDayNanoType>(column, |v| {
            let days = i128::from(v.months) * 30 + i128::from(v.days);
            hash_bytes(&(days * DAY_NS + i128::from(v.nanoseconds)).to_le_bytes())
        }),
        DataType::Utf8 => rows(column, |row| text(column.as_string::<i32>().value(row))),
        DataType::LargeUtf8 => rows(column, |row| text(column.as_string::<i64>().value(row))),
        DataType::Utf8View => rows(column, |row| text(column.as_string_view().value(row))),
        DataType::Binary => rows(column, |row| hash_bytes(column.as_binary::<i32>().value(row))),
        DataType::BinaryView => rows(column, |row| hash_bytes(column.as_binary_view().value(row))),
        DataType::FixedSizeBinary(_) => rows(column, |row| hash_bytes(column.as_fixed_size_binary().value(row))),
        // No other type than numeric is held so.
        DataType::LargeBinary => rows(column, |row| hash_bytes(bytes::key(column.as_binary::<i64>().value(row)))),
        other if let Some(ty) = ExtensionType::from_arrow(other) => hash_extension(ty, column),
        other => return Err(Error::internal(format!("keys of Arrow type {other} have no hash"))),
    })
}

/// Hashes the stored bytes; those of a `citext` in lower case.
fn hash_extension(ty: ExtensionType, column: &ArrayRef) -> Vec<u64> {
    let (values, mut folded) = (stored_bytes(column), Vec::new());
    let hash = |value: Option<&[u8]>| {
        if ty != ExtensionType::Citext {
            return hash_bytes(value.unwrap_or_default());
        }
        folded.clear();
        fold_case(value.unwrap_or_default(), &mut folded);
        hash_bytes(&folded)
    };
    values.iter().map(hash).collect()
}

fn each<T: ArrowPrimitiveType>(column: &ArrayRef, hash: impl Fn(T::Native) -> u64) -> Vec<u64> {
    column.as_primitive::<T>().values().iter().map(|v| hash(*v)).collect()
}

fn rows(column: &ArrayRef, hash: impl Fn(usize) -> u64) -> Vec<u64> {
    (0..column.len()).map(hash).collect()
}

fn float(v: f64) -> u64 {
    let bits = if v.is_nan() { 0x7ff8_0000_0000_0000 } else { (v + 0.0).to_bits() };
    hash_bytes(&bits.to_le_bytes())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Float64Array, Int32Array, Int64Array, LargeBinaryArray, StringArray, StringViewArray};
    use sightline_numeric::Numeric;

    use super::*;

    fn hasher(blanks: &[bool], nulls_equal: bool) -> KeyHasher {
        KeyHasher { seed: 7, blanks: blanks.to_vec(), nulls_equal }
    }

    fn of(column: impl Array + 'static) -> Vec<Option<u64>> {
        let column: ArrayRef = Arc::new(column);
        hasher(&[false], false).hashes(&[column]).unwrap()
    }

    #[test]
    fn equal_values_have_equal_hashes() {
        let floats = of(Float64Array::from(vec![0.0, -0.0, f64::NAN, -f64::NAN, 1.0]));
        assert_eq!((floats[0], floats[2]), (floats[1], floats[3]));
        assert_ne!(floats[0], floats[4]);
        let bytes = |text: &str| {
            let mut out = Vec::new();
            bytes::encode(&Numeric::parse(text).unwrap(), &mut out);
            out
        };
        let numerics = ["1.0", "1.00", "1", "10"].map(bytes);
        let numerics = of(LargeBinaryArray::from_iter_values(&numerics));
        assert_eq!((numerics[0], numerics[1]), (numerics[1], numerics[2]));
        assert_ne!(numerics[0], numerics[3]);
        // Columns get wider, and strings are held in several ways.
        assert_eq!(of(Int32Array::from(vec![-5])), of(Int64Array::from(vec![-5])));
        assert_eq!(of(StringArray::from(vec!["ä"])), of(StringViewArray::from(vec!["ä"])));
        let padded: ArrayRef = Arc::new(StringViewArray::from(vec!["a", "a  ", " a"]));
        let padded = hasher(&[true], false).hashes(&[padded]).unwrap();
        assert_eq!(padded[0], padded[1]);
        assert_ne!(padded[0], padded[2]);
    }

    #[test]
    fn nulls_equal_none_unless_they_do() {
        let (a, b) = (Int64Array::from(vec![Some(1), None, None]), Int64Array::from(vec![2, 2, 2]));
        let keys: [ArrayRef; 2] = [Arc::new(a), Arc::new(b)];
        let distinct = hasher(&[false; 2], false).hashes(&keys).unwrap();
        assert_eq!((distinct[0].is_some(), distinct[1], distinct[2]), (true, None, None));
        let equal = hasher(&[false; 2], true).hashes(&keys).unwrap();
        assert_eq!((equal[0], equal[1]), (distinct[0], equal[2]));
        assert_ne!(equal[0], equal[1]);
    }

    /// These values are in the log: a failure here means that a follower of another version would decide otherwise.
    #[test]
    fn a_hash_is_what_it_always_was() {
        let integer = hash_bytes(&42_i64.to_le_bytes());
        assert_eq!(of(Int64Array::from(vec![42])), [Some(mixed(7, integer))]);
        assert_eq!(mixed(7, 42), hash_bytes(b"\x07\0\0\0\0\0\0\0\x2a\0\0\0\0\0\0\0"));
    }
}
