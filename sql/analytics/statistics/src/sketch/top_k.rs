//! `approx_top_k`: the most frequent values.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::datatypes::{DataType, Field};
use arrow::row::{RowConverter, SortField};
use datafusion::common::ScalarValue;
use datafusion::common::utils::SingleRowListArrayBuilder;
use datasketches::frequencies::{ErrorType, FrequentItemsSketch, Row};
use sightline_context::registry::Registry;
use sightline_functions::comparable::{is_plain, ordered_bytes};
use sightline_types::error::Result;

use super::aggregate::{Input, Size, Sketch, SketchAggregate};
use super::build_value_error;
use super::items::visit_rows;

/// The sketch has at least this many counters, and this many for each value that is asked for.
const COUNTERS_MIN: usize = 4096;
const COUNTERS_PER_VALUE: usize = 64;
/// What the map and the allocator add to each spelling.
const SPELLING_OVERHEAD: usize = 96;

pub(super) fn register(registry: &mut Registry) {
    SketchAggregate {
        syntax: "approx_top_k(value [, k])",
        input: Input::Any,
        size: Some(Size { name: "k", range: 1..=1000, default: 10 }),
        result: |item| DataType::new_list(item.clone(), true),
        create,
    }
    .register(
        registry,
        "An array of approximately the k most frequent values, the most frequent first.",
        "SELECT approx_top_k(word, 2) FROM unnest(ARRAY['a', 'b', 'a', 'c', 'b', 'a']) word",
    );
}

fn create(k: u16, ty: &DataType) -> Result<Box<dyn Sketch>> {
    let counters = (usize::from(k) * COUNTERS_PER_VALUE).next_power_of_two().max(COUNTERS_MIN);
    Ok(Box::new(TopK {
        k: k.into(),
        counts: FrequentItemsSketch::new(counters).map_err(build_value_error)?,
        converter: RowConverter::new(vec![SortField::new(ty.clone())])?,
        spellings: HashMap::new(),
        spelling_bytes: 0,
        values_seen: 0,
        bytes_seen: 0,
    }))
}

#[derive(Debug)]
struct TopK {
    k: usize,
    /// By values in Arrow's row format, or by their comparison keys if equal values can differ, as `1.0` and `1.00` do.
    counts: FrequentItemsSketch<Vec<u8>>,
    converter: RowConverter,
    /// For each such key, the first value that had it.
    spellings: HashMap<Vec<u8>, Vec<u8>>,
    spelling_bytes: usize,
    /// For the average size of a value.
    values_seen: usize,
    bytes_seen: usize,
}

impl TopK {
    fn list_counts(&self) -> Vec<Row<Vec<u8>>> {
        self.counts.frequent_items(ErrorType::NoFalseNegatives)
    }

    fn count_item(&mut self, item: &[u8], count: u64) {
        self.counts.update_with_weight_ref(item, count);
        (self.values_seen, self.bytes_seen) = (self.values_seen + 1, self.bytes_seen + item.len());
    }

    fn keep_spelling(&mut self, key: &[u8], value: &[u8]) {
        let measure = |key: &[u8], value: &[u8]| key.len() + value.len() + SPELLING_OVERHEAD;
        if self.spellings.contains_key(key) {
            return;
        }
        if self.spellings.len() > 2 * self.counts.max_map_size() {
            self.spellings.retain(|key, _| self.counts.lower_bound(key.as_slice()) > 0);
            self.spelling_bytes = self.spellings.iter().map(|(key, value)| measure(key, value)).sum();
        }
        self.spelling_bytes += measure(key, value);
        self.spellings.insert(key.to_vec(), value.to_vec());
    }
}

impl Sketch for TopK {
    fn add_values(&mut self, values: &ArrayRef, field: &Field) -> datafusion::common::Result<()> {
        if is_plain(field) {
            return visit_rows(&self.converter, values, |value| {
                self.counts.update_ref(value);
                (self.values_seen, self.bytes_seen) = (self.values_seen + 1, self.bytes_seen + value.len());
            });
        }
        let (keys, rows) =
            (ordered_bytes(values, field)?, self.converter.convert_columns(std::slice::from_ref(values))?);
        for (key, value) in keys.iter().zip(&rows).filter_map(|(key, value)| Some((key?, value))) {
            self.count_item(key, 1);
            self.keep_spelling(key, value.data());
        }
        Ok(())
    }

    fn merge(&mut self, mut bytes: &[u8]) -> Result<()> {
        let mut item: &[u8] = &[];
        while let Some((count, rest)) = bytes.split_first_chunk()
            && let Some((length, rest)) = rest.split_first_chunk()
            && let Some((value, rest)) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)
        {
            match u64::from_le_bytes(*count) {
                0 => self.keep_spelling(item, value),
                count => self.count_item(value, count),
            }
            (item, bytes) = (value, rest);
        }
        Ok(())
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        for row in self.list_counts() {
            // A spelling follows its key, with a count of 0.
            let spelling = self.spellings.get(row.item()).map(|value| (0, value));
            for (count, value) in std::iter::once((row.lower_bound(), row.item())).chain(spelling) {
                bytes.extend_from_slice(&count.to_le_bytes());
                bytes.extend_from_slice(&(value.len() as u32).to_le_bytes());
                bytes.extend_from_slice(value);
            }
        }
        Some(bytes)
    }

    fn evaluate(&mut self) -> datafusion::common::Result<ScalarValue> {
        let mut rows = self.list_counts();
        rows.sort_unstable_by(|a, b| (Reverse(a.estimate()), a.item()).cmp(&(Reverse(b.estimate()), b.item())));
        let parser = self.converter.parser();
        let values = rows.iter().take(self.k).map(|row| self.spellings.get(row.item()).unwrap_or(row.item()));
        let values = self.converter.convert_rows(values.map(|value| parser.parse(value)))?.remove(0);
        Ok(ScalarValue::List(Arc::new(SingleRowListArrayBuilder::new(values).build_list_array())))
    }

    fn size(&self) -> usize {
        let values = self.counts.num_retained() * self.bytes_seen.div_ceil(self.values_seen.max(1));
        self.counts.estimated_size() + values + self.spelling_bytes + self.converter.size()
    }
}
