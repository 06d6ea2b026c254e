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

/// Translates spellings that croner rejects or misreads.
fn normalize(expression: &str) -> String {
    let upper = expression.trim().to_uppercase();
    if upper == "@MIDNIGHT" {
        return "@DAILY".to_string();
    }
    // `$` is pg_cron's last day of the month. croner reads `-SUN` as `-7`, which would make a whole week of SUN-SUN.
    upper.replace('$', "L").replace("SUN-SUN", "0-0").replace("0-SUN", "0-0")
}
