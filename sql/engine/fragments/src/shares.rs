//! Divides the rows of a table among nodes.
//!
//! A node's share of a part is that part with all other rows marked as deleted. Scans, statistics and the column cache
//! therefore need no notion of shares.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::RecordBatch;
use roaring::RoaringBitmap;
use sightline_storage::cluster::NodeId;
use sightline_storage::column_cache::CHUNK_ROWS;
use sightline_storage::parts::Part;
use sightline_storage::table::Deletion;
use sightline_types::error::{Error, Result};

use crate::hash_value;

/// No piece is larger than a share divided by this, so that shares come out even.
const PIECES_PER_SHARE: u64 = 4;

/// The rows that one node reads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Share {
    pub parts: Vec<Arc<Part>>,
    pub hot: Vec<RecordBatch>,
}

impl Share {
    pub(crate) fn count_rows(&self) -> u64 {
        let hot = self.hot.iter().map(|batch| batch.num_rows() as u64);
        self.parts.iter().map(|part| part.rows()).chain(hot).sum()
    }

    /// Adds the rows of a part that are in `ranges`.
    fn add_ranges(&mut self, part: &Arc<Part>, ranges: &[Range<u64>]) -> Result<()> {
        let position = |row: u64| u32::try_from(row).map_err(|_| Error::internal("a part has too many rows"));
        let mut hidden = RoaringBitmap::new();
        hidden.insert_range(0..position(part.meta.rows)?);
        for range in ranges {
            hidden.remove_range(position(range.start)?..position(range.end)?);
        }
        if let Some(deleted) = part.deletion.as_ref().map(Deletion::positions) {
            hidden -= deleted;
        }
        if hidden.is_empty() {
            self.parts.push(part.clone());
        } else if hidden.len() < part.rows() {
            let share = part.without(&hidden).ok_or_else(|| Error::internal("a share hides deleted rows"))?;
            self.parts.push(Arc::new(share));
        }
        Ok(())
    }
}

/// Cuts the rows into consecutive shares, so that reading the shares in order reads the rows in order.
pub(crate) fn divide_in_order(parts: &[Arc<Part>], hot: &[RecordBatch], count: usize) -> Result<Vec<Share>> {
    let sizes = parts.iter().map(|part| part.meta.rows).chain(hot.iter().map(|batch| batch.num_rows() as u64));
    let share_rows = sizes.sum::<u64>().div_ceil(count as u64);
    let build_share = |number: u64| {
        let (mut share, mut offset) = (Share::default(), 0);
        let mut find_overlap = |rows: u64| {
            let clamp = |row: u64| row.saturating_sub(offset).min(rows);
            let overlap = clamp(number * share_rows)..clamp((number + 1) * share_rows);
            offset += rows;
            Some(overlap).filter(|overlap| !overlap.is_empty())
        };
        for part in parts {
            if let Some(range) = find_overlap(part.meta.rows) {
                share.add_ranges(part, &[range])?;
            }
        }
        for batch in hot {
            if let Some(Range { start, end }) = find_overlap(batch.num_rows() as u64) {
                share.hot.push(batch.slice(start as usize, (end - start) as usize));
            }
        }
        Ok(share)
    };
    (0..count as u64).map(build_share).collect()
}

/// Divides parts evenly. The last node also reads `hot_rows` other rows.
///
/// A small part goes whole to the node that its path hashes to, so only that node caches it. A large one is striped over
/// all nodes, so that a filter on a range of the sort key leaves work for each.
pub(crate) fn divide_evenly(parts: &[Arc<Part>], nodes: &[NodeId], hot_rows: u64) -> Result<Vec<Share>> {
    let total = hot_rows + parts.iter().map(|part| part.meta.rows).sum::<u64>();
    let share_rows = total.div_ceil(nodes.len() as u64);
    let piece_rows = share_rows.div_ceil(PIECES_PER_SHARE).max(1).next_multiple_of(CHUNK_ROWS as u64);
    let mut shares = vec![Share::default(); nodes.len()];
    let mut loads = vec![0; nodes.len()];
    loads[nodes.len() - 1] = hot_rows;
    let find_least_loaded = |loads: &[u64]| (0..loads.len()).min_by_key(|&n| loads[n]).expect("there is a node");
    let (mut small, large): (Vec<_>, Vec<_>) = parts.iter().partition(|part| part.meta.rows <= piece_rows);
    small.sort_by_key(|part| Reverse(part.meta.rows));
    for part in small {
        let with_room = (0..nodes.len()).filter(|&n| loads[n] + part.meta.rows <= share_rows);
        let preferred = with_room.max_by_key(|&n| hash_value((&part.meta.path, nodes[n].0)));
        let chosen = preferred.unwrap_or_else(|| find_least_loaded(&loads));
        loads[chosen] += part.meta.rows;
        shares[chosen].parts.push(part.clone());
    }
    for part in large {
        let mut ranges = vec![Vec::new(); nodes.len()];
        for piece in list_pieces(&part.meta.row_groups, piece_rows) {
            let chosen = find_least_loaded(&loads);
            loads[chosen] += piece.end - piece.start;
            ranges[chosen].push(piece);
        }
        for (share, ranges) in shares.iter_mut().zip(ranges) {
            share.add_ranges(part, &ranges)?;
        }
    }
    Ok(shares)
}

/// Row groups, cut further where they exceed `piece_rows`.
fn list_pieces(row_groups: &[u64], piece_rows: u64) -> Vec<Range<u64>> {
    let (mut pieces, mut start) = (Vec::new(), 0);
    for rows in row_groups {
        let end = start + rows;
        pieces.extend((start..end).step_by(piece_rows as usize).map(|from| from..end.min(from + piece_rows)));
        start = end;
    }
    pieces
}
