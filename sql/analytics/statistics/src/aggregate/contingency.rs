//! Pearson's chi-square test of independence.

use arrow::array::{ArrayRef, AsArray};
use datafusion::common::Result;
use hashbrown::HashMap;

use super::{Decoder, Outcome, State, encode_key, encode_numbers};
use crate::distribution::compute_chi_square_tail;

/// The sorted list and the totals that the test makes for each cell.
const WORKING_CELL_BYTES: usize = 96;

/// The counts of the pairs of keys that occur.
#[derive(Debug, Default)]
pub(super) struct Table {
    /// By the two encoded keys.
    cells: HashMap<Vec<u8>, f64>,
    key_bytes: usize,
}

impl Table {
    fn add(&mut self, pair: &[u8], count: f64) {
        let cell = self.cells.entry_ref(pair).or_insert(0.0);
        if *cell == 0.0 {
            self.key_bytes += pair.len();
        }
        *cell += count;
    }
}

impl State for Table {
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()> {
        let list_keys = |n: usize| columns[n].as_binary::<i32>().iter().flatten();
        let mut pair = Vec::new();
        for (a, b) in list_keys(0).zip(list_keys(1)) {
            pair.clear();
            encode_key(a, &mut pair);
            pair.extend(b);
            self.add(&pair, 1.0);
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        for (pair, count) in &self.cells {
            encode_key(pair, out);
            encode_numbers(&[*count], out);
        }
    }

    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()> {
        while !input.is_empty() {
            let (pair, [count]) = (input.read_key()?, input.read_numbers()?);
            self.add(pair, count);
        }
        Ok(())
    }

    fn heap_size(&self) -> usize {
        self.cells.allocation_size() + self.key_bytes + self.cells.len() * WORKING_CELL_BYTES
    }
}

pub(super) fn run_chi_square_test(table: &mut Table) -> Option<Outcome> {
    let mut cells = Vec::with_capacity(table.cells.len());
    let (mut rows, mut columns) = (HashMap::<&[u8], f64>::new(), HashMap::<&[u8], f64>::new());
    for (pair, count) in &table.cells {
        let mut rest = Decoder(pair);
        let (a, b) = (rest.read_key().ok()?, rest.0);
        *rows.entry(a).or_default() += count;
        *columns.entry(b).or_default() += count;
        cells.push((a, b, *count));
    }
    if rows.len() < 2 || columns.len() < 2 {
        return None;
    }
    // A fixed order makes the rounding repeatable.
    cells.sort_unstable_by_key(|(a, b, _)| (*a, *b));
    let (total, df) = (rows.values().sum::<f64>(), (rows.len() - 1) as f64 * (columns.len() - 1) as f64);
    let statistic = if df == 1.0 {
        // Yates' correction. All four cells are equally far from what is expected.
        let (a, b, count) = cells[0];
        let distance = ((count - rows[a] * columns[b] / total).abs() - 0.5).max(0.0);
        distance * distance * total.powi(3) / rows.values().product::<f64>() / columns.values().product::<f64>()
    } else {
        let score_row = |row: &[(&[u8], &[u8], f64)]| {
            let share = rows[row[0].0] / total;
            let scores = row.iter().map(|(_, b, count)| (count - share * columns[*b]).powi(2) / (share * columns[*b]));
            // An empty cell contributes its expected count.
            scores.sum::<f64>() + share * (total - row.iter().map(|(_, b, _)| columns[*b]).sum::<f64>())
        };
        cells.chunk_by(|x, y| x.0 == y.0).map(score_row).sum::<f64>()
    };
    Outcome::new(statistic, Some(df), || compute_chi_square_tail(statistic, df))
}
