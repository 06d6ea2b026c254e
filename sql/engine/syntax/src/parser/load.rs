//! The statement that loads an uploaded file. It has no SQL text.

use std::path::PathBuf;

/// A file to be loaded.
#[derive(Clone, Debug)]
pub struct Load {
    /// The table, with its schema if that is not on the search path.
    pub table: Vec<String>,
    /// The folder that the file lies in.
    pub folder: PathBuf,
    pub file: String,
    /// `csv`, `json`, `parquet`, `avro` or `xlsx`.
    pub format: String,
    /// The arguments of `read_csv` and its kin, e.g. `header`, `delim`, `encoding`, `sheet`.
    pub options: Vec<(String, String)>,
}
