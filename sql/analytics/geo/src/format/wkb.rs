//! Well-known binary, and PostGIS's extension of it with an SRID. Shapes are stored as little-endian EWKB.

use geo::{Coord, Geometry, LineString, Point};
use sightline_types::error::Result;

use crate::shape::{
    EMPTY_POINT, Shape, build_collection, build_coord, build_line, build_polygon, check_depth, check_srid, find_kind,
    kind, list_members, list_rings, refuse_dimensions, refuse_input,
};

const LITTLE_ENDIAN: u8 = 1;
const HAS_SRID: u32 = 0x2000_0000;
const HAS_Z_OR_M: u32 = 0xc000_0000;
/// ISO's codes for shapes with Z or M.
const ISO_Z_OR_M: std::ops::Range<u32> = 1001..3008;

pub(crate) fn read_wkb(bytes: &[u8]) -> Result<Shape> {
    let mut reader = Reader { rest: bytes, is_little_endian: true };
    let shape = reader.read_shape(0)?;
    if reader.rest.is_empty() { Ok(shape) } else { Err(refuse_input("WKB has bytes behind its end")) }
}

struct Reader<'a> {
    rest: &'a [u8],
    is_little_endian: bool,
}

impl Reader<'_> {
    /// The next number's bytes in little-endian order.
    fn take<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (bytes, rest) = self.rest.split_first_chunk::<N>().ok_or_else(|| refuse_input("WKB ends too early"))?;
        self.rest = rest;
        let mut bytes = *bytes;
        if !self.is_little_endian {
            bytes.reverse();
        }
        Ok(bytes)
    }

    fn read_pair(&mut self) -> Result<(f64, f64)> {
        Ok((f64::from_le_bytes(self.take()?), f64::from_le_bytes(self.take()?)))
    }

    /// Reserves no room by the count, which may be wrong.
    fn read_list<T>(&mut self, mut read_item: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        (0..u32::from_le_bytes(self.take()?)).map(|_| read_item(self)).collect()
    }

    fn read_coords(&mut self) -> Result<Vec<Coord>> {
        self.read_list(|reader| reader.read_pair().and_then(|(x, y)| build_coord(x, y)))
    }

    fn read_shape(&mut self, depth: usize) -> Result<Shape> {
        check_depth(depth)?;
        self.is_little_endian = match self.take()? {
            [order @ 0..=LITTLE_ENDIAN] => order == LITTLE_ENDIAN,
            _ => return Err(refuse_input("WKB has an unknown byte order")),
        };
        let code = u32::from_le_bytes(self.take()?);
        let srid = if code & HAS_SRID == 0 { 0 } else { check_srid(i32::from_le_bytes(self.take()?))? };
        let geometry = match code & !HAS_SRID {
            kind::POINT => match self.read_pair()? {
                (x, y) if x.is_nan() && y.is_nan() => EMPTY_POINT.into(),
                (x, y) => Point(build_coord(x, y)?).into(),
            },
            kind::LINE => build_line(self.read_coords()?)?,
            kind::POLYGON => build_polygon(self.read_list(Self::read_coords)?)?,
            code @ kind::POINTS..=kind::COLLECTION => {
                build_collection(code, self.read_list(|reader| Ok(reader.read_shape(depth + 1)?.geometry))?)?
            }
            code if code & HAS_Z_OR_M != 0 || ISO_Z_OR_M.contains(&code) => return Err(refuse_dimensions()),
            code => return Err(refuse_input(&format!("WKB type {code} is not supported"))),
        };
        Ok(Shape { srid, geometry })
    }
}

/// With an SRID of 0 it is plain WKB.
pub(crate) fn write_wkb(geometry: &Geometry, srid: i32, out: &mut Vec<u8>) {
    out.push(LITTLE_ENDIAN);
    out.extend((find_kind(geometry) | if srid == 0 { 0 } else { HAS_SRID }).to_le_bytes());
    if srid != 0 {
        out.extend(srid.to_le_bytes());
    }
    match geometry {
        Geometry::Point(point) => write_coord(point.0, out),
        Geometry::LineString(line) => write_coords(line, out),
        Geometry::Polygon(polygon) => {
            write_count(list_rings(polygon).count(), out);
            list_rings(polygon).for_each(|ring| write_coords(ring, out));
        }
        collection => {
            let members = list_members(collection);
            write_count(members.len(), out);
            members.iter().for_each(|member| write_wkb(member, 0, out));
        }
    }
}

fn write_count(count: usize, out: &mut Vec<u8>) {
    out.extend((count as u32).to_le_bytes());
}

/// There is one zero, since shapes are equal by their bytes.
fn write_coord(coord: Coord, out: &mut Vec<u8>) {
    out.extend([coord.x, coord.y].into_iter().flat_map(|value| (value + 0.0).to_le_bytes()));
}

fn write_coords(line: &LineString, out: &mut Vec<u8>) {
    write_count(line.0.len(), out);
    line.coords().for_each(|coord| write_coord(*coord, out));
}
