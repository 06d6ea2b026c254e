//! Finds the parts of a sorted table whose ranges of the first `CLUSTER BY` column overlap.
//!
//! Ends that touch do not count, since equal keys may be in two parts however they are cut.

use std::cmp::Reverse;
use std::sync::Arc;

use arrow::array::Array;
use arrow::row::{OwnedRow, RowConverter, SortField};

use super::choice::estimate_reader_bytes;
use crate::catalog::TableDef;
use crate::parts::Part;

/// So many similar parts may hold one key before they are merged in the background.
const DEPTH_MAX: usize = 8;
/// A merge may always read so many parts, whatever memory that takes.
const INPUTS_MIN: usize = 8;
/// Parts are similar if their widths differ by at most this factor.
const WIDTH_FACTOR: usize = 2;

/// The key range of one part.
struct Span {
    /// Of the part, among those of the [`Layout`].
    position: usize,
    from: OwnedRow,
    to: OwnedRow,
    /// How many parts begin inside it. Each merge makes narrower parts, so this tells their generations apart.
    width: usize,
}

/// Where some parts lie in the order of their table. Its methods identify parts by their positions.
pub(super) struct Layout<'a> {
    parts: &'a [Arc<Part>],
    /// In key order.
    spans: Vec<Span>,
    /// For each part, its position in `spans`. None if its range is not known exactly.
    ranks: Vec<Option<usize>>,
}

impl<'a> Layout<'a> {
    pub(super) fn new(def: &TableDef, parts: &'a [Arc<Part>]) -> Layout<'a> {
        let mut spans = read_spans(def, parts).unwrap_or_default();
        spans.sort_by(|a, b| (&a.from, &a.to).cmp(&(&b.from, &b.to)));
        let mut ranks = vec![None; parts.len()];
        for rank in 0..spans.len() {
            let count_before = |key: &OwnedRow| spans.partition_point(|span| span.from < *key);
            spans[rank].width = count_before(&spans[rank].to) - count_before(&spans[rank].from);
            ranks[spans[rank].position] = Some(rank);
        }
        Layout { parts, spans, ranks }
    }

    /// The parts without a known range; all, if the table is not sorted.
    pub(super) fn list_unsorted(&self) -> impl Iterator<Item = usize> {
        (0..self.parts.len()).filter(|position| self.ranks[*position].is_none())
    }

    /// The other parts in key order, divided into sets that do not overlap each other.
    pub(super) fn list_clusters(&self) -> Vec<Vec<usize>> {
        let mut clusters: Vec<(&OwnedRow, Vec<usize>)> = Vec::new();
        for span in &self.spans {
            match clusters.last_mut() {
                Some((end, cluster)) if span.from < **end => {
                    *end = (*end).max(&span.to);
                    cluster.push(span.position);
                }
                _ => clusters.push((&span.to, vec![span.position])),
            }
        }
        clusters.into_iter().map(|(_, cluster)| cluster).collect()
    }

    /// Divides a cluster into merges whose readers fit into `bytes`. If one is not enough, the widest parts go first, and the
    /// others wait for the narrower parts that come of them.
    pub(super) fn split_cluster(&self, cluster: &[usize], bytes: u64) -> Vec<Vec<usize>> {
        let width = |position: &usize| self.ranks[*position].map_or(0, |rank| self.spans[rank].width);
        let widest = cluster.iter().map(width).max().unwrap_or_default();
        let is_wide = |position: &usize| are_similar(widest, width(position));
        let wide = cluster.iter().copied().filter(is_wide).collect::<Vec<_>>();
        let is_single = self.count_fitting(cluster, bytes) == cluster.len();
        let mut rest = if is_single || wide.len() <= DEPTH_MAX { cluster } else { &wide };
        let mut merges = Vec::new();
        while rest.len() > 1 {
            let merge;
            (merge, rest) = rest.split_at(self.count_fitting(rest, bytes));
            merges.push(merge.to_vec());
        }
        merges
    }

    /// Parts of a similar width of which too many hold one key, as many as fit into `bytes`. Narrow parts are not written again
    /// for each few wide ones that arrive, so a row is written once for each eightfold growth.
    pub(super) fn find_crowded(&self, bytes: u64) -> Option<Vec<usize>> {
        let mut open: Vec<&Span> = Vec::new();
        for (rank, span) in self.spans.iter().enumerate() {
            open.push(span);
            if self.spans.get(rank + 1).is_some_and(|next| next.from == span.from) {
                continue;
            }
            open.retain(|other| span.from < other.to);
            open.sort_by_key(|other| Reverse(other.width));
            let is_crowded = |window: &[&Span]| are_similar(window[0].width, window[DEPTH_MAX].width);
            let Some(first) = open.windows(DEPTH_MAX + 1).position(is_crowded) else { continue };
            let similar = open[first..].iter().take_while(|other| are_similar(open[first].width, other.width));
            let mut positions = similar.map(|other| other.position).collect::<Vec<_>>();
            positions.truncate(self.count_fitting(&positions, bytes));
            return Some(positions);
        }
        None
    }

    /// How many of the first parts one merge can read.
    fn count_fitting(&self, positions: &[usize], bytes: u64) -> usize {
        let mut total = 0;
        let fits = |position: &&usize| {
            total += estimate_reader_bytes(&self.parts[**position]);
            total <= bytes
        };
        positions.iter().take_while(fits).count().max(INPUTS_MIN).min(positions.len())
    }
}

/// Of parts that begin one after the other, the last holds fewer beginnings than the first, although it is as wide.
fn are_similar(wider: usize, narrower: usize) -> bool {
    wider <= narrower * WIDTH_FACTOR + DEPTH_MAX
}

fn read_spans(def: &TableDef, parts: &[Arc<Part>]) -> Option<Vec<Span>> {
    let column = def.cluster_by.first().and_then(|id| def.column_by_id(*id))?;
    let ty = column.ty.bare().arrow();
    let converter = RowConverter::new(vec![SortField::new(ty.clone())]).ok()?;
    let read_span = |(position, part): (usize, &Arc<Part>)| {
        // Bounds of long strings that were cut may overlap for ever.
        let stats = part.meta.columns.iter().find(|stats| stats.column == column.id && stats.exact)?;
        let bounds = stats.bounds.as_ref().filter(|bounds| *bounds.data_type() == ty)?;
        let rows = converter.convert_columns(std::slice::from_ref(bounds)).ok()?;
        Some(Span { position, from: rows.row(0).owned(), to: rows.row(1).owned(), width: 0 })
    };
    Some(parts.iter().enumerate().filter_map(read_span).collect())
}
