//! `money`: a 64-bit number of cents. It is stored big-endian with the sign bit flipped, so its bytes sort as the values do.

mod text;

use arrow::array::{ArrayRef, Float64Array, Int64Array, LargeBinaryArray, StringViewArray};
use arrow::datatypes::{Float64Type, Int32Type, Int64Type};
use sightline_context::registry::Registry;
use sightline_numeric::{Numeric, NumericError, bytes};
use sightline_passes::overload::CastContext::Assignment;
use sightline_passes::overload::{Call, FROM_SUM, Overload, TO_SUMMAND};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::Codec;
use sightline_types::extension::ExtensionType::Money;
use sightline_types::sql_type::SqlType::{self, BigInt, Double, Integer, Text};

use self::text::{format_cents, parse_cents, spell_cents};
use crate::refuse_binary;

const MONEY: SqlType = Money.sql();
const NUMERIC: SqlType = SqlType::Numeric(None);

pub(crate) fn register(registry: &mut Registry) {
    registry.add(Codec {
        ty: Money,
        parse: |text, _, out| parse_cents(text).map(|cents| encode_cents(cents, out)),
        format: |stored, _, out| format_cents(decode_cents(stored), out),
        receive: |data, out| {
            data.try_into().map(|data| encode_cents(i64::from_be_bytes(data), out)).map_err(|_| refuse_binary())
        },
        send: |stored, out| out.extend(decode_cents(stored).to_be_bytes()),
        key: None,
        modifier: None,
    });
    register_operators(registry);
    register_casts(registry);
    let spell = Overload::function("cash_words", [MONEY], Text, |call| {
        call.map::<StringViewArray, _>(|row| Ok(Some(spell_cents(read_cents(call, 0, row)))))
    });
    registry.add(spell.describe("The amount in English words."));
    for (name, choose) in ["cashlarger", "cashsmaller"].into_iter().zip([i64::max, i64::min]) {
        registry.add(Overload::function(name, [MONEY, MONEY], MONEY, move |call| {
            map_cents(call, |row| Ok(Some(choose(read_cents(call, 0, row), read_cents(call, 1, row)))))
        }));
    }
}

fn register_operators(registry: &mut Registry) {
    for (name, combine) in ["+", "-"].into_iter().zip([i64::checked_add, i64::checked_sub]) {
        registry.add(Overload::operator(name, [MONEY, MONEY], MONEY, move |call| {
            map_cents(call, |row| Ok(combine(read_cents(call, 0, row), read_cents(call, 1, row))))
        }));
    }
    for (amount, factor) in [(0, 1), (1, 0)] {
        let order = |ty| if amount == 0 { [MONEY, ty] } else { [ty, MONEY] };
        // This form comes first, so that an untyped factor may have a fraction.
        registry.add(Overload::operator("*", order(Double), MONEY, move |call| {
            map_cents(call, |row| {
                Ok(round_cents(read_cents(call, amount, row) as f64 * call.value::<Float64Type>(factor, row)))
            })
        }));
        registry.add(Overload::operator("*", order(BigInt), MONEY, move |call| {
            map_cents(call, |row| Ok(read_cents(call, amount, row).checked_mul(call.value::<Int64Type>(factor, row))))
        }));
    }
    registry.add(Overload::operator("/", [MONEY, Double], MONEY, |call| {
        map_cents(call, |row| {
            Ok(round_cents(read_cents(call, 0, row) as f64 / check_divisor(call.value::<Float64Type>(1, row))?))
        })
    }));
    registry.add(Overload::operator("/", [MONEY, BigInt], MONEY, |call| {
        map_cents(call, |row| Ok(read_cents(call, 0, row).checked_div(check_divisor(call.value::<Int64Type>(1, row))?)))
    }));
    registry.add(Overload::operator("/", [MONEY, MONEY], Double, |call| {
        call.map::<Float64Array, _>(|row| {
            Ok(Some(read_cents(call, 0, row) as f64 / check_divisor(read_cents(call, 1, row))? as f64))
        })
    }));
    registry.add(Overload::operator(TO_SUMMAND, [MONEY], BigInt, |call| {
        call.map::<Int64Array, _>(|row| Ok(Some(read_cents(call, 0, row))))
    }));
    registry.add(Overload::operator(FROM_SUM, [NUMERIC], MONEY, |call| {
        map_cents(call, |row| Ok(bytes::decode(call.bytes(0, row)).to_integer(i64::MIN, i64::MAX, "money").ok()))
    }));
}

fn register_casts(registry: &mut Registry) {
    registry.add(Overload::cast(Integer, MONEY, Assignment, |call| {
        convert_numbers(call, |row| Numeric::new(call.value::<Int32Type>(0, row).into(), 0))
    }));
    registry.add(Overload::cast(BigInt, MONEY, Assignment, |call| {
        convert_numbers(call, |row| Numeric::new(call.value::<Int64Type>(0, row).into(), 0))
    }));
    registry.add(Overload::cast(NUMERIC, MONEY, Assignment, |call| {
        convert_numbers(call, |row| bytes::decode(call.bytes(0, row)))
    }));
    registry.add(Overload::cast(MONEY, NUMERIC, Assignment, |call| {
        call.map::<LargeBinaryArray, _>(|row| {
            let mut number = Vec::new();
            bytes::encode_small(read_cents(call, 0, row).into(), 2, &mut number);
            Ok(Some(number))
        })
    }));
}

fn encode_cents(cents: i64, out: &mut Vec<u8>) {
    out.extend((cents ^ i64::MIN).to_be_bytes());
}

fn decode_cents(stored: &[u8]) -> i64 {
    i64::from_be_bytes(stored.try_into().unwrap_or_default()) ^ i64::MIN
}

fn read_cents(call: &Call, n: usize, row: usize) -> i64 {
    decode_cents(call.bytes(n, row))
}

/// Computes an amount for each row. `compute` returns none if it overflows.
fn map_cents(call: &Call, compute: impl Fn(usize) -> Result<Option<i64>>) -> Result<ArrayRef> {
    call.map_values(Money, |row, out| {
        let cents =
            compute(row)?.ok_or_else(|| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "money out of range"))?;
        encode_cents(cents, out);
        Ok(true)
    })
}

fn convert_numbers(call: &Call, read_number: impl Fn(usize) -> Numeric) -> Result<ArrayRef> {
    let hundred = Numeric::new(100, 0);
    map_cents(call, |row| Ok(Some(read_number(row).multiply(&hundred)?.to_integer(i64::MIN, i64::MAX, "bigint")?)))
}

fn round_cents(cents: f64) -> Option<i64> {
    (i64::MIN as f64..i64::MAX as f64).contains(&cents).then(|| cents.round_ties_even() as i64)
}

fn check_divisor<T: Default + PartialEq>(divisor: T) -> Result<T> {
    if divisor == T::default() { Err(NumericError::division_by_zero().into()) } else { Ok(divisor) }
}
