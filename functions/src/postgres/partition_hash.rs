//! The hash by which `PARTITION BY HASH` places a row. It equals PostgreSQL's, because a dump loads each partition directly.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type, Int32Type, Int64Type, TimeUnit};
use datafusion_common::Result;
use sightline_numeric::{Numeric, bytes, wire};
use sightline_types::error::{Error, SqlState};

use crate::error::to_datafusion;
use crate::numeric::{NUMERIC, cast_array};
use crate::text::hashtext::hashed;
use crate::udf::{Call, Form, Function, Returns, Type};

const SEED: u64 = 0x7a5b_2236_7996_dcfd;
/// PostgreSQL counts dates and times from 2000.
const EPOCH_DAYS: i64 = 10_957;
const EPOCH_US: i64 = EPOCH_DAYS * 86_400_000_000;

pub(super) const FUNCTION: Function = Function::new(
    "satisfies_hash_partition",
    "Whether the values of a key belong to the hash partition with this modulus and remainder.",
    &[Form {
        args: &[Type::Any, Type::Int4, Type::Int4, Type::Any, Type::Any],
        variadic: true,
        returns: Returns::Type(Type::Bool),
        call: test_remainder,
    }],
);

fn test_remainder(call: &Call) -> Result<ArrayRef> {
    let (moduli, remainders) = (call.primitive::<Int32Type>(1), call.primitive::<Int32Type>(2));
    let hashes = hash_partition_keys(&call.args[3..], call.rows)?;
    let test = |((modulus, remainder), hash): ((Option<i32>, Option<i32>), u64)| match modulus.zip(remainder) {
        Some((modulus, remainder)) if (0..modulus).contains(&remainder) => {
            Ok(Some(hash % u64::from(modulus.unsigned_abs()) == u64::from(remainder.unsigned_abs())))
        }
        Some(_) => {
            let text = "remainder for hash partition must be at least zero and less than modulus";
            Err(to_datafusion(Error::new(SqlState::INVALID_PARAMETER_VALUE, text)))
        }
        None => Ok(Some(false)),
    };
    Ok(Arc::new(moduli.iter().zip(remainders).zip(hashes).map(test).collect::<Result<BooleanArray>>()?))
}

/// The hash of each row's key. NULLs do not contribute.
///
/// # Errors
/// 0A000 for a type without such a hash.
pub fn hash_partition_keys(keys: &[ArrayRef], rows: usize) -> Result<Vec<u64>> {
    let mut hashes = vec![0_u64; rows];
    for key in keys.iter().filter(|key| *key.data_type() != DataType::Null) {
        for (hash, value) in hashes.iter_mut().zip(hash_values(key)?) {
            if let Some(value) = value {
                *hash ^= value.wrapping_add(0x49a0_f4dd_15e5_a8e3).wrapping_add(*hash << 54).wrapping_add(*hash >> 7);
            }
        }
    }
    Ok(hashes)
}

fn hash_values(values: &ArrayRef) -> Result<Vec<Option<u64>>> {
    // The extreme values stand for the infinities, which do not move with the epoch.
    let hash_integers = |epoch: i64, (min, max): (i64, i64)| -> Result<Vec<Option<u64>>> {
        let integers = cast(values, &DataType::Int64)?;
        let hash = |n: i64| hash_integer(if n == min || n == max { n } else { n.wrapping_sub(epoch) });
        Ok(integers.as_primitive::<Int64Type>().iter().map(|n| n.map(hash)).collect())
    };
    let hash_bytes = |bytes: Option<&[u8]>| bytes.map(|bytes| hashed(bytes, SEED));
    Ok(match values.data_type() {
        ty if ty.is_integer() || matches!(ty, DataType::Boolean | DataType::Time64(_)) => hash_integers(0, (0, 0))?,
        DataType::Date32 => hash_integers(EPOCH_DAYS, (i32::MIN.into(), i32::MAX.into()))?,
        DataType::Timestamp(TimeUnit::Microsecond, _) => hash_integers(EPOCH_US, (i64::MIN, i64::MAX))?,
        DataType::Float32 | DataType::Float64 => {
            let floats = cast(values, &DataType::Float64)?;
            floats.as_primitive::<Float64Type>().iter().map(|value| value.map(hash_float)).collect()
        }
        ty if ty.is_decimal() || *ty == NUMERIC => {
            let numbers = cast_array(values, &NUMERIC)?;
            numbers.as_binary::<i64>().iter().map(|value| value.map(hash_numeric)).collect()
        }
        DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => {
            let texts = cast(values, &DataType::Utf8View)?;
            texts.as_string_view().iter().map(|text| hash_bytes(text.map(str::as_bytes))).collect()
        }
        DataType::Binary => values.as_binary::<i32>().iter().map(hash_bytes).collect(),
        DataType::FixedSizeBinary(_) => values.as_fixed_size_binary().iter().map(hash_bytes).collect(),
        _ => return Err(to_datafusion(Error::unsupported("a value of this type cannot be a hash partition key"))),
    })
}

/// Folds the halves so that equal values of all integer types have one hash.
fn hash_integer(value: i64) -> u64 {
    let (low, high) = (value as u32, (value >> 32) as u32);
    hashed(&(low ^ if value >= 0 { high } else { !high }).to_le_bytes(), SEED)
}

fn hash_float(value: f64) -> u64 {
    match value {
        0.0 => SEED,
        _ => hashed(&if value.is_nan() { f64::NAN } else { value }.to_le_bytes(), SEED),
    }
}

/// Hashes the base-10,000 digits and the weight. Sign and scale do not count.
fn hash_numeric(encoded: &[u8]) -> u64 {
    let number = bytes::decode(encoded);
    if !matches!(number, Numeric::Finite(_)) {
        return SEED;
    }
    let mut binary = Vec::new();
    wire::write(&number, &mut binary);
    let words = binary.as_chunks::<2>().0.iter().map(|word| i16::from_be_bytes(*word)).collect::<Vec<_>>();
    let [_, weight, _, _, digits @ ..] = words.as_slice() else { return SEED };
    let Some(last) = digits.iter().rposition(|digit| *digit != 0) else { return SEED - 1 };
    let digits = digits[..=last].iter().flat_map(|digit| digit.to_le_bytes()).collect::<Vec<_>>();
    hashed(&digits, SEED) ^ i64::from(*weight).cast_unsigned()
}
