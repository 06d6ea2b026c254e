//! A two-dimensional shape with its spatial reference system, and the checks that every input format shares.

use geo::{
    Coord, CoordsIter, Geometry, GeometryCollection, LineString, MultiLineString, MultiPoint, MultiPolygon, Point,
    Polygon,
};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ShapeModifier;

/// Longitude and latitude on the WGS 84 ellipsoid.
pub(crate) const WGS84: i32 = 4326;
/// How deep collections may be nested.
pub(crate) const DEPTH_MAX: usize = 32;
/// geo has no empty point, and WKB writes one like this.
pub(crate) const EMPTY_POINT: Point = Point(Coord { x: f64::NAN, y: f64::NAN });

/// The codes of WKB.
pub(crate) mod kind {
    pub(crate) const POINT: u32 = 1;
    pub(crate) const LINE: u32 = 2;
    pub(crate) const POLYGON: u32 = 3;
    pub(crate) const POINTS: u32 = 4;
    pub(crate) const LINES: u32 = 5;
    pub(crate) const POLYGONS: u32 = 6;
    pub(crate) const COLLECTION: u32 = 7;
}

/// No member of a collection is empty, and geo's `Line`, `Rect` and `Triangle` do not occur.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    /// 0 if it is unknown.
    pub(crate) srid: i32,
    pub(crate) geometry: Geometry,
}

impl Shape {
    pub(crate) fn new(geometry: impl Into<Geometry>, srid: i32) -> Shape {
        Shape { srid, geometry: geometry.into() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        is_empty(&self.geometry)
    }

    /// None for an empty point. `function` is for the error about other shapes.
    pub(crate) fn expect_point(&self, function: &str) -> Result<Option<Point>> {
        match &self.geometry {
            Geometry::Point(point) => Ok((!self.is_empty()).then_some(*point)),
            _ => Err(refuse_value(format!("argument to {function} must be a point"))),
        }
    }

    /// Checks that it is in longitude and latitude.
    pub(crate) fn into_geography(self) -> Result<Shape> {
        if ![0, WGS84].contains(&self.srid) {
            let error = Error::unsupported(format!("geography supports only SRID {WGS84}, not {}", self.srid));
            return Err(error.hint("Use st_transform."));
        }
        if let Some(Coord { x, y }) = self.geometry.coords_iter().find(|c| c.x.abs() > 180.0 || c.y.abs() > 90.0) {
            let error = refuse_value(format!("coordinates ({x} {y}) are out of range for longitude and latitude"));
            return Err(error.hint("Longitude comes first."));
        }
        Ok(Shape { srid: WGS84, ..self })
    }
}

pub(crate) fn is_empty(geometry: &Geometry) -> bool {
    match geometry {
        Geometry::Point(point) => point.x().is_nan(),
        other => geo::HasDimensions::is_empty(other),
    }
}

pub(crate) fn find_kind(geometry: &Geometry) -> u32 {
    match geometry {
        Geometry::Point(_) => kind::POINT,
        Geometry::LineString(_) | Geometry::Line(_) => kind::LINE,
        Geometry::Polygon(_) | Geometry::Rect(_) | Geometry::Triangle(_) => kind::POLYGON,
        Geometry::MultiPoint(_) => kind::POINTS,
        Geometry::MultiLineString(_) => kind::LINES,
        Geometry::MultiPolygon(_) => kind::POLYGONS,
        Geometry::GeometryCollection(_) => kind::COLLECTION,
    }
}

/// E.g. `MultiPoint`.
pub(crate) fn name_kind(geometry: &Geometry) -> &'static str {
    ShapeModifier::name_kind(find_kind(geometry))
}

/// The members of a collection of any kind; none for a single shape.
pub(crate) fn list_members(geometry: &Geometry) -> Vec<Geometry> {
    match geometry {
        Geometry::MultiPoint(points) => points.iter().copied().map(Geometry::Point).collect(),
        Geometry::MultiLineString(lines) => lines.iter().cloned().map(Geometry::LineString).collect(),
        Geometry::MultiPolygon(polygons) => polygons.iter().cloned().map(Geometry::Polygon).collect(),
        Geometry::GeometryCollection(members) => members.0.clone(),
        _ => Vec::new(),
    }
}

/// The points, lines and polygons that it is made of.
pub(crate) fn list_parts(geometry: &Geometry) -> Vec<Geometry> {
    match find_kind(geometry) {
        _ if is_empty(geometry) => Vec::new(),
        kind::POINT | kind::LINE | kind::POLYGON => vec![geometry.clone()],
        _ => list_members(geometry).iter().flat_map(list_parts).collect(),
    }
}

pub(crate) fn list_rings(polygon: &Polygon) -> impl Iterator<Item = &LineString> {
    std::iter::once(polygon.exterior()).filter(|ring| !ring.0.is_empty()).chain(polygon.interiors())
}

pub(crate) fn refuse_value(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

pub(crate) fn refuse_input(reason: &str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid geometry: {reason}"))
}

pub(crate) fn refuse_dimensions() -> Error {
    Error::unsupported("Z and M coordinates are not supported")
}

pub(crate) fn check_depth(depth: usize) -> Result<()> {
    if depth > DEPTH_MAX {
        return Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            format!("geometry is nested more than {DEPTH_MAX} deep"),
        ));
    }
    Ok(())
}

/// Negative numbers mean "unknown", as 0 does.
pub(crate) fn check_srid(srid: i32) -> Result<i32> {
    if srid > ShapeModifier::SRID_MAX {
        return Err(refuse_value(format!("SRID {srid} is greater than {}", ShapeModifier::SRID_MAX)));
    }
    Ok(srid.max(0))
}

pub(crate) fn build_coord(x: f64, y: f64) -> Result<Coord> {
    if !x.is_finite() || !y.is_finite() {
        return Err(refuse_value("coordinates must be finite"));
    }
    Ok(Coord { x, y })
}

pub(crate) fn build_line(coords: Vec<Coord>) -> Result<Geometry> {
    if coords.len() == 1 {
        return Err(refuse_input("a line needs at least 2 points"));
    }
    Ok(LineString(coords).into())
}

pub(crate) fn build_polygon(rings: Vec<Vec<Coord>>) -> Result<Geometry> {
    if rings.iter().any(|ring| ring.len() < 4 || ring.first() != ring.last()) {
        return Err(refuse_input("a ring must be closed and have at least 4 points"));
    }
    let mut rings = rings.into_iter().map(LineString);
    Ok(Polygon::new(rings.next().unwrap_or(LineString(Vec::new())), rings.collect()).into())
}

/// A collection of this kind, without its empty members.
pub(crate) fn build_collection(kind: u32, mut members: Vec<Geometry>) -> Result<Geometry> {
    fn narrow<T: TryFrom<Geometry>>(members: Vec<Geometry>) -> Result<Vec<T>> {
        members
            .into_iter()
            .map(|member| T::try_from(member).map_err(|_| refuse_input("a member has the wrong type")))
            .collect()
    }
    members.retain(|member| !is_empty(member));
    Ok(match kind {
        kind::POINTS => MultiPoint(narrow::<Point>(members)?).into(),
        kind::LINES => MultiLineString(narrow::<LineString>(members)?).into(),
        kind::POLYGONS => MultiPolygon(narrow::<Polygon>(members)?).into(),
        _ => Geometry::GeometryCollection(GeometryCollection(members)),
    })
}
