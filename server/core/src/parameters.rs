//! The types and values of bound parameters, which are the same in every protocol.

use sightline_sql::codec::input::ScalarValue;
use sightline_storage::types::SqlType;

/// What a parameter may hold where its type was found at a cast: that cuts and pads by itself. In an INSERT it is the
/// column's, and nothing but the value's input looks at its length.
pub fn unlimited(ty: &SqlType) -> SqlType {
    match ty {
        SqlType::Unknown | SqlType::Void | SqlType::Char(_) => SqlType::Text,
        SqlType::Varchar(_) => SqlType::Varchar(None),
        other => other.plain(),
    }
}

/// A parameter that is compared with a `character(n)` gets its blanks, which do not count. What is longer stays.
pub fn padded(value: ScalarValue, ty: &SqlType) -> ScalarValue {
    match (value, ty) {
        (ScalarValue::Utf8View(Some(text)), SqlType::Char(Some(n))) => {
            let bare = text.trim_end_matches(' ');
            let blanks = (*n as usize).saturating_sub(bare.chars().count());
            ScalarValue::Utf8View(Some(format!("{bare}{}", " ".repeat(blanks))))
        }
        (value, _) => value,
    }
}
