//! HyperLogLog: distinct counts that can be united.

use arrow::array::ArrayRef;
use arrow::datatypes::{DataType, Field};
use datafusion::common::ScalarValue;
use datasketches::hll::{HllSketch, HllType, HllUnion};
use sightline_context::registry::Registry;
use sightline_types::error::Result;

use super::aggregate::{Input, Size, Sketch, SketchAggregate};
use super::items::visit_items;
use super::scalar::Body;
use super::{build_damage_error, build_value_error};

const STORED_PRECISION: u16 = 12;
const COUNT_PRECISION: u8 = 14;
const PRECISION_MAX: u8 = 21;

pub(super) fn register(registry: &mut Registry) {
    let define_count = |syntax| SketchAggregate {
        syntax,
        input: Input::Any,
        size: None,
        result: |_| DataType::Int64,
        create: |_, _| Ok(Box::new(Hll { is_count: true, ..Hll::new(COUNT_PRECISION)? })),
    };
    define_count("approx_count_distinct(value)").register(
        registry,
        "The approximate number of distinct values. See [Sketches](sketches.md).",
        "SELECT approx_count_distinct(n % 100) FROM generate_series(1, 1000) n",
    );
    define_count("approx_distinct(value)").register(
        registry,
        "The same as `approx_count_distinct`.",
        "SELECT approx_distinct(n % 100) FROM generate_series(1, 1000) n",
    );
    SketchAggregate {
        syntax: "hll_sketch_agg(value [, precision])",
        input: Input::Items,
        size: Some(Size { name: "precision", range: 4..=PRECISION_MAX.into(), default: STORED_PRECISION }),
        result: |_| DataType::Binary,
        create: |precision, _| Ok(Box::new(Hll::new(precision as u8)?)),
    }
    .register(
        registry,
        "A HyperLogLog sketch of the distinct values.",
        "SELECT length(hll_sketch_agg(n)) FROM generate_series(1, 1000) n",
    );
    SketchAggregate {
        syntax: "hll_union_agg(sketch)",
        input: Input::Sketches,
        size: None,
        result: |_| DataType::Binary,
        create: |_, _| Ok(Box::new(Hll::new(PRECISION_MAX)?)),
    }
    .register(
        registry,
        "The union of HyperLogLog sketches.",
        "SELECT hll_sketch_estimate(hll_union_agg(s)) FROM (SELECT hll_sketch_agg(n) s FROM generate_series(1, 99) n GROUP BY n % 3) parts",
    );
    Body::Estimate(|bytes| Ok(read(bytes)?.estimate())).register(
        registry,
        "hll_sketch_estimate(sketch)",
        "The approximate number of distinct values in a HyperLogLog sketch.",
        "SELECT hll_sketch_estimate(hll_sketch_agg(n)) FROM generate_series(1, 1000) n",
    );
    Body::Combine(unite).register(
        registry,
        "hll_union(sketch, sketch)",
        "The union of two HyperLogLog sketches.",
        "SELECT hll_sketch_estimate(hll_union(hll_sketch_agg(n), hll_sketch_agg(-n))) FROM generate_series(1, 50) n",
    );
}

fn unite(a: &[u8], b: &[u8]) -> Result<Vec<u8>> {
    let mut all = Hll::new(PRECISION_MAX)?;
    all.merge(a)?;
    all.merge(b)?;
    Ok(all.union.serialize(HllType::Hll4))
}

fn read(bytes: &[u8]) -> Result<HllSketch> {
    let sketch = HllSketch::deserialize(bytes).map_err(|error| build_damage_error("HLL", error.message()))?;
    match has_consistent_registers(bytes) {
        Some(true) => Ok(sketch),
        _ => Err(build_damage_error("HLL", "Its registers do not match its header.")),
    }
}

/// The library trusts the counts and sums in the header, and may panic if they are wrong. They also serve as a checksum.
/// The offsets are those of the DataSketches format.
fn has_consistent_registers(bytes: &[u8]) -> Option<bool> {
    const REGISTER_MODE: u8 = 2;
    const COMPACT_FLAG: u8 = 8;
    const OVERFLOW_NIBBLE: u8 = 15;
    let [_, _, _, precision, table_bits, flags, base, mode] = *bytes.first_chunk::<8>()?;
    if mode & 3 != REGISTER_MODE {
        return Some(true);
    }
    let read_float = |at: usize| Some(f64::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
    let read_integer = |at: usize| Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?) as usize);
    let (running_estimate, sum) = (read_float(8)?, read_float(16)? + read_float(24)?);
    let (registers, data) = (1_usize << precision, bytes.get(40..)?);
    let mut counts = [0_usize; 64];
    let mut lowest = 0;
    match (mode >> 2) & 3 {
        0 => {
            let read_nibble = |slot: usize| Some((*data.get(slot / 2)? >> (slot % 2 * 4)) & 15);
            lowest = usize::from(base);
            for slot in 0..registers {
                if let nibble @ ..OVERFLOW_NIBBLE = read_nibble(slot)? {
                    *counts.get_mut(lowest + usize::from(nibble))? += 1;
                }
            }
            let mut overflows = read_integer(36)?;
            if overflows > 0 && flags & COMPACT_FLAG == 0 {
                overflows = 1_usize.checked_shl(table_bits.into())?;
            }
            for n in 0..overflows {
                match read_integer(40 + registers / 2 + 4 * n)? {
                    0 => {}
                    entry if read_nibble(entry % registers)? == OVERFLOW_NIBBLE => counts[entry >> 26] += 1,
                    _ => return Some(false),
                }
            }
        }
        1 => {
            for bit in (0..registers).map(|slot| slot * 6) {
                let pair = u16::from_le_bytes(*data.get(bit / 8..)?.first_chunk()?);
                counts[usize::from((pair >> (bit % 8)) & 63)] += 1;
            }
        }
        _ => {
            for value in data.get(..registers)? {
                *counts.get_mut(usize::from(*value))? += 1;
            }
        }
    }
    let expected: f64 = counts.iter().zip(0_i32..).map(|(count, value)| *count as f64 * 0.5_f64.powi(value)).sum();
    Some(
        counts.iter().sum::<usize>() == registers
            && *counts.get(lowest)? == read_integer(32)?
            && (sum - expected).abs() <= expected * 1e-9
            && (0.0..1e19).contains(&running_estimate),
    )
}

#[derive(Debug)]
struct Hll {
    union: HllUnion,
    /// The result is the estimate.
    is_count: bool,
}

impl Hll {
    fn new(precision: u8) -> Result<Hll> {
        Ok(Hll { union: HllUnion::new(precision).map_err(build_value_error)?, is_count: false })
    }
}

impl Sketch for Hll {
    fn add_values(&mut self, values: &ArrayRef, field: &Field) -> datafusion::common::Result<()> {
        visit_items(values, field, |item| self.union.update_value(item))
    }

    fn merge(&mut self, bytes: &[u8]) -> Result<()> {
        let other = read(bytes)?;
        if other.is_empty() {
            return Ok(());
        }
        // The library keeps its own precision for small inputs, so the result would depend on their sizes.
        if other.lg_config_k() < self.union.lg_config_k() {
            let finer = std::mem::replace(&mut self.union, Hll::new(other.lg_config_k())?.union);
            self.union.update(&finer.to_sketch(HllType::Hll8));
        }
        self.union.update(&other);
        Ok(())
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        Some(self.union.serialize(HllType::Hll4))
    }

    fn evaluate(&mut self) -> datafusion::common::Result<ScalarValue> {
        Ok(match self.is_count {
            // This estimator does not depend on the order of the rows, so a query gives the same number each time.
            true => ScalarValue::Int64(Some(self.union.composite_estimate().round() as i64)),
            false => ScalarValue::Binary(self.save_state()),
        })
    }

    fn size(&self) -> usize {
        self.union.estimated_size()
    }
}
