//! The training rows in memory: all of them, or a uniform sample of `max_rows`.

use arrow::array::{Array, Float64Array, RecordBatch, StringViewArray};
use hashbrown::HashMap;
use sightline_types::error::Result;

use crate::control::Control;
use crate::options::Options;
use crate::stored::{ModelColumn, Signature, ValueKind};
use crate::values::{out_of_range, to_numbers, to_strings};

/// What an entry of a dictionary takes beside its text.
const ENTRY_BYTES: usize = 96;

/// Gives each distinct string a code.
#[derive(Default)]
pub(super) struct Dictionary {
    codes: HashMap<String, u32>,
}

impl Dictionary {
    pub(super) fn encode(&mut self, text: &str, control: &Control) -> Result<u32> {
        if let Some(code) = self.codes.get(text) {
            return Ok(*code);
        }
        control.reserve(text.len() + ENTRY_BYTES)?;
        let code = self.codes.len() as u32;
        self.codes.insert(text.to_string(), code);
        Ok(code)
    }

    /// Returns the strings in order, and for each code the position of its string.
    pub(super) fn sort(self) -> (Vec<String>, Vec<u32>) {
        let mut entries = Vec::from_iter(self.codes);
        entries.sort_unstable();
        let mut positions = vec![0; entries.len()];
        for (position, (_, code)) in entries.iter().enumerate() {
            positions[*code as usize] = position as u32;
        }
        (entries.into_iter().map(|(text, _)| text).collect(), positions)
    }
}

/// Collects rows by reservoir sampling. A cell is a number or the code of a string, and NaN for NULL.
pub(super) struct Sample {
    columns: Vec<ModelColumn>,
    /// One for each column of strings.
    dictionaries: Vec<Option<Dictionary>>,
    has_label: bool,
    max_rows: usize,
    rows_seen: usize,
    cells: Vec<f64>,
    rng: fastrand::Rng,
}

/// The rows of a [`Sample`], in a random order that depends only on their values and the seed.
pub(super) struct Rows {
    /// For each column of strings, its distinct values in order. A cell is a position in that list.
    pub(super) strings: Vec<Option<Vec<String>>>,
    cells: Vec<f64>,
    order: Vec<u32>,
}

enum Values {
    Numbers(Float64Array),
    Strings(StringViewArray),
}

impl Sample {
    pub(super) fn new(signature: &Signature, options: &Options) -> Sample {
        let features = signature.features.iter().map(|feature| feature.kind == ValueKind::Text);
        let has_strings = features.chain(signature.label.as_ref().map(|_| signature.has_classes));
        Sample {
            columns: signature.features.iter().chain(&signature.label).cloned().collect(),
            dictionaries: has_strings.map(|has| has.then(Dictionary::default)).collect(),
            has_label: signature.label.is_some(),
            max_rows: options.count("max_rows"),
            rows_seen: 0,
            cells: Vec::new(),
            rng: options.create_rng(),
        }
    }

    pub(super) fn push(&mut self, batch: &RecordBatch, control: &Control) -> Result<()> {
        let width = self.columns.len();
        let arrays = batch.columns().iter().zip(&self.dictionaries).map(|(array, dictionary)| match dictionary {
            Some(_) => to_strings(array).map(Values::Strings),
            None => to_numbers(array).map(Values::Numbers),
        });
        let arrays = arrays.collect::<Result<Vec<_>>>()?;
        self.grow((self.rows_seen + batch.num_rows()).min(self.max_rows) * width, control)?;
        for row in 0..batch.num_rows() {
            if self.has_label && batch.column(width - 1).is_null(row) {
                continue;
            }
            self.rows_seen += 1;
            let slot = if self.rows_seen <= self.max_rows {
                self.cells.resize(self.rows_seen * width, f64::NAN);
                self.rows_seen - 1
            } else {
                self.rng.u64(..self.rows_seen as u64) as usize
            };
            if slot < self.max_rows {
                for (column, array) in arrays.iter().enumerate() {
                    self.cells[slot * width + column] = self.read_cell(column, array, row, control)?;
                }
            }
        }
        Ok(())
    }

    fn grow(&mut self, cells: usize, control: &Control) -> Result<()> {
        let before = self.cells.capacity();
        if cells > before {
            let after = cells.max(before * 2).min(self.max_rows * self.columns.len());
            control.reserve((after - before) * size_of::<f64>())?;
            self.cells.reserve_exact(after - self.cells.len());
        }
        Ok(())
    }

    fn read_cell(&mut self, column: usize, array: &Values, row: usize, control: &Control) -> Result<f64> {
        match (array, &mut self.dictionaries[column]) {
            (Values::Strings(strings), Some(dictionary)) if strings.is_valid(row) => {
                dictionary.encode(strings.value(row), control).map(f64::from)
            }
            (Values::Numbers(numbers), _) if numbers.is_valid(row) => match numbers.value(row) {
                value if value.is_finite() => Ok(value),
                _ => Err(out_of_range(format!(
                    "column \"{}\" has a value that is not finite",
                    self.columns[column].name
                ))),
            },
            _ => Ok(f64::NAN),
        }
    }

    pub(super) fn finish(self, options: &Options, control: &Control) -> Result<Rows> {
        let Sample { dictionaries, mut cells, max_rows, rows_seen, .. } = self;
        if rows_seen > max_rows {
            control.notify(format!("the model is trained on a sample of {max_rows} of {rows_seen} rows"));
        }
        let (width, mut strings) = (dictionaries.len(), Vec::new());
        for (column, dictionary) in dictionaries.into_iter().enumerate() {
            control.check()?;
            strings.push(dictionary.map(|dictionary| {
                let (sorted, positions) = dictionary.sort();
                for cell in cells.iter_mut().skip(column).step_by(width).filter(|cell| !cell.is_nan()) {
                    *cell = f64::from(positions[*cell as usize]);
                }
                sorted
            }));
        }
        // A parallel scan returns rows in any order, which must not change the model.
        control.reserve(cells.len() / width * size_of::<u32>())?;
        let mut order = Vec::from_iter(0..(cells.len() / width) as u32);
        let read_bits = |row: u32| cells[row as usize * width..][..width].iter().map(|cell| cell.to_bits());
        order.sort_unstable_by(|a, b| read_bits(*a).cmp(read_bits(*b)));
        options.create_rng().shuffle(&mut order);
        Ok(Rows { strings, cells, order })
    }
}

impl Rows {
    pub(super) fn count(&self) -> usize {
        self.order.len()
    }

    pub(super) fn get(&self, row: usize, column: usize) -> f64 {
        self.cells[self.order[row] as usize * self.strings.len() + column]
    }
}
