//! The stored form of `hstore`, which JSON output and the planner need too.
//!
//! It is PostgreSQL's binary format: a count, then each key and value behind its length. The keys are distinct and sorted as those of
//! `jsonb`, so equal values have equal bytes.

use crate::json::value::{key_order, write_text};

/// A key and its value.
pub type Pair<'a> = (&'a str, Option<&'a str>);

/// The length that stands for NULL.
const NULL_LENGTH: i32 = -1;

/// Appends the stored form. Of pairs with one key, the first counts.
pub fn write_pairs<'a>(pairs: impl IntoIterator<Item = Pair<'a>>, out: &mut Vec<u8>) {
    let mut pairs = Vec::from_iter(pairs);
    pairs.sort_by(|left, right| key_order(left.0, right.0));
    pairs.dedup_by_key(|pair| pair.0);
    out.extend((pairs.len() as u32).to_be_bytes());
    for text in pairs.into_iter().flat_map(|(key, value)| [Some(key), value]) {
        out.extend(text.map_or(NULL_LENGTH, |text| text.len() as i32).to_be_bytes());
        out.extend_from_slice(text.unwrap_or_default().as_bytes());
    }
}

/// Takes a key or a value off the front. The outer option is none if the data ends early.
pub fn take_string<'a>(data: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    let length = i32::from_be_bytes(data.split_off(..4)?.try_into().ok()?);
    usize::try_from(length).map_or(Some(None), |length| data.split_off(..length).map(Some))
}

pub fn read_pairs(stored: &[u8]) -> impl Iterator<Item = Pair<'_>> {
    let mut rest = stored.get(4..).unwrap_or_default();
    let mut take_text = move || take_string(&mut rest)?.map(str::from_utf8).transpose().ok();
    std::iter::from_fn(move || Some((take_text()??, take_text()?)))
}

/// A JSON object, in which `write_value` writes the values that are not NULL.
pub fn format_json(stored: &[u8], write_value: fn(&mut String, &str)) -> String {
    let mut json = String::from("{");
    for (n, (key, value)) in read_pairs(stored).enumerate() {
        json.push_str(if n > 0 { ", " } else { "" });
        write_text(&mut json, key);
        json.push_str(": ");
        match value {
            Some(value) => write_value(&mut json, value),
            None => json.push_str("null"),
        }
    }
    json + "}"
}
