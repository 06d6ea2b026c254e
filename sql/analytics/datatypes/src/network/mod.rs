//! `inet` and `cidr`, with their casts, functions and operators (<https://www.postgresql.org/docs/15/functions-net.html>).

mod address;

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, Int32Array, Int64Array, StringViewArray};
use arrow::datatypes::{Int32Type, Int64Type};
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, CastContext, Extent, Overload};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::Codec;
use sightline_types::extension::ExtensionType::{self, Cidr, Inet};
use sightline_types::sql_type::SqlType::{self, BigInt, Boolean, Integer, SmallInt, Text};

use self::address::Address;

const INET: SqlType = Inet.sql();
const CIDR: SqlType = Cidr.sql();

type Test = fn(Address, Address) -> bool;
type Change = fn(Address) -> Address;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(build_codec::<false>());
    registry.add(build_codec::<true>());
    list_casts()
        .into_iter()
        .chain(list_functions())
        .chain(list_operators())
        .for_each(|overload| registry.add(overload));
}

fn build_codec<const IS_CIDR: bool>() -> Codec {
    Codec {
        ty: if IS_CIDR { Cidr } else { Inet },
        parse: |text, _, out| Address::parse(text, IS_CIDR).map(|address| address.encode(out)),
        format: |value, _, out| out.extend_from_slice(Address::decode(value).format(IS_CIDR).as_bytes()),
        receive: |data, out| Address::receive(data, IS_CIDR).map(|address| address.encode(out)),
        send: |value, out| Address::decode(value).send(IS_CIDR, out),
        key: None,
        modifier: None,
    }
}

fn read(call: &Call, n: usize, row: usize) -> Address {
    Address::decode(call.bytes(n, row))
}

fn map_addresses(call: &Call, ty: ExtensionType, compute: impl Fn(usize) -> Result<Address>) -> Result<ArrayRef> {
    call.map_values(ty, |row, out| {
        compute(row)?.encode(out);
        Ok(true)
    })
}

fn map_texts(call: &Call, format: fn(Address) -> String) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| Ok(Some(format(read(call, 0, row)))))
}

fn test_pairs(call: &Call, test: Test) -> Result<ArrayRef> {
    call.map::<BooleanArray, _>(|row| Ok(Some(test(read(call, 0, row), read(call, 1, row)))))
}

/// Two addresses of one family. `refusal` is the error for others.
fn read_pair(call: &Call, row: usize, refusal: &str) -> Result<(Address, Address)> {
    let (left, right) = (read(call, 0, row), read(call, 1, row));
    if left.is_ipv6 != right.is_ipv6 {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, refusal));
    }
    Ok((left, right))
}

fn list_casts() -> [Overload; 4] {
    let to_text =
        |from| Overload::cast(from, Text, CastContext::Assignment, |call| map_texts(call, |a| a.format(true)));
    [
        Overload::cast(CIDR, INET, CastContext::Implicit, |call| {
            map_addresses(call, Inet, |row| Ok(read(call, 0, row)))
        }),
        Overload::cast(INET, CIDR, CastContext::Assignment, |call| {
            map_addresses(call, Cidr, |row| Ok(read(call, 0, row).network()))
        }),
        to_text(INET),
        to_text(CIDR),
    ]
}

fn list_functions() -> Vec<Overload> {
    let change = |name, ty: ExtensionType, compute: Change| {
        let body = move |call: &Call| map_addresses(call, ty, |row| Ok(compute(read(call, 0, row))));
        Overload::function(name, [INET], ty.sql(), body)
    };
    let measure = |name, compute: fn(Address) -> u8| {
        let body = move |call: &Call| call.map::<Int32Array, _>(|row| Ok(Some(i32::from(compute(read(call, 0, row))))));
        Overload::function(name, [INET], Integer, body)
    };
    let abbreviates = "The shortest text of an address or network.";
    let sets_prefix = "Sets the prefix length. A `cidr` loses the bits beyond it.";
    vec![
        Overload::function("abbrev", [INET], Text, |call| map_texts(call, |a| a.format(false))).describe(abbreviates),
        Overload::function("abbrev", [CIDR], Text, |call| map_texts(call, Address::abbreviate)).describe(abbreviates),
        Overload::function("host", [INET], Text, |call| map_texts(call, Address::format_host))
            .describe("The address without its prefix length."),
        change("broadcast", Inet, |a| Address { bits: a.bits | a.host_mask(), ..a })
            .describe("The last address of the network."),
        change("hostmask", Inet, |a| a.with_host(a.host_mask())).describe("The mask of the host's bits."),
        change("netmask", Inet, |a| a.with_host(a.all_ones() ^ a.host_mask()))
            .describe("The mask of the network's bits."),
        change("network", Cidr, Address::network).describe("The network of an address."),
        measure("family", Address::family).describe("4 or 6."),
        measure("masklen", |a| a.prefix).describe("The prefix length."),
        Overload::function("set_masklen", [INET, Integer], INET, |call| {
            map_addresses(call, Inet, |row| set_prefix(call, row))
        })
        .describe(sets_prefix),
        Overload::function("set_masklen", [CIDR, Integer], CIDR, |call| {
            map_addresses(call, Cidr, |row| set_prefix(call, row).map(Address::network))
        })
        .describe(sets_prefix),
        Overload::function("inet_same_family", [INET, INET], Boolean, |call| {
            test_pairs(call, |a, b| a.is_ipv6 == b.is_ipv6)
        })
        .describe("Whether both are IPv4 or both IPv6."),
        Overload::function("inet_merge", [INET, INET], CIDR, |call| map_addresses(call, Cidr, |row| merge(call, row)))
            .describe("The smallest network that contains both."),
    ]
}

fn set_prefix(call: &Call, row: usize) -> Result<Address> {
    let (address, length) = (read(call, 0, row), call.value::<Int32Type>(1, row));
    let prefix = if length == -1 { Some(address.width()) } else { u8::try_from(length).ok() };
    match prefix.filter(|prefix| *prefix <= address.width()) {
        Some(prefix) => Ok(Address { prefix, ..address }),
        None => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid mask length: {length}"))),
    }
}

fn merge(call: &Call, row: usize) -> Result<Address> {
    let (left, right) = read_pair(call, row, "cannot merge addresses from different families")?;
    let common = (left.bits ^ right.bits).leading_zeros() as u8 - (128 - left.width());
    Ok(Address { prefix: common.min(left.prefix).min(right.prefix), ..left }.network())
}

fn list_operators() -> Vec<Overload> {
    let extent: Extent = Arc::new(|call, row| read(call, 0, row).to_extent());
    let test = |name, test: Test| {
        Overload::operator(name, [INET, INET], Boolean, move |call| test_pairs(call, test))
            .with_extents([extent.clone(), extent.clone()])
    };
    let combine = |name, refusal: &'static str, compute: fn(u128, u128) -> u128| {
        Overload::operator(name, [INET, INET], INET, move |call| {
            map_addresses(call, Inet, |row| {
                let (left, right) = read_pair(call, row, refusal)?;
                Ok(Address { bits: compute(left.bits, right.bits), prefix: left.prefix.max(right.prefix), ..left })
            })
        })
    };
    vec![
        test("<<", |a, b| b.covers(a) && a.prefix != b.prefix),
        test("<<=", |a, b| b.covers(a)),
        test(">>", |a, b| a.covers(b) && a.prefix != b.prefix),
        test(">>=", Address::covers),
        test("&&", |a, b| a.covers(b) || b.covers(a)),
        combine("&", "cannot AND inet values of different sizes", |a, b| a & b),
        combine("|", "cannot OR inet values of different sizes", |a, b| a | b),
        // The planner writes `~address` as `address # -1`.
        Overload::operator("#", [INET, SmallInt], INET, |call| {
            map_addresses(call, Inet, |row| {
                let address = read(call, 0, row);
                Ok(Address { bits: address.bits ^ address.all_ones(), ..address })
            })
        }),
        Overload::operator("+", [INET, BigInt], INET, |call| add_offsets(call, 0, 1)),
        Overload::operator("+", [BigInt, INET], INET, |call| add_offsets(call, 1, 1)),
        Overload::operator("-", [INET, BigInt], INET, |call| add_offsets(call, 0, -1)),
        Overload::operator("-", [INET, INET], BigInt, |call| {
            call.map::<Int64Array, _>(|row| {
                let (left, right) = read_pair(call, row, "cannot subtract inet values of different sizes")?;
                let difference = i64::try_from(left.bits.wrapping_sub(right.bits).cast_signed());
                difference.map(Some).map_err(|_| refuse_overflow())
            })
        }),
    ]
}

/// `n` is the argument that is an address.
fn add_offsets(call: &Call, n: usize, sign: i128) -> Result<ArrayRef> {
    map_addresses(call, Inet, |row| {
        let (address, offset) = (read(call, n, row), sign * i128::from(call.value::<Int64Type>(1 - n, row)));
        let bits = address.bits.checked_add_signed(offset).filter(|bits| *bits <= address.all_ones());
        Ok(Address { bits: bits.ok_or_else(refuse_overflow)?, ..address })
    })
}

fn refuse_overflow() -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "result is out of range")
}
