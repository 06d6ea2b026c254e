//! Cron expressions in a time zone, evaluated by croner: five fields, or six with leading seconds; names, `L`, `W`, `#`
//! and `@daily`.

use chrono::{DateTime, TimeZone};
use croner::parser::{CronParser, Seconds, Year};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::zone::Tz;

use super::grid::zone;

/// A parsed cron expression.
#[derive(Clone, Debug)]
pub(super) struct Cron {
    pattern: croner::Cron,
    zone: Tz,
}

impl Cron {
    /// Parses an expression.
    ///
    /// # Errors
    /// 22023 for an invalid expression or time zone.
    pub(super) fn new(expression: &str, zone_name: &str) -> Result<Cron> {
        let zone = zone(zone_name)?;
        let parser =
            CronParser::builder().seconds(Seconds::Optional).year(Year::Disallowed).sloppy_ranges(true).build();
        let pattern = parser.parse(&normalize(expression)).map_err(|e| {
            let text = format!("invalid cron expression \"{expression}\"");
            Error::new(SqlState::INVALID_PARAMETER_VALUE, text)
                .detail(format!("{}.", e.to_string().trim_start_matches("Component error: ").trim_end_matches('.')))
                .hint("Write minute, hour, day of the month, month and day of the week, as in '30 2 * * *'.")
        })?;
        Ok(Cron { pattern, zone })
    }

    /// The first due time after `us`.
    pub(super) fn after(&self, us: i64) -> Option<i64> {
        let start: DateTime<Tz> = self.zone.timestamp_micros(us).single()?;
        let next = self.pattern.find_next_occurrence(&start, false).ok()?;
        Some(next.timestamp_micros()).filter(|next| *next > us)
    }
}

/// Translates spellings that croner rejects or reads otherwise. Stored expressions have them, and must keep their times.
fn normalize(expression: &str) -> String {
    // `$` is pg_cron's last day of the month.
    let text = expression.trim().to_uppercase().replace('$', "L");
    if text.starts_with('@') {
        return text;
    }
    let text = replace_names(&text);
    let fields = text.split_whitespace().collect::<Vec<_>>();
    let rewrite = |(position, field): (usize, &&str)| {
        let entries = field.split(',').filter(|entry| !entry.is_empty());
        let is_weekday = position + 1 == fields.len();
        let entries = entries.map(|entry| if is_weekday { include_sunday(entry) } else { entry.to_string() });
        let list = entries.collect::<Vec<_>>().join(",");
        // A field without entries stays, or the fields after it would move.
        if list.is_empty() { (*field).to_string() } else { list }
    };
    fields.iter().enumerate().map(rewrite).collect::<Vec<_>>().join(" ")
}

/// A name stands for its number in any field. Sunday is 7 at the end of a range that it does not start.
fn replace_names(text: &str) -> String {
    let weekdays = "SUN MON TUE WED THU FRI SAT".split(' ').zip(0..);
    let months = "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".split(' ').zip(1..);
    let text = text.replace("SUN-SUN", "0-0").replace("0-SUN", "0-0").replace("-SUN", "-7");
    weekdays.chain(months).fold(text, |text, (name, number)| text.replace(name, &number.to_string()))
}

/// A step from a weekday, as in `1/2`, goes up to 7.
fn include_sunday(entry: &str) -> String {
    match entry.split_once('/') {
        Some((start, step)) if start.parse::<u8>().is_ok() => format!("{start}-7/{step}"),
        _ => entry.to_string(),
    }
}
