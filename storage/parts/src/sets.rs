//! Deleted rows of a part by the entry that deleted them, as few values: a part whose rows were deleted one by one would have
//! a key for each of them otherwise.
//!
//! A value is a Roaring set if one entry made it. Small ones of several entries are joined: a byte that no Roaring set begins
//! with, and for each entry how much later it is than the one before, how many rows it deleted, and how far each is behind
//! the one before, all in base 128.

use roaring::RoaringBitmap;
use sightline_catalog::format::damaged;
use sightline_types::error::Result;
use sightline_types::ids::Index;

use crate::delete::{PartDeletes, decode_positions, encode_positions};

/// What joined sets begin with.
const JOINED: u8 = 1;
/// Sets of more rows are stored by themselves.
const SMALL_MAX: u64 = 16;

/// One value: the path of the part, the last entry in it, and its bytes.
pub type Value<'a> = (&'a str, Index, Vec<u8>);

/// The values of the sets. Those of one part stand together.
pub fn values(deleted: &[PartDeletes]) -> impl Iterator<Item = Value<'_>> {
    deleted.chunk_by(|a, b| a.path == b.path).flat_map(|of_part| {
        let (small, large): (Vec<_>, Vec<_>) = of_part.iter().partition(|d| d.positions.len() <= SMALL_MAX);
        let alone = if small.len() > 1 { &[] } else { small.as_slice() };
        let alone = large.iter().chain(alone).map(|d| (d.path.as_str(), d.at, encode_positions(&d.positions)));
        let joined = small.last().filter(|_| small.len() > 1).map(|last| (last.path.as_str(), last.at, join(&small)));
        alone.chain(joined).collect::<Vec<_>>()
    })
}

fn join(sets: &[&PartDeletes]) -> Vec<u8> {
    let (mut bytes, mut before) = (vec![JOINED], 0_u64);
    for set in sets {
        put(&mut bytes, set.at.0.wrapping_sub(before));
        before = set.at.0;
        put(&mut bytes, set.positions.len());
        let mut last = 0;
        for position in &set.positions {
            put(&mut bytes, u64::from(position - last));
            last = position;
        }
    }
    bytes
}

/// The sets of a value; `at` is the last entry in it.
pub fn read(at: Index, value: &[u8]) -> Result<Vec<(Index, RoaringBitmap)>> {
    let Some((&JOINED, mut rest)) = value.split_first() else { return Ok(vec![(at, decode_positions(value)?)]) };
    let bad = || damaged("a set of deleted rows");
    let (mut sets, mut at) = (Vec::new(), 0_u64);
    while !rest.is_empty() {
        at = at.wrapping_add(take(&mut rest).ok_or_else(bad)?);
        let count = take(&mut rest).ok_or_else(bad)?;
        let (mut positions, mut last) = (RoaringBitmap::new(), 0_u32);
        for _ in 0..count {
            let behind = take(&mut rest).and_then(|n| u32::try_from(n).ok());
            last = behind.and_then(|n| last.checked_add(n)).ok_or_else(bad)?;
            positions.insert(last);
        }
        sets.push((Index(at), positions));
    }
    Ok(sets)
}

fn put(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

fn take(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_joined_is_read_again() {
        let set = |path: &str, at, positions: &[u32]| {
            let positions = positions.iter().copied().collect::<RoaringBitmap>();
            PartDeletes { path: path.to_string(), at: Index(at), positions }
        };
        let many = (0..100).collect::<Vec<u32>>();
        let sets = [
            set("a", 7, &[0, 5, u32::MAX]),
            set("a", 9, &many),
            set("a", 300, &[1_000_000]),
            set("a", u64::MAX, &[1]),
            set("b", 7, &[3]),
            set("c", 1, &many),
        ];
        let values = values(&sets).collect::<Vec<_>>();
        let keys = values.iter().map(|(path, at, _)| (*path, at.0)).collect::<Vec<_>>();
        assert_eq!(keys, [("a", 9), ("a", u64::MAX), ("b", 7), ("c", 1)]);
        let mut again = Vec::new();
        for (path, at, value) in &values {
            let sets = read(*at, value).unwrap().into_iter();
            again.extend(sets.map(|(at, positions)| PartDeletes { path: path.to_string(), at, positions }));
        }
        again.sort_by_key(|d| (d.path.clone(), d.at));
        assert_eq!(again, sets);
        // A row of its own is a few bytes.
        let rows = (0..1000).map(|n| set("a", 1_000_000 + n, &[n as u32 * 7])).collect::<Vec<_>>();
        let bytes = super::values(&rows).map(|(_, _, value)| value.len()).collect::<Vec<_>>();
        assert!(bytes.len() == 1 && bytes[0] < 5000, "{bytes:?}");
        let cut = super::values(&rows).next().unwrap().2;
        assert!(read(Index(1), &cut[..cut.len() - 1]).is_err());
        assert!(read(Index(1), &[JOINED, 1, 0xff]).is_err());
    }
}
