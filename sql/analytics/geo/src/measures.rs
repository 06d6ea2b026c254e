//! Distances, lengths, areas and directions: in the units of the coordinates for `geometry`, and in metres for `geography`.

use std::f64::consts::TAU;

use arrow::array::{ArrayRef, BooleanArray, Float64Array};
use arrow::datatypes::Float64Type;
use geo::{Area, Bearing, Distance, Euclidean, Geodesic, GeodesicArea, Geometry, Length, LineString, Point, Polygon};
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType::{Boolean, Double};

use crate::arguments::{GEOGRAPHY, GEOMETRY, map_pair, map_shape};
use crate::shape::{Shape, list_parts, list_rings, refuse_value};
use crate::sphere::measure_distance;

/// None if a shape is empty.
type MeasurePair = fn(&Call, &Shape, &Shape, usize) -> Result<Option<f64>>;

pub(crate) fn list() -> Vec<Overload> {
    let planar: MeasurePair =
        |_, a, b, _| Ok((!a.is_empty() && !b.is_empty()).then(|| Euclidean.distance(&a.geometry, &b.geometry)));
    // An optional last argument chooses between the ellipsoid and a sphere.
    let geodesic: MeasurePair = |call, a, b, row| {
        let last = call.count() - 1;
        measure_distance(a, b, call.array(last).data_type() != &Boolean.arrow() || call.boolean(last, row))
    };
    let spherical: MeasurePair = |_, a, b, _| measure_distance(a, b, false);
    let distances = |measure: MeasurePair| {
        move |call: &Call| map_pair::<Float64Array, _>(call, |a, b, row| measure(call, a, b, row))
    };
    let within = |measure: MeasurePair| move |call: &Call| test_within(call, measure);
    let distance =
        "The shortest distance. For `geography` it is in metres, on the ellipsoid unless the last argument is false.";
    let is_within = "Whether `st_distance` is at most the third argument.";
    let (area, length, perimeter) =
        ("The area of the polygons.", "The length of the lines.", "The length of the polygons' rings.");
    let azimuth = "The direction from one point to another, in radians clockwise from north.";
    vec![
        Overload::function("st_distance", [GEOMETRY, GEOMETRY], Double, distances(planar)).describe(distance),
        Overload::function("st_distance", [GEOGRAPHY, GEOGRAPHY], Double, distances(geodesic)).describe(distance),
        Overload::function("st_distance", [GEOGRAPHY, GEOGRAPHY, Boolean], Double, distances(geodesic))
            .describe(distance),
        Overload::function("st_distancesphere", [GEOGRAPHY, GEOGRAPHY], Double, distances(spherical))
            .describe("The shortest distance in metres on a sphere."),
        Overload::operator("<->", [GEOMETRY, GEOMETRY], Double, distances(planar)),
        Overload::operator("<->", [GEOGRAPHY, GEOGRAPHY], Double, distances(spherical)),
        Overload::function("st_dwithin", [GEOMETRY, GEOMETRY, Double], Boolean, within(planar)).describe(is_within),
        Overload::function("st_dwithin", [GEOGRAPHY, GEOGRAPHY, Double], Boolean, within(geodesic)).describe(is_within),
        Overload::function("st_dwithin", [GEOGRAPHY, GEOGRAPHY, Double, Boolean], Boolean, within(geodesic))
            .describe(is_within),
        Overload::function("st_area", [GEOMETRY], Double, |call| sum_polygons(call, Polygon::unsigned_area))
            .describe(area),
        Overload::function("st_area", [GEOGRAPHY], Double, |call| sum_polygons(call, measure_geodesic_area))
            .describe(area),
        Overload::function("st_length", [GEOMETRY], Double, |call| sum_lines(call, |line| Euclidean.length(line)))
            .describe(length),
        Overload::function("st_length", [GEOGRAPHY], Double, |call| sum_lines(call, |line| Geodesic.length(line)))
            .describe(length),
        Overload::function("st_perimeter", [GEOMETRY], Double, |call| {
            sum_polygons(call, |polygon| list_rings(polygon).map(|ring| Euclidean.length(ring)).sum())
        })
        .describe(perimeter),
        Overload::function("st_perimeter", [GEOGRAPHY], Double, |call| sum_polygons(call, Polygon::geodesic_perimeter))
            .describe(perimeter),
        Overload::function("st_azimuth", [GEOMETRY, GEOMETRY], Double, |call| {
            find_azimuths(call, |from, to| (to.x() - from.x()).atan2(to.y() - from.y()))
        })
        .describe(azimuth),
        Overload::function("st_azimuth", [GEOGRAPHY, GEOGRAPHY], Double, |call| {
            find_azimuths(call, |from, to| Geodesic.bearing(from, to).to_radians())
        })
        .describe(azimuth),
    ]
}

fn test_within(call: &Call, measure: MeasurePair) -> Result<ArrayRef> {
    map_pair::<BooleanArray, _>(call, |a, b, row| {
        let limit = call.value::<Float64Type>(2, row);
        if limit < 0.0 {
            return Err(refuse_value("distance must not be negative"));
        }
        Ok(Some(measure(call, a, b, row)?.is_some_and(|distance| distance <= limit)))
    })
}

fn sum_parts(call: &Call, measure: impl Fn(&Geometry) -> f64) -> Result<ArrayRef> {
    map_shape::<Float64Array, _>(call, |shape, _| {
        Ok(Some(list_parts(&shape.geometry).iter().fold(0.0, |sum, part| sum + measure(part))))
    })
}

fn sum_polygons(call: &Call, measure: fn(&Polygon) -> f64) -> Result<ArrayRef> {
    sum_parts(call, |part| if let Geometry::Polygon(polygon) = part { measure(polygon) } else { 0.0 })
}

fn sum_lines(call: &Call, measure: fn(&LineString) -> f64) -> Result<ArrayRef> {
    sum_parts(call, |part| if let Geometry::LineString(line) = part { measure(line) } else { 0.0 })
}

/// The smaller side of the ring, whichever way it runs.
fn measure_geodesic_area(polygon: &Polygon) -> f64 {
    polygon.geodesic_area_signed().abs()
}

fn find_azimuths(call: &Call, find_angle: fn(Point, Point) -> f64) -> Result<ArrayRef> {
    map_pair::<Float64Array, _>(call, |a, b, _| {
        let points = a.expect_point("st_azimuth")?.zip(b.expect_point("st_azimuth")?);
        Ok(points.filter(|(from, to)| from != to).map(|(from, to)| find_angle(from, to).rem_euclid(TAU)))
    })
}
