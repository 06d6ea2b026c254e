//! Which parts are worth to be written anew: decided by the manifest alone.
//!
//! - **Small** neighbours of about the same size become one part, so a row is written once for each fourfold growth, until a
//!   part is as large as memory allows.
//! - **Deleted** rows cost a scan by the number of their runs: those of a part that has many are left out.
//! - **Overlapping** parts of a sorted table are read for each key: those that lie over one another become disjoint ones.
//! - **Forgotten** parts hold only rows that were deleted longer ago than the table's history reaches.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use super::overlap::Layout;
use crate::catalog::{ColumnDef, TableDef};
use crate::column_cache::CHUNK_ROWS;
use crate::ids::Index;
use crate::parts::Part;
use crate::table::lexeme_filter::indexed_columns;
use crate::table::part::PART_ROWS_MAX;
use crate::table::shredding::list_candidates;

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
/// A reader holds about so many batches: one is decoded, with its sort keys, and the pages of the next are not.
const READER_BATCHES: u64 = 2;
/// Rows in memory are about so many times larger than in a part: for parts that do not say.
const COMPRESSION: u64 = 4;

/// Why parts are written anew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    Small,
    Deleted,
    Overlap,
    Forgotten,
    /// One part is plain, or its key is outdated.
    Key,
    /// One part stores erased rows.
    Erased,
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
    /// New parts store the paths of documents as columns.
    pub(crate) may_shred: bool,
}

impl Terms<'_> {
    /// The memory for the readers of one merge.
    fn merge_bytes(&self) -> u64 {
        2 * self.part_bytes
    }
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
        groups.extend(plan_optimize(def, &live, terms));
        return groups;
    }
    let (riddled, live): (Vec<_>, Vec<_>) = live.into_iter().partition(|p| is_riddled(p));
    groups.extend(riddled.into_iter().map(|p| Group { why: Why::Deleted, parts: vec![p] }));
    let (full, small): (Vec<_>, Vec<_>) = live.into_iter().partition(|p| is_full(p, terms));
    groups.extend(joined(small, terms));
    let crowded = Layout::new(def, &full).find_crowded(terms.merge_bytes());
    groups.extend(crowded.map(|positions| Group { why: Why::Overlap, parts: select(&full, positions) }));
    groups
}

/// The groups of an OPTIMIZE.
fn plan_optimize(def: &TableDef, parts: &[Arc<Part>], terms: &Terms) -> Vec<Group> {
    let (full, small): (Vec<_>, Vec<_>) = parts.iter().cloned().partition(|part| is_full(part, terms));
    let is_little = small.iter().map(|part| weight(part)).sum::<u64>() * FULL_FRACTION < terms.part_bytes;
    let clusters = Layout::new(def, &full).list_clusters();
    // A few new rows are not worth writing a whole sorted table again.
    if is_little && !clusters.is_empty() && clusters.iter().all(|cluster| cluster.len() == 1) {
        let mut groups = pack(def, &small, (0..small.len()).map(|position| vec![position]).collect(), terms);
        groups.extend(plan_disjoint(def, &full, terms));
        return groups;
    }
    plan_disjoint(def, parts, terms)
}

/// Merges parts that overlap, whatever their size, and packs small ones only with their neighbours in key order. So the new parts
/// do not overlap, and no row has to be written again.
fn plan_disjoint(def: &TableDef, parts: &[Arc<Part>], terms: &Terms) -> Vec<Group> {
    let is_loose = |position: &usize| is_outdated(def, &parts[*position], terms) || !is_full(&parts[*position], terms);
    let layout = Layout::new(def, parts);
    let unsorted = layout.list_unsorted().filter(is_loose).map(|position| vec![position]);
    let mut groups = pack(def, parts, unsorted.collect(), terms);
    let mut neighbours = Vec::new();
    for cluster in layout.list_clusters() {
        let bytes = cluster.iter().map(|position| weight(&parts[*position])).sum::<u64>();
        if cluster.iter().all(is_loose) && bytes <= terms.part_bytes {
            neighbours.push(cluster);
            continue;
        }
        groups.extend(pack(def, parts, std::mem::take(&mut neighbours), terms));
        match cluster[..] {
            [position] if !is_loose(&position) => {}
            [_] => groups.extend(pack(def, parts, vec![cluster], terms)),
            _ => {
                let merges = layout.split_cluster(&cluster, terms.merge_bytes()).into_iter();
                groups.extend(merges.map(|merge| Group { why: Why::Overlap, parts: select(parts, merge) }));
            }
        }
    }
    groups.extend(pack(def, parts, neighbours, terms));
    groups
}

/// The parts at these positions, in the order of `parts`.
fn select(parts: &[Arc<Part>], mut positions: Vec<usize>) -> Vec<Arc<Part>> {
    positions.sort_unstable();
    positions.into_iter().map(|position| parts[position].clone()).collect()
}

/// The memory that it takes to read a part from start to end.
pub(super) fn estimate_reader_bytes(part: &Part) -> u64 {
    let row_group = part.meta.size / (part.meta.row_groups.len() as u64).max(1);
    let batches = part.meta.rows.div_ceil(CHUNK_ROWS as u64).max(1);
    row_group + raw_bytes(part) / batches * READER_BATCHES.min(batches)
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

/// Whether a part that existed when OPTIMIZE began has deleted rows, lacks the paths of its documents, or may be older than a
/// text search index.
fn is_outdated(def: &TableDef, part: &Part, terms: &Terms) -> bool {
    let may_lack_filters = part.meta.table_version < def.version && indexed_columns(def).next().is_some();
    let is_stored = |column: &ColumnDef| part.meta.columns.iter().any(|stats| stats.column == column.id);
    let lacks_paths = terms.may_shred && !part.meta.is_shredded && list_candidates(def, part.meta.rows).any(is_stored);
    (part.deleted_rows() > 0 || may_lack_filters || lacks_paths)
        && terms.asked.is_some_and(|asked| asked.contains(&part.meta.path))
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

/// Packs consecutive sets of positions into as few parts as possible. A part that stands alone and is up to date stays.
fn pack(def: &TableDef, parts: &[Arc<Part>], sets: Vec<Vec<usize>>, terms: &Terms) -> Vec<Group> {
    let mut packs: Vec<(u64, u64, Vec<usize>)> = Vec::new();
    for set in sets {
        let sum = |measure: fn(&Part) -> u64| set.iter().map(|position| measure(&parts[*position])).sum::<u64>();
        let (bytes, rows) = (sum(weight), sum(Part::rows));
        match packs.last_mut() {
            Some((b, r, pack)) if *b + bytes <= terms.part_bytes && *r + rows <= PART_ROWS_MAX as u64 => {
                (*b, *r) = (*b + bytes, *r + rows);
                pack.extend(set);
            }
            _ => packs.push((bytes, rows, set)),
        }
    }
    let worth = |parts: &Vec<Arc<Part>>| parts.len() > 1 || parts.iter().any(|p| is_outdated(def, p, terms));
    let packs = packs.into_iter().map(|(_, _, positions)| select(parts, positions)).filter(worth);
    let why = |parts: &[Arc<Part>]| if parts.len() > 1 { Why::Small } else { Why::Deleted };
    packs.map(|parts| Group { why: why(&parts), parts }).collect()
}

#[cfg(test)]
mod tests;
