//! The options of `COPY … TO` with FORMAT parquet or json, and notices about output that is probably not what was meant.

use datafusion::sql::sqlparser::ast;
use sightline_context::answer::Notice;
use sightline_context::chart_call::Call;
use sightline_context::registry;
use sightline_files::ExportFormat;
use sightline_syntax::parser::copy::{Copy, Value};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::options::boolean;
use crate::hooks::CopyEncoder;

fn format_name(copy: &Copy) -> Option<&str> {
    copy.options.iter().find_map(|option| match option {
        (name, Value::Text(format)) if name == "format" => Some(format.as_str()),
        _ => None,
    })
}

pub(super) fn find_encoder(copy: &Copy) -> Option<&'static CopyEncoder> {
    registry::entries::<CopyEncoder>().iter().find(|encoder| Some(encoder.format) == format_name(copy))
}

/// Returns `None` for the other formats.
///
/// # Errors
/// 42601 for a repeated option; 0A000 for an option of another format.
pub(super) fn parse_format(copy: &Copy) -> Result<Option<ExportFormat>> {
    let (name, mut format) = match format_name(copy) {
        Some("parquet") => ("parquet", ExportFormat::Parquet),
        Some("json" | "ndjson" | "jsonl") => ("json", ExportFormat::JsonLines),
        _ => return Ok(None),
    };
    for (n, (option, value)) in copy.options.iter().enumerate() {
        if copy.options[..n].iter().any(|(earlier, _)| earlier == option) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
        }
        match option.as_str() {
            "format" => {}
            "force_array" if name == "json" => {
                if boolean(option, value)? {
                    format = ExportFormat::JsonArray;
                }
            }
            _ => {
                return Err(Error::unsupported(format!(
                    "COPY option \"{option}\" is not available with FORMAT {name}"
                )));
            }
        }
    }
    Ok(Some(format))
}

fn notice(message: String, hint: String) -> Notice {
    Notice { hint: Some(hint), ..Notice::new(SqlState::new("00000"), message) }
}

/// A notice if a file's extension suggests another format than the one written.
pub(super) fn check_extension(copy: &Copy, path: &str) -> Option<Notice> {
    let extension = path.rsplit_once('.')?.1.to_ascii_lowercase();
    let written = match format_name(copy).unwrap_or("text") {
        "ndjson" | "jsonl" => "json",
        other => other,
    };
    let has_delimiter = copy.options.iter().any(|(name, _)| name == "delimiter");
    let hint = match extension.as_str() {
        same if same == written => return None,
        "json" | "ndjson" | "jsonl" if written == "json" => return None,
        "csv" if written == "text" && has_delimiter => return None,
        "txt" | "tsv" if matches!(written, "text" | "csv") => return None,
        "txt" | "tsv" => "Use (FORMAT text) or (FORMAT csv).".to_string(),
        "ndjson" | "jsonl" => "Use (FORMAT json).".to_string(),
        "csv" | "json" | "parquet" | "png" | "svg" | "pdf" | "html" | "xlsx" => format!("Use (FORMAT {extension})."),
        "xls" => "COPY writes workbooks only as .xlsx files, with (FORMAT xlsx).".to_string(),
        "gz" | "zst" | "zip" => "COPY does not compress its output, except with (FORMAT parquet).".to_string(),
        _ => return None,
    };
    Some(notice(format!("file \"{path}\" is written in format {written}, which its extension does not suggest"), hint))
}

/// A notice if a chart is copied as a row of data.
pub(super) fn check_chart(source: &ast::Query, columns: &[Column]) -> Result<Option<Notice>> {
    let is_picture = |column: &Column| column.name == "image" && column.ty == SqlType::Bytea || column.name == "svg";
    Ok((columns.iter().any(is_picture) && Call::alone_in(source)?.is_some()).then(|| {
        notice(
            "the chart is copied as a row of data, not as a picture".into(),
            "Use (FORMAT png), or svg, pdf or html.".into(),
        )
    }))
}
