//! Times and intervals by a template, as PostgreSQL's `DCH_to_char` does it.

use std::fmt::Write;

use arrow::datatypes::IntervalMonthDayNano;
use datafusion_common::Result;
use sightline_types::civil::{DAY_US, civil_from_days, days_from_civil, iso_week};
use sightline_types::zone::Zone;

use super::number::ordinal;
use crate::postgres::template::{Case, DAYS, Field, MONTHS, Piece, ROMAN_MONTHS};

/// A time taken apart.
pub(super) struct Time {
    year: i64,
    /// From 1; of an interval from 0.
    month: i64,
    day: i64,
    hour: i64,
    minute: i64,
    second: i64,
    micros: i64,
    /// Days since 1970; none for an interval.
    date: Option<i64>,
    /// Seconds east of UTC.
    offset: i32,
    /// The zone, and the moment at which to look up its short name.
    zone: Option<(Zone, i64)>,
}

impl Time {
    /// A moment, in local time if a zone is given.
    pub(super) fn of_timestamp(us: i64, zone: Option<Zone>) -> Time {
        let offset = zone.map_or(0, |zone| zone.offset_at(us));
        let local = us.saturating_add(i64::from(offset) * 1_000_000);
        let (day, time) = (local.div_euclid(DAY_US), local.rem_euclid(DAY_US));
        let (year, month, day_of_month) = civil_from_days(day);
        Time {
            year,
            month: month.into(),
            day: day_of_month.into(),
            hour: time / 3_600_000_000,
            minute: time / 60_000_000 % 60,
            second: time / 1_000_000 % 60,
            micros: time % 1_000_000,
            date: Some(day),
            offset,
            zone: zone.map(|zone| (zone, us)),
        }
    }

    pub(super) fn of_interval(interval: &IntervalMonthDayNano) -> Time {
        let us = interval.nanoseconds / 1000;
        Time {
            year: (interval.months / 12).into(),
            month: (interval.months % 12).into(),
            day: interval.days.into(),
            hour: us / 3_600_000_000,
            minute: us / 60_000_000 % 60,
            second: us / 1_000_000 % 60,
            micros: us % 1_000_000,
            date: None,
            offset: 0,
            zone: None,
        }
    }

    /// The year as people count it: there is no year 0.
    fn civil_year(&self) -> i64 {
        if self.date.is_some() && self.year <= 0 { 1 - self.year } else { self.year }
    }

    fn is_interval(&self) -> bool {
        self.date.is_none()
    }
}

/// The time by the template; none for an empty template.
pub(super) fn print(time: &Time, template: &[Piece]) -> Result<Option<String>> {
    if template.is_empty() {
        return Ok(None);
    }
    let mut out = String::with_capacity(4 * template.len());
    for piece in template {
        match piece {
            Piece::Literal(c) | Piece::Quoted(c) => out.push(*c),
            Piece::Exact => {}
            Piece::Field(field) => match find_number(time, field)? {
                Some((value, width)) => write_number(&mut out, value, width, field),
                None => out.push_str(&find_text(time, field)?),
            },
        }
    }
    Ok(Some(out))
}

/// Pads with zeros to a width, which a sign does not count in.
fn write_number(out: &mut String, value: i64, width: usize, field: &Field) {
    match (value, width) {
        (0..100, 2) => out.extend([value / 10, value % 10].map(|digit| char::from(b'0' + digit as u8))),
        _ => {
            let width = width + usize::from(value < 0);
            write!(out, "{value:0width$}").expect("a string takes any text");
        }
    }
    write_ordinal(out, value, field);
}

fn write_ordinal(out: &mut String, value: i64, field: &Field) {
    if let Some(case) = field.ordinal {
        out.push_str(&cased(ordinal(value.unsigned_abs().to_string().as_bytes()), case));
    }
}

fn cased(text: &str, case: Case) -> String {
    match case {
        Case::Upper => text.to_uppercase(),
        Case::Lower => text.to_lowercase(),
        Case::Title => text.to_string(),
    }
}

/// A name, blank padded to the longest unless FM.
fn name(text: &str, field: &Field) -> String {
    let text = cased(text, field.case);
    if field.fill { text } else { format!("{text:<9}") }
}

fn of_date(time: &Time) -> Result<i64> {
    match time.date {
        Some(date) => Ok(date),
        None => Err(sightline_types::function_error::FunctionError::new(
            "22007",
            "invalid format specification for an interval value",
        )
        .hint("Intervals are not tied to specific calendar dates.")
        .into()),
    }
}

/// The value of a field that is a number, and its least number of digits.
fn find_number(time: &Time, f: &Field) -> Result<Option<(i64, usize)>> {
    let (value, width) = match f.key {
        "HH" | "HH12" => (if time.hour % 12 == 0 { 12 } else { time.hour % 12 }, 2),
        "HH24" => (time.hour, 2),
        "MI" => (time.minute, 2),
        "SS" => (time.second, 2),
        "FF1" => (time.micros / 100_000, 1),
        "FF2" => (time.micros / 10_000, 2),
        // These are padded even with FM.
        "FF3" | "MS" => return Ok(Some((time.micros / 1000, 3))),
        "FF6" | "US" => return Ok(Some((time.micros, 6))),
        "FF4" => (time.micros / 100, 4),
        "FF5" => (time.micros / 10, 5),
        "SSSS" | "SSSSS" => (time.hour * 3600 + time.minute * 60 + time.second, 0),
        "MM" => (time.month, 2),
        "DDD" => match time.date {
            Some(date) => (date - days_from_civil(time.year, 1, 1) + 1, 3),
            None => {
                let days = (time.year * 12 + time.month) * 30 + time.day;
                (days, if days < 0 { 2 } else { 3 })
            }
        },
        "IDDD" => {
            let date = of_date(time)?;
            ((iso_week(date).1 - 1) * 7 + from_monday(date), 3)
        }
        // The width of these counts a sign in.
        "DD" => (time.day, if time.day < 0 { 1 } else { 2 }),
        "D" => (from_monday(of_date(time)?) % 7 + 1, 0),
        "ID" => (from_monday(of_date(time)?), 0),
        "WW" => ((of_date(time)? - days_from_civil(time.year, 1, 1)) / 7 + 1, 2),
        "IW" => (iso_week(of_date(time)?).1, 2),
        "W" => ((time.day - 1) / 7 + 1, 0),
        "Q" if time.month != 0 => ((time.month - 1) / 3 + 1, 0),
        "CC" => {
            let century = if time.is_interval() {
                time.year / 100
            } else if time.year > 0 {
                (time.year - 1) / 100 + 1
            } else {
                time.year / 100 - 1
            };
            (century, if (-99..=99).contains(&century) { 2 } else { 0 })
        }
        "YYYY" => (time.civil_year(), 4),
        "YYY" => (time.civil_year() % 1000, 3),
        "YY" => (time.civil_year() % 100, 2),
        "Y" => (time.civil_year() % 10, 0),
        "IYYY" => (iso_year(time)?, 4),
        "IYY" => (iso_year(time)? % 1000, 3),
        "IY" => (iso_year(time)? % 100, 2),
        "I" => (iso_year(time)? % 10, 0),
        "J" => (julian(of_date(time)?), 0),
        _ => return Ok(None),
    };
    Ok(Some((value, if f.fill { 0 } else { width })))
}

/// The text of any other field.
fn find_text(time: &Time, f: &Field) -> Result<String> {
    let (sign, offset) = (if time.offset < 0 { '-' } else { '+' }, time.offset.abs());
    Ok(match f.key {
        "A.M." | "P.M." => cased(if time.hour % 24 >= 12 { "P.M." } else { "A.M." }, f.case),
        "AM" | "PM" => cased(if time.hour % 24 >= 12 { "PM" } else { "AM" }, f.case),
        "TZ" => {
            of_date(time)?;
            let name = time.zone.map(|(zone, us)| zone.abbreviation_at(us)).unwrap_or_default();
            if f.case == Case::Lower { name.to_lowercase() } else { name.into_owned() }
        }
        "TZH" => {
            of_date(time)?;
            format!("{sign}{:02}", offset / 3600)
        }
        "TZM" => format!("{:02}", offset / 60 % 60),
        "OF" => {
            of_date(time)?;
            let hours = if f.fill { format!("{}", offset / 3600) } else { format!("{:02}", offset / 3600) };
            match offset / 60 % 60 {
                0 => format!("{sign}{hours}"),
                minutes => format!("{sign}{hours}:{minutes:02}"),
            }
        }
        "A.D." | "B.C." => {
            of_date(time)?;
            cased(if time.year <= 0 { "B.C." } else { "A.D." }, f.case)
        }
        "AD" | "BC" => {
            of_date(time)?;
            cased(if time.year <= 0 { "BC" } else { "AD" }, f.case)
        }
        "MONTH" | "MON" => {
            of_date(time)?;
            month_name(time, f, f.key == "MONTH")
        }
        "DAY" => name(weekday(of_date(time)?), f),
        "DY" => cased(&weekday(of_date(time)?)[..3], f.case),
        "Y,YYY" => {
            let year = time.civil_year();
            let mut text = format!("{},{:03}", year / 1000, year % 1000);
            write_ordinal(&mut text, year, f);
            text
        }
        "RM" => roman_month(time, f),
        _ => String::new(),
    })
}

/// The name in full or its first three letters; nothing for an interval without months.
fn month_name(time: &Time, f: &Field, full: bool) -> String {
    let index = usize::try_from(time.month - 1).ok();
    let Some(month) = index.and_then(|i| MONTHS.get(i)) else { return String::new() };
    if full { name(month, f) } else { cased(&month[..3], f.case) }
}

fn roman_month(time: &Time, f: &Field) -> String {
    if time.month == 0 && time.year == 0 {
        return String::new();
    }
    let index = usize::try_from((time.month + 11) % 12).unwrap_or(0);
    let text = cased(ROMAN_MONTHS[index], f.case);
    if f.fill { text } else { format!("{text:<4}") }
}

/// The day of the week, Monday being 1; 1 January 1970 was a Thursday.
fn from_monday(date: i64) -> i64 {
    (date + 3).rem_euclid(7) + 1
}

fn weekday(date: i64) -> &'static str {
    DAYS[(from_monday(date) % 7) as usize]
}

fn iso_year(time: &Time) -> Result<i64> {
    Ok(match time.date {
        Some(date) => {
            let (year, _) = iso_week(date);
            if year <= 0 { 1 - year } else { year }
        }
        None => time.year,
    })
}

/// Days since 24 November 4714 BC.
fn julian(date: i64) -> i64 {
    date + 2_440_588
}
