//! Chooses the paths that are worth a column, in time and memory that are bounded by the size of the sample.

use std::cmp::Reverse;

use arrow::array::{Array, StringViewArray};
use hashbrown::HashMap;
use sightline_catalog::{ColumnDef, TableDef};
use sightline_types::json::walk::list_members;
use sightline_types::sql_type::SqlType;

/// A column costs time for each row, so a path must be in one row of so many.
const ROWS_PER_VALUE_MAX: usize = 32;
/// It also costs some hundred bytes in the footer, which fewer values do not win back.
const VALUES_MIN: usize = 512;
/// Deeper objects are stored whole.
const DEPTH_MAX: usize = 8;
const KEY_BYTES_MAX: usize = 256;
/// The distinct keys that are counted below one path.
const KEYS_MAX: usize = 4096;

/// The columns that may be shredded in a part with so many rows.
pub fn list_candidates(def: &TableDef, rows: u64) -> impl Iterator<Item = &ColumnDef> {
    def.columns.iter().filter(move |column| rows >= VALUES_MIN as u64 && *column.ty.base() == SqlType::Jsonb)
}

/// The commonest paths in a sample of `rows` documents, sorted.
pub(super) fn choose_paths(sample: &StringViewArray, rows: usize, paths_max: usize) -> Vec<Vec<String>> {
    let count_min = (sample.len() / ROWS_PER_VALUE_MAX).max((VALUES_MIN * sample.len()).div_ceil(rows.max(1))).max(2);
    let chooser = Chooser { count_min, paths_max };
    let chosen = chooser.list_paths(&[], &sample.iter().flatten().collect::<Vec<_>>());
    let mut paths = Vec::from_iter(chosen.iter().map(|path| path.keys.iter().map(|key| key.to_string()).collect()));
    paths.sort_unstable();
    paths
}

struct Chooser {
    count_min: usize,
    paths_max: usize,
}

struct Candidate<'a> {
    keys: Vec<&'a str>,
    /// The documents of the sample that have it.
    count: usize,
}

impl Chooser {
    /// The paths below `keys`, where the documents have these values. An object without frequent keys is a path as a whole.
    fn list_paths<'a>(&self, keys: &[&'a str], values: &[&'a str]) -> Vec<Candidate<'a>> {
        let mut members = HashMap::<&str, (usize, Vec<&str>)>::new();
        for (key, value) in values.iter().filter_map(|value| list_members(value)).flatten() {
            if members.len() < KEYS_MAX || members.contains_key(key) {
                let (count, objects) = members.entry(key).or_default();
                *count += usize::from(value != "null");
                objects.extend(Some(value).filter(|value| value.starts_with('{') && keys.len() + 1 < DEPTH_MAX));
            }
        }
        let mut paths = Vec::new();
        for (written, (count, objects)) in members.into_iter().filter(|(_, (count, _))| *count >= self.count_min) {
            let Some(key) = unquote_key(written) else { continue };
            let keys = [keys, &[key]].concat();
            let below = self.list_paths(&keys, &objects);
            if below.is_empty() {
                paths.push(Candidate { keys, count });
            }
            paths.extend(below);
        }
        let rank = |path: &Candidate<'_>| (Reverse(path.count), path.keys.len());
        paths.sort_unstable_by(|a, b| rank(a).cmp(&rank(b)).then_with(|| a.keys.cmp(&b.keys)));
        paths.truncate(self.paths_max);
        paths
    }
}

/// None for a key that cannot be part of a path.
fn unquote_key(written: &str) -> Option<&str> {
    let key = written.strip_prefix('"')?.strip_suffix('"')?;
    (key.len() <= KEY_BYTES_MAX && !key.contains('\\')).then_some(key)
}
