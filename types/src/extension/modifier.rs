//! The names of extension types with their modifiers. Stored definitions hold these, so they are read without a codec.

use super::ExtensionType;

/// The kinds of shapes, by their codes in WKB. The first stands for any.
const SHAPES: [&str; 8] = [
    "Geometry",
    "Point",
    "LineString",
    "Polygon",
    "MultiPoint",
    "MultiLineString",
    "MultiPolygon",
    "GeometryCollection",
];

/// The modifier of `geometry(Point,4326)`, packed as in PostGIS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShapeModifier {
    /// A code of WKB, or 0 for any.
    pub kind: u32,
    /// 0 for any.
    pub srid: i32,
}

impl ShapeModifier {
    pub const SRID_MAX: i32 = 999_999;

    pub fn unpack(modifier: i32) -> ShapeModifier {
        ShapeModifier { kind: (modifier.cast_unsigned() & 0xfc) >> 2, srid: modifier >> 8 }
    }

    pub fn pack(self) -> i32 {
        (self.srid << 8) | (self.kind << 2).cast_signed()
    }

    /// Reads the arguments of the type.
    pub fn parse(kind: &str, srid: Option<&str>) -> Option<ShapeModifier> {
        let (kind, _) = (0..).zip(SHAPES).find(|(_, name)| name.eq_ignore_ascii_case(kind))?;
        let srid = srid.map_or(Some(0), |srid| srid.parse().ok())?;
        (0..=ShapeModifier::SRID_MAX).contains(&srid).then_some(ShapeModifier { kind, srid })
    }

    /// The name of a kind of shapes.
    pub fn name_kind(kind: u32) -> &'static str {
        SHAPES.get(kind as usize).copied().unwrap_or(SHAPES[0])
    }
}

impl ExtensionType {
    /// The name as `format_type` shows it.
    pub fn format_name(self, modifier: Option<i32>) -> String {
        let name = self.name();
        match (self, modifier) {
            (ExtensionType::TimeTz, None) => "time with time zone".to_string(),
            (ExtensionType::TimeTz, Some(digits)) => format!("time({digits}) with time zone"),
            (ExtensionType::Geometry | ExtensionType::Geography, Some(modifier)) => {
                let ShapeModifier { kind, srid } = ShapeModifier::unpack(modifier);
                let srid = if srid == 0 { String::new() } else { format!(",{srid}") };
                format!("{name}({}{srid})", ShapeModifier::name_kind(kind))
            }
            (_, Some(number)) => format!("{name}({number})"),
            (_, None) => name.to_string(),
        }
    }

    /// Reads what [`format_name`](ExtensionType::format_name) wrote.
    pub(crate) fn parse_name(text: &str) -> Option<(ExtensionType, Option<i32>)> {
        let (text, has_zone) = text.strip_suffix(" with time zone").map_or((text, false), |rest| (rest, true));
        let (name, arguments) = match text.split_once('(') {
            Some((name, rest)) => (name, Some(rest.strip_suffix(')')?)),
            None => (text, None),
        };
        let ty = if has_zone { (name == "time").then_some(ExtensionType::TimeTz) } else { Self::from_name(name) }?;
        let Some(arguments) = arguments else { return Some((ty, None)) };
        let modifier = match ty {
            ExtensionType::Geometry | ExtensionType::Geography => {
                let mut parts = arguments.split(',');
                ShapeModifier::parse(parts.next()?, parts.next())?.pack()
            }
            _ => arguments.parse().ok()?,
        };
        Some((ty, Some(modifier)))
    }
}
