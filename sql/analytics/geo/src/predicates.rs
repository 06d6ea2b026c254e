//! How two shapes lie to each other.

use arrow::array::BooleanArray;
use geo::relate::IntersectionMatrix;
use geo::{Contains, Geometry, Intersects, Point, Relate};
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType::{self, Boolean};

use crate::accessors::find_bounds;
use crate::arguments::{GEOGRAPHY, GEOMETRY, map_pair};
use crate::shape::Shape;
use crate::sphere::{TOLERANCE, covers_on_sphere, measure_distance};

type Test = fn(&Shape, &Shape) -> Result<bool>;

fn define(name: &'static str, ty: SqlType, test: Test) -> Overload {
    Overload::function(name, [ty.clone(), ty], Boolean, move |call| {
        map_pair::<BooleanArray, _>(call, |a, b, _| test(a, b).map(Some))
    })
}

pub(crate) fn list() -> Vec<Overload> {
    let intersect = "Whether the shapes share a point.";
    let cover = "Whether no point of the second lies outside the first.";
    let covered = "Whether no point of the first lies outside the second.";
    vec![
        define("st_intersects", GEOMETRY, |a, b| Ok(intersects(a, b))).describe(intersect),
        define("st_intersects", GEOGRAPHY, intersects_on_sphere).describe(intersect),
        define("st_disjoint", GEOMETRY, |a, b| Ok(!intersects(a, b))).describe("Whether the shapes share no point."),
        define("st_covers", GEOMETRY, |a, b| Ok(covers(a, b))).describe(cover),
        define("st_covers", GEOGRAPHY, covers_on_sphere).describe(cover),
        define("st_coveredby", GEOMETRY, |a, b| Ok(covers(b, a))).describe(covered),
        define("st_coveredby", GEOGRAPHY, |a, b| covers_on_sphere(b, a)).describe(covered),
        define("st_contains", GEOMETRY, |a, b| Ok(contains(a, b)))
            .describe("Whether the first covers the second, and their interiors meet."),
        define("st_within", GEOMETRY, |a, b| Ok(contains(b, a))).describe("Whether the second contains the first."),
        define("st_equals", GEOMETRY, |a, b| {
            Ok((a.is_empty() && b.is_empty()) || relate(a, b, IntersectionMatrix::is_equal_topo))
        })
        .describe("Whether the shapes have the same points."),
        define("st_touches", GEOMETRY, |a, b| Ok(relate(a, b, IntersectionMatrix::is_touches)))
            .describe("Whether the shapes meet only at their boundaries."),
        define("st_crosses", GEOMETRY, |a, b| Ok(relate(a, b, IntersectionMatrix::is_crosses)))
            .describe("Whether the interiors meet in fewer dimensions than the shapes have."),
        define("st_overlaps", GEOMETRY, |a, b| Ok(relate(a, b, IntersectionMatrix::is_overlaps)))
            .describe("Whether shapes of one dimension share a part, and neither covers the other."),
        Overload::operator("&&", [GEOMETRY, GEOMETRY], Boolean, |call: &Call| {
            map_pair::<BooleanArray, _>(call, |a, b, _| Ok(Some(boxes_intersect(a, b))))
        }),
    ]
}

/// False for an empty shape.
fn boxes_intersect(a: &Shape, b: &Shape) -> bool {
    find_bounds(a).zip(find_bounds(b)).is_some_and(|(a, b)| a.intersects(&b))
}

fn intersects(a: &Shape, b: &Shape) -> bool {
    boxes_intersect(a, b) && a.geometry.intersects(&b.geometry)
}

fn relate(a: &Shape, b: &Shape, test: fn(&IntersectionMatrix) -> bool) -> bool {
    boxes_intersect(a, b) && test(&a.geometry.relate(&b.geometry))
}

fn covers(outer: &Shape, inner: &Shape) -> bool {
    match inner.geometry {
        Geometry::Point(_) => intersects(outer, inner),
        _ => relate(outer, inner, IntersectionMatrix::is_covers),
    }
}

fn contains(outer: &Shape, inner: &Shape) -> bool {
    match (&outer.geometry, &inner.geometry) {
        (_, Geometry::Point(_)) if inner.is_empty() => false,
        (Geometry::Polygon(polygon), Geometry::Point(point)) => Contains::<Point>::contains(polygon, point),
        (Geometry::MultiPolygon(polygons), Geometry::Point(point)) => Contains::<Point>::contains(polygons, point),
        _ => relate(outer, inner, IntersectionMatrix::is_contains),
    }
}

fn intersects_on_sphere(a: &Shape, b: &Shape) -> Result<bool> {
    Ok(measure_distance(a, b, false)?.is_some_and(|distance| distance < TOLERANCE))
}
