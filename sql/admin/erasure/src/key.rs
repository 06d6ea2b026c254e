//! The keys of entities, as texts that no setting affects and that are equal exactly if the values are.

use arrow::array::ArrayRef;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::Result;
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

/// One text for each column.
pub(crate) type Key = Vec<String>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyType {
    Integer,
    Text,
    Uuid,
}

impl KeyType {
    pub(crate) fn of(ty: &SqlType) -> Option<KeyType> {
        match ty.base() {
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => Some(KeyType::Integer),
            SqlType::Text | SqlType::Varchar(_) => Some(KeyType::Text),
            SqlType::Uuid => Some(KeyType::Uuid),
            _ => None,
        }
    }

    /// The SQL type that has all its values.
    pub(crate) fn name(self) -> &'static str {
        match self {
            KeyType::Integer => "bigint",
            KeyType::Text => "text",
            KeyType::Uuid => "uuid",
        }
    }

    pub(crate) fn describe(self) -> &'static str {
        match self {
            KeyType::Integer => "an integer",
            KeyType::Text => "a text",
            KeyType::Uuid => "a UUID",
        }
    }

    /// None if the text is no value of this type.
    pub(crate) fn normalize(self, text: &str) -> Option<String> {
        match self {
            KeyType::Integer => {
                let (whole, fraction) = text.trim().split_once('.').unwrap_or((text.trim(), ""));
                whole.parse::<i64>().ok().filter(|_| fraction.bytes().all(|digit| digit == b'0')).map(|n| n.to_string())
            }
            KeyType::Text => Some(text.to_owned()),
            KeyType::Uuid => uuid::Uuid::try_parse(text.trim()).ok().map(|key| key.to_string()),
        }
    }
}

pub(crate) fn format_values(column: &ArrayRef, ty: &SqlType) -> Result<Vec<Option<String>>> {
    let (cells, style) = (Cells::new(column, ty)?, Style::default());
    let format = |row| {
        let mut text = Vec::new();
        cells.write_text(row, &style, &mut text);
        String::from_utf8_lossy(&text).into_owned()
    };
    Ok((0..column.len()).map(|row| (!cells.is_null(row)).then(|| format(row))).collect())
}

/// As [`KeyType::normalize`], for a value of any type that a foreign key can refer to.
pub(crate) fn normalize_value(ty: &SqlType, text: &str) -> Option<String> {
    match ty.base() {
        _ if let Some(ty) = KeyType::of(ty) => ty.normalize(text),
        SqlType::Char(_) => Some(text.trim_end_matches(' ').to_owned()),
        SqlType::Numeric(_) if text.contains('.') => Some(text.trim_end_matches('0').trim_end_matches('.').to_owned()),
        SqlType::Extension(ExtensionType::Citext, _) => Some(text.to_lowercase()),
        _ => Some(text.to_owned()),
    }
}

/// The key in each row of these columns, as values of `types`; none where one of them is NULL or no value of its type.
pub(crate) fn read_keys(columns: &[(&ArrayRef, &SqlType)], types: &[SqlType]) -> Result<Vec<Option<Key>>> {
    let texts = columns.iter().map(|(column, ty)| format_values(column, ty)).collect::<Result<Vec<_>>>()?;
    let read =
        |row: usize| texts.iter().zip(types).map(|(texts, ty)| normalize_value(ty, texts[row].as_ref()?)).collect();
    Ok((0..texts.first().map_or(0, Vec::len)).map(read).collect())
}
