//! An IP address with a prefix length, and its stored, text and binary formats.
//!
//! The stored bytes are the family, the network, the prefix length and the whole address, which sort as PostgreSQL sorts them.

use std::net::{Ipv4Addr, Ipv6Addr};

use sightline_types::codec::scalar::invalid_syntax;
use sightline_types::error::{Error, Result, SqlState};

use crate::refuse_binary;

/// The address families of the binary format.
const WIRE_IPV4: u8 = 2;
const WIRE_IPV6: u8 = 3;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Address {
    pub(super) is_ipv6: bool,
    pub(super) bits: u128,
    pub(super) prefix: u8,
}

impl Address {
    /// The number of bits of its family.
    pub(super) fn width(self) -> u8 {
        if self.is_ipv6 { 128 } else { 32 }
    }

    pub(super) fn family(self) -> u8 {
        if self.is_ipv6 { 6 } else { 4 }
    }

    pub(super) fn all_ones(self) -> u128 {
        u128::MAX >> (128 - self.width())
    }

    pub(super) fn host_mask(self) -> u128 {
        self.all_ones().checked_shr(self.prefix.into()).unwrap_or(0)
    }

    pub(super) fn network(self) -> Address {
        Address { bits: self.bits & !self.host_mask(), ..self }
    }

    /// A single host of the same family.
    pub(super) fn with_host(self, bits: u128) -> Address {
        Address { bits, prefix: self.width(), ..self }
    }

    /// Whether its network contains or equals the other's.
    pub(super) fn covers(self, other: Address) -> bool {
        self.is_ipv6 == other.is_ipv6
            && self.prefix <= other.prefix
            && (self.bits ^ other.bits) & !self.host_mask() == 0
    }

    /// Codes for the first and the last address of its network: negative ones for IPv4, and the leading bits for IPv6.
    pub(super) fn to_extent(self) -> [i64; 2] {
        let encode = |bits: u128| if self.is_ipv6 { (bits >> 65) as i64 } else { bits as i64 - (1 << 32) };
        [self.network().bits, self.bits | self.host_mask()].map(encode)
    }

    fn write_bits(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.bits.to_be_bytes()[16 - usize::from(self.width() / 8)..]);
    }

    pub(super) fn encode(self, out: &mut Vec<u8>) {
        out.push(self.family());
        self.network().write_bits(out);
        out.push(self.prefix);
        self.write_bits(out);
    }

    pub(super) fn decode(stored: &[u8]) -> Address {
        let length = if stored.first() == Some(&6) { 16 } else { 4 };
        match stored.get(1 + length..) {
            Some([prefix, bytes @ ..]) if bytes.len() == length => {
                Address { is_ipv6: length == 16, bits: read_bits(bytes), prefix: *prefix }
            }
            _ => Address::default(),
        }
    }

    pub(super) fn parse(text: &str, is_cidr: bool) -> Result<Address> {
        let parsed = read_address(text, is_cidr).filter(|address| address.prefix <= address.width());
        let address = parsed.ok_or_else(|| invalid_syntax(name_type(is_cidr), text))?;
        if is_cidr && address.has_host_bits() {
            let message = format!("invalid cidr value: \"{text}\"");
            return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message).detail(HOST_BITS));
        }
        Ok(address)
    }

    fn has_host_bits(self) -> bool {
        self.bits & self.host_mask() != 0
    }

    pub(super) fn format_host(self) -> String {
        match (self.is_ipv6, u32::try_from(self.bits)) {
            (false, Ok(bits)) => Ipv4Addr::from(bits).to_string(),
            (true, Ok(bits @ 0x1_0000..)) => format!("::{}", Ipv4Addr::from(bits)),
            _ => Ipv6Addr::from(self.bits).to_string(),
        }
    }

    /// The prefix length of a single host is shown only on request.
    pub(super) fn format(self, shows_prefix: bool) -> String {
        match shows_prefix || self.prefix != self.width() {
            true => format!("{}/{}", self.format_host(), self.prefix),
            false => self.format_host(),
        }
    }

    /// A network without the groups beyond its prefix.
    pub(super) fn abbreviate(self) -> String {
        let (bytes, prefix) = (self.bits.to_be_bytes(), usize::from(self.prefix));
        if !self.is_ipv6 {
            let octets = bytes[12..].iter().take(prefix.div_ceil(8).max(1)).map(u8::to_string);
            return format!("{}/{prefix}", Vec::from_iter(octets).join("."));
        }
        if prefix == 0 || (prefix > 112 && self.format_host().contains('.')) {
            return self.format(true);
        }
        let groups = &Ipv6Addr::from(self.bits).segments()[..prefix.div_ceil(16).clamp(2, 8)];
        let join = |groups: &[u16]| Vec::from_iter(groups.iter().map(|group| format!("{group:x}"))).join(":");
        let count_zeros = |start: &usize| groups[*start..].iter().take_while(|group| **group == 0).count();
        match (0..groups.len()).rev().max_by_key(count_zeros).filter(|start| groups[*start] == 0) {
            Some(start) => {
                format!("{}::{}/{prefix}", join(&groups[..start]), join(&groups[start + count_zeros(&start)..]))
            }
            None => format!("{}/{prefix}", join(groups)),
        }
    }

    pub(super) fn send(self, is_cidr: bool, out: &mut Vec<u8>) {
        out.extend([if self.is_ipv6 { WIRE_IPV6 } else { WIRE_IPV4 }, self.prefix, is_cidr.into(), self.width() / 8]);
        self.write_bits(out);
    }

    pub(super) fn receive(data: &[u8], is_cidr: bool) -> Result<Address> {
        let [family, prefix, _, length, bytes @ ..] = data else { return Err(refuse_binary()) };
        let refuse = |what: &str| {
            let message = format!("invalid {what}external \"{}\" value", name_type(is_cidr));
            Error::new(SqlState::INVALID_BINARY_REPRESENTATION, message)
        };
        let address = Address { is_ipv6: *family == WIRE_IPV6, bits: read_bits(bytes), prefix: *prefix };
        match *family {
            WIRE_IPV4 | WIRE_IPV6 if *prefix > address.width() => Err(refuse("bits in ")),
            WIRE_IPV4 | WIRE_IPV6 if *length != address.width() / 8 => Err(refuse("length in ")),
            WIRE_IPV4 | WIRE_IPV6 if bytes.len() != usize::from(*length) => Err(refuse_binary()),
            WIRE_IPV4 | WIRE_IPV6 if is_cidr && address.has_host_bits() => Err(refuse("").detail(HOST_BITS)),
            WIRE_IPV4 | WIRE_IPV6 => Ok(address),
            _ => Err(refuse("address family in ")),
        }
    }
}

const HOST_BITS: &str = "Value has bits set to right of mask.";

fn name_type(is_cidr: bool) -> &'static str {
    if is_cidr { "cidr" } else { "inet" }
}

fn read_bits(bytes: &[u8]) -> u128 {
    bytes.iter().fold(0, |bits, byte| (bits << 8) | u128::from(*byte))
}

fn read_byte(digits: &str) -> Option<u8> {
    digits.bytes().all(|digit| digit.is_ascii_digit()).then(|| digits.parse().ok())?
}

fn read_address(text: &str, is_cidr: bool) -> Option<Address> {
    let (host, prefix) = match text.split_once('/') {
        Some((host, prefix)) => (host, Some(read_byte(prefix)?)),
        None => (text, None),
    };
    if host.contains(':') {
        return Some(Address {
            is_ipv6: true,
            bits: host.parse::<Ipv6Addr>().ok()?.into(),
            prefix: prefix.unwrap_or(128),
        });
    }
    let (mut octets, mut given) = ([0; 4], 0_u8);
    for digits in host.split('.') {
        *octets.get_mut(usize::from(given / 8))? = read_byte(digits)?;
        given += 8;
    }
    let prefix = match prefix {
        Some(prefix) => (is_cidr || prefix / 8 <= given / 8).then_some(prefix)?,
        // A network without a prefix length has that of its historical class.
        None if is_cidr => match (octets[0], given) {
            (224, 8) => 4,
            (240.., _) => 32,
            (192..224, _) => given.max(24),
            (128..192, _) => given.max(16),
            _ => given,
        },
        None => (given == 32).then_some(32)?,
    };
    Some(Address { is_ipv6: false, bits: read_bits(&octets), prefix })
}
