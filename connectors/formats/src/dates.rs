//! Rewrites dates that end with their year, so that their meaning does not depend on DateStyle.

use sightline_connectors::stream::SourceSpec;
use sightline_types::error::{Error, Result, SqlState};

use crate::row::{Row, has_date};

pub(crate) struct DateRewriter {
    /// The columns whose type has a date.
    columns: Vec<(usize, String)>,
    is_day_first: Option<bool>,
}

impl DateRewriter {
    pub(crate) fn new(spec: &SourceSpec) -> Result<DateRewriter> {
        let dated = spec.columns.iter().enumerate().filter(|(_, column)| has_date(&column.ty));
        Ok(DateRewriter {
            columns: dated.map(|(index, column)| (index, column.name.clone())).collect(),
            is_day_first: spec.format_options.choose("date_order", &["dmy", "mdy"])?.map(|order| order == "dmy"),
        })
    }

    /// # Errors
    /// 22007 for a date that can be read in several ways.
    pub(crate) fn rewrite_row(&self, row: &mut Row) -> Result<()> {
        for (index, name) in &self.columns {
            let rewritten = row.get(*index).map_or(Ok(None), |text| self.rewrite_date(text.trim_start()));
            if let Some(text) = rewritten.map_err(|error| error.context(format!("column {name}")))? {
                row.set(*index, &text);
            }
        }
        Ok(())
    }

    fn rewrite_date(&self, text: &str) -> Result<Option<String>> {
        let Some((first, second, rest)) = split_field(text).and_then(|(first, rest)| {
            let (second, rest) = split_field(rest)?;
            Some((first, second, rest))
        }) else {
            return Ok(None);
        };
        let refuse =
            |problem: &str| Error::new(SqlState::INVALID_DATETIME_FORMAT, format!("date \"{text}\" {problem}"));
        if rest.bytes().take_while(u8::is_ascii_digit).count() != 4 {
            return Err(refuse("has no four-digit year"));
        }
        let is_evident = first > 12 || second > 12 || first == second;
        let Some(is_day_first) = self.is_day_first.or(is_evident.then_some(first > 12)) else {
            return Err(refuse("is ambiguous").hint("Set the format's option date_order to 'dmy' or 'mdy'."));
        };
        let ((year, time), (day, month)) =
            (rest.split_at(4), if is_day_first { (first, second) } else { (second, first) });
        Ok(Some(format!("{year}-{month:02}-{day:02}{time}")))
    }
}

/// Splits off one or two digits and a separator.
fn split_field(text: &str) -> Option<(u8, &str)> {
    let (digits, rest) = text.split_at(text.bytes().take(2).take_while(u8::is_ascii_digit).count());
    Some((digits.parse().ok()?, rest.strip_prefix(['/', '.', '-'])?))
}
