//! A column of an answer, which is all that the codecs know of one.

use std::sync::OnceLock;

use crate::sql_type::SqlType;

/// One column of a result, as RowDescription tells it.
#[derive(Clone, Debug, PartialEq)]
pub struct Column {
    pub name: String,
    pub ty: SqlType,
    /// `pg_class.oid` and `attnum` if it is a table's column as it stands, else 0.
    pub table: u32,
    pub number: i16,
    /// The OID of its collation, unless that is the default; 0 if those of its inputs conflict.
    pub collation: Option<u32>,
}

/// Finds PostgreSQL's OID, length and modifier for the type of a system relation's column.
pub type CatalogTypeLookup = fn(u32, i16) -> Option<(u32, i16, i32)>;

static CATALOG_TYPE_LOOKUP: OnceLock<CatalogTypeLookup> = OnceLock::new();

impl Column {
    /// `pg_type.oid`, `typlen` and type modifier that are reported to a client. A column of the system catalog may be held
    /// as a simpler type: its text looks the same, and [`binary_form`](crate::codec::system::binary_form) makes its bytes.
    pub fn reported_type(&self) -> (u32, i16, i32) {
        let own = if self.ty == SqlType::Unknown { &SqlType::Text } else { &self.ty };
        let of_catalog = CATALOG_TYPE_LOOKUP.get().and_then(|lookup| lookup(self.table, self.number));
        of_catalog.unwrap_or_else(|| (own.oid(), own.typlen(), own.typmod()))
    }

    /// The former name of [`reported_type`](Column::reported_type).
    #[doc(hidden)]
    pub fn told_type(&self) -> (u32, i16, i32) {
        self.reported_type()
    }

    /// Lets [`reported_type`](Column::reported_type) see the system catalog, which lives in a crate above this one.
    pub fn set_catalog_type_lookup(lookup: CatalogTypeLookup) {
        CATALOG_TYPE_LOOKUP.get_or_init(|| lookup);
    }
}
