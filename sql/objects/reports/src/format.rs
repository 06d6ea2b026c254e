//! The file formats of a report.

use sightline_types::error::{Error, Result, SqlState};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Pdf,
    Xlsx,
    Csv,
    Html,
    Json,
}

impl Format {
    const ALL: [Format; 5] = [Format::Pdf, Format::Xlsx, Format::Csv, Format::Html, Format::Json];

    pub(crate) fn parse(name: &str) -> Result<Format> {
        Format::ALL.into_iter().find(|format| format.extension().eq_ignore_ascii_case(name)).ok_or_else(|| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized report format \"{name}\""))
                .hint("Valid formats are pdf, xlsx, csv, html and json.")
        })
    }

    pub fn extension(self) -> &'static str {
        match self {
            Format::Pdf => "pdf",
            Format::Xlsx => "xlsx",
            Format::Csv => "csv",
            Format::Html => "html",
            Format::Json => "json",
        }
    }

    pub fn mime(self) -> &'static str {
        match self {
            Format::Pdf => "application/pdf",
            Format::Xlsx => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Format::Csv => "text/csv; charset=utf-8",
            Format::Html => "text/html; charset=utf-8",
            Format::Json => "application/json",
        }
    }
}

/// A rendered report.
#[derive(Debug)]
pub struct ReportFile {
    pub name: String,
    pub format: Format,
    pub bytes: Vec<u8>,
    pub warnings: Vec<String>,
}

/// A file name that is safe on any system, whatever the report is called.
pub(crate) fn build_file_name(report: &str, format: Format) -> String {
    let stem = report.replace(|c: char| c.is_control() || "/\\:*?\"<>|".contains(c), "_");
    format!("{stem}.{}", format.extension())
}
