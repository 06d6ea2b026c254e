//! Distances and coverage between shapes whose edges are arcs of great circles.
//!
//! As in PostGIS, the closest points are found on a sphere, and their distance is then measured on the ellipsoid. A polygon must
//! be smaller than a hemisphere.

use std::f64::consts::PI;

use geo::{CoordsIter, Distance, Geodesic, Geometry, LineString, Point, Polygon};
use sightline_types::error::{Error, Result, SqlState};

use crate::shape::{Shape, list_parts, list_rings};

/// The mean radius of WGS 84 in metres.
const RADIUS: f64 = 6_371_008.771_415_06;
/// Every edge is tested against every other, and a call cannot be cancelled within one row.
const VERTEX_PAIRS_MAX: usize = 4_000_000;
/// Geographies that are closer than this, in metres, touch.
pub(crate) const TOLERANCE: f64 = 1e-5;
/// How far beside an edge the area next to it is probed, in radians: 6 mm.
const PROBE_OFFSET: f64 = 1e-9;

#[derive(Clone, Copy, PartialEq)]
struct Vector([f64; 3]);

impl Vector {
    fn from_point(point: Point) -> Vector {
        let ((sin_x, cos_x), (sin_y, cos_y)) = (point.x().to_radians().sin_cos(), point.y().to_radians().sin_cos());
        Vector([cos_y * cos_x, cos_y * sin_x, sin_y])
    }

    fn to_point(self) -> Point {
        let [x, y, z] = self.0;
        Point::new(y.atan2(x).to_degrees(), z.atan2(x.hypot(y)).to_degrees())
    }

    fn dot(self, other: Vector) -> f64 {
        self.0.iter().zip(other.0).map(|(a, b)| a * b).sum()
    }

    fn cross(self, other: Vector) -> Vector {
        let ([a, b, c], [x, y, z]) = (self.0, other.0);
        Vector([b * z - c * y, c * x - a * z, a * y - b * x])
    }

    fn add_scaled(self, other: Vector, factor: f64) -> Vector {
        Vector([0, 1, 2].map(|n| self.0[n] + factor * other.0[n]))
    }

    fn normalize(self) -> Option<Vector> {
        let length = self.dot(self).sqrt();
        (length > 0.0).then(|| Vector(self.0.map(|value| value / length)))
    }

    /// The squared chord, which grows with the distance.
    fn measure_gap(self, other: Vector) -> f64 {
        let difference = self.add_scaled(other, -1.0);
        difference.dot(difference)
    }
}

/// An edge, or a point if both ends are the same.
#[derive(Clone, Copy)]
struct Arc {
    start: Vector,
    end: Vector,
    /// Of its plane; none for a point.
    normal: Option<Vector>,
}

impl Arc {
    fn new(start: Point, end: Point) -> Arc {
        let (start, end) = (Vector::from_point(start), Vector::from_point(end));
        // The difference keeps the precision that nearly parallel vectors would lose.
        Arc { start, end, normal: start.cross(end.add_scaled(start, -1.0)).normalize() }
    }

    /// Whether a point of its great circle lies between its ends.
    fn spans(self, point: Vector) -> bool {
        self.normal.is_some_and(|normal| {
            self.start.cross(point).dot(normal) >= 0.0 && point.cross(self.end).dot(normal) >= 0.0
        })
    }

    fn find_closest(self, point: Vector) -> Vector {
        let foot = self.normal.and_then(|normal| point.add_scaled(normal, -point.dot(normal)).normalize());
        let nearer_end =
            if point.measure_gap(self.start) <= point.measure_gap(self.end) { self.start } else { self.end };
        foot.filter(|foot| self.spans(*foot)).unwrap_or(nearer_end)
    }

    fn touches(self, point: Vector) -> bool {
        point.measure_gap(self.find_closest(point)) < (TOLERANCE / RADIUS).powi(2)
    }

    fn find_crossing(self, other: Arc) -> Option<Vector> {
        let meeting = self.normal?.cross(other.normal?).normalize()?;
        [meeting, Vector(meeting.0.map(|value| -value))]
            .into_iter()
            .find(|point| self.spans(*point) && other.spans(*point))
    }

    /// The middle of each piece into which other arcs cut it. A piece lies wholly inside or outside their shape.
    fn list_midpoints(self, others: &[Arc]) -> Vec<Vector> {
        let mut cuts = vec![self.start, self.end];
        for other in others {
            cuts.extend(self.find_crossing(*other));
            cuts.extend([other.start, other.end].into_iter().filter(|end| self.touches(*end)));
        }
        cuts.sort_by(|a, b| self.start.measure_gap(*a).total_cmp(&self.start.measure_gap(*b)));
        cuts.windows(2).filter_map(|ends| ends[0].add_scaled(ends[1], 1.0).normalize()).collect()
    }

    /// A point just to the left and just to the right of one of its own.
    fn list_probes(self, point: Vector) -> impl Iterator<Item = Vector> {
        let sides = [PROBE_OFFSET, -PROBE_OFFSET].into_iter();
        sides.filter_map(move |offset| point.add_scaled(self.normal?, offset).normalize())
    }
}

fn list_edges(line: &LineString) -> impl Iterator<Item = Arc> {
    line.lines().map(|edge| Arc::new(edge.start_point(), edge.end_point()))
}

fn list_arcs(parts: &[Geometry]) -> Vec<Arc> {
    let mut arcs = Vec::new();
    for part in parts {
        match part {
            Geometry::Point(point) => arcs.push(Arc::new(*point, *point)),
            Geometry::LineString(line) => arcs.extend(list_edges(line)),
            Geometry::Polygon(polygon) => arcs.extend(list_rings(polygon).flat_map(list_edges)),
            _ => {}
        }
    }
    arcs
}

/// A ring winds around a point inside it in its own direction, and around the opposite point in the other.
fn is_in_ring(ring: &LineString, point: Vector) -> bool {
    let edges = Vec::from_iter(list_edges(ring));
    let Some(origin) = edges.first().map(|edge| edge.start) else { return false };
    let turn = |at: Vector, edge: &Arc| at.dot(edge.start.add_scaled(at, -1.0).cross(edge.end.add_scaled(at, -1.0)));
    let direction = edges.iter().map(|edge| turn(origin, edge)).sum::<f64>();
    let angle = |edge: &Arc| turn(point, edge).atan2(point.cross(edge.start).dot(point.cross(edge.end)));
    direction != 0.0 && edges.iter().map(angle).sum::<f64>() * direction.signum() > PI
}

fn is_in_polygon(polygon: &Polygon, point: Vector) -> bool {
    is_in_ring(polygon.exterior(), point) && !polygon.interiors().iter().any(|hole| is_in_ring(hole, point))
}

/// Whether a polygon of `outer` holds the first vertex of a part of `inner`.
fn holds_vertex(outer: &[Geometry], inner: &[Geometry]) -> bool {
    let mut vertices =
        inner.iter().filter_map(|part| part.coords_iter().next()).map(|coord| Vector::from_point(Point(coord)));
    vertices.any(|vertex| is_in_area(outer, vertex))
}

fn is_in_area(parts: &[Geometry], point: Vector) -> bool {
    parts.iter().any(|part| matches!(part, Geometry::Polygon(polygon) if is_in_polygon(polygon, point)))
}

fn check_size(left: &Shape, right: &Shape) -> Result<()> {
    if left.geometry.coords_count().saturating_mul(right.geometry.coords_count()) > VERTEX_PAIRS_MAX {
        let message = format!("two geographies may have at most {VERTEX_PAIRS_MAX} pairs of vertices");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(())
}

/// Whether no point of `inner` lies outside `outer`; false if a shape is empty.
pub(crate) fn covers_on_sphere(outer: &Shape, inner: &Shape) -> Result<bool> {
    if outer.is_empty() || inner.is_empty() {
        return Ok(false);
    }
    check_size(outer, inner)?;
    let (outer, inner) = (list_parts(&outer.geometry), list_parts(&inner.geometry));
    let (outer_arcs, inner_arcs) = (list_arcs(&outer), list_arcs(&inner));
    let is_covered = |point: Vector| is_in_area(&outer, point) || outer_arcs.iter().any(|arc| arc.touches(point));
    if !inner_arcs.iter().flat_map(|arc| arc.list_midpoints(&outer_arcs)).all(is_covered) {
        return Ok(false);
    }
    if !inner.iter().any(|part| matches!(part, Geometry::Polygon(_))) {
        return Ok(true);
    }
    // Now an area of the inner shape can stick out only across an edge of the outer one, such as that of a hole.
    let probe = |arc: &Arc| {
        let mut probes = arc.list_midpoints(&inner_arcs).into_iter().flat_map(|middle| arc.list_probes(middle));
        probes.any(|point| is_in_area(&inner, point) && !is_covered(point))
    };
    Ok(!outer_arcs.iter().any(probe))
}

pub(crate) fn measure_points(from: Point, to: Point, uses_ellipsoid: bool) -> f64 {
    if uses_ellipsoid {
        return Geodesic.distance(from, to);
    }
    let (from, to) = (Vector::from_point(from), Vector::from_point(to));
    let normal = from.cross(to);
    RADIUS * normal.dot(normal).sqrt().atan2(from.dot(to))
}

/// In metres; none if a shape is empty.
pub(crate) fn measure_distance(left: &Shape, right: &Shape, uses_ellipsoid: bool) -> Result<Option<f64>> {
    if left.is_empty() || right.is_empty() {
        return Ok(None);
    }
    if let (Geometry::Point(from), Geometry::Point(to)) = (&left.geometry, &right.geometry) {
        return Ok(Some(measure_points(*from, *to, uses_ellipsoid)));
    }
    check_size(left, right)?;
    let (left, right) = (list_parts(&left.geometry), list_parts(&right.geometry));
    if holds_vertex(&left, &right) || holds_vertex(&right, &left) {
        return Ok(Some(0.0));
    }
    let (mut closest, mut least, right_arcs) = (None, f64::INFINITY, list_arcs(&right));
    for a in list_arcs(&left) {
        for b in &right_arcs {
            if a.find_crossing(*b).is_some() {
                return Ok(Some(0.0));
            }
            for (arc, point) in [(a, b.start), (a, b.end), (*b, a.start), (*b, a.end)] {
                let other = arc.find_closest(point);
                if point.measure_gap(other) < least {
                    (closest, least) = (Some((point, other)), point.measure_gap(other));
                }
            }
        }
    }
    Ok(closest.map(|(from, to)| measure_points(from.to_point(), to.to_point(), uses_ellipsoid)))
}
