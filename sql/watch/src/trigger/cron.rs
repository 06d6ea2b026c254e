//! Cron expressions in a time zone, by croner: five fields, or six with seconds in front; names, `L`, `W`, `#` and `@daily`.

use chrono::{DateTime, TimeZone};
use chrono_tz::Tz;
use croner::parser::{CronParser, Seconds, Year};
use sightline_types::error::{Error, Result, SqlState};

use super::grid::zone;

/// An expression that was read.
#[derive(Clone, Debug)]
pub(super) struct Cron {
    pattern: croner::Cron,
    zone: Tz,
}

impl Cron {
    /// Reads an expression.
    ///
    /// # Errors
    /// 22023 for what is none, and for a zone that is none.
    pub(super) fn new(expression: &str, zone_name: &str) -> Result<Cron> {
        let zone = zone(zone_name)?;
        let parser = CronParser::builder().seconds(Seconds::Optional).year(Year::Disallowed).build();
        let pattern = parser.parse(expression).map_err(|e| {
            let text = format!("invalid cron expression \"{expression}\"");
            Error::new(SqlState::INVALID_PARAMETER_VALUE, text)
                .detail(format!("{e}."))
                .hint("Write minute, hour, day of the month, month and day of the week, as in '30 2 * * *'.")
        })?;
        Ok(Cron { pattern, zone })
    }

    /// The first moment after this one.
    pub(super) fn after(&self, us: i64) -> Option<i64> {
        let start: DateTime<Tz> = self.zone.timestamp_micros(us).single()?;
        let next = self.pattern.find_next_occurrence(&start, false).ok()?;
        Some(next.timestamp_micros()).filter(|next| *next > us)
    }
}
