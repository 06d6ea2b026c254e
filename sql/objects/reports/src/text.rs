//! A TEXT block: its template is rendered, and the result read as Markdown.
//!
//! The template prints a numbered placeholder for each value, which is replaced after the Markdown is parsed. Unlike backslash
//! escapes this also holds in code spans and addresses.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use minijinja::{Environment, ErrorKind, Value};
use serde_json::{Map, Value as Json};
use sightline_channels::template::render_with;
use sightline_types::error::{Error, Result, SqlState};

use crate::job::Job;
use crate::table::{Kind, Table, group_digits, parse_short_number, strip_offset};
use sightline_chart::markdown::{Paragraph, parse_markdown};

/// Noncharacters, which enclose the number of a value.
const OPEN: char = '\u{fdd0}';
const CLOSE: char = '\u{fdd1}';
const ROWS_MAX: usize = 1000;
const TEXT_BYTES_MAX: usize = 1 << 20;
/// Paragraphs and laid-out lines take about so many times the bytes of their text.
const MEMORY_FACTOR: usize = 16;
const NULL_TEXT: &str = "–";

/// What a template can name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fields {
    values: Map<String, Json>,
    /// SQL's text for each fractional number, so that 1200.50 is not printed as 1200.5.
    spellings: HashMap<u64, String>,
}

impl Fields {
    pub(crate) fn insert(&mut self, name: &str, kind: Kind, text: Option<&str>) {
        let value = self.convert(kind, text);
        self.values.insert(name.to_string(), value);
    }

    /// Adds the columns of the first row, and all rows as `rows`.
    pub(crate) fn insert_rows(&mut self, job: &Job, mut table: Table<'_>) -> Result<()> {
        let mut rows = Vec::<Map<String, Json>>::new();
        while let Some(row) = table.next_row()? {
            if rows.len() == ROWS_MAX {
                let message = format!("the query of a TEXT block returns more than {ROWS_MAX} rows");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Use a TABLE block."));
            }
            job.reserve(row.cells.iter().map(|cell| 128 + 2 * cell.as_ref().map_or(0, String::len)).sum())?;
            let cells = table.columns.iter().zip(&row.cells);
            rows.push(cells.map(|(c, text)| (c.name.clone(), self.convert(c.kind, text.as_deref()))).collect());
        }
        let nulls = || table.columns.iter().map(|column| (column.name.clone(), Json::Null)).collect();
        let first = rows.first().cloned().unwrap_or_else(nulls);
        self.values.insert("rows".to_string(), rows.into());
        self.values.extend(first);
        Ok(())
    }

    fn convert(&mut self, kind: Kind, text: Option<&str>) -> Json {
        let Some(text) = text else { return Json::Null };
        let number = match kind {
            Kind::Boolean => return (text == "t").into(),
            Kind::Timestamp => return strip_offset(text).into(),
            Kind::Exact if text.parse::<i64>().is_ok() => return text.parse::<i64>().ok().into(),
            Kind::Exact | Kind::Float => text.parse::<f64>().ok().filter(|number| number.is_finite()),
            Kind::Date | Kind::Time | Kind::Text => None,
        };
        let Some(number) = number else { return text.into() };
        let spelling = self.spellings.entry(number.to_bits()).or_insert_with(|| text.to_string());
        // Two long numbers may round to the same double.
        if spelling == text || parse_short_number(text).is_some() { number.into() } else { text.into() }
    }
}

#[derive(Default)]
struct Printed {
    values: Vec<String>,
    bytes: usize,
}

pub(crate) fn render_text(job: &Job, template: &str, fields: Fields) -> Result<Vec<Paragraph>> {
    let (printed, spellings) = (Arc::new(Mutex::new(Printed::default())), Arc::new(fields.spellings));
    let configure = |environment: &mut Environment<'_>| {
        let (printed, known) = (printed.clone(), spellings.clone());
        environment.set_formatter(move |out, _, value| {
            let text = print_value(value, &known);
            if value.is_safe() {
                return Ok(out.write_str(&text)?);
            }
            let mut printed = printed.lock().unwrap_or_else(PoisonError::into_inner);
            // A `set` block captures placeholders, which must not nest.
            let text = expand_values(&text, &printed.values);
            printed.bytes += text.len();
            if printed.bytes > TEXT_BYTES_MAX {
                return Err(minijinja::Error::new(ErrorKind::InvalidOperation, "it prints more than 1 MB"));
            }
            printed.values.push(text);
            Ok(out.write_str(&format!("{OPEN}{}{CLOSE}", printed.values.len() - 1))?)
        });
        let known = spellings.clone();
        environment.add_filter("number", move |value: Value, decimals: Option<u8>| {
            group_digits(&round_number(print_value(&value, &known), decimals))
        });
    };
    let markdown = render_with(&remove_indent(template), &Json::Object(fields.values), configure)?;
    let printed = printed.lock().unwrap_or_else(PoisonError::into_inner);
    let length = expand_values(&markdown, &printed.values).len();
    if length > TEXT_BYTES_MAX {
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a TEXT block can have at most 1 MB"));
    }
    job.reserve(length * MEMORY_FACTOR)?;
    Ok(parse_markdown(&markdown, &|text| expand_values(text, &printed.values)))
}

fn print_value(value: &Value, spellings: &HashMap<u64, String>) -> String {
    if value.is_none() {
        return NULL_TEXT.to_string();
    }
    let fraction = f64::try_from(value.clone()).ok().filter(|_| value.is_number() && !value.is_integer());
    fraction.and_then(|number| spellings.get(&number.to_bits()).cloned()).unwrap_or_else(|| value.to_string())
}

/// Rounds half away from zero, as SQL does.
fn round_number(text: String, decimals: Option<u8>) -> String {
    let round = |decimals: u8| sightline_numeric::Numeric::parse(&text).ok()?.round(decimals.into()).ok();
    decimals.and_then(round).map_or_else(|| text.clone(), |number| number.to_string())
}

/// Stops once the result is over the limit.
fn expand_values(text: &str, values: &[String]) -> String {
    let mut parts = text.split(OPEN);
    let mut expanded = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let (number, rest) = part.split_once(CLOSE).unwrap_or(("", part));
        expanded += number.parse().ok().and_then(|number: usize| values.get(number)).map_or("", String::as_str);
        expanded += rest;
        if expanded.len() > TEXT_BYTES_MAX {
            break;
        }
    }
    expanded
}

/// Text that is indented to match its statement would otherwise be a code block.
fn remove_indent(template: &str) -> String {
    let measure = |line: &str| line.len() - line.trim_start_matches([' ', '\t']).len();
    let indent = template.lines().skip(1).filter(|line| !line.trim().is_empty()).map(measure).min().unwrap_or(0);
    // A nested list below a first line that is a list item keeps its indent.
    let indent = if indent < 4 && !template.starts_with(['\n', '\r']) { 0 } else { indent };
    Vec::from_iter(template.lines().map(|line| &line[measure(line).min(indent)..])).join("\n")
}
