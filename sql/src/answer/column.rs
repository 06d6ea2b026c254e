//! A column of an answer, which is all that the codecs know of one.

use sightline_storage::types::SqlType;

/// One column of a result, as RowDescription tells it.
#[derive(Clone, Debug, PartialEq)]
pub struct Column {
    pub name: String,
    pub ty: SqlType,
    /// `pg_class.oid` and `attnum` if it is a table's column as it stands, else 0.
    pub table: u32,
    pub number: i16,
}
