//! The geometry objects of GeoJSON (RFC 7946).

use geo::{Coord, Geometry, LineString, Point};
use serde_json::Value;
use sightline_types::error::Result;
use sightline_types::extension::ShapeModifier;

use super::{format_number, join};
use crate::shape::{
    EMPTY_POINT, Shape, WGS84, build_collection, build_coord, build_line, build_polygon, check_depth, check_srid,
    is_empty, kind, list_members, list_rings, name_kind, refuse_dimensions, refuse_input,
};

pub(crate) fn read_geojson(text: &str) -> Result<Shape> {
    let object =
        serde_json::from_str::<Value>(text).map_err(|e| refuse_input("cannot parse GeoJSON").detail(e.to_string()))?;
    let srid = match object["crs"]["properties"]["name"].as_str() {
        Some(name) if !name.ends_with("CRS84") => {
            let srid = name.rsplit(':').next().and_then(|code| code.parse().ok());
            check_srid(srid.ok_or_else(|| refuse_input("GeoJSON has an unknown crs"))?)?
        }
        _ => WGS84,
    };
    Ok(Shape { srid, geometry: read_object(&object, 0)? })
}

fn read_list<T>(list: &Value, read_item: impl Fn(&Value) -> Result<T>) -> Result<Vec<T>> {
    list.as_array().ok_or_else(|| refuse_input("expected an array in GeoJSON"))?.iter().map(read_item).collect()
}

fn read_object(object: &Value, depth: usize) -> Result<Geometry> {
    check_depth(depth)?;
    match object["type"].as_str().and_then(|name| ShapeModifier::parse(name, None)).map(|parsed| parsed.kind) {
        Some(kind::COLLECTION) => build_collection(
            kind::COLLECTION,
            read_list(&object["geometries"], |member| read_object(member, depth + 1))?,
        ),
        Some(code @ kind::POINT..) => read_coordinates(code, &object["coordinates"]),
        _ => Err(refuse_input("GeoJSON has no geometry type")),
    }
}

fn read_coord(position: &Value) -> Result<Coord> {
    match read_list(position, |number| number.as_f64().ok_or_else(|| refuse_input("expected a number in GeoJSON")))?[..]
    {
        [x, y] => build_coord(x, y),
        [] | [_] => Err(refuse_input("a position needs 2 numbers")),
        _ => Err(refuse_dimensions()),
    }
}

fn read_coordinates(code: u32, coordinates: &Value) -> Result<Geometry> {
    match code {
        kind::POINT if coordinates.as_array().is_some_and(Vec::is_empty) => Ok(EMPTY_POINT.into()),
        kind::POINT => Ok(Point(read_coord(coordinates)?).into()),
        kind::LINE => build_line(read_list(coordinates, read_coord)?),
        kind::POLYGON => build_polygon(read_list(coordinates, |ring| read_list(ring, read_coord))?),
        _ => {
            let member_code = code - (kind::POINTS - kind::POINT);
            build_collection(code, read_list(coordinates, |member| read_coordinates(member_code, member))?)
        }
    }
}

pub(crate) fn write_geojson(shape: &Shape, decimals: usize) -> String {
    let crs = match shape.srid {
        0 | WGS84 => String::new(),
        srid => format!(r#""crs":{{"type":"name","properties":{{"name":"EPSG:{srid}"}}}},"#),
    };
    write_object(&shape.geometry, &crs, decimals)
}

fn write_object(geometry: &Geometry, crs: &str, decimals: usize) -> String {
    let content = match geometry {
        Geometry::GeometryCollection(members) => {
            format!(r#""geometries":[{}]"#, join(members.iter().map(|member| write_object(member, "", decimals))))
        }
        other => format!(r#""coordinates":{}"#, write_coordinates(other, decimals)),
    };
    format!(r#"{{"type":"{}",{crs}{content}}}"#, name_kind(geometry))
}

fn write_coordinates(geometry: &Geometry, decimals: usize) -> String {
    let write_coord =
        |coord: &Coord| format!("[{},{}]", format_number(coord.x, decimals), format_number(coord.y, decimals));
    let write_line = |line: &LineString| format!("[{}]", join(line.coords().map(write_coord)));
    match geometry {
        Geometry::Point(point) if !is_empty(geometry) => write_coord(&point.0),
        Geometry::LineString(line) => write_line(line),
        Geometry::Polygon(polygon) => format!("[{}]", join(list_rings(polygon).map(write_line))),
        other => format!("[{}]", join(list_members(other).iter().map(|member| write_coordinates(member, decimals)))),
    }
}
