//! Features as numbers: a number is standardised, and a text becomes one column for each of its frequent values.

use arrow::array::ArrayRef;
use datafusion::execution::memory_pool::MemoryReservation;
use serde::{Deserialize, Serialize};
use sightline_types::error::Result;

use crate::control::Control;
use crate::values::{to_numbers, to_strings};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Encoding {
    Number {
        mean: f64,
        scale: f64,
    },
    /// The values are sorted.
    Category {
        values: Vec<String>,
    },
}

impl Encoding {
    pub(crate) fn width(&self) -> usize {
        match self {
            Encoding::Number { .. } => 1,
            Encoding::Category { values } => values.len(),
        }
    }
}

/// The first column of each feature, and then the number of columns.
pub(crate) fn list_starts(encodings: &[Encoding]) -> Vec<usize> {
    let mut starts = vec![0];
    for (feature, encoding) in encodings.iter().enumerate() {
        starts.push(starts[feature] + encoding.width());
    }
    starts
}

/// The mean and the population's standard deviation, by Welford's method. Equal values have a deviation of exactly 0.
pub(crate) fn measure_spread(values: impl Iterator<Item = f64>) -> (f64, f64) {
    let mut spread = Spread::default();
    values.for_each(|value| spread.add(value));
    (spread.mean, (spread.squares / spread.count).sqrt())
}

#[derive(Default)]
pub(crate) struct Spread {
    count: f64,
    mean: f64,
    /// The sum of the squared differences from the mean.
    pub(crate) squares: f64,
}

impl Spread {
    pub(crate) fn add(&mut self, value: f64) {
        let difference = value - self.mean;
        self.count += 1.0;
        self.mean += difference / self.count;
        self.squares += difference * (value - self.mean);
    }
}

/// A column of the design matrix and its value.
pub(crate) type Entry = (usize, f64);

/// A sparse design matrix, with one entry for each feature of each row. A NULL or an unknown category has the value 0.
pub(crate) struct Design {
    pub(crate) rows: usize,
    /// See [`list_starts`].
    pub(crate) starts: Vec<usize>,
    /// False for rows with a number that is not finite.
    pub(crate) is_valid: Vec<bool>,
    features: usize,
    entries: Vec<Entry>,
    _memory: MemoryReservation,
}

impl Design {
    /// A matrix of zeros.
    pub(crate) fn new(encodings: &[Encoding], rows: usize, control: &Control) -> Result<Design> {
        let (features, starts) = (encodings.len(), list_starts(encodings));
        let memory = control.hold(rows * (features * size_of::<Entry>() + 1))?;
        let entries = Vec::from_iter(starts[..features].iter().map(|start| (*start, 0.0))).repeat(rows);
        Ok(Design { rows, starts, is_valid: vec![true; rows], features, entries, _memory: memory })
    }

    /// Encodes one array for each feature.
    pub(crate) fn from_arrays(encodings: &[Encoding], arrays: &[ArrayRef], control: &Control) -> Result<Design> {
        let mut design = Design::new(encodings, arrays.first().map_or(0, |array| array.len()), control)?;
        for (feature, (encoding, array)) in encodings.iter().zip(arrays).enumerate() {
            if matches!(encoding, Encoding::Number { .. }) {
                for (row, value) in to_numbers(array)?.iter().enumerate() {
                    value.into_iter().for_each(|value| design.set_number(row, feature, encoding, value));
                }
            } else {
                for (row, text) in to_strings(array)?.iter().enumerate() {
                    text.into_iter().for_each(|text| design.set_category(row, feature, encoding, text));
                }
            }
        }
        Ok(design)
    }

    pub(crate) fn set_number(&mut self, row: usize, feature: usize, encoding: &Encoding, value: f64) {
        let Encoding::Number { mean, scale } = encoding else { return };
        match (value - mean) / scale {
            scaled if scaled.is_finite() => self.entries[row * self.features + feature].1 = scaled,
            _ => self.is_valid[row] = false,
        }
    }

    pub(crate) fn set_category(&mut self, row: usize, feature: usize, encoding: &Encoding, text: &str) {
        if let Encoding::Category { values } = encoding
            && let Ok(position) = values.binary_search_by(|value| value.as_str().cmp(text))
        {
            self.entries[row * self.features + feature] = (self.starts[feature] + position, 1.0);
        }
    }

    pub(crate) fn width(&self) -> usize {
        self.starts[self.features]
    }

    pub(crate) fn row(&self, row: usize) -> &[Entry] {
        &self.entries[row * self.features..(row + 1) * self.features]
    }

    pub(crate) fn compute_means(&self) -> Vec<f64> {
        let mut means = vec![0.0; self.width()];
        add_scaled(&mut means, &self.entries, 1.0 / self.rows as f64);
        means
    }
}

/// The dot product of a row and a dense vector.
pub(crate) fn multiply(row: &[Entry], vector: &[f64]) -> f64 {
    let mut sum = 0.0;
    for (column, value) in row {
        sum += value * vector[*column];
    }
    sum
}

/// Adds a multiple of a row to a dense vector.
pub(crate) fn add_scaled(vector: &mut [f64], row: &[Entry], factor: f64) {
    for (column, value) in row {
        vector[*column] += value * factor;
    }
}
