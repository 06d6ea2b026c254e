//! Which parts are worth to be written anew: decided by the manifest alone.
//!
//! - **Small** neighbours of about the same size become one part, so a row is written once for each fourfold growth, until a
//!   part is as large as memory allows.
//! - **Deleted** rows cost a scan by the number of their runs: those of a part that has many are left out.
//! - **Overlapping** parts of a sorted table are read for each key: those that lie over one another become disjoint ones.
//! - **Forgotten** parts hold only rows that were deleted longer ago than the table's history reaches.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef};
use arrow::row::{OwnedRow, RowConverter, SortField};

use crate::catalog::TableDef;
use crate::ids::Index;
use crate::parts::Part;
use crate::table::lexeme_filter::indexed_columns;
use crate::table::part::PART_ROWS_MAX;

/// How many neighbours of a size make one part.
const FAN_OUT: usize = 4;
/// A part is full from this fraction of the largest size.
const FULL_FRACTION: u64 = 2;
/// The same for a part that a load wrote. A load's buffer may be only half of the largest size, and holds spare capacity: with the
/// usual fraction, every large load would be written a second time.
const LOADED_FULL_FRACTION: u64 = 5;
/// One run of deleted rows in so many rows is too many: 1 % scattered deletes cost a scan a third, 5 % more than half.
const RUN_ONE_IN: u64 = 20;
/// Smaller parts are left to grow, whatever is deleted in them (bytes in memory).
const DELETED_BYTES_MIN: u64 = 4 << 20;
/// So many sorted parts may hold one key, before they are merged.
const OVERLAP_MAX: usize = 8;
/// The same where somebody asks for order.
const OVERLAP_MAX_THOROUGH: usize = 1;
/// The most parts that are merged at once: of each a row group is in memory.
const MERGE_MAX: usize = 8;
/// Rows in memory are about so many times larger than in a part: for parts that do not say.
const COMPRESSION: u64 = 4;

/// Why parts are written anew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    Small,
    Deleted,
    Overlap,
    Forgotten,
}

/// Parts of one partition that are to become one, or as few as possible.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) why: Why,
    /// Oldest first.
    pub(crate) parts: Vec<Arc<Part>>,
}

/// What a choice depends on beside the parts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms<'a> {
    /// The most bytes in memory of the rows of a part.
    pub(crate) part_bytes: u64,
    /// Rows that were deleted by this entry or an earlier one are forgotten.
    pub(crate) forgotten: Index,
    /// Somebody asked for it when there were these parts: all that is worth anything, not only what is worth its cost. What is
    /// deleted in newer ones came while they were written, and does not count.
    pub(crate) asked: Option<&'a HashSet<String>>,
}

/// What is to be done in a table, by partition. Nothing of it concerns the same part twice.
pub(crate) fn groups(def: &TableDef, parts: &[Arc<Part>], terms: &Terms) -> Vec<Group> {
    let mut partitions: BTreeMap<&str, Vec<Arc<Part>>> = BTreeMap::new();
    for part in parts {
        partitions.entry(&part.meta.partition).or_default().push(part.clone());
    }
    partitions.into_values().flat_map(|parts| partition(def, parts, terms)).collect()
}

fn partition(def: &TableDef, mut parts: Vec<Arc<Part>>, terms: &Terms) -> Vec<Group> {
    // The parts of one load differ only in `row_base`. Merging its neighbours preserves the order of the loaded rows.
    parts.sort_by_cached_key(|p| (p.meta.first, p.meta.row_base, p.meta.path.clone()));
    let (live, dead): (Vec<_>, Vec<_>) = parts.into_iter().partition(|p| p.rows() > 0);
    let (forgotten, dead): (Vec<_>, Vec<_>) = dead.into_iter().partition(|p| p.last_deleted() <= terms.forgotten);
    let mut groups = Vec::new();
    if !forgotten.is_empty() {
        groups.push(Group { why: Why::Forgotten, parts: forgotten });
    }
    groups.extend(joined(dead, terms));
    if terms.asked.is_some() {
        let (loose, full): (Vec<_>, Vec<_>) =
            live.into_iter().partition(|p| is_outdated(def, p, terms) || !is_full(p, terms));
        groups.extend(packed(def, loose, terms));
        groups.extend(overlapping(def, &full, OVERLAP_MAX_THOROUGH));
        return groups;
    }
    let (riddled, live): (Vec<_>, Vec<_>) = live.into_iter().partition(|p| is_riddled(p));
    groups.extend(riddled.into_iter().map(|p| Group { why: Why::Deleted, parts: vec![p] }));
    let (full, small): (Vec<_>, Vec<_>) = live.into_iter().partition(|p| is_full(p, terms));
    groups.extend(joined(small, terms));
    groups.extend(overlapping(def, &full, OVERLAP_MAX));
    groups
}

/// Bytes in memory of all rows of the part.
fn raw_bytes(part: &Part) -> u64 {
    if part.meta.raw_bytes > 0 { part.meta.raw_bytes } else { part.meta.size * COMPRESSION }
}

/// Bytes in memory of the rows that the part shows, or of all if it shows none.
fn weight(part: &Part) -> u64 {
    let rows = if part.rows() > 0 { part.rows() } else { part.meta.rows };
    (u128::from(raw_bytes(part)) * u128::from(rows) / u128::from(part.meta.rows.max(1))) as u64
}

/// Whether a part that existed when OPTIMIZE began has deleted rows, or may be older than a text search index.
fn is_outdated(def: &TableDef, part: &Part, terms: &Terms) -> bool {
    let may_lack_filters = part.meta.table_version < def.version && indexed_columns(def).next().is_some();
    (part.deleted_rows() > 0 || may_lack_filters) && terms.asked.is_some_and(|asked| asked.contains(&part.meta.path))
}

/// Merging it with others would gain little.
fn is_full(part: &Part, terms: &Terms) -> bool {
    let fraction = if part.meta.row_base.is_some() { LOADED_FULL_FRACTION } else { FULL_FRACTION };
    weight(part) * fraction >= terms.part_bytes || part.rows() * FULL_FRACTION >= PART_ROWS_MAX as u64
}

/// Many runs of deleted rows, or more deleted rows than others.
fn is_riddled(part: &Part) -> bool {
    let (deleted, rows) = (part.deleted_rows(), part.meta.rows);
    let worth_a_look = raw_bytes(part) >= DELETED_BYTES_MIN && deleted * RUN_ONE_IN >= rows;
    worth_a_look && (deleted * 2 >= rows || part.deletion.as_ref().is_some_and(|d| d.runs() * RUN_ONE_IN >= rows))
}

/// Neighbours of the smallest size of which there are enough.
fn joined(parts: Vec<Arc<Part>>, terms: &Terms) -> Option<Group> {
    let class = |p: &Arc<Part>| weight(p).max(1).ilog2() / FAN_OUT.ilog2();
    let mut classes = parts.iter().map(class).collect::<Vec<_>>();
    classes.sort_unstable();
    classes.dedup();
    let run = classes.into_iter().find_map(|most| {
        let mut runs = parts.split(|p| class(p) > most);
        runs.find(|run| run.len() >= FAN_OUT && grows(run))
    })?;
    let mut room = terms.part_bytes;
    let fits = |p: &&Arc<Part>| {
        let fits = weight(p) <= room;
        room = room.saturating_sub(weight(p));
        fits
    };
    let parts = run.iter().take_while(fits).cloned().collect::<Vec<_>>();
    (parts.len() > 1).then_some(Group { why: Why::Small, parts })
}

/// Whether the largest at least doubles: rows are not written again and again for a few more.
fn grows(parts: &[Arc<Part>]) -> bool {
    let weights = parts.iter().map(|p| weight(p));
    weights.clone().max().unwrap_or_default() * 2 <= weights.sum()
}

/// All parts in as few as possible; one that stands alone and is up to date stays.
fn packed(def: &TableDef, parts: Vec<Arc<Part>>, terms: &Terms) -> Vec<Group> {
    let mut packs: Vec<(u64, u64, Vec<Arc<Part>>)> = Vec::new();
    for part in parts {
        let (bytes, rows) = (weight(&part), part.rows());
        match packs.last_mut() {
            Some((b, r, pack)) if *b + bytes <= terms.part_bytes && *r + rows <= PART_ROWS_MAX as u64 => {
                (*b, *r) = (*b + bytes, *r + rows);
                pack.push(part);
            }
            _ => packs.push((bytes, rows, vec![part])),
        }
    }
    let worth = |parts: &Vec<Arc<Part>>| parts.len() > 1 || parts.iter().any(|p| is_outdated(def, p, terms));
    let packs = packs.into_iter().map(|(_, _, parts)| parts).filter(worth);
    let why = |parts: &[Arc<Part>]| if parts.len() > 1 { Why::Small } else { Why::Deleted };
    packs.map(|parts| Group { why: why(&parts), parts }).collect()
}

/// Sorted parts of which more than `most` hold one key.
fn overlapping(def: &TableDef, parts: &[Arc<Part>], most: usize) -> Option<Group> {
    if parts.len() <= most {
        return None;
    }
    let column = def.cluster_by.first().and_then(|id| def.column_by_id(*id))?;
    let converter = RowConverter::new(vec![SortField::new(column.ty.bare().arrow())]).ok()?;
    let range = |(at, part): (usize, &Arc<Part>)| {
        // Bounds of long strings that were cut may overlap for ever.
        let stats = part.meta.columns.iter().find(|c| c.column == column.id && c.exact)?;
        let bounds: &ArrayRef = stats.bounds.as_ref().filter(|b| *b.data_type() == column.ty.bare().arrow())?;
        let rows = converter.convert_columns(std::slice::from_ref(bounds)).ok()?;
        Some((rows.row(0).owned(), rows.row(1).owned(), at))
    };
    let ranges = parts.iter().enumerate().filter_map(range).collect::<Vec<(OwnedRow, OwnedRow, usize)>>();
    // Somewhere behind the start of one of them most lie over one another. Ends that touch do not count: equal keys may be
    // in two parts however they are cut.
    let over = |start: &OwnedRow| ranges.iter().filter(|(from, to, _)| from <= start && start < to).collect::<Vec<_>>();
    let deepest = ranges.iter().map(|(from, _, _)| over(from)).max_by_key(Vec::len)?;
    if deepest.len() <= most {
        return None;
    }
    let parts = deepest.into_iter().take(MERGE_MAX).map(|(_, _, at)| parts[*at].clone()).collect();
    Some(Group { why: Why::Overlap, parts })
}

#[cfg(test)]
mod tests;
