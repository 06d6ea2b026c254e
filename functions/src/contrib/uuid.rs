//! The UUIDs of RFC 4122 (<https://www.postgresql.org/docs/15/uuid-ossp.html>).

use arrow::array::ArrayRef;
use arrow::datatypes::{Int32Type, TimestampMicrosecondType};
use datafusion_common::Result;

use super::digest::find_algorithm;
use crate::error::refuse;
use crate::udf::{Call, Form, Function, Type};

pub(super) const FROM_TIME: Function = Function::new(
    "uuid from time",
    "A UUID of version 1, with the clock sequence and node of a random one.",
    &[Form::new(&[Type::TimestampTz, Type::Text], Type::Text, build_from_times)],
);
pub(super) const FROM_NAME: Function = Function::new(
    "uuid from name",
    "The UUID of a name in a namespace, of version 3 or 5.",
    &[Form::new(&[Type::Text, Type::Text, Type::Int4], Type::Text, build_from_names)],
);

/// Steps of 100 ns from 15 October 1582 to 1970.
const TICKS_BEFORE_1970: i128 = 122_192_928_000_000_000;
/// Marks a node as random, since no network card has it.
const MULTICAST_BIT: u128 = 1 << 40;

/// The SQL expression that a function of `uuid-ossp` stands for. It has each parameter once.
pub fn find_definition(name: &str) -> Option<&'static str> {
    Some(match name.strip_prefix("uuid_")? {
        "generate_v1" | "generate_v1mc" => r#""uuid from time"(clock_timestamp(), gen_random_uuid()::text)::uuid"#,
        "generate_v3" => r#""uuid from name"($1::uuid::text, $2::text, 3)::uuid"#,
        "generate_v4" => "gen_random_uuid()",
        "generate_v5" => r#""uuid from name"($1::uuid::text, $2::text, 5)::uuid"#,
        "nil" => "'00000000-0000-0000-0000-000000000000'::uuid",
        "ns_dns" => "'6ba7b810-9dad-11d1-80b4-00c04fd430c8'::uuid",
        "ns_url" => "'6ba7b811-9dad-11d1-80b4-00c04fd430c8'::uuid",
        "ns_oid" => "'6ba7b812-9dad-11d1-80b4-00c04fd430c8'::uuid",
        "ns_x500" => "'6ba7b814-9dad-11d1-80b4-00c04fd430c8'::uuid",
        _ => return None,
    })
}

fn parse_uuid(text: &str) -> Result<u128> {
    u128::from_str_radix(&text.replace('-', ""), 16)
        .or_else(|_| refuse("22P02", format!("invalid input syntax for type uuid: \"{text}\"")))
}

/// Sets the bits of the version and the variant.
fn format_uuid(bits: u128, version: u128) -> String {
    format!("{:032x}", (bits & !((0xf << 76) | (0b11 << 62))) | (version << 76) | (0b10 << 62))
}

fn build_from_times(call: &Call) -> Result<ArrayRef> {
    let times = call.primitive::<TimestampMicrosecondType>(0);
    call.map_text(|row| {
        let ticks = (i128::from(times.value(row)) * 10 + TICKS_BEFORE_1970).unsigned_abs();
        let time = ((ticks & 0xffff_ffff) << 32) | (((ticks >> 32) & 0xffff) << 16) | ((ticks >> 48) & 0xfff);
        let random = parse_uuid(call.text(1).value(row))? & u128::from(u64::MAX);
        Ok(Some(format_uuid((time << 64) | random | MULTICAST_BIT, 1)))
    })
}

fn build_from_names(call: &Call) -> Result<ArrayRef> {
    call.map_text(|row| {
        let (algorithm, version) =
            if call.primitive::<Int32Type>(2).value(row) == 3 { ("md5", 3) } else { ("sha1", 5) };
        let ((hash, _), namespace) = (find_algorithm(algorithm)?, parse_uuid(call.text(0).value(row))?);
        let digest = hash(&[&namespace.to_be_bytes()[..], call.text(1).value(row).as_bytes()].concat());
        Ok(Some(format_uuid(digest[..16].iter().fold(0, |bits, byte| (bits << 8) | u128::from(*byte)), version)))
    })
}
