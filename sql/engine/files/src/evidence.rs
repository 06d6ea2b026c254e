//! Infers a column's type and notation from its sampled values, and explains the result where it may surprise.
//!
//! A type is chosen only if all values have it and none would change: `007` is text, and numbers are `numeric` where
//! `double precision` would round them. Blank cells and markers such as `n/a` do not count.

use sightline_context::answer::Notice;
use sightline_types::codec::DateOrder;
use sightline_types::codec::round_trip::{Fractions, Number};
use sightline_types::codec::scalar::parse_uuid;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use crate::moment::{Moment, Order, has_short_year};
use crate::number::{self, Notation, Separator};
use crate::row::{Cell, Kind, abbreviate};
use crate::warning;

/// The number of values that `sys.detect` shows.
const SAMPLES: usize = 5;

/// A family of values. One value can belong to several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Class {
    Boolean,
    Date,
    /// A number with a decimal point.
    Point,
    /// A number with a decimal comma.
    Comma,
    Timestamp,
    TimestampTz,
    Time,
    Interval,
    Uuid,
}

impl Class {
    const fn bit(self) -> u16 {
        1 << self as u16
    }

    fn bit_if(self, condition: bool) -> u16 {
        if condition { self.bit() } else { 0 }
    }
}

const ALL_CLASSES: u16 = (1 << CLASSES.len()) - 1;

/// In order of preference, with their names in messages.
const CLASSES: [(Class, &str); 9] = [
    (Class::Boolean, "a boolean"),
    (Class::Date, "a date"),
    (Class::Point, "a number"),
    (Class::Comma, "a number with a decimal comma"),
    (Class::Timestamp, "a timestamp without time zone"),
    (Class::TimestampTz, "a timestamp with time zone"),
    (Class::Time, "a time"),
    (Class::Interval, "a duration"),
    (Class::Uuid, "a UUID"),
];

/// A value and its place, for a message.
#[derive(Clone, Debug)]
struct Example {
    text: String,
    line: u64,
}

/// The first value with some property.
#[derive(Clone, Debug, Default)]
struct First(Option<Example>);

impl First {
    fn note(&mut self, text: &str, line: u64) {
        self.0.get_or_insert_with(|| Example { text: abbreviate(text), line });
    }

    fn merge(&mut self, other: &First) {
        if self.0.is_none() {
            self.0.clone_from(&other.0);
        }
    }

    fn exists(&self) -> bool {
        self.0.is_some()
    }
}

/// The numbers of a column under one decimal separator.
#[derive(Clone, Debug, Default)]
struct Numbers {
    /// One is not a `bigint`.
    fractional: bool,
    /// One has more digits than `double precision` holds.
    long: bool,
    /// One cannot be anything but a number.
    certain: bool,
    fractions: Fractions,
    sum: f64,
}

/// What the options and the other columns of a file say about its notation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Locale {
    pub(crate) separator_option: Option<Separator>,
    pub(crate) order_option: Option<DateOrder>,
    pub(crate) delimiter: Option<u8>,
    pub(crate) seen: Conventions,
}

/// The conventions that some column proves.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Conventions {
    point: bool,
    comma: bool,
    day_first: bool,
    month_first: bool,
}

impl Conventions {
    pub(crate) fn merge(self, other: Conventions) -> Conventions {
        Conventions {
            point: self.point || other.point,
            comma: self.comma || other.comma,
            day_first: self.day_first || other.day_first,
            month_first: self.month_first || other.month_first,
        }
    }
}

/// How the values of a column are written.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Format {
    pub(crate) separator: Option<Separator>,
    pub(crate) currency: Option<char>,
    pub(crate) order: Option<DateOrder>,
    /// Eight digits are a date.
    pub(crate) digit_dates: bool,
}

/// A summary of a column's values.
#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    pub(crate) locale: Locale,
    pub(crate) samples: Vec<String>,
    digit_dates: bool,
    /// Values that are neither blank nor markers.
    values: u64,
    first: First,
    /// By class: how many values belong to it, and the first that does not.
    fits: [u64; CLASSES.len()],
    misfits: [First; CLASSES.len()],
    numbers: [Numbers; 2],
    /// A bit for each class that has a misfit.
    refuted: u16,
    /// Many values were seen, and hardly any was typed.
    plain_text: bool,
    has_nan: bool,
    has_json: bool,
    has_durations: bool,
    with_point: First,
    with_comma: First,
    currency: Option<char>,
    other_currency: First,
    exponent_code: First,
    /// Digits with a leading zero.
    zero_codes: u64,
    /// Values with a unit or a two-digit year, which are not converted.
    lookalikes: u64,
    lookalike: First,
    day_first: First,
    month_first: First,
    ambiguous_date: First,
    /// Set in place of all else, if another node has seen the values.
    given: Option<Format>,
    scratch: String,
}

/// Whether a text stands for a missing value in a column that is not text.
pub(crate) fn is_missing_marker(text: &str) -> bool {
    const WORDS: [&str; 9] = ["n/a", "na", "n.a.", "null", "none", "nil", "nat", "<na>", "\\n"];
    const ERRORS: [&str; 9] = ["#N/A", "#NV", "#DIV/0!", "#VALUE!", "#REF!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!"];
    matches!(text.as_bytes(), [b'n' | b'N' | b'#' | b'<' | b'\\', ..])
        && (WORDS.iter().any(|word| text.eq_ignore_ascii_case(word)) || ERRORS.contains(&text) || number::is_nan(text))
}

/// Whether a cell by itself is a number, a date or another value that is not text.
pub(crate) fn is_typed(cell: Cell<'_>) -> bool {
    Evidence::of_cell(cell).fits.contains(&1)
}

/// The `columns` option that gives a column a type, for a hint.
pub(crate) fn columns_option(name: &str, ty: &str) -> String {
    format!("columns => '{} {ty}'", quote_ident(name).replace('\'', "''"))
}

impl Evidence {
    pub(crate) fn for_column(name: &str) -> Evidence {
        let name = name.to_lowercase();
        Evidence {
            digit_dates: ["date", "day", "日期"].iter().any(|word| name.contains(word)), ..Evidence::default()
        }
    }

    pub(crate) fn with_format(format: Format) -> Evidence {
        Evidence { given: Some(format), ..Evidence::default() }
    }

    fn of_cell(cell: Cell<'_>) -> Evidence {
        let mut evidence = Evidence::default();
        evidence.add(cell, 0);
        evidence
    }

    /// Whether all cells were blank.
    pub(crate) fn is_empty(&self) -> bool {
        self.samples.is_empty()
    }

    pub(crate) fn add(&mut self, cell: Cell<'_>, line: u64) {
        let text = cell.text.trim();
        if text.is_empty() {
            return;
        }
        // The type is settled and no warning is due, so the remaining values need no parsing.
        if self.plain_text && cell.kind != Kind::Json {
            self.values += 1;
            return;
        }
        if self.samples.len() < SAMPLES && !self.samples.iter().any(|sample| sample == cell.text) {
            self.samples.push(cell.text.chars().take(100).collect());
        }
        if is_missing_marker(text) {
            self.has_nan |= number::is_nan(text);
            return;
        }
        self.values += 1;
        self.first.note(text, line);
        let fits = self.classify(text, cell.kind, line);
        let mut rest = fits;
        while rest != 0 {
            self.fits[rest.trailing_zeros() as usize] += 1;
            rest &= rest - 1;
        }
        if fits | self.refuted != ALL_CLASSES {
            let misfits = self.misfits.iter_mut().enumerate().filter(|(class, _)| fits & (1 << class) == 0);
            misfits.for_each(|(_, misfit)| misfit.note(text, line));
            self.refuted |= ALL_CLASSES & !fits;
        }
        if fits == 0 && text.len() < 30 && matches!(text.as_bytes()[0], b'0'..=b'9' | b'-') {
            if text.bytes().all(|b| b.is_ascii_digit()) {
                self.zero_codes += 1;
            } else if number::has_unit(text) || has_short_year(text) {
                self.lookalikes += 1;
                self.lookalike.note(text, line);
            }
        }
        if self.values.is_multiple_of(1000) {
            self.plain_text = (self.fits.iter().sum::<u64>() + self.lookalikes) * 100 < self.values;
        }
    }

    /// Records what a value shows, and returns a bit for each of its classes.
    fn classify(&mut self, text: &str, kind: Kind, line: u64) -> u16 {
        self.has_json |= kind == Kind::Json;
        match text.as_bytes() {
            _ if kind == Kind::Json => 0,
            _ if text.len() == 36 && parse_uuid(text).is_ok() => Class::Uuid.bit(),
            [b'0'..=b'9', _, _, _, b'-', _, _, b'-', ..] => self.add_moment(text, kind, line),
            [b'A'..=b'Z' | b'a'..=b'z', ..] if !number::is_infinity(text) => {
                let boolean = text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false");
                if boolean && kind != Kind::JsonString {
                    Class::Boolean.bit()
                } else {
                    self.add_moment(text, kind, line)
                }
            }
            _ => match self.add_number(text, kind, line) {
                fits if fits == 0 || self.digit_dates => fits | self.add_moment(text, kind, line),
                fits => fits,
            },
        }
    }

    fn add_number(&mut self, text: &str, kind: Kind, line: u64) -> u16 {
        const BOTH: u16 = Class::Point.bit() | Class::Comma.bit();
        let certain = kind != Kind::JsonString;
        // Most numbers are small integers or plain decimals, which need no rewriting.
        if let ([b'1'..=b'9', ..] | [b'0'], ..16) = (text.as_bytes(), text.len())
            && let Ok(value) = text.parse::<i64>()
        {
            let [point, comma] = &mut self.numbers;
            (point.certain, comma.certain) = (point.certain || certain, comma.certain || certain);
            (point.sum, comma.sum) = (point.sum + value as f64, comma.sum + value as f64);
            return BOTH;
        }
        if number::is_infinity(text) {
            self.numbers.iter_mut().for_each(|numbers| numbers.fractional = true);
            return BOTH;
        }
        let plain = Number::of(text);
        let has_point = kind != Kind::Number && text.contains('.');
        let code = plain.is_some() && !has_point && kind != Kind::Number && number::is_exponent_code(text);
        if code && kind == Kind::SheetText {
            return 0;
        }
        let mut fits = 0;
        for (n, class, separator) in [(0, Class::Point, Separator::Point), (1, Class::Comma, Separator::Comma)] {
            let (notation, digits) = match plain {
                Some(number) if n == 0 || !has_point => (Notation { number, currency: None, doubtful: code }, text),
                // A point can only group thousands if three digits follow it.
                Some(_) if !matches!(text.as_bytes(), [.., b'.', _, _, _]) => continue,
                _ => match number::normalize(text, Some(separator), &mut self.scratch) {
                    Some(notation) => (notation, self.scratch.as_str()),
                    None => continue,
                },
            };
            fits |= class.bit();
            let numbers = &mut self.numbers[n];
            numbers.fractional |= !notation.number.whole || digits.parse::<i64>().is_err();
            numbers.long |= !notation.number.fits_double(digits);
            numbers.certain |= certain && !notation.doubtful;
            numbers.fractions.add(notation.number);
            numbers.sum += digits.parse::<f64>().unwrap_or_default();
            if notation.currency.is_some_and(|symbol| *self.currency.get_or_insert(symbol) != symbol) {
                self.other_currency.note(text, line);
            }
            if code {
                self.exponent_code.note(text, line);
            } else if plain.is_none() && text.contains(',') {
                self.with_comma.note(text, line);
            } else if has_point {
                self.with_point.note(text, line);
            }
        }
        fits
    }

    fn add_moment(&mut self, text: &str, kind: Kind, line: u64) -> u16 {
        self.has_durations |= kind == Kind::Duration;
        let digits = if self.digit_dates { Moment::parse_digits(text) } else { None };
        let Some(Moment { date, clock, zone }) = digits.or_else(|| Moment::parse(text)) else { return 0 };
        let Some(date) = date else {
            return Class::Interval.bit() | Class::Time.bit_if(clock.is_some_and(|clock| clock.is_time_of_day()));
        };
        match date.order {
            Order::DayFirst => self.day_first.note(text, line),
            Order::MonthFirst => self.month_first.note(text, line),
            Order::Ambiguous => self.ambiguous_date.note(text, line),
            Order::Irrelevant | Order::AmbiguousDotted => {}
        }
        let timestamp = if zone.is_some() { Class::TimestampTz } else { Class::Timestamp };
        let hours = match kind {
            Kind::DateOrHours(milliseconds) => Class::Interval.bit() | Class::Time.bit_if(milliseconds == 86_400_000),
            _ => 0,
        };
        Class::Date.bit_if(clock.is_none()) | timestamp.bit() | hours
    }

    /// Adds the values of the same column in another file.
    pub(crate) fn merge(&mut self, other: &Evidence) {
        self.locale.seen = self.locale.seen.merge(other.locale.seen);
        self.values += other.values;
        self.zero_codes += other.zero_codes;
        self.lookalikes += other.lookalikes;
        self.has_nan |= other.has_nan;
        self.has_json |= other.has_json;
        self.has_durations |= other.has_durations;
        for class in 0..CLASSES.len() {
            self.fits[class] += other.fits[class];
            self.misfits[class].merge(&other.misfits[class]);
        }
        for (ours, theirs) in self.numbers.iter_mut().zip(&other.numbers) {
            ours.fractional |= theirs.fractional;
            ours.long |= theirs.long;
            ours.certain |= theirs.certain;
            ours.fractions = ours.fractions.with(theirs.fractions);
        }
        if other.currency.is_some_and(|symbol| *self.currency.get_or_insert(symbol) != symbol) {
            self.other_currency.merge(&other.first);
        }
        for (ours, theirs) in [
            (&mut self.first, &other.first),
            (&mut self.with_point, &other.with_point),
            (&mut self.with_comma, &other.with_comma),
            (&mut self.other_currency, &other.other_currency),
            (&mut self.exponent_code, &other.exponent_code),
            (&mut self.lookalike, &other.lookalike),
            (&mut self.day_first, &other.day_first),
            (&mut self.month_first, &other.month_first),
            (&mut self.ambiguous_date, &other.ambiguous_date),
        ] {
            ours.merge(theirs);
        }
    }

    fn count(&self, class: Class) -> u64 {
        self.fits[class as usize]
    }

    fn all_are(&self, class: Class) -> bool {
        self.values > 0 && self.count(class) == self.values
    }

    /// The class of at least half of the values.
    fn majority(&self) -> Option<(Class, &'static str)> {
        let best = CLASSES.into_iter().rev().max_by_key(|(class, _)| self.count(*class))?;
        Some(best).filter(|(class, _)| self.values > 0 && self.count(*class) * 2 >= self.values)
    }

    pub(crate) fn is_mostly_typed(&self) -> bool {
        self.majority().is_some()
    }

    pub(crate) fn is_fully_typed(&self) -> bool {
        self.majority().is_some_and(|(class, _)| self.all_are(class))
    }

    /// Whether a cell is the same sort of value as most of the column.
    pub(crate) fn accepts(&self, cell: Cell<'_>) -> bool {
        let cell = Evidence { digit_dates: true, ..Evidence::default() }.with(cell);
        let family: &[Class] = match self.majority() {
            Some((Class::Point | Class::Comma, _)) => &[Class::Point, Class::Comma],
            Some((Class::Date | Class::Timestamp | Class::TimestampTz, _)) => &[Class::Timestamp, Class::TimestampTz],
            Some((Class::Time | Class::Interval, _)) => &[Class::Interval],
            Some((Class::Boolean, _)) => &[Class::Boolean],
            Some((Class::Uuid, _)) => &[Class::Uuid],
            None => return true,
        };
        cell.values == 0 || cell.zero_codes > 0 || family.iter().any(|class| cell.count(*class) > 0)
    }

    fn with(mut self, cell: Cell<'_>) -> Evidence {
        self.add(cell, 0);
        self
    }

    /// Whether a cell is the sum of the column, up to rounding.
    pub(crate) fn has_sum(&self, cell: Cell<'_>) -> bool {
        let cell = Evidence::of_cell(cell);
        [Class::Point, Class::Comma].into_iter().enumerate().any(|(n, class)| {
            let (sum, total) = (self.numbers[n].sum, cell.numbers[n].sum);
            self.count(class) > 0 && total != 0.0 && (sum - total).abs() <= 0.011 + sum.abs() * 1e-9
        })
    }

    /// The conventions that this column proves.
    pub(crate) fn conventions(&self) -> Conventions {
        let (point, comma) = (self.all_are(Class::Point), self.all_are(Class::Comma));
        let dated = self.all_are(Class::Timestamp) || self.all_are(Class::TimestampTz);
        Conventions {
            point: point && !comma,
            // Between commas, a quoted `1,2` may be a list.
            comma: comma && !point && self.numbers[1].certain && self.locale.delimiter != Some(b','),
            day_first: dated && self.day_first.exists(),
            month_first: dated && self.month_first.exists(),
        }
    }

    /// The decimal separator, and whether it is a guess.
    fn separator(&self) -> (Option<Separator>, bool) {
        let Locale { separator_option, delimiter, seen, .. } = self.locale;
        let (point, comma) = (self.count(Class::Point), self.count(Class::Comma));
        let (has_comma, semicolons) = (self.with_comma.exists(), delimiter == Some(b';'));
        if separator_option.is_some() {
            (separator_option, false)
        } else if point > comma {
            (Some(Separator::Point), false)
        } else if comma > point {
            (Some(Separator::Comma), has_comma && delimiter == Some(b','))
        } else if seen.comma && !seen.point {
            (Some(Separator::Comma), self.with_point.exists())
        } else if seen.point && !seen.comma {
            (Some(Separator::Point), false)
        } else if has_comma {
            (Some(if semicolons { Separator::Comma } else { Separator::Point }), true)
        } else {
            (None, self.with_point.exists() && (semicolons || seen.comma))
        }
    }

    fn order(&self) -> Option<DateOrder> {
        let choose = |day_first, month_first| match (day_first, month_first) {
            (true, false) => Some(DateOrder::Dmy),
            (false, true) => Some(DateOrder::Mdy),
            _ => None,
        };
        let own = || choose(self.day_first.exists(), self.month_first.exists());
        self.locale
            .order_option
            .or_else(own)
            .or_else(|| choose(self.locale.seen.day_first, self.locale.seen.month_first))
    }

    pub(crate) fn format(&self) -> Format {
        self.given.unwrap_or_else(|| Format {
            separator: self.separator().0,
            currency: self.currency,
            order: self.order(),
            digit_dates: self.digit_dates,
        })
    }

    /// Whether the sample leaves the decimal separator open.
    pub(crate) fn has_ambiguous_numbers(&self) -> bool {
        self.separator().1
    }

    /// The first date that cannot be read in the column's order.
    fn unreadable_date(&self) -> Option<&Example> {
        match self.order() {
            Some(DateOrder::Dmy) => self.month_first.0.as_ref(),
            Some(_) => self.day_first.0.as_ref(),
            None => self.day_first.0.as_ref().or(self.ambiguous_date.0.as_ref()),
        }
    }

    fn number_class(&self) -> (Class, &Numbers) {
        match self.separator().0 {
            Some(Separator::Comma) => (Class::Comma, &self.numbers[1]),
            _ => (Class::Point, &self.numbers[0]),
        }
    }

    pub(crate) fn ty(&self) -> SqlType {
        let (class, numbers) = self.number_class();
        let has_separators = self.with_comma.exists() || self.with_point.exists();
        let certain = numbers.certain || self.locale.separator_option.is_some() && has_separators;
        let dated = self.unreadable_date().is_none();
        let number = if !numbers.fractional && !self.has_nan {
            SqlType::BigInt
        } else if numbers.long || !numbers.fractions.are_even() {
            SqlType::Numeric(None)
        } else {
            SqlType::Double
        };
        let candidates = [
            (self.has_json, SqlType::Jsonb),
            (self.all_are(Class::Boolean), SqlType::Boolean),
            (self.all_are(Class::Date) && dated, SqlType::Date),
            (self.all_are(class) && certain && !self.other_currency.exists(), number),
            (self.all_are(Class::Timestamp) && dated, SqlType::Timestamp),
            (self.all_are(Class::TimestampTz) && dated, SqlType::TimestampTz),
            (self.all_are(Class::Time) && !self.has_durations, SqlType::Time),
            (self.all_are(Class::Interval), SqlType::Interval),
            (self.all_are(Class::Uuid), SqlType::Uuid),
        ];
        candidates.into_iter().find(|(fits, _)| *fits).map_or(SqlType::Text, |(_, ty)| ty)
    }

    /// Warns if reading the column as `ty` rests on a guess, or, if `ty` was inferred, leaves numbers or dates as text.
    /// `unit` is the word for a position in the file.
    pub(crate) fn explain(&self, name: &str, ty: &SqlType, inferred: bool, unit: &str) -> Option<Notice> {
        let show = |example: &Example| format!("\"{}\" ({unit} {})", example.text, example.line);
        let or_text = format!("or {} to keep the text", columns_option(name, "text"));
        let order_hint = "Set date_order => 'dmy' or date_order => 'mdy'.";
        match ty.base().plain() {
            ty if is_number_type(&ty) => {
                if let (separator, true) = self.separator() {
                    let (word, other) =
                        if separator == Some(Separator::Comma) { ("comma", '.') } else { ("point", ',') };
                    let example = show(self.with_comma.0.as_ref().or(self.with_point.0.as_ref())?);
                    let message =
                        format!("column \"{name}\" is read with a decimal {word}, but {example} is ambiguous");
                    return Some(warning(
                        message,
                        format!("Use decimal_separator => '{other}' for the other reading, {or_text}."),
                    ));
                }
                if let Some(code) = self.exponent_code.0.as_ref().filter(|_| inferred) {
                    let message = format!("column \"{name}\" is read as numbers, but {} may be a code", show(code));
                    return Some(warning(message, format!("Use {} to keep the text.", columns_option(name, "text"))));
                }
                let first = self.first.0.as_ref().filter(|_| inferred && self.may_be_serial_dates(name))?;
                let message =
                    format!("column \"{name}\" is read as numbers, but {} may be a spreadsheet date", show(first));
                Some(warning(message, "Add the number of days to date '1899-12-30', or save the column as dates."))
            }
            SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz => {
                let date = self.unreadable_date().or(self.lookalike.0.as_ref()).filter(|_| self.order().is_none())?;
                Some(warning(
                    format!("column \"{name}\" is read by DateStyle, because {} is ambiguous", show(date)),
                    order_hint,
                ))
            }
            SqlType::Text | SqlType::Jsonb if inferred => {
                let (reason, hint) = self.explain_text(name, &show)?;
                Some(warning(format!("column \"{name}\" is read as {ty}, because {reason}"), hint))
            }
            _ => None,
        }
    }

    fn may_be_serial_dates(&self, name: &str) -> bool {
        let name = name.to_lowercase();
        let named = name.contains("日期")
            || name.split(|c: char| !c.is_alphabetic()).any(|word| matches!(word, "date" | "day" | "at"));
        named && (25_000.0..60_000.0).contains(&(self.numbers[0].sum / self.values as f64))
    }

    /// The reason why a column that looks typed is not, and the remedy.
    fn explain_text(&self, name: &str, show: &dyn Fn(&Example) -> String) -> Option<(String, String)> {
        let typed = |ty: &str| columns_option(name, ty);
        let Some((class, noun)) = self.majority() else {
            let typed_values = self.lookalikes + self.fits.iter().max()?;
            let example = self.lookalike.0.as_ref().filter(|_| typed_values * 2 >= self.values)?;
            return Some(if has_short_year(&example.text) {
                let hint = format!("Use {} with date_order => 'dmy', 'mdy' or 'ymd'.", typed("date"));
                (format!("{} has no four-digit year", show(example)), hint)
            } else {
                let hint = format!("Remove the unit and cast the column, or use {} to keep the text.", typed("text"));
                (format!("{} has a unit", show(example)), hint)
            });
        };
        let (class, numbers) = match (class, self.number_class()) {
            (Class::Point | Class::Comma, (class, numbers)) => (class, Some(numbers)),
            _ => (class, None),
        };
        if let Some(odd) = &self.misfits[class as usize].0 {
            let codes = self.zero_codes > 1 && self.zero_codes + self.count(class) == self.values;
            if numbers.is_some_and(|numbers| codes || !numbers.certain) {
                return None;
            }
            let null = odd.text.replace('\'', "''");
            let hint = format!(
                "Correct the value, or use nullstr => '{null}' to read it as NULL, skip or skip_footer to leave out rows above \
                 or below the table, or {} to keep the text.",
                typed("text")
            );
            return Some((format!("{} is not {noun} like the other values", show(odd)), hint));
        }
        if let Some(other) = &self.other_currency.0 {
            return Some((
                format!("{} is in another currency", show(other)),
                format!("Use {} to keep the text.", typed("text")),
            ));
        }
        if let Some(date) = self.unreadable_date() {
            let hint = "Set date_order => 'dmy' or date_order => 'mdy', and write all dates in that order.";
            return Some((
                format!("the order of day and month in {} is ambiguous or inconsistent", show(date)),
                hint.into(),
            ));
        }
        let hint = format!("Use {} to read numbers, or {} to keep the text.", typed("numeric"), typed("text"));
        Some((format!("{} may be a code instead of a number", show(self.first.0.as_ref()?)), hint))
    }
}

pub(crate) fn is_number_type(ty: &SqlType) -> bool {
    use SqlType::{BigInt, Double, Integer, Numeric, Real, SmallInt};
    matches!(ty, SmallInt | Integer | BigInt | Real | Double | Numeric(_))
}
