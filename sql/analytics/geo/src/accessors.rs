//! Functions that describe a shape or write it in a format.

use arrow::array::{ArrayRef, BinaryArray, BooleanArray, Float64Array, Int32Array, StringViewArray};
use arrow::datatypes::Int32Type;
use geo::{BoundingRect, Coord, CoordsIter, Rect, Validation};
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType::{self, Boolean, Bytea, Double, Integer, Text};

use crate::arguments::{GEOGRAPHY, GEOMETRY, map_shape};
use crate::format::geojson::write_geojson;
use crate::format::wkb::write_wkb;
use crate::format::wkt::WktWriter;
use crate::shape::{Shape, name_kind, refuse_value};

const WKT_DECIMALS: usize = 15;
const GEOJSON_DECIMALS: usize = 9;
const GEOHASH_LENGTH_MAX: usize = 12;

pub(crate) fn list() -> Vec<Overload> {
    let coordinate = |name: &'static str, select: fn(Coord) -> f64| {
        Overload::function(name, [GEOMETRY], Double, move |call| {
            map_shape::<Float64Array, _>(call, |shape, _| Ok(shape.expect_point(name)?.map(|point| select(point.0))))
        })
    };
    let bound = |name, select: fn(Rect) -> f64| {
        let body =
            move |call: &Call| map_shape::<Float64Array, _>(call, |shape, _| Ok(find_bounds(&shape).map(select)));
        Overload::function(name, [GEOMETRY], Double, body).describe("A side of the bounding box.")
    };
    let test = |name, test: fn(&Shape) -> bool| {
        Overload::function(name, [GEOMETRY], Boolean, move |call| {
            map_shape::<BooleanArray, _>(call, |shape, _| Ok(Some(test(&shape))))
        })
    };
    let mut functions = vec![
        coordinate("st_x", |coord| coord.x).describe("The x or longitude of a point."),
        coordinate("st_y", |coord| coord.y).describe("The y or latitude of a point."),
        bound("st_xmin", |bounds| bounds.min().x),
        bound("st_xmax", |bounds| bounds.max().x),
        bound("st_ymin", |bounds| bounds.min().y),
        bound("st_ymax", |bounds| bounds.max().y),
        test("st_isempty", Shape::is_empty).describe("Whether it has no points."),
        test("st_isvalid", |shape| shape.is_empty() || shape.geometry.is_valid())
            .describe("Whether it is well formed, e.g. no ring crosses itself."),
        Overload::function("st_npoints", [GEOMETRY], Integer, |call| {
            map_shape::<Int32Array, _>(call, |shape, _| {
                Ok(i32::try_from(if shape.is_empty() { 0 } else { shape.geometry.coords_count() }).ok())
            })
        })
        .describe("The number of vertices."),
        Overload::function("st_geometrytype", [GEOMETRY], Text, |call| {
            map_shape::<StringViewArray, _>(call, |shape, _| Ok(Some(format!("ST_{}", name_kind(&shape.geometry)))))
        })
        .describe("The kind of shape, e.g. `ST_Point`."),
    ];
    functions.extend([GEOMETRY, GEOGRAPHY].iter().flat_map(list_shared));
    functions
}

/// The functions that both types have.
fn list_shared(ty: &SqlType) -> Vec<Overload> {
    let mut functions = vec![
        Overload::function("st_srid", [ty.clone()], Integer, |call| {
            map_shape::<Int32Array, _>(call, |shape, _| Ok(Some(shape.srid)))
        })
        .describe("The SRID; 0 if it is unknown."),
        Overload::function("geometrytype", [ty.clone()], Text, |call| {
            map_shape::<StringViewArray, _>(call, |shape, _| Ok(Some(name_kind(&shape.geometry).to_uppercase())))
        })
        .describe("The kind of shape, e.g. `POINT`."),
        Overload::function("st_asewkb", [ty.clone()], Bytea, |call| {
            call.map::<BinaryArray, _>(|row| Ok(Some(call.bytes(0, row))))
        })
        .describe("Writes WKB with the SRID."),
        Overload::function("st_asbinary", [ty.clone()], Bytea, |call| {
            map_shape::<BinaryArray, _>(call, |shape, _| {
                let mut bytes = Vec::new();
                write_wkb(&shape.geometry, 0, &mut bytes);
                Ok(Some(bytes))
            })
        })
        .describe("Writes WKB."),
    ];
    for arguments in [vec![ty.clone()], vec![ty.clone(), Integer]] {
        functions.extend([
            Overload::function("st_astext", arguments.clone(), Text, |call| format_wkt(call, false))
                .describe("Writes WKT, with at most 15 decimals or the given number."),
            Overload::function("st_asewkt", arguments.clone(), Text, |call| format_wkt(call, true))
                .describe("Writes WKT with the SRID."),
            Overload::function("st_asgeojson", arguments.clone(), Text, |call| {
                map_shape::<StringViewArray, _>(call, |shape, row| {
                    Ok(Some(write_geojson(&shape, read_count(call, row).unwrap_or(GEOJSON_DECIMALS))))
                })
            })
            .describe("Writes GeoJSON, with at most 9 decimals or the given number."),
            Overload::function("st_geohash", arguments, Text, |call| {
                map_shape::<StringViewArray, _>(call, |shape, row| encode_geohash(shape, read_count(call, row).unwrap_or(0)))
            })
            .describe("The geohash of the centre, of up to 12 characters. Without a length, the longest whose cell holds the shape."),
        ]);
    }
    functions
}

pub(crate) fn find_bounds(shape: &Shape) -> Option<Rect> {
    shape.geometry.bounding_rect().filter(|_| !shape.is_empty())
}

/// The optional second argument.
fn read_count(call: &Call, row: usize) -> Option<usize> {
    (call.count() > 1).then(|| usize::try_from(call.value::<Int32Type>(1, row)).unwrap_or(0))
}

fn format_wkt(call: &Call, is_extended: bool) -> Result<ArrayRef> {
    map_shape::<StringViewArray, _>(call, |shape, row| {
        Ok(Some(WktWriter { decimals: read_count(call, row).unwrap_or(WKT_DECIMALS), is_extended }.write(&shape)))
    })
}

/// A length of 0 asks for the smallest cell that holds the shape.
fn encode_geohash(shape: Shape, length: usize) -> Result<Option<String>> {
    if length > GEOHASH_LENGTH_MAX {
        return Err(refuse_value(format!("a geohash has at most {GEOHASH_LENGTH_MAX} characters")));
    }
    let Some(bounds) = find_bounds(&Shape { srid: 0, ..shape }.into_geography()?) else { return Ok(None) };
    let encode = |Coord { x, y }: Coord| {
        // The library wraps the upper edges of the map around.
        let inside = Coord { x: x.min(180.0 - 1e-9), y: y.min(90.0 - 1e-9) };
        geohash::encode(inside, GEOHASH_LENGTH_MAX).map_err(|error| refuse_value(error.to_string()))
    };
    let length = match length {
        0 => encode(bounds.min())?.bytes().zip(encode(bounds.max())?.bytes()).take_while(|(a, b)| a == b).count(),
        length => length,
    };
    Ok(Some(encode(bounds.center())?[..length].to_string()))
}
