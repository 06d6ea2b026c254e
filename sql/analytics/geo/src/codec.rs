//! The text and binary formats, modifiers and casts of `geometry` and `geography`.

use arrow::array::BinaryArray;
use sightline_context::registry::Registry;
use sightline_passes::overload::{CastContext, Overload};
use sightline_types::codec::scalar::parse_bytea;
use sightline_types::error::{Error, Result};
use sightline_types::extension::ExtensionType::{self, Geography, Geometry};
use sightline_types::extension::{Codec, Modifier, ShapeModifier};
use sightline_types::sql_type::SqlType::{Bytea, Text};

use crate::arguments::{GEOGRAPHY, GEOMETRY, build_shapes, store_shape};
use crate::format::geojson::read_geojson;
use crate::format::wkb::{read_wkb, write_wkb};
use crate::format::wkt::read_wkt;
use crate::shape::{Shape, WGS84, find_kind, name_kind, refuse_dimensions, refuse_input, refuse_value};

pub(crate) fn register(registry: &mut Registry) {
    registry.add(build_codec::<false>());
    registry.add(build_codec::<true>());
    let from_wkb = |from, to: ExtensionType, context| {
        Overload::cast(from, to.sql(), context, move |call| build_shapes(call, to, |row| read_wkb(call.bytes(0, row))))
    };
    registry.add(from_wkb(GEOMETRY, Geography, CastContext::Implicit));
    registry.add(from_wkb(GEOGRAPHY, Geometry, CastContext::Explicit));
    for ty in [Geometry, Geography] {
        registry.add(from_wkb(Bytea, ty, CastContext::Assignment));
        registry.add(Overload::cast(ty.sql(), Bytea, CastContext::Assignment, |call| {
            call.map::<BinaryArray, _>(|row| Ok(Some(call.bytes(0, row))))
        }));
    }
    registry.add(Overload::cast(Text, GEOMETRY, CastContext::Implicit, |call| {
        build_shapes(call, Geometry, |row| read_any_text(call.text(0, row)))
    }));
}

const fn select_type(is_geography: bool) -> ExtensionType {
    if is_geography { Geography } else { Geometry }
}

fn build_codec<const IS_GEOGRAPHY: bool>() -> Codec {
    Codec {
        ty: select_type(IS_GEOGRAPHY),
        parse: |text, _, out| store_shape(read_any_text(text)?, select_type(IS_GEOGRAPHY), out),
        format: |stored, _, out| {
            let digit = |nibble: u8| b"0123456789ABCDEF"[usize::from(nibble)];
            out.extend(stored.iter().flat_map(|byte| [digit(byte >> 4), digit(byte & 15)]));
        },
        receive: |data, out| store_shape(read_wkb(data)?, select_type(IS_GEOGRAPHY), out),
        send: |stored, out| out.extend_from_slice(stored),
        key: None,
        modifier: Some(Modifier { parse: |arguments| parse_modifier(arguments, IS_GEOGRAPHY), apply: apply_modifier }),
    }
}

/// Reads hexadecimal EWKB, GeoJSON or EWKT.
fn read_any_text(text: &str) -> Result<Shape> {
    let text = text.trim();
    match text.as_bytes().first() {
        Some(b'0') => {
            read_wkb(&parse_bytea(&format!("\\x{text}")).map_err(|_| refuse_input("WKB is not hexadecimal"))?)
        }
        Some(b'{') => read_geojson(text),
        _ => read_wkt(text),
    }
}

fn parse_modifier(arguments: &[String], is_geography: bool) -> Result<i32> {
    let (kind, srid) = match arguments {
        [kind] => (kind, None),
        [kind, srid] => (kind, Some(srid.as_str())),
        _ => return Err(refuse_value("invalid type modifier")),
    };
    let Some(mut modifier) = ShapeModifier::parse(kind, srid) else {
        return Err(match ShapeModifier::parse(kind.trim_end_matches(['z', 'Z', 'm', 'M']), srid) {
            Some(_) => refuse_dimensions(),
            None => refuse_value(format!("invalid geometry type modifier: {}", arguments.join(","))),
        });
    };
    if is_geography {
        if ![0, WGS84].contains(&modifier.srid) {
            return Err(Error::unsupported(format!("geography supports only SRID {WGS84}, not {}", modifier.srid)));
        }
        modifier.srid = WGS84;
    }
    Ok(modifier.pack())
}

/// A shape without an SRID gets that of its column.
fn apply_modifier(stored: &mut Vec<u8>, modifier: i32) -> Result<()> {
    let (shape, ShapeModifier { kind, srid }) = (read_wkb(stored)?, ShapeModifier::unpack(modifier));
    if srid != 0 && ![0, srid].contains(&shape.srid) {
        return Err(refuse_value(format!("Geometry SRID ({}) does not match column SRID ({srid})", shape.srid)));
    }
    if kind != 0 && kind != find_kind(&shape.geometry) {
        let (given, wanted) = (name_kind(&shape.geometry), ShapeModifier::name_kind(kind));
        return Err(refuse_value(format!("Geometry type ({given}) does not match column type ({wanted})")));
    }
    if shape.srid == 0 {
        stored.clear();
        write_wkb(&shape.geometry, srid, stored);
    }
    Ok(())
}
