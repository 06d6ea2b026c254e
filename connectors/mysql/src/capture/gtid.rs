//! Global transaction ids, which identify a position on any server that replicates the source.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sightline_connectors::failure::report_bad_response;
use sightline_types::error::{Error, Result};
use sightline_types::hex::push_hex;

use crate::reader::Reader;

#[derive(Debug, PartialEq)]
pub(super) enum Gtid {
    /// `origin` is a server's UUID, with `:tag` if there is one.
    Mysql {
        origin: String,
        number: u64,
    },
    Mariadb {
        domain: u32,
        server: u32,
        number: u64,
    },
}

impl Gtid {
    /// Reads the body of MySQL's GTID event.
    pub(super) fn read(mut body: Reader<'_>) -> Result<Gtid> {
        body.take(1)?;
        Ok(Gtid::Mysql { origin: format_uuid(body.take(16)?), number: body.read_unsigned(8)? })
    }

    /// Reads the body of MySQL's tagged GTID event, in which each field follows its number.
    pub(super) fn read_tagged(mut body: Reader<'_>) -> Result<Gtid> {
        // The version, the size, the last required field, and field 0 with the flags.
        for _ in 0..5 {
            read_varying(&mut body)?;
        }
        expect_field(&mut body, 1)?;
        let uuid = (0..16).map(|_| Ok(read_varying(&mut body)? as u8)).collect::<Result<Vec<_>>>()?;
        expect_field(&mut body, 2)?;
        // The lowest bit is the sign.
        let number = read_varying(&mut body)? >> 1;
        expect_field(&mut body, 3)?;
        let length = read_varying(&mut body)? as usize;
        let (uuid, tag) = (format_uuid(&uuid), String::from_utf8_lossy(body.take(length)?));
        Ok(Gtid::Mysql { origin: if tag.is_empty() { uuid } else { format!("{uuid}:{tag}") }, number })
    }
}

fn expect_field(body: &mut Reader<'_>, field: u64) -> Result<()> {
    if read_varying(body)? == field { Ok(()) } else { Err(report_bad_gtid()) }
}

/// The ones at the low end of the first byte count the bytes that follow.
fn read_varying(body: &mut Reader<'_>) -> Result<u64> {
    match body.0.first().map_or(0, |first| first.trailing_ones() as usize) {
        8 => body.take(1).and_then(|_| body.read_unsigned(8)),
        more => Ok(body.read_unsigned(more + 1)? >> (more + 1)),
    }
}

fn format_uuid(bytes: &[u8]) -> String {
    let mut text = String::new();
    push_hex(&mut text, bytes);
    for position in [8, 13, 18, 23] {
        text.insert(position, '-');
    }
    text
}

fn report_bad_gtid() -> Error {
    report_bad_response("a GTID is invalid")
}

/// MySQL's transactions: for each origin, inclusive ranges of numbers that are sorted and do not touch.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct GtidSet(BTreeMap<String, Vec<(u64, u64)>>);

impl GtidSet {
    pub(super) fn add(&mut self, origin: &str, mut first: u64, mut last: u64) {
        let ranges = self.0.entry(origin.to_string()).or_default();
        let start = ranges.partition_point(|range| range.1.saturating_add(1) < first);
        let end = ranges.partition_point(|range| range.0 <= last.saturating_add(1));
        for range in ranges.drain(start..end) {
            (first, last) = (first.min(range.0), last.max(range.1));
        }
        ranges.insert(start, (first, last));
    }

    pub(super) fn contains(&self, origin: &str, first: u64, last: u64) -> bool {
        self.0.get(origin).is_some_and(|ranges| ranges.iter().any(|range| range.0 <= first && last <= range.1))
    }

    pub(super) fn includes(&self, other: &GtidSet) -> bool {
        other.0.iter().all(|(origin, ranges)| ranges.iter().all(|range| self.contains(origin, range.0, range.1)))
    }
}

impl TryFrom<String> for GtidSet {
    type Error = Error;

    /// Parses `uuid:1-5:7:tag:1,uuid:3`.
    fn try_from(text: String) -> Result<GtidSet> {
        let mut set = GtidSet::default();
        for (uuid, parts) in text.to_lowercase().split(',').filter_map(|entry| entry.trim().split_once(':')) {
            let mut origin = uuid.to_string();
            for part in parts.split(':') {
                if !part.starts_with(|first: char| first.is_ascii_digit()) {
                    origin = format!("{uuid}:{part}");
                    continue;
                }
                let (first, last) = part.split_once('-').unwrap_or((part, part));
                match (first.parse::<u64>(), last.parse::<u64>()) {
                    (Ok(first), Ok(last)) if first <= last => set.add(&origin, first, last),
                    _ => return Err(report_bad_gtid()),
                }
            }
        }
        Ok(set)
    }
}

impl From<GtidSet> for String {
    fn from(set: GtidSet) -> String {
        let write_entry = |(origin, ranges): (String, Vec<(u64, u64)>)| {
            let ranges = ranges.iter().map(|(first, last)| format!("{first}-{last}"));
            format!("{origin}:{}", Vec::from_iter(ranges).join(":"))
        };
        Vec::from_iter(set.0.into_iter().map(write_entry)).join(",")
    }
}

/// MariaDB's transactions: for each domain, the server and the number of the last one.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct GtidPosition(pub(super) BTreeMap<u32, (u32, u64)>);

/// Parses `0-1-5,1-2-9`, with or without brackets, into domains, servers and numbers.
pub(super) fn parse_gtid_list(text: &str) -> Result<Vec<(u32, u32, u64)>> {
    let parse = |entry: &str| {
        let mut parts = entry.trim().split('-');
        Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
    };
    let entries = text.trim_matches(['[', ']']).split(',').filter(|entry| !entry.is_empty());
    entries.map(|entry| parse(entry).ok_or_else(report_bad_gtid)).collect()
}

impl TryFrom<String> for GtidPosition {
    type Error = Error;

    fn try_from(text: String) -> Result<GtidPosition> {
        let entries = parse_gtid_list(&text)?.into_iter();
        Ok(GtidPosition(entries.map(|(domain, server, number)| (domain, (server, number))).collect()))
    }
}

impl From<GtidPosition> for String {
    fn from(position: GtidPosition) -> String {
        let entries = position.0.iter().map(|(domain, (server, number))| format!("{domain}-{server}-{number}"));
        Vec::from_iter(entries).join(",")
    }
}
