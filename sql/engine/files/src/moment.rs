//! Recognizes dates, times and durations as people write them, and rewrites them in ISO 8601.
//!
//! PostgreSQL's input functions accept much that no file means as a date, and take the field order from the session.

use std::fmt::Write;

use sightline_types::civil::days_in_month;
use sightline_types::codec::DateOrder;

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

/// What a date shows about the order of day and month.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// The year is first, the month has a name, or day and month are equal.
    Irrelevant,
    DayFirst,
    MonthFirst,
    /// `01/02/2024`.
    Ambiguous,
    /// `01.02.2024`, where the day comes first by convention.
    AmbiguousDotted,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Date {
    year: u32,
    /// An ambiguous date is stored as if its month came first.
    month: u32,
    day: u32,
    pub(crate) order: Order,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock<'a> {
    negative: bool,
    hour: u32,
    minute: u32,
    second: Option<u32>,
    fraction: &'a str,
}

impl Clock<'_> {
    pub(crate) fn is_time_of_day(&self) -> bool {
        let midnight = self.minute == 0 && self.second.unwrap_or(0) == 0 && self.fraction.is_empty();
        !self.negative && (self.hour < 24 || self.hour == 24 && midnight)
    }

    /// Whether it has digits below a microsecond.
    pub(crate) fn needs_rounding(&self) -> bool {
        self.fraction.len() > 6
    }
}

/// A date, a time or duration, or both with an optional UTC offset.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment<'a> {
    pub(crate) date: Option<Date>,
    pub(crate) clock: Option<Clock<'a>>,
    pub(crate) zone: Option<&'a str>,
}

impl<'a> Moment<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Moment<'a>> {
        if !(4..=48).contains(&text.len()) {
            return None;
        }
        let mut input = Input(text);
        let Some(date) = input.date() else {
            let mut input = Input(text);
            // Without seconds, `25:30` is as likely a score or minutes and seconds.
            let clock = input.clock().filter(|clock| clock.is_time_of_day() || clock.second.is_some())?;
            return input.0.is_empty().then_some(Moment { date: None, clock: Some(clock), zone: None });
        };
        if input.0.is_empty() {
            return Some(Moment { date: Some(date), clock: None, zone: None });
        }
        input.0 = input.0.trim_start_matches([' ', 'T', ',']);
        let clock = input.clock().filter(Clock::is_time_of_day)?;
        let zone = Some(input.0.trim_start()).filter(|zone| !zone.is_empty());
        zone.is_none_or(is_zone).then_some(Moment { date: Some(date), clock: Some(clock), zone })
    }

    /// Parses eight digits, such as `20240131`.
    pub(crate) fn parse_digits(text: &str) -> Option<Moment<'a>> {
        let digits = text.parse::<u32>().ok().filter(|n| text.len() == 8 && (19_000_000..21_000_000).contains(n))?;
        let date = make_date(digits / 10_000, digits / 100 % 100, digits % 100, Order::Irrelevant)?;
        Some(Moment { date: Some(date), clock: None, zone: None })
    }

    /// Writes ISO 8601 to `out`. Returns false if the date is ambiguous without an order, or contradicts the order.
    pub(crate) fn write(&self, order: Option<DateOrder>, out: &mut String) -> bool {
        out.clear();
        if let Some(Date { year, month, day, order: shown }) = self.date {
            let (month, day) = match (shown, order) {
                (Order::Ambiguous, None)
                | (Order::DayFirst, Some(DateOrder::Mdy))
                | (Order::MonthFirst, Some(DateOrder::Dmy)) => return false,
                (Order::Ambiguous | Order::AmbiguousDotted, Some(DateOrder::Dmy)) | (Order::AmbiguousDotted, None) => {
                    (day, month)
                }
                _ => (month, day),
            };
            let space = if self.clock.is_some() { " " } else { "" };
            write!(out, "{year:04}-{month:02}-{day:02}{space}").expect("writing to a string cannot fail");
        }
        if let Some(Clock { negative, hour, minute, second, fraction }) = self.clock {
            let (sign, point) = (if negative { "-" } else { "" }, if fraction.is_empty() { "" } else { "." });
            let (second, zone) = (second.unwrap_or(0), self.zone.unwrap_or_default());
            write!(out, "{sign}{hour:02}:{minute:02}:{second:02}{point}{fraction}{zone}")
                .expect("writing to a string cannot fail");
        }
        true
    }
}

/// Whether the text starts like a date with a two-digit year, such as `3/5/24` or `14-Mar-24`.
pub(crate) fn has_short_year(text: &str) -> bool {
    let mut input = Input(text);
    let mut parse = || {
        input.number(1, 2)?;
        let mark = input.mark(&['/', '-', '.'])?;
        // `1.2.10` is a version.
        input.month_name().or_else(|| input.number(if mark == '.' { 2 } else { 1 }, 2))?;
        input.mark(&[mark])?;
        input.number(2, 2)
    };
    parse().is_some() && (input.0.is_empty() || input.0.starts_with(' '))
}

fn make_date(year: u32, month: u32, day: u32, order: Order) -> Option<Date> {
    let valid = year > 0 && (1..=12).contains(&month) && (1..=days_in_month(year.into(), month)).contains(&day);
    valid.then_some(Date { year, month, day, order })
}

fn is_zone(text: &str) -> bool {
    let Some(offset) = text.strip_prefix(['+', '-']) else { return matches!(text, "Z" | "UTC" | "GMT") };
    let (hours, minutes) = offset.split_once(':').or_else(|| offset.split_at_checked(2)).unwrap_or((offset, ""));
    let at_most =
        |digits: &str, most: u32| digits.len() <= 2 && Input(digits).number(digits.len(), 2).is_some_and(|n| n <= most);
    at_most(hours, 15) && (minutes.is_empty() || at_most(minutes, 59))
}

/// The text that remains to be parsed.
struct Input<'a>(&'a str);

impl<'a> Input<'a> {
    fn digits(&mut self, least: usize, most: usize) -> Option<&'a str> {
        let (digits, rest) = self.0.split_at(self.0.bytes().take_while(u8::is_ascii_digit).count());
        (least..=most).contains(&digits.len()).then(|| {
            self.0 = rest;
            digits
        })
    }

    fn number(&mut self, least: usize, most: usize) -> Option<u32> {
        self.digits(least, most)?.parse().ok()
    }

    fn mark(&mut self, marks: &[char]) -> Option<char> {
        let mark = self.0.chars().next().filter(|c| marks.contains(c))?;
        self.0 = &self.0[mark.len_utf8()..];
        Some(mark)
    }

    fn month_name(&mut self) -> Option<u32> {
        let (word, rest) = self.0.split_at(self.0.bytes().take_while(u8::is_ascii_alphabetic).count());
        let matches =
            |month: &&str| word.len() >= 3 && month.get(..word.len()).is_some_and(|m| m.eq_ignore_ascii_case(word));
        let month = MONTHS.iter().position(matches)?;
        self.0 = rest.strip_prefix('.').unwrap_or(rest);
        Some(month as u32 + 1)
    }

    fn date(&mut self) -> Option<Date> {
        if let Some(year) = self.number(4, 4) {
            let mark = self.mark(&['-', '/', '.', '年', '년'])?;
            let marks = if mark.is_ascii() { [mark; 2] } else { ['月', '월'] };
            self.0 = if mark.is_ascii() { self.0 } else { self.0.trim_start() };
            let month = self.number(1, 2)?;
            self.mark(&marks)?;
            self.0 = if mark.is_ascii() { self.0 } else { self.0.trim_start() };
            let day = self.number(1, 2)?;
            self.mark(&['日', '号', '號', '일']);
            return make_date(year, month, day, Order::Irrelevant);
        }
        if let Some(month) = self.month_name() {
            self.mark(&[' ', '-'])?;
            let day = self.number(1, 2)?;
            self.0 = self.0.trim_start_matches([',', ' ', '-']);
            return make_date(self.number(4, 4)?, month, day, Order::Irrelevant);
        }
        let first = self.number(1, 2)?;
        let mark = self.mark(&['-', '/', '.', ' '])?;
        if let Some(month) = self.month_name() {
            self.0 = self.0.trim_start_matches([',', mark]);
            return make_date(self.number(4, 4)?, month, first, Order::Irrelevant);
        }
        let second = self.number(1, 2).filter(|_| mark != ' ')?;
        self.mark(&[mark])?;
        let year = self.number(4, 4)?;
        match (first, second) {
            (13.., _) => make_date(year, second, first, Order::DayFirst),
            (_, 13..) => make_date(year, first, second, Order::MonthFirst),
            _ if first == second => make_date(year, first, second, Order::Irrelevant),
            _ => make_date(year, first, second, if mark == '.' { Order::AmbiguousDotted } else { Order::Ambiguous }),
        }
    }

    fn clock(&mut self) -> Option<Clock<'a>> {
        let negative = self.mark(&['-']).is_some();
        let mut hour = self.number(1, 6)?;
        self.mark(&[':'])?;
        let minute = self.number(1, 2).filter(|minute| *minute < 60)?;
        let (mut second, mut fraction) = (None, "");
        if self.mark(&[':']).is_some() {
            second = Some(self.number(1, 2).filter(|second| *second <= 60)?);
            if self.mark(&['.', ',']).is_some() {
                fraction = self.digits(1, 9)?.trim_end_matches('0');
            }
        }
        if let Some((half, rest)) = self.0.trim_start().split_at_checked(2)
            && let Some(afternoon) = ["am", "pm"].iter().position(|word| half.eq_ignore_ascii_case(word))
            && hour <= 12
        {
            (hour, self.0) = (hour % 12 + 12 * afternoon as u32, rest);
        }
        Some(Clock { negative, hour, minute, second, fraction })
    }
}

/// Formats a duration in milliseconds as hours, minutes and seconds.
pub(crate) fn format_duration(milliseconds: i64) -> String {
    let (sign, total) = (if milliseconds < 0 { "-" } else { "" }, milliseconds.unsigned_abs());
    let fraction = if total % 1000 == 0 { String::new() } else { format!(".{:03}", total % 1000) };
    format!("{sign}{:02}:{:02}:{:02}{fraction}", total / 3_600_000, total / 60_000 % 60, total / 1000 % 60)
}
