//! Theta sketches: distinct counts that can also be intersected and subtracted.

use arrow::array::ArrayRef;
use arrow::datatypes::{DataType, Field};
use datafusion::common::internal_err;
use datasketches::theta::{
    CompactThetaSketch, ThetaANotB, ThetaIntersection, ThetaSketch, ThetaSketchBuilder, ThetaUnion, ThetaUnionBuilder,
};
use sightline_context::registry::Registry;
use sightline_types::error::{Error, Result};

use super::aggregate::{Input, Size, Sketch, SketchAggregate};
use super::items::visit_items;
use super::scalar::Body;
use super::{build_damage_error, build_value_error};

const PRECISION: Size = Size { name: "precision", range: 5..=20, default: 12 };

pub(super) fn register(registry: &mut Registry) {
    SketchAggregate {
        syntax: "theta_sketch_agg(value [, precision])",
        input: Input::Items,
        size: Some(PRECISION),
        result: |_| DataType::Binary,
        create: |precision, _| Ok(Box::new(Theta::new(precision as u8)?)),
    }
    .register(
        registry,
        "A theta sketch of the distinct values.",
        "SELECT length(theta_sketch_agg(n)) FROM generate_series(1, 99) n",
    );
    SketchAggregate {
        syntax: "theta_union_agg(sketch [, precision])",
        input: Input::Sketches,
        size: Some(PRECISION),
        result: |_| DataType::Binary,
        create: |precision, _| Ok(Box::new(Theta::new(precision as u8)?)),
    }
    .register(
        registry,
        "The union of theta sketches.",
        "SELECT theta_sketch_estimate(theta_union_agg(s)) FROM (SELECT theta_sketch_agg(n) s FROM generate_series(1, 99) n GROUP BY n % 3) parts",
    );
    SketchAggregate {
        syntax: "theta_intersection_agg(sketch)",
        input: Input::Sketches,
        size: None,
        result: |_| DataType::Binary,
        create: |_, _| Ok(Box::new(Intersection::default())),
    }
    .register(
        registry,
        "The intersection of theta sketches.",
        "SELECT theta_sketch_estimate(theta_intersection_agg(s)) FROM (SELECT theta_sketch_agg(n % 7) s FROM generate_series(1, 99) n GROUP BY n % 3) parts",
    );
    Body::Estimate(|bytes| Ok(read(bytes)?.estimate())).register(
        registry,
        "theta_sketch_estimate(sketch)",
        "The approximate number of distinct values in a theta sketch.",
        "SELECT theta_sketch_estimate(theta_sketch_agg(n)) FROM generate_series(1, 99) n",
    );
    Body::Combine(unite).register(
        registry,
        "theta_union(sketch, sketch)",
        "The union of two theta sketches.",
        "SELECT theta_sketch_estimate(theta_union(theta_sketch_agg(n), theta_sketch_agg(n + 9))) FROM generate_series(1, 99) n",
    );
    Body::Combine(intersect).register(
        registry,
        "theta_intersection(sketch, sketch)",
        "The intersection of two theta sketches.",
        "SELECT theta_sketch_estimate(theta_intersection(theta_sketch_agg(n), theta_sketch_agg(n + 9))) FROM generate_series(1, 99) n",
    );
    Body::Combine(subtract).register(
        registry,
        "theta_difference(sketch, sketch)",
        "The values of the first theta sketch that are not in the second.",
        "SELECT theta_sketch_estimate(theta_difference(theta_sketch_agg(n), theta_sketch_agg(n + 9))) FROM generate_series(1, 99) n",
    );
}

fn report_damage(error: datasketches::error::Error) -> Error {
    build_damage_error("theta", error.message())
}

fn read(bytes: &[u8]) -> Result<CompactThetaSketch> {
    let sketch = CompactThetaSketch::deserialize(bytes).map_err(report_damage)?;
    let mut hashes = Vec::from_iter(sketch.iter().map(|entry| entry.hash()));
    if !sketch.is_ordered() {
        hashes.sort_unstable();
    }
    match hashes.is_sorted_by(|a, b| a < b) && sketch.estimate().is_finite() {
        true => Ok(sketch),
        false => Err(build_damage_error("theta", "Its hashes are repeated or out of order.")),
    }
}

/// The result is large enough for either input.
fn unite(a: &[u8], b: &[u8]) -> Result<Vec<u8>> {
    let (a, b) = (read(a)?, read(b)?);
    let needed = a.num_retained().max(b.num_retained()).next_power_of_two().ilog2() as u16;
    let mut union = Theta::new(needed.clamp(PRECISION.default, *PRECISION.range.end()) as u8)?.merged;
    union.update(&a).and_then(|()| union.update(&b)).map_err(report_damage)?;
    Ok(union.serialize(true))
}

fn intersect(a: &[u8], b: &[u8]) -> Result<Vec<u8>> {
    let mut common = Intersection::default();
    common.merge(a)?;
    common.merge(b)?;
    common.save_state().ok_or_else(|| Error::internal("an intersection of two sketches has no result"))
}

fn subtract(a: &[u8], b: &[u8]) -> Result<Vec<u8>> {
    Ok(ThetaANotB::default().compute(&read(a)?, &read(b)?, true).map_err(report_damage)?.serialize())
}

/// The library adds values to one kind of object, and merges sketches in another.
#[derive(Debug)]
struct Theta {
    added: ThetaSketch,
    merged: ThetaUnion,
}

impl Theta {
    fn new(precision: u8) -> Result<Theta> {
        Ok(Theta {
            added: ThetaSketchBuilder::default().lg_k(precision).build().map_err(build_value_error)?,
            merged: ThetaUnionBuilder::default().lg_k(precision).build().map_err(build_value_error)?,
        })
    }
}

impl Sketch for Theta {
    fn add_values(&mut self, values: &ArrayRef, field: &Field) -> datafusion::common::Result<()> {
        visit_items(values, field, |item| self.added.update(item))
    }

    fn merge(&mut self, bytes: &[u8]) -> Result<()> {
        self.merged.update(&read(bytes)?).map_err(report_damage)
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        self.merged.update(&self.added).expect("both have the default seed");
        Some(self.merged.serialize(true))
    }

    fn size(&self) -> usize {
        self.added.estimated_size() + self.merged.estimated_size()
    }
}

#[derive(Debug, Default)]
struct Intersection(ThetaIntersection);

impl Sketch for Intersection {
    fn add_values(&mut self, _: &ArrayRef, _: &Field) -> datafusion::common::Result<()> {
        internal_err!("an intersection takes only sketches")
    }

    fn merge(&mut self, bytes: &[u8]) -> Result<()> {
        self.0.update(&read(bytes)?).map_err(report_damage)
    }

    fn save_state(&mut self) -> Option<Vec<u8>> {
        self.0.to_sketch(true).map(|sketch| sketch.serialize())
    }

    fn size(&self) -> usize {
        self.0.estimated_size()
    }
}
