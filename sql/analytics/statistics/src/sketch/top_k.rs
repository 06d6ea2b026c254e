//! `approx_top_k`: the most frequent values.

use std::cmp::Reverse;
use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::datatypes::{DataType, Field};
use arrow::row::{RowConverter, SortField};
use datafusion::common::ScalarValue;
use datafusion::common::utils::SingleRowListArrayBuilder;
use datasketches::frequencies::{ErrorType, FrequentItemsSketch, Row};
use sightline_context::registry::Registry;
use sightline_types::error::Result;

use super::aggregate::{Input, Size, Sketch, SketchAggregate};
use super::build_value_error;
use super::items::visit_rows;

/// The sketch has at least this many counters, and this many for each value that is asked for.
const COUNTERS_MIN: usize = 4096;
const COUNTERS_PER_VALUE: usize = 64;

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
        values_seen: 0,
        bytes_seen: 0,
    }))
}

#[derive(Debug)]
struct TopK {
    k: usize,
    /// By values in Arrow's row format.
    counts: FrequentItemsSketch<Vec<u8>>,
    converter: RowConverter,
    /// For the average size of a value.
    values_seen: usize,
    bytes_seen: usize,
}

impl TopK {
    fn list_counts(&self) -> Vec<Row<Vec<u8>>> {
        self.counts.frequent_items(ErrorType::NoFalseNegatives)
    }
}

impl Sketch for TopK {
    fn add_values(&mut self, values: &ArrayRef, _: &Field) -> datafusion::common::Result<()> {
        visit_rows(&self.converter, values, |value| {
            self.counts.update_ref(value);
            (self.values_seen, self.bytes_seen) = (self.values_seen + 1, self.bytes_seen + value.len());
        })
    }

    fn merge(&mut self, mut bytes: &[u8]) -> Result<()> {
        while let Some((count, rest)) = bytes.split_first_chunk()
            && let Some((length, rest)) = rest.split_first_chunk()
            && let Some((value, rest)) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)
        {
            self.counts.update_with_weight_ref(value, u64::from_le_bytes(*count));
            (self.values_seen, self.bytes_seen) = (self.values_seen + 1, self.bytes_seen + value.len());
            bytes = rest;
        }
        Ok(())
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        for row in self.list_counts() {
            bytes.extend_from_slice(&row.lower_bound().to_le_bytes());
            bytes.extend_from_slice(&(row.item().len() as u32).to_le_bytes());
            bytes.extend_from_slice(row.item());
        }
        Some(bytes)
    }

    fn evaluate(&mut self) -> datafusion::common::Result<ScalarValue> {
        let mut rows = self.list_counts();
        rows.sort_unstable_by(|a, b| (Reverse(a.estimate()), a.item()).cmp(&(Reverse(b.estimate()), b.item())));
        let parser = self.converter.parser();
        let values =
            self.converter.convert_rows(rows.iter().take(self.k).map(|row| parser.parse(row.item())))?.remove(0);
        Ok(ScalarValue::List(Arc::new(SingleRowListArrayBuilder::new(values).build_list_array())))
    }

    fn size(&self) -> usize {
        let values = self.counts.num_retained() * self.bytes_seen.div_ceil(self.values_seen.max(1));
        self.counts.estimated_size() + values + self.converter.size()
    }
}
