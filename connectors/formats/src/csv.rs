//! Decodes a message that is one CSV record, whose fields are the columns in order. Files have their own reader.

use sightline_connectors::options::{Options, refuse_option};
use sightline_connectors::stream::SourceSpec;
use sightline_types::error::Result;

use crate::row::Row;
use crate::{refuse_definition, refuse_message};

const FILE_OPTIONS: [&str; 5] = ["header", "skip", "trim_spaces", "decimal_separator", "detect_totals"];

pub(crate) struct CsvDecoder {
    names: Vec<String>,
    delimiter: char,
    quote: Option<char>,
    escape: Option<char>,
    null: String,
    pads_with_nulls: bool,
}

impl CsvDecoder {
    pub(crate) fn new(spec: &SourceSpec) -> Result<CsvDecoder> {
        let options = &spec.format_options;
        if let Some(name) = FILE_OPTIONS.iter().find(|name| options.get(name).is_some()) {
            return Err(refuse_definition(format!("option \"{name}\" of FORMAT csv is available only for TYPE file")));
        }
        if let Some(column) = spec.columns.iter().find(|column| column.path.is_some()) {
            let message =
                format!("column \"{}\" cannot have FROM: the fields of a CSV message have no names", column.name);
            return Err(refuse_definition(message));
        }
        let quote = match options.get("quote") {
            Some("") => None,
            _ => Some(parse_character(options, "quote")?.unwrap_or('"')),
        };
        let delimiter = parse_character(options, "delimiter")?.unwrap_or(',');
        if quote == Some(delimiter) {
            return Err(refuse_definition("delimiter and quote must be different"));
        }
        Ok(CsvDecoder {
            names: spec.columns.iter().map(|column| column.name.clone()).collect(),
            delimiter,
            quote,
            escape: parse_character(options, "escape")?.or(quote),
            null: options.get("null").unwrap_or_default().to_string(),
            pads_with_nulls: options.parse_flag("null_padding")?.unwrap_or(false),
        })
    }

    pub(crate) fn decode(&self, message: &str, row: &mut Row) -> Result<()> {
        match self.names.get(self.split(message, row)?) {
            Some(name) if !self.pads_with_nulls => Err(refuse_message(format!("missing data for column \"{name}\""))),
            _ => Ok(()),
        }
    }

    /// A key of one field is that of `column`. Otherwise its fields are the first columns.
    pub(crate) fn decode_key(&self, key: &str, column: Option<usize>, row: &mut Row) -> Result<()> {
        if column.is_some() && !key.contains(|c| c == self.delimiter || Some(c) == self.quote) {
            row.set_key(column, key);
            return Ok(());
        }
        self.split(key, row).map(drop)
    }

    /// Returns the number of fields.
    fn split(&self, message: &str, row: &mut Row) -> Result<usize> {
        let mut rest = message.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
        for column in 0..self.names.len() {
            if let Some(quoted) = self.quote.and_then(|quote| rest.strip_prefix(quote)) {
                row.write(column, |out| self.unquote(quoted, out).map(|after| rest = after))?;
            } else {
                let (field, after) = rest.split_at(rest.find([self.delimiter, '\n']).unwrap_or(rest.len()));
                if field != self.null {
                    row.set(column, field);
                }
                rest = after;
            }
            rest = match rest.strip_prefix(self.delimiter) {
                Some(after) => after,
                None if rest.is_empty() => return Ok(column + 1),
                None if rest.starts_with(['\r', '\n']) => {
                    return Err(refuse_message("the message has several CSV records"));
                }
                None => return Err(refuse_message("unexpected text after the closing quote of a CSV field")),
            };
        }
        Err(refuse_message("extra data after last expected column"))
    }

    /// Appends a field whose opening quote is consumed, and returns what follows its closing quote.
    fn unquote<'a>(&self, text: &'a str, out: &mut String) -> Result<&'a str> {
        let mut chars = text.chars();
        while let Some(c) = chars.next() {
            let next = chars.clone().next();
            if Some(c) == self.escape && (next == self.quote || next == self.escape) {
                out.extend(chars.next());
            } else if Some(c) == self.quote {
                return Ok(chars.as_str());
            } else {
                out.push(c);
            }
        }
        Err(refuse_message("unterminated CSV quoted field"))
    }
}

fn parse_character(options: &Options, name: &str) -> Result<Option<char>> {
    let parse = |text: &str| match text.as_bytes() {
        b"\\t" => Ok('\t'),
        [byte] if !matches!(byte, b'\r' | b'\n') => Ok(char::from(*byte)),
        _ => Err(refuse_option(name, "a single one-byte character")),
    };
    options.get(name).map(parse).transpose()
}
