//! t-digests: quantiles and ranks that can be merged.

use arrow::array::{ArrayRef, AsArray};
use arrow::datatypes::{DataType, Field, Float64Type};
use datafusion::common::ScalarValue;
use datasketches::tdigest::TDigestMut;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::cast_array;
use sightline_types::error::{Error, Result, SqlState};

use super::aggregate::{Input, Size, Sketch, SketchAggregate};
use super::scalar::Body;
use super::{build_damage_error, build_value_error};

const COMPRESSION: Size = Size { name: "compression", range: 10..=10_000, default: 200 };

pub(super) fn register(registry: &mut Registry) {
    SketchAggregate {
        syntax: "approx_median(number)",
        input: Input::Numbers,
        size: None,
        result: |_| DataType::Float64,
        create: |_, _| Ok(Box::new(Median(Digest(TDigestMut::new(COMPRESSION.default).map_err(build_value_error)?)))),
    }
    .register(
        registry,
        "The approximate median, from a t-digest.",
        "SELECT approx_median(n) FROM generate_series(1, 99) n",
    );
    SketchAggregate {
        syntax: "tdigest_sketch_agg(number [, compression])",
        input: Input::Numbers,
        size: Some(COMPRESSION),
        result: |_| DataType::Binary,
        create: |compression, _| Ok(Box::new(Digest(TDigestMut::new(compression).map_err(build_value_error)?))),
    }
    .register(
        registry,
        "A t-digest of the numbers.",
        "SELECT length(tdigest_sketch_agg(n)) FROM generate_series(1, 99) n",
    );
    SketchAggregate {
        syntax: "tdigest_union_agg(sketch)",
        input: Input::Sketches,
        size: None,
        result: |_| DataType::Binary,
        create: |_, _| Ok(Box::new(Digest::default())),
    }
    .register(
        registry,
        "The t-digest of all numbers of several.",
        "SELECT tdigest_sketch_quantile(tdigest_union_agg(s), 0.5) FROM (SELECT tdigest_sketch_agg(n) s FROM generate_series(1, 99) n GROUP BY n % 3) parts",
    );
    Body::Combine(unite).register(
        registry,
        "tdigest_union(sketch, sketch)",
        "The t-digest of all numbers of two.",
        "SELECT tdigest_sketch_quantile(tdigest_union(tdigest_sketch_agg(n), tdigest_sketch_agg(-n)), 0.75) FROM generate_series(1, 99) n",
    );
    Body::Query(find_quantile).register(
        registry,
        "tdigest_sketch_quantile(sketch, fraction)",
        "The approximate number below which this fraction of a t-digest lies.",
        "SELECT tdigest_sketch_quantile(tdigest_sketch_agg(n), 0.95) FROM generate_series(1, 99) n",
    );
    Body::Query(find_rank).register(
        registry,
        "tdigest_sketch_rank(sketch, number)",
        "The approximate fraction of a t-digest that lies below the number.",
        "SELECT tdigest_sketch_rank(tdigest_sketch_agg(n), 25) FROM generate_series(1, 99) n",
    );
}

fn read(bytes: &[u8]) -> Result<TDigestMut> {
    TDigestMut::deserialize(bytes).map_err(|error| build_damage_error("t-digest", error.message()))
}

fn unite(a: &[u8], b: &[u8]) -> Result<Vec<u8>> {
    let mut all = Digest(read(a)?);
    all.merge(b)?;
    Ok(all.0.serialize())
}

fn find_quantile(bytes: &[u8], fraction: f64) -> Result<Option<f64>> {
    interpolate_quantile(&mut read(bytes)?, fraction)
}

/// Interpolates between the two nearest ranks, as `percentile_cont` does. The library picks one of them, which is far off for
/// few values.
fn interpolate_quantile(digest: &mut TDigestMut, fraction: f64) -> Result<Option<f64>> {
    if !(0.0..=1.0).contains(&fraction) {
        return Err(build_value_error(format!("fraction {fraction} is not between 0 and 1")));
    }
    if digest.is_empty() {
        return Ok(None);
    }
    let count = digest.total_weight() as f64;
    let position = fraction * (count - 1.0);
    let mut find_value = |rank: f64| digest.quantile(((rank + 0.5) / count).min(1.0)).map_err(build_value_error);
    let neighbours = find_value(position.floor())?.zip(find_value(position.ceil())?);
    let share = position.fract();
    Ok(neighbours.map(|(low, high)| if low < high { low * (1.0 - share) + high * share } else { low }))
}

fn find_rank(bytes: &[u8], number: f64) -> Result<Option<f64>> {
    read(bytes)?.rank(number).map_err(|error| build_value_error(error.message()))
}

#[derive(Debug, Default)]
struct Digest(TDigestMut);

impl Sketch for Digest {
    fn add_values(&mut self, values: &ArrayRef, _: &Field) -> datafusion::common::Result<()> {
        let numbers = cast_array(values, &DataType::Float64)?;
        numbers.as_primitive::<Float64Type>().iter().flatten().for_each(|number| self.0.update(number));
        Ok(())
    }

    fn merge(&mut self, bytes: &[u8]) -> Result<()> {
        let mut other = read(bytes)?;
        // The library would panic.
        if self.0.total_weight().checked_add(other.total_weight()).is_none() {
            return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "a t-digest cannot hold so many values"));
        }
        // The result has the lowest compression of the sketches that hold numbers.
        if !other.is_empty() && (self.0.is_empty() || other.k() < self.0.k()) {
            std::mem::swap(&mut self.0, &mut other);
        }
        self.0.merge(&other);
        Ok(())
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        Some(self.0.serialize())
    }

    fn size(&self) -> usize {
        self.0.estimated_size()
    }
}

#[derive(Debug)]
struct Median(Digest);

impl Sketch for Median {
    fn add_values(&mut self, values: &ArrayRef, field: &Field) -> datafusion::common::Result<()> {
        self.0.add_values(values, field)
    }

    fn merge(&mut self, bytes: &[u8]) -> Result<()> {
        self.0.merge(bytes)
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        self.0.save_state()
    }

    fn evaluate(&mut self) -> datafusion::common::Result<ScalarValue> {
        let median = interpolate_quantile(&mut self.0.0, 0.5).map_err(to_datafusion)?;
        Ok(ScalarValue::Float64(median))
    }

    fn size(&self) -> usize {
        self.0.size()
    }
}
