//! The names of the functions that read files in FROM.

use sqlparser::ast::ObjectName;

use crate::words::fold;

/// A function that reads files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    Csv,
    Json,
    Parquet,
    Xlsx,
    /// `sys.detect`.
    Detect,
    Avro,
}

#[rustfmt::skip]
pub const FUNCTIONS: [(&str, Function, &[&str]); 6] = [
    ("read_csv", Function::Csv, &[
        "header", "delim", "quote", "escape", "nullstr", "encoding", "columns", "union_by_name", "sample_bytes", "skip",
        "skip_footer", "null_padding", "trim_spaces", "decimal_separator", "date_order",
    ]),
    ("read_json", Function::Json, &[
        "encoding", "columns", "union_by_name", "sample_bytes", "header", "nullstr", "decimal_separator", "date_order",
    ]),
    ("read_parquet", Function::Parquet, &["union_by_name"]),
    ("read_avro", Function::Avro, &["union_by_name"]),
    ("read_xlsx", Function::Xlsx, &[
        "sheet", "header", "columns", "union_by_name", "sample_bytes", "nullstr", "skip", "skip_footer", "trim_spaces",
        "decimal_separator", "date_order",
    ]),
    ("detect", Function::Detect, &[
        "header", "delim", "quote", "escape", "nullstr", "encoding", "sheet", "sample_bytes", "skip", "skip_footer",
        "null_padding", "trim_spaces", "decimal_separator", "date_order",
    ]),
];

impl Function {
    /// The function of this name, if it is one.
    pub fn named(name: &ObjectName) -> Option<Function> {
        let parts = name.0.iter().map(|p| p.as_ident().map(fold)).collect::<Option<Vec<_>>>()?;
        let (schema, name) = match parts.as_slice() {
            [name] => (None, name),
            [schema, name] => (Some(schema.as_str()), name),
            _ => return None,
        };
        let (_, function, _) = FUNCTIONS.iter().find(|(known, ..)| known == name)?;
        match (function, schema) {
            (Function::Detect, Some("sys")) => Some(*function),
            (Function::Detect, _) => None,
            (_, None | Some("sys")) => Some(*function),
            _ => None,
        }
    }

    /// Its name, for messages.
    pub fn name(self) -> &'static str {
        FUNCTIONS.iter().find(|(_, function, _)| *function == self).map_or("", |(name, ..)| name)
    }

    pub fn options(self) -> &'static [&'static str] {
        FUNCTIONS.iter().find(|(_, function, _)| *function == self).map_or(&[], |(.., options)| options)
    }
}

/// Whether a function in FROM is one of these.
pub fn reads_files(name: &ObjectName) -> bool {
    Function::named(name).is_some()
}
