//! `h3index`: a cell of the H3 grid (<https://h3geo.org>). It is stored as 8 big-endian bytes.

use std::sync::Arc;

use arrow::array::{
    ArrayBuilder, ArrayRef, BinaryBuilder, BooleanArray, Float64Array, Int32Array, Int64Array, ListArray,
};
use arrow::buffer::OffsetBuffer;
use arrow::datatypes::{Float64Type, Int32Type, Int64Type};
use geo::{Coord, LineString, Point, Polygon};
use h3o::{CellIndex, LatLng, Resolution};
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, CastContext, Overload};
use sightline_types::codec::INCORRECT_BINARY;
use sightline_types::codec::scalar::invalid_syntax;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::Codec;
use sightline_types::extension::ExtensionType::{self, Geography, Geometry, H3Index};
use sightline_types::sql_type::SqlType::{self, BigInt, Boolean, Double, Integer, Text};

use crate::arguments::{GEOGRAPHY, build_shapes};
use crate::format::wkb::read_wkb;
use crate::shape::{Shape, WGS84, build_coord, refuse_value};

const CELL: SqlType = H3Index.sql();
/// The most cells that a function returns for one row.
const CELLS_MAX: u64 = 1_000_000;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(Codec {
        ty: H3Index,
        parse: |text, _, out| {
            let bits = u64::from_str_radix(text.trim(), 16).map_err(|_| invalid_syntax("h3index", text))?;
            out.extend(bits.to_be_bytes());
            Ok(())
        },
        format: |stored, _, out| out.extend_from_slice(format!("{:x}", decode_bits(stored)).as_bytes()),
        receive: |data, out| {
            let bytes = <[u8; 8]>::try_from(data);
            out.extend(bytes.map_err(|_| Error::new(SqlState::INVALID_BINARY_REPRESENTATION, INCORRECT_BINARY))?);
            Ok(())
        },
        send: |stored, out| out.extend_from_slice(stored),
        key: None,
        modifier: None,
    });
    registry.add(Overload::cast(CELL, BigInt, CastContext::Assignment, |call| {
        call.map::<Int64Array, _>(|row| Ok(Some(decode_bits(call.bytes(0, row)).cast_signed())))
    }));
    registry.add(Overload::cast(BigInt, CELL, CastContext::Assignment, |call| {
        call.map_values(H3Index, |row, out| {
            out.extend(call.value::<Int64Type>(0, row).to_be_bytes());
            Ok(true)
        })
    }));
    list_conversions().into_iter().chain(list_grid_functions()).for_each(|function| registry.add(function));
}

fn decode_bits(stored: &[u8]) -> u64 {
    stored.try_into().map_or(0, u64::from_be_bytes)
}

fn read_cell(call: &Call, n: usize, row: usize) -> Result<CellIndex> {
    let bits = decode_bits(call.bytes(n, row));
    CellIndex::try_from(bits).map_err(|_| refuse_value(format!("{bits:x} is not an H3 cell")))
}

fn check_resolution(number: i32) -> Result<Resolution> {
    let resolution = u8::try_from(number).ok().and_then(|number| Resolution::try_from(number).ok());
    resolution.ok_or_else(|| refuse_value(format!("H3 resolution {number} is not between 0 and 15")))
}

/// The second argument, or else the cell's own resolution plus a step.
fn choose_resolution(call: &Call, row: usize, cell: CellIndex, step: i32) -> Result<Resolution> {
    let own = i32::from(u8::from(cell.resolution()));
    let wanted = if call.count() > 1 { call.value::<Int32Type>(1, row) } else { own + step };
    let resolution = check_resolution(wanted)?;
    if (wanted - own) * step < 0 {
        let relatives = if step < 0 { "parent" } else { "children" };
        return Err(refuse_value(format!("a cell of resolution {own} has no {relatives} at resolution {wanted}")));
    }
    Ok(resolution)
}

fn build_cells(call: &Call, compute: impl Fn(usize) -> Result<Option<CellIndex>>) -> Result<ArrayRef> {
    call.map_values(H3Index, |row, out| {
        Ok(compute(row)?.map(|cell| out.extend(u64::from(cell).to_be_bytes())).is_some())
    })
}

/// The cell of a point, at the resolution in the last argument.
fn locate(call: &Call, row: usize, point: Shape) -> Result<Option<CellIndex>> {
    let resolution = check_resolution(call.value::<Int32Type>(call.count() - 1, row))?;
    let point = point.into_geography()?.expect_point("h3_latlng_to_cell")?;
    Ok(point.and_then(|point| LatLng::new(point.y(), point.x()).ok()).map(|place| place.to_cell(resolution)))
}

fn convert_place(place: LatLng) -> Coord {
    Coord { x: place.lng(), y: place.lat() }
}

fn list_conversions() -> Vec<Overload> {
    let locates = "The cell of a point, or of a latitude and a longitude, at a resolution from 0 to 15.";
    let centre = |name, ty: ExtensionType| {
        let body = move |call: &Call| {
            build_shapes(call, ty, |row| Ok(Shape::new(Point(convert_place(read_cell(call, 0, row)?.into())), WGS84)))
        };
        Overload::function(name, [CELL], ty.sql(), body).describe("The centre of a cell.")
    };
    let boundary = |name, ty: ExtensionType| {
        let body = move |call: &Call| {
            build_shapes(call, ty, |row| {
                let ring = LineString(read_cell(call, 0, row)?.boundary().iter().copied().map(convert_place).collect());
                Ok(Shape::new(Polygon::new(ring, Vec::new()), WGS84))
            })
        };
        Overload::function(name, [CELL], ty.sql(), body).describe("The polygon of a cell.")
    };
    vec![
        Overload::function("h3_latlng_to_cell", [GEOGRAPHY, Integer], CELL, |call| {
            build_cells(call, |row| locate(call, row, read_wkb(call.bytes(0, row))?))
        })
        .describe(locates),
        Overload::function("h3_latlng_to_cell", [Double, Double, Integer], CELL, |call| {
            build_cells(call, |row| {
                let coord = build_coord(call.value::<Float64Type>(1, row), call.value::<Float64Type>(0, row))?;
                if coord.y.abs() > 90.0 {
                    return Err(
                        refuse_value(format!("latitude {} is out of range", coord.y)).hint("Latitude comes first.")
                    );
                }
                locate(call, row, Shape::new(Point(coord), WGS84))
            })
        })
        .describe(locates),
        centre("h3_cell_to_latlng", Geometry),
        centre("h3_cell_to_geometry", Geometry),
        centre("h3_cell_to_geography", Geography),
        boundary("h3_cell_to_boundary_geometry", Geometry),
        boundary("h3_cell_to_boundary_geography", Geography),
    ]
}

fn list_grid_functions() -> Vec<Overload> {
    let mut functions = vec![
        Overload::function("h3_is_valid_cell", [CELL], Boolean, |call| {
            call.map::<BooleanArray, _>(|row| Ok(Some(read_cell(call, 0, row).is_ok())))
        })
        .describe("Whether the index is that of a cell."),
        Overload::function("h3_get_resolution", [CELL], Integer, |call| {
            call.map::<Int32Array, _>(|row| Ok(Some(i32::from(u8::from(read_cell(call, 0, row)?.resolution())))))
        })
        .describe("The resolution of a cell."),
        Overload::function("h3_grid_distance", [CELL, CELL], BigInt, |call| {
            call.map::<Int64Array, _>(|row| match read_cell(call, 0, row)?.grid_distance(read_cell(call, 1, row)?) {
                Ok(steps) => Ok(Some(i64::from(steps))),
                Err(error) => {
                    Err(refuse_value("cannot compute the grid distance of these cells").detail(error.to_string()))
                }
            })
        })
        .describe("The number of steps between two nearby cells of one resolution."),
    ];
    for arguments in [vec![CELL], vec![CELL, Text]] {
        let function = Overload::function("h3_cell_area", arguments, Double, measure_areas);
        functions.push(function.describe("The area of a cell in `km^2`, or in `m^2` or `rads^2`."));
    }
    for arguments in [vec![CELL], vec![CELL, Integer]] {
        let cells = || SqlType::Array(Box::new(CELL));
        functions.extend([
            Overload::function("h3_cell_to_parent", arguments.clone(), CELL, |call| {
                build_cells(call, |row| {
                    let cell = read_cell(call, 0, row)?;
                    Ok(cell.parent(choose_resolution(call, row, cell, -1)?))
                })
            })
            .describe("The cell that contains it, at the next coarser resolution or the given one."),
            Overload::function("h3_cell_to_children", arguments.clone(), cells(), |call| {
                build_lists(call, list_children)
            })
            .describe("A row for each of its cells at the next finer resolution or the given one."),
            Overload::function("h3_grid_disk", arguments, cells(), |call| build_lists(call, list_neighbours))
                .describe("A row for each cell within one step, or the given number of steps."),
        ]);
    }
    functions
}

fn measure_areas(call: &Call) -> Result<ArrayRef> {
    call.map::<Float64Array, _>(|row| {
        let cell = read_cell(call, 0, row)?;
        match if call.count() > 1 { call.text(1, row) } else { "km^2" } {
            "km^2" => Ok(Some(cell.area_km2())),
            "m^2" => Ok(Some(cell.area_m2())),
            "rads^2" => Ok(Some(cell.area_rads2())),
            _ => Err(refuse_value("unit must be km^2, m^2 or rads^2")),
        }
    })
}

fn check_count(count: u64) -> Result<()> {
    if count > CELLS_MAX {
        return Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            format!("a function may return at most {CELLS_MAX} H3 cells"),
        ));
    }
    Ok(())
}

fn list_children(call: &Call, row: usize) -> Result<Vec<CellIndex>> {
    let cell = read_cell(call, 0, row)?;
    let resolution = choose_resolution(call, row, cell, 1)?;
    check_count(cell.children_count(resolution))?;
    Ok(cell.children(resolution).collect())
}

fn list_neighbours(call: &Call, row: usize) -> Result<Vec<CellIndex>> {
    let steps = if call.count() > 1 { call.value::<Int32Type>(1, row) } else { 1 };
    let steps = u32::try_from(steps).map_err(|_| refuse_value("the number of steps must not be negative"))?;
    check_count(3 * u64::from(steps) * (u64::from(steps) + 1) + 1)?;
    Ok(read_cell(call, 0, row)?.grid_disk(steps))
}

/// The planner unnests these lists. A NULL argument yields an empty one.
fn build_lists(call: &Call, list_cells: fn(&Call, usize) -> Result<Vec<CellIndex>>) -> Result<ArrayRef> {
    let (mut values, mut lengths) = (BinaryBuilder::new(), Vec::with_capacity(call.rows));
    for row in 0..call.rows {
        let cells = if (0..call.count()).any(|n| call.is_null(n, row)) { Vec::new() } else { list_cells(call, row)? };
        let bytes = (values.len() + cells.len()) * (size_of::<u64>() + size_of::<i32>());
        sightline_functions::check_batch(bytes).map_err(from_datafusion)?;
        lengths.push(cells.len());
        cells.into_iter().for_each(|cell| values.append_value(u64::from(cell).to_be_bytes()));
    }
    let offsets = OffsetBuffer::from_lengths(lengths);
    Ok(Arc::new(ListArray::try_new(CELL.field_ref("item"), offsets, H3Index.wrap(values.finish()), None)?))
}
