//! Decodes a log line with a regular expression whose named groups are the columns. Matching takes linear time.

mod presets;

use regex::{CaptureLocations, Regex, RegexBuilder};
use sightline_connectors::stream::SourceSpec;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::path::find_field_name;
use crate::row::{Epoch, Row, has_date};
use crate::{refuse_definition, refuse_message};

const COMPILED_BYTES_MAX: usize = 8 << 20;

const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

pub(crate) struct PatternDecoder {
    regex: Regex,
    locations: CaptureLocations,
    columns: Vec<Column>,
    null: Option<String>,
    has_escapes: bool,
    epoch: Option<Epoch>,
}

struct Column {
    group: usize,
    has_date: bool,
    /// In any other column an empty match is NULL.
    is_text: bool,
}

impl PatternDecoder {
    pub(crate) fn new(spec: &SourceSpec) -> Result<PatternDecoder> {
        let options = &spec.format_options;
        let preset = options.choose("preset", &presets::NAMES)?;
        let pattern = match (options.get("pattern"), preset) {
            (Some(pattern), None) => pattern.to_string(),
            (None, Some(preset)) => presets::build_pattern(preset),
            _ => return Err(refuse_definition("FORMAT pattern needs either the option pattern or the option preset")),
        };
        let regex = RegexBuilder::new(&pattern).size_limit(COMPILED_BYTES_MAX).build().map_err(|error| {
            refuse_definition("option \"pattern\" is not a valid regular expression").detail(error.to_string())
        })?;
        let mut columns = Vec::new();
        for column in &spec.columns {
            let name = find_field_name(column)?;
            let Some(group) =
                regex.capture_names().position(|group| group.is_some_and(|g| g.eq_ignore_ascii_case(&name)))
            else {
                let groups = regex.capture_names().flatten().collect::<Vec<_>>().join(", ");
                let hint = format!("Its groups are ({groups}). A group is written as (?<name>...).");
                return Err(refuse_definition(format!("the pattern has no group \"{name}\"")).hint(hint));
            };
            let is_text = matches!(column.ty.base(), SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_));
            columns.push(Column { group, has_date: has_date(&column.ty), is_text });
        }
        let null = options.get("null").or(preset.map(|_| "-")).map(str::to_string);
        Ok(PatternDecoder {
            locations: regex.capture_locations(),
            regex,
            columns,
            null,
            has_escapes: preset.is_some_and(presets::has_escapes),
            epoch: Epoch::from_options(options)?,
        })
    }

    pub(crate) fn decode(&mut self, line: &str, row: &mut Row) -> Result<()> {
        let line = line.trim_end_matches(['\r', '\n']);
        if self.regex.captures_read(&mut self.locations, line).is_none() {
            return Err(refuse_message("the line does not match the pattern"));
        }
        for (index, column) in self.columns.iter().enumerate() {
            let Some(text) = self.locations.get(column.group).map(|(from, to)| &line[from..to]) else { continue };
            if self.null.as_deref() == Some(text) || text.is_empty() && !column.is_text {
                continue;
            }
            match (column.has_date.then(|| rewrite_log_time(text)).flatten(), &self.epoch) {
                (Some(time), _) => row.set(index, &time),
                (None, Some(epoch)) if column.has_date => row.write(index, |out| epoch.write(text, out))?,
                (None, _) if self.has_escapes => row.set(index, &presets::unescape(text)),
                (None, _) => row.set(index, text),
            }
        }
        Ok(())
    }
}

/// Rewrites the times of logs that SQL does not accept: `10/Oct/2024:13:55:36 -0700` and `2024-10-10 13:55:36,123`.
fn rewrite_log_time(text: &str) -> Option<String> {
    match text.as_bytes() {
        [_, _, b'/', _, _, _, b'/', _, _, _, _, b':', ..] => {
            let month = MONTHS.iter().position(|month| Some(*month) == text.get(3..6))? + 1;
            Some(format!("{}-{month:02}-{} {}", &text[7..11], &text[..2], &text[12..]))
        }
        bytes if bytes.get(16) == Some(&b':') && bytes.get(19) == Some(&b',') => Some(text.replacen(',', ".", 1)),
        _ => None,
    }
}
