//! Well-known text, and PostGIS's extension of it with `SRID=n;` in front.

use geo::{Coord, Geometry, LineString, Point};
use sightline_types::error::Result;
use wkt::Wkt;
use wkt::types::Dimension;

use super::{format_number, join};
use crate::shape::{
    EMPTY_POINT, Shape, build_collection, build_coord, build_line, build_polygon, check_depth, check_srid, is_empty,
    kind, list_members, list_rings, name_kind, refuse_dimensions, refuse_input,
};

pub(crate) fn read_wkt(text: &str) -> Result<Shape> {
    let (srid, text) = match text.split_once(';') {
        Some((prefix, rest)) => {
            let srid = prefix.trim().to_ascii_uppercase().strip_prefix("SRID=").and_then(|srid| srid.parse().ok());
            (check_srid(srid.ok_or_else(|| refuse_input("expected SRID=n before the semicolon"))?)?, rest)
        }
        None => (0, text),
    };
    check_parentheses(text.trim())?;
    let parsed = text.parse::<Wkt>().map_err(|reason| refuse_input("cannot parse WKT").detail(reason.to_string()))?;
    Ok(Shape { srid, geometry: convert_shape(&parsed)? })
}

/// The parser recurses without a limit, and ignores what follows a shape.
fn check_parentheses(text: &str) -> Result<()> {
    let (mut depth, mut end) = (0_usize, None);
    for (at, byte) in text.bytes().enumerate() {
        if byte == b'(' {
            depth += 1;
            check_depth(depth)?;
        } else if byte == b')' {
            depth = depth.saturating_sub(1);
            end = end.or((depth == 0).then_some(at + 1));
        }
    }
    let upper = text.to_ascii_uppercase();
    let end =
        end.into_iter().chain(upper.find("EMPTY").filter(|at| !upper[..*at].contains('(')).map(|at| at + 5)).min();
    if end.is_some_and(|end| end < text.len()) { Err(refuse_input("WKT has text behind its end")) } else { Ok(()) }
}

fn convert_coords(coords: &[wkt::types::Coord]) -> Result<Vec<Coord>> {
    coords.iter().map(|coord| build_coord(coord.x, coord.y)).collect()
}

fn convert_point(point: &wkt::types::Point) -> Result<Geometry> {
    Ok(point.coord().map_or(Ok(EMPTY_POINT), |coord| build_coord(coord.x, coord.y).map(Point))?.into())
}

fn convert_line(line: &wkt::types::LineString) -> Result<Geometry> {
    build_line(convert_coords(line.coords())?)
}

fn convert_polygon(polygon: &wkt::types::Polygon) -> Result<Geometry> {
    build_polygon(polygon.rings().iter().map(|ring| convert_coords(ring.coords())).collect::<Result<_>>()?)
}

fn convert_shape(shape: &Wkt) -> Result<Geometry> {
    fn collect<T>(kind: u32, members: &[T], convert: fn(&T) -> Result<Geometry>) -> Result<Geometry> {
        build_collection(kind, members.iter().map(convert).collect::<Result<_>>()?)
    }
    match shape {
        _ if shape.dimension() != Dimension::XY => Err(refuse_dimensions()),
        Wkt::Point(point) => convert_point(point),
        Wkt::LineString(line) => convert_line(line),
        Wkt::Polygon(polygon) => convert_polygon(polygon),
        Wkt::MultiPoint(all) => collect(kind::POINTS, all.points(), convert_point),
        Wkt::MultiLineString(all) => collect(kind::LINES, all.line_strings(), convert_line),
        Wkt::MultiPolygon(all) => collect(kind::POLYGONS, all.polygons(), convert_polygon),
        Wkt::GeometryCollection(all) => collect(kind::COLLECTION, all.geometries(), convert_shape),
    }
}

/// How to write a shape.
#[derive(Clone, Copy)]
pub(crate) struct WktWriter {
    pub(crate) decimals: usize,
    /// PostGIS's own form: with the SRID, and without parentheses around the members of a MULTIPOINT.
    pub(crate) is_extended: bool,
}

impl WktWriter {
    pub(crate) fn write(self, shape: &Shape) -> String {
        let text = self.write_named(&shape.geometry);
        if self.is_extended && shape.srid != 0 { format!("SRID={};{text}", shape.srid) } else { text }
    }

    fn write_named(self, geometry: &Geometry) -> String {
        let body = if is_empty(geometry) { " EMPTY".to_string() } else { self.write_body(geometry) };
        name_kind(geometry).to_uppercase() + &body
    }

    fn write_coord(self, coord: &Coord) -> String {
        format!("{} {}", format_number(coord.x, self.decimals), format_number(coord.y, self.decimals))
    }

    fn write_body(self, geometry: &Geometry) -> String {
        let write_line = |line: &LineString| join(line.coords().map(|coord| self.write_coord(coord)));
        let items = match geometry {
            Geometry::Point(point) => self.write_coord(&point.0),
            Geometry::LineString(line) => write_line(line),
            Geometry::Polygon(polygon) => join(list_rings(polygon).map(|ring| format!("({})", write_line(ring)))),
            Geometry::MultiPoint(points) if self.is_extended => {
                join(points.iter().map(|point| self.write_coord(&point.0)))
            }
            Geometry::GeometryCollection(members) => join(members.iter().map(|member| self.write_named(member))),
            other => join(list_members(other).iter().map(|member| self.write_body(member))),
        };
        format!("({items})")
    }
}
