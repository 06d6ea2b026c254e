//! Functions that make shapes: from coordinates, from their formats, and from other shapes.

use std::f64::consts::FRAC_PI_4;

use arrow::datatypes::{Float64Type, Int32Type};
use geo::{
    BoundingRect, Centroid, Coord, CoordsIter, Destination, Geodesic, LineString, MapCoords, Point, Polygon, Rect,
};
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::{Error, Result};
use sightline_types::extension::ExtensionType::{self, Geography, Geometry};
use sightline_types::sql_type::SqlType::{self, Bytea, Double, Integer, Json, Jsonb, Text};

use crate::arguments::{GEOGRAPHY, GEOMETRY, build_shapes, check_same_srid};
use crate::format::geojson::read_geojson;
use crate::format::wkb::read_wkb;
use crate::format::wkt::read_wkt;
use crate::shape::{EMPTY_POINT, Shape, WGS84, build_coord, build_line, check_srid, find_kind, kind, refuse_value};

/// The projection of web maps, and the radius of its sphere in metres.
const WEB_MERCATOR: i32 = 3857;
const MERCATOR_RADIUS: f64 = 6_378_137.0;

type Construct = fn(&Call, usize) -> Result<Shape>;

fn define(name: &'static str, arguments: &[SqlType], ty: ExtensionType, construct: Construct) -> Overload {
    Overload::function(name, arguments, ty.sql(), move |call| build_shapes(call, ty, |row| construct(call, row)))
}

/// The form with these arguments, and the one with an SRID behind them.
fn define_with_srid(name: &'static str, arguments: &[SqlType], construct: Construct) -> [Overload; 2] {
    let count = arguments.len();
    let with_srid = Overload::function(name, [arguments, &[Integer]].concat(), GEOMETRY, move |call| {
        build_shapes(call, Geometry, |row| {
            Ok(Shape { srid: check_srid(call.value::<Int32Type>(count, row))?, ..construct(call, row)? })
        })
    });
    [define(name, arguments, Geometry, construct), with_srid]
}

pub(crate) fn list() -> Vec<Overload> {
    let from_wkt: Construct = |call, row| read_wkt(call.text(0, row));
    let from_wkb: Construct = |call, row| read_shape(call, 0, row);
    let from_json: Construct = |call, row| read_geojson(call.text(0, row));
    let point: Construct = |call, row| Ok(Shape::new(Point(read_coord(call, 0, row)?), 0));
    let groups: [(&str, Vec<Overload>); 15] = [
        ("A point from x and y, or longitude and latitude, with an optional SRID.", {
            let alias = define("st_makepoint", &[Double, Double], Geometry, point);
            define_with_srid("st_point", &[Double, Double], point).into_iter().chain([alias]).collect()
        }),
        (
            "A rectangle from xmin, ymin, xmax and ymax, with an optional SRID.",
            define_with_srid("st_makeenvelope", &[Double, Double, Double, Double], |call, row| {
                Ok(Shape::new(outline_rectangle(read_coord(call, 0, row)?, read_coord(call, 2, row)?), 0))
            })
            .into(),
        ),
        (
            "A line through two points or lines.",
            vec![define("st_makeline", &[GEOMETRY, GEOMETRY], Geometry, join_lines)],
        ),
        ("Reads WKT, with an optional SRID.", define_with_srid("st_geomfromtext", &[Text], from_wkt).into()),
        (
            "Reads WKT or EWKT.",
            vec![
                define("st_geomfromewkt", &[Text], Geometry, from_wkt),
                define("st_geogfromtext", &[Text], Geography, from_wkt),
            ],
        ),
        ("Reads WKB, with an optional SRID.", define_with_srid("st_geomfromwkb", &[Bytea], from_wkb).into()),
        (
            "Reads WKB or EWKB.",
            vec![
                define("st_geomfromewkb", &[Bytea], Geometry, from_wkb),
                define("st_geogfromwkb", &[Bytea], Geography, from_wkb),
            ],
        ),
        (
            "Reads a GeoJSON geometry.",
            [Text, Json, Jsonb].map(|ty| define("st_geomfromgeojson", &[ty], Geometry, from_json)).into(),
        ),
        (
            "The centre of a geohash's cell.",
            vec![define("st_pointfromgeohash", &[Text], Geometry, |call, row| {
                Ok(Shape::new(Point(decode_geohash(call.text(0, row))?.center()), 0))
            })],
        ),
        (
            "The cell of a geohash.",
            vec![define("st_geomfromgeohash", &[Text], Geometry, |call, row| {
                decode_geohash(call.text(0, row)).map(|cell| Shape::new(outline_rectangle(cell.min(), cell.max()), 0))
            })],
        ),
        (
            "Sets the SRID and keeps the coordinates.",
            vec![define("st_setsrid", &[GEOMETRY, Integer], Geometry, |call, row| {
                Ok(Shape { srid: check_srid(call.value::<Int32Type>(1, row))?, ..read_shape(call, 0, row)? })
            })],
        ),
        (
            "Converts between SRID 4326 and 3857.",
            vec![define("st_transform", &[GEOMETRY, Integer], Geometry, transform)],
        ),
        ("The centre of mass.", vec![define("st_centroid", &[GEOMETRY], Geometry, find_centroid)]),
        ("The bounding box.", vec![define("st_envelope", &[GEOMETRY], Geometry, find_envelope)]),
        (
            "The point at a distance in metres and an azimuth in radians.",
            vec![define("st_project", &[GEOGRAPHY, Double, Double], Geography, project)],
        ),
    ];
    groups.into_iter().flat_map(|(text, forms)| forms.into_iter().map(move |form| form.describe(text))).collect()
}

fn read_shape(call: &Call, n: usize, row: usize) -> Result<Shape> {
    read_wkb(call.bytes(n, row))
}

/// From the arguments `n` and `n + 1`.
fn read_coord(call: &Call, n: usize, row: usize) -> Result<Coord> {
    build_coord(call.value::<Float64Type>(n, row), call.value::<Float64Type>(n + 1, row))
}

/// Clockwise from the first corner, as in PostGIS.
fn outline_rectangle(min: Coord, max: Coord) -> Polygon {
    Polygon::new(LineString(vec![min, Coord { y: max.y, ..min }, max, Coord { y: min.y, ..max }, min]), Vec::new())
}

fn decode_geohash(hash: &str) -> Result<Rect> {
    let cell = Some(hash.to_ascii_lowercase())
        .filter(|hash| !hash.is_empty())
        .and_then(|hash| geohash::decode_bbox(&hash).ok());
    cell.ok_or_else(|| refuse_value(format!("invalid geohash: \"{hash}\"")).hint("A geohash has 1 to 12 characters."))
}

fn join_lines(call: &Call, row: usize) -> Result<Shape> {
    let (first, second) = (read_shape(call, 0, row)?, read_shape(call, 1, row)?);
    check_same_srid(&first, &second)?;
    let mut coords = Vec::new();
    for shape in [&first, &second].into_iter().filter(|shape| !shape.is_empty()) {
        let is_line = match find_kind(&shape.geometry) {
            kind::LINE => true,
            kind::POINT | kind::POINTS => false,
            _ => return Err(refuse_value("arguments to st_makeline must be points or lines")),
        };
        let continues = is_line && shape.geometry.coords_iter().next() == coords.last().copied();
        coords.extend(shape.geometry.coords_iter().skip(continues.into()));
    }
    Ok(Shape::new(build_line(coords)?, first.srid))
}

fn transform(call: &Call, row: usize) -> Result<Shape> {
    let (shape, srid) = (read_shape(call, 0, row)?, call.value::<Int32Type>(1, row));
    let convert: fn(Coord) -> Result<Coord> = match (shape.srid, srid) {
        (0, _) => return Err(refuse_value("st_transform needs a geometry with an SRID")),
        (from, to) if from == to => return Ok(shape),
        (WGS84, WEB_MERCATOR) => |Coord { x, y }| {
            if y.abs() >= 90.0 {
                return Err(refuse_value(format!("latitude {y} is out of range for SRID {WEB_MERCATOR}")));
            }
            build_coord(MERCATOR_RADIUS * x.to_radians(), MERCATOR_RADIUS * y.to_radians().tan().asinh())
        },
        (WEB_MERCATOR, WGS84) => |Coord { x, y }| {
            let latitude = 2.0 * ((y / MERCATOR_RADIUS).exp().atan() - FRAC_PI_4);
            build_coord((x / MERCATOR_RADIUS).to_degrees(), latitude.to_degrees())
        },
        _ => return Err(Error::unsupported(format!("st_transform supports only SRID {WGS84} and {WEB_MERCATOR}"))),
    };
    Ok(Shape::new(if shape.is_empty() { shape.geometry } else { shape.geometry.try_map_coords(convert)? }, srid))
}

fn find_centroid(call: &Call, row: usize) -> Result<Shape> {
    let shape = read_shape(call, 0, row)?;
    let centroid = shape.geometry.centroid().filter(|_| !shape.is_empty());
    let centroid = centroid.map(|point| build_coord(point.x(), point.y())).transpose()?;
    Ok(Shape::new(centroid.map_or(EMPTY_POINT, Point), shape.srid))
}

fn find_envelope(call: &Call, row: usize) -> Result<Shape> {
    let shape = read_shape(call, 0, row)?;
    let Some(bounds) = shape.geometry.bounding_rect().filter(|_| !shape.is_empty()) else { return Ok(shape) };
    Ok(match (bounds.width() == 0.0, bounds.height() == 0.0) {
        (true, true) => Shape::new(Point(bounds.min()), shape.srid),
        (false, false) => Shape::new(outline_rectangle(bounds.min(), bounds.max()), shape.srid),
        _ => Shape::new(LineString(vec![bounds.min(), bounds.max()]), shape.srid),
    })
}

fn project(call: &Call, row: usize) -> Result<Shape> {
    let origin = read_shape(call, 0, row)?.expect_point("st_project")?;
    let origin = origin.ok_or_else(|| refuse_value("cannot project from an empty point"))?;
    let (distance, azimuth) = (call.value::<Float64Type>(1, row), call.value::<Float64Type>(2, row));
    let end = Geodesic.destination(origin, azimuth.to_degrees(), distance);
    Ok(Shape::new(Point(build_coord(end.x(), end.y())?), WGS84))
}
