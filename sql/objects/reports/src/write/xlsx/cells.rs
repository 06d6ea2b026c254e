//! Values as typed cells of a workbook.

use std::collections::HashMap;

use chrono::{NaiveDate, NaiveDateTime, NaiveTime};
use rust_xlsxwriter::{Format, FormatAlign};

use crate::table::{Kind, TableColumn, count_decimals, parse_short_number, strip_offset};

/// A number with more decimals shows only those that are not zero.
const FIXED_DECIMALS_MAX: usize = 6;
const US_PER_DAY: f64 = 86_400e6;

/// How a cell shows its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Look {
    General,
    /// Without separators, for ids and years.
    Digits,
    Decimals(usize),
    Date,
    Time,
    Timestamp,
    /// Text that must stay text when it is edited.
    Quoted,
    /// A number that is stored as text.
    LongNumber,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Cell<'a> {
    Number(f64, Look),
    Boolean(bool),
    Text(&'a str, Look),
}

impl<'a> Cell<'a> {
    pub(super) fn of_text(text: &'a str) -> Cell<'a> {
        Cell::Text(text, if text.starts_with(['=', '+', '-', '@']) { Look::Quoted } else { Look::General })
    }

    /// A value that a spreadsheet cannot hold exactly is text.
    pub(super) fn parse(column: &TableColumn, text: &'a str) -> Cell<'a> {
        let number = match column.kind {
            Kind::Boolean => return Cell::Boolean(text == "t"),
            Kind::Exact => match (parse_short_number(text), count_decimals(text)) {
                (Some(number), Some(0)) if !column.is_summed => Some((number, Look::Digits)),
                (Some(number), Some(decimals)) => Some((number, Look::Decimals(decimals.min(FIXED_DECIMALS_MAX + 1)))),
                (None, Some(_)) => return Cell::Text(text, Look::LongNumber),
                (_, None) => None,
            },
            Kind::Float => text.parse().ok().filter(|n: &f64| n.is_finite()).map(|number| (number, Look::General)),
            Kind::Date => parse_date(text).map(|days| (days, Look::Date)),
            Kind::Time => text.parse().ok().and_then(|time: NaiveTime| {
                Some(((time - NaiveTime::MIN).num_microseconds()? as f64 / US_PER_DAY, Look::Time))
            }),
            Kind::Timestamp => NaiveDateTime::parse_from_str(strip_offset(text), "%F %T%.f")
                .ok()
                .and_then(count_days)
                .map(|days| (days, Look::Timestamp)),
            Kind::Text => None,
        };
        number.map_or_else(|| Cell::of_text(text), |(number, look)| Cell::Number(number, look))
    }
}

/// The serial number of an ISO date.
pub(super) fn parse_date(text: &str) -> Option<f64> {
    count_days(text.parse::<NaiveDate>().ok()?.into())
}

/// Excel has no dates before 1900 or after 9999, and takes 1900 for a leap year.
fn count_days(time: NaiveDateTime) -> Option<f64> {
    let epoch = NaiveDateTime::from(NaiveDate::from_ymd_opt(1899, 12, 30)?);
    Some((time - epoch).num_microseconds()? as f64 / US_PER_DAY).filter(|days| (61.0..2_958_466.0).contains(days))
}

/// The formats of a workbook, by look and by whether the row holds sums.
#[derive(Default)]
pub(super) struct Formats(HashMap<(Look, bool), Format>);

impl Formats {
    pub(super) fn get(&mut self, look: Look, is_sum: bool) -> &Format {
        self.0.entry((look, is_sum)).or_insert_with(|| {
            let mut format = Format::new();
            if is_sum {
                format = format.set_bold().set_background_color(0xf3f5f7);
            }
            match look {
                Look::General => format,
                Look::Digits => format.set_num_format("0"),
                Look::Decimals(0) => format.set_num_format("#,##0"),
                Look::Decimals(n @ ..=FIXED_DECIMALS_MAX) => format.set_num_format(format!("#,##0.{}", "0".repeat(n))),
                Look::Decimals(_) => format.set_num_format("#,##0.0##############"),
                Look::Date => format.set_num_format("yyyy-mm-dd").set_align(FormatAlign::Center),
                Look::Time => format.set_num_format("hh:mm:ss").set_align(FormatAlign::Center),
                Look::Timestamp => format.set_num_format("yyyy-mm-dd hh:mm:ss").set_align(FormatAlign::Center),
                Look::Quoted => format.set_quote_prefix(),
                Look::LongNumber => format.set_quote_prefix().set_align(FormatAlign::Right),
            }
        })
    }
}
