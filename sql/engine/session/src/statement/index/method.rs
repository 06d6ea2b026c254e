//! Access methods and operator classes, as far as definitions are held against them
//! (<https://www.postgresql.org/docs/15/indexes-types.html>, <https://www.postgresql.org/docs/15/indexes-opclass.html>).

use sightline_context::catalog::indexes::{CLASSES, For, kind};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

/// What an access method can.
#[derive(Debug)]
pub(super) struct Method {
    pub(super) name: &'static str,
    pub(super) unique: bool,
    pub(super) include: bool,
    pub(super) several: bool,
    /// ASC, DESC, NULLS FIRST and NULLS LAST.
    pub(super) order: bool,
}

const METHODS: [Method; 8] = [
    Method { name: "btree", unique: true, include: true, several: true, order: true },
    Method { name: "hash", unique: false, include: false, several: false, order: false },
    Method { name: "gist", unique: false, include: true, several: true, order: false },
    Method { name: "gin", unique: false, include: false, several: true, order: false },
    Method { name: "spgist", unique: false, include: true, several: false, order: false },
    Method { name: "brin", unique: false, include: false, several: true, order: false },
    Method { name: "hnsw", unique: false, include: false, several: false, order: false },
    Method { name: "ivfflat", unique: false, include: false, several: false, order: false },
];

const VECTOR: For = For::Extension(ExtensionType::Vector);
const HSTORE: For = For::Extension(ExtensionType::Hstore);
const TSVECTOR: For = For::Extension(ExtensionType::TsVector);

/// The access method of this name.
///
/// # Errors
/// 42704.
pub(super) fn find(name: &str) -> Result<&'static Method> {
    METHODS
        .iter()
        .find(|m| m.name == name)
        .ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("access method \"{name}\" does not exist")))
}

/// The classes that [`CLASSES`] lacks.
const OTHERS: [(&str, &str, For); 27] = [
    ("gin", "gin_trgm_ops", For::Text),
    ("gist", "gist_trgm_ops", For::Text),
    ("gin", "gin_hstore_ops", HSTORE),
    ("gist", "gist_hstore_ops", HSTORE),
    ("btree", "btree_hstore_ops", HSTORE),
    ("hash", "hash_hstore_ops", HSTORE),
    ("btree", "money_ops", For::Extension(ExtensionType::Money)),
    ("btree", "vector_ops", VECTOR),
    ("hnsw", "vector_l2_ops", VECTOR),
    ("hnsw", "vector_ip_ops", VECTOR),
    ("hnsw", "vector_cosine_ops", VECTOR),
    ("hnsw", "vector_l1_ops", VECTOR),
    ("ivfflat", "vector_l2_ops", VECTOR),
    ("ivfflat", "vector_ip_ops", VECTOR),
    ("ivfflat", "vector_cosine_ops", VECTOR),
    ("gist", "inet_ops", For::Extension(ExtensionType::Inet)),
    ("gist", "gist_geometry_ops_2d", For::Extension(ExtensionType::Geometry)),
    ("btree", "text_pattern_ops", For::Text),
    ("btree", "varchar_pattern_ops", For::Text),
    ("btree", "bpchar_pattern_ops", For::Bpchar),
    ("hash", "text_pattern_ops", For::Text),
    ("hash", "varchar_pattern_ops", For::Text),
    ("hash", "bpchar_pattern_ops", For::Bpchar),
    ("gin", "jsonb_path_ops", For::Jsonb),
    ("brin", "int4_bloom_ops", For::Int4),
    ("brin", "int8_bloom_ops", For::Int8),
    ("brin", "text_bloom_ops", For::Text),
];

/// Whether `btree_gin` and `btree_gist`, which are always available, have a class for the type.
fn is_plain_scalar(kind: For) -> bool {
    match kind {
        For::Extension(ty) => {
            matches!(ty, ExtensionType::Inet | ExtensionType::Cidr | ExtensionType::TimeTz | ExtensionType::Money)
        }
        other => !matches!(other, For::None | For::Jsonb | For::Array | For::Record | For::Range),
    }
}

/// Whether the method has a default class for the type.
fn has_default(method: &str, kind: For) -> bool {
    match method {
        "gin" | "gist" if matches!(kind, TSVECTOR | HSTORE) || is_plain_scalar(kind) => true,
        "ivfflat" => kind == VECTOR,
        "btree" | "hash" => kind != For::None,
        "gin" => matches!(kind, For::Array | For::Jsonb),
        "brin" => !matches!(kind, For::None | For::Bool | For::Jsonb | For::Array | For::Enum | For::Record),
        "gist" => matches!(kind, For::Range | For::Extension(ExtensionType::Geometry | ExtensionType::Geography)),
        "spgist" => {
            matches!(kind, For::Text | For::Range | For::Extension(ExtensionType::Inet | ExtensionType::Geometry))
        }
        _ => false,
    }
}

/// Refuses a type that the method has no operator class for, or for which the given one is not.
///
/// # Errors
/// 42704, 42804.
pub(crate) fn check_type(method: &str, ty: &SqlType, class: Option<&str>) -> Result<()> {
    let kind = kind(ty);
    let Some(class) = class else {
        if has_default(method, kind) {
            return Ok(());
        }
        let text = format!("data type {} has no default operator class for access method \"{method}\"", shown(ty));
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, text).hint(
            "You must specify an operator class for the index or define a default operator class for the data type.",
        ));
    };
    // A dump names the schema into which the extension of a class was installed.
    let bare = class.rsplit('.').next().unwrap_or(class);
    // Those of `btree_gist` are named like `gist_int4_ops`.
    let plain = bare.strip_prefix("gist_").filter(|_| method == "gist").unwrap_or(bare);
    let of = CLASSES.iter().find(|(name, of)| *name == plain && has_default(method, *of)).map(|(_, of)| *of);
    let of = of.or_else(|| OTHERS.iter().find(|(m, name, _)| *m == method && *name == bare).map(|(_, _, of)| *of));
    match of {
        None => {
            let text = format!("operator class \"{class}\" does not exist for access method \"{method}\"");
            Err(Error::new(SqlState::UNDEFINED_OBJECT, text))
        }
        Some(of) if of == kind || (of, kind) == (For::Text, For::Extension(ExtensionType::Citext)) => Ok(()),
        Some(_) => {
            let text = format!("operator class \"{class}\" does not accept data type {}", shown(ty));
            Err(Error::new(SqlState::DATATYPE_MISMATCH, text))
        }
    }
}

/// A type without its modifier.
fn shown(ty: &SqlType) -> String {
    match ty {
        SqlType::Varchar(_) => "character varying".to_string(),
        SqlType::Char(_) => "character".to_string(),
        SqlType::Numeric(_) => "numeric".to_string(),
        SqlType::Precise(precise) => precise.plain().to_string(),
        other => other.to_string(),
    }
}
