//! The ways to read a table: at the home, in shares, in slices of a key, or whole on every node.

use datafusion::common::Result;
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::{LogicalPlan, Sort, TableScan};
use sightline_functions::error::to_datafusion;
use sightline_optimizer::{KeyRanges, NodeSize, estimate_key_ranges};
use sightline_plan::distribute::find_files;
use sightline_scan::table::Table;

use super::cost::{price_files, price_hot_rows, price_node, price_overlap, price_search, price_slicing};
use super::keys::find_position;
use super::slicing::trace_column;
use super::{Candidate, GAIN_MIN, Placer, start_candidate};
use crate::slices::{Reading, Slice, build_value, find_stored_position};
use crate::stage::find_table;
use crate::tables::HOT_BYTES_MAX;

/// Zone maps are not consulted for a smaller table.
const PRUNED_ROWS_MIN: u64 = 100_000;
/// Fewer rows are read whole or sent.
const SLICED_ROWS_MIN: u64 = 20_000;
/// The fullest slice may have so many times its share of the rows.
const SKEW_MAX: f64 = 1.25;
/// Slices may make the nodes read a table so many times. Beyond that, more nodes would not add to the cached data.
const READS_MAX: f64 = 3.0;
/// A table counts as ordered by a column if a quarter of its values lie in less than this share of its rows.
const ORDERED_QUARTER_MAX: f64 = 0.6;

pub(super) struct Scans {
    pub home: Candidate,
    /// In shares, and in slices of each wanted key.
    pub spread: Vec<Candidate>,
    pub whole: Option<Candidate>,
}

/// A scan of a table that workers know.
struct Subject<'a> {
    node: &'a LogicalPlan,
    scan: &'a TableScan,
    table: &'a Table,
    /// Those that zone maps leave.
    rows: f64,
    width: f64,
    /// The costs of finding the rows that pass, and of returning them.
    search: f64,
    work: f64,
}

impl Placer<'_> {
    /// `wanted` are the positions of the columns that later operators join or group by.
    pub(super) fn place_scan(
        &self,
        node: &LogicalPlan,
        scan: &TableScan,
        size: &NodeSize,
        wanted: &[usize],
    ) -> Result<Scans> {
        let work = price_node(node, size);
        let start =
            |cost, filterable| Scans { home: start_candidate(node, cost, filterable), spread: Vec::new(), whole: None };
        if let Some(files) = find_files(scan) {
            let (cost, nodes) = (price_files(files.count_bytes()) + work, self.nodes.min(files.count()) as f64);
            let can_spread = self.divides_files && scan.fetch.is_none() && self.is_portable(node);
            let spread = can_spread.then(|| start_reading(node, cost / nodes, None, Reading::Shares));
            return Ok(Scans { spread: Vec::from_iter(spread), ..start(cost, None) });
        }
        let Some(table) = find_table(scan) else { return Ok(start(work, None)) };
        let snapshot = table.snapshot();
        let rows = match snapshot.rows() {
            rows if self.is_forced || rows < PRUNED_ROWS_MIN => rows,
            _ => table.rows_left(self.state, &unnormalize_cols(scan.filters.iter().cloned()))?,
        };
        let search = price_search(rows as f64, &scan.filters);
        let mut scans = start(search + work, Some(work));
        let known = self.committed.tables.get(&snapshot.def.id).filter(|known| known.def == snapshot.def);
        let has_hidden_columns = scan.source.schema().fields().len() > snapshot.def.columns.len();
        let Some(known) = known.filter(|_| !has_hidden_columns && scan.fetch.is_none() && self.is_portable(node))
        else {
            return Ok(scans);
        };
        // Hot rows stay at the home.
        let hot = if self.is_forced { 0.0 } else { snapshot.hot_rows() as f64 / rows.max(1) as f64 };
        let share = hot.max(1.0 / self.nodes as f64);
        if rows > 0 && share < GAIN_MIN {
            scans.spread.push(start_reading(node, (search + work) * share, Some(work * share), Reading::Shares));
        }
        // Only the home has the parts of an open transaction, or those that were merged since an old snapshot.
        let is_listed = || {
            known.parts.is_same(&snapshot.parts)
                || snapshot.parts.iter().all(|part| known.parts.find(&part.meta.path).is_some())
        };
        if self.avoids_exchanges && is_listed() {
            let subject = Subject { node, scan, table, rows: rows as f64, width: size.width, search, work };
            scans.whole = self.read_whole(&subject);
            if self.is_forced || rows >= SLICED_ROWS_MIN {
                scans.spread.extend(self.read_slices(&subject, wanted)?);
            }
        }
        Ok(scans)
    }

    /// How many rows one node looks at for `ORDER BY … LIMIT`, if it can stop early because the table is stored in that order.
    pub(super) fn count_ranked_rows(&self, sort: &Sort, size: &NodeSize) -> Option<f64> {
        let (fetch, mut node) = (sort.fetch?, sort.input.as_ref());
        let mut position = find_position(&sort.expr.first()?.expr, node.schema())?;
        while matches!(node, LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_)) {
            (position, node) = (trace_column(node, position)?.1, node.inputs()[0]);
        }
        let LogicalPlan::TableScan(scan) = node else { return None };
        let (table, key) =
            (find_table(scan).filter(|table| !table.is_protected())?, find_stored_position(scan, position));
        let quarters = estimate_key_ranges(self.ctx, self.state, table, &[], &[key], 4).pop()??;
        let passed = size.inputs.first()?.rows / table.snapshot().rows().max(1) as f64;
        (quarters.read < ORDERED_QUARTER_MAX).then_some(fetch as f64 / passed)
    }

    fn read_whole(&self, subject: &Subject<'_>) -> Option<Candidate> {
        let Subject { node, table, rows, width, search, work, .. } = *subject;
        let (hot_bytes, nodes) = (table.snapshot().hot_bytes(), self.nodes as f64);
        let extra = price_overlap(rows * (1.0 - 1.0 / nodes), width) + price_hot_rows(hot_bytes as f64 * (nodes - 1.0));
        let whole = start_reading(node, search + work + extra, Some(work), Reading::Whole);
        (hot_bytes <= HOT_BYTES_MAX).then_some(Candidate { is_spread: false, ..whole })
    }

    fn read_slices(&self, subject: &Subject<'_>, wanted: &[usize]) -> Result<Vec<Candidate>> {
        let Subject { node, scan, table, rows, width, search, work } = *subject;
        let is_sliceable = |key: &usize| build_value(0, scan.projected_schema.field(*key).data_type()).is_some();
        let keys = wanted.iter().copied().filter(is_sliceable).collect::<Vec<_>>();
        // The cuts come from a sample, and would show values of rows that the role cannot see.
        if keys.is_empty() || table.is_protected() {
            return Ok(Vec::new());
        }
        let (stored, nodes) = (Vec::from_iter(keys.iter().map(|&key| find_stored_position(scan, key))), self.nodes);
        let all = estimate_key_ranges(self.ctx, self.state, table, &scan.filters, &stored, nodes);
        let mut found = Vec::new();
        for (key, ranges) in keys.into_iter().zip(all) {
            let Some(KeyRanges { cuts, kept, read }) = ranges else { continue };
            let ty = scan.projected_schema.field(key).data_type();
            let is_even = kept * nodes as f64 <= SKEW_MAX && read * nodes as f64 <= READS_MAX;
            if !(self.is_forced || is_even) || cuts.iter().any(|&cut| build_value(cut, ty).is_none()) {
                continue;
            }
            let sent_bytes = count_sent_bytes(subject, key, &cuts)?;
            if sent_bytes > (HOT_BYTES_MAX * (nodes as u64 - 1)) as f64 {
                continue;
            }
            let reading = (search + price_slicing(rows)) * read + price_overlap(rows * (read - kept).max(0.0), width);
            let cost = reading + work * kept + price_hot_rows(sent_bytes);
            let sliced = start_reading(node, cost, Some(work * kept), Reading::Slices { key, cuts: cuts.into() });
            found.push(Candidate { sliced_by: vec![key], ..sliced });
        }
        Ok(found)
    }
}

/// The bytes of the hot rows outside the home's slice.
fn count_sent_bytes(subject: &Subject<'_>, key: usize, cuts: &[i64]) -> Result<f64> {
    let (scan, snapshot) = (subject.scan, subject.table.snapshot());
    if snapshot.hot_rows() == 0 {
        return Ok(0.0);
    }
    let own = Slice::list(scan, snapshot, key, cuts)?.pop().expect("the home has a slice");
    let hot = snapshot.hot().map_err(to_datafusion)?;
    let sent = hot.iter().map(|rows| Ok(own.test_rows(scan, rows)?.false_count())).sum::<Result<usize>>()?;
    Ok(snapshot.hot_bytes() as f64 * sent as f64 / snapshot.hot_rows() as f64)
}

fn start_reading(leaf: &LogicalPlan, cost: f64, filterable: Option<f64>, reading: Reading) -> Candidate {
    Candidate { is_spread: true, readings: vec![reading], ..start_candidate(leaf, cost, filterable) }
}
