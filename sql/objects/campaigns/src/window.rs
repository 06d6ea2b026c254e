//! SEND WINDOW: the hours of a day in which messages may be sent.

use chrono::{DateTime, NaiveTime, Offset, Timelike};
use sightline_syntax::parser::object::campaign::SendWindow;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::zone::Tz;

const SECOND_US: i64 = 1_000_000;
const DAY_US: i64 = 86_400 * SECOND_US;

#[derive(Debug)]
pub(crate) struct Window {
    /// Microseconds after local midnight. If `to` is the earlier one, the window spans midnight.
    from: i64,
    to: i64,
    zone: Tz,
}

/// Times are microseconds since 1970.
#[derive(Debug)]
pub(crate) enum Opening {
    OpenUntil(i64),
    ClosedUntil(i64),
}

impl Window {
    pub(crate) fn parse(clause: &SendWindow, default_zone: &str) -> Result<Window> {
        let invalid = |message: String| Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        let (from, to) = (parse_time(&clause.from)?, parse_time(&clause.to)?);
        if from == to {
            return Err(invalid("SEND WINDOW must end at another time than it starts".to_string()));
        }
        let name = clause.zone.as_deref().unwrap_or(default_zone);
        let zone = name.parse().map_err(|_| invalid(format!("time zone \"{name}\" not recognized")))?;
        Ok(Window { from, to, zone })
    }

    /// An entity without a valid zone has the campaign's.
    pub(crate) fn find_opening(&self, now_us: i64, entity_zone: Option<&str>) -> Opening {
        let zone = entity_zone.and_then(|name| name.parse::<Tz>().ok()).unwrap_or(self.zone);
        let offset_at = |us: i64| {
            let time = DateTime::from_timestamp_micros(us).unwrap_or_default().with_timezone(&zone);
            i64::from(time.offset().fix().local_minus_utc()) * SECOND_US
        };
        let until = |time: i64| DAY_US - (now_us + offset_at(now_us) - time).rem_euclid(DAY_US);
        // It is open exactly if it closes before it next opens. That also holds across midnight.
        if until(self.to) < until(self.from) {
            return Opening::OpenUntil(now_us + until(self.to));
        }
        // Clocks that go forward meanwhile open it earlier. Waking too early is harmless: the window is checked again.
        let opens = now_us + until(self.from);
        let earlier = opens - (offset_at(opens) - offset_at(now_us)).max(0);
        Opening::ClosedUntil(if earlier > now_us { earlier } else { opens })
    }
}

fn parse_time(text: &str) -> Result<i64> {
    let text = if text == "24:00" { "00:00" } else { text };
    let time = NaiveTime::parse_from_str(text, "%H:%M").or_else(|_| NaiveTime::parse_from_str(text, "%H:%M:%S"));
    let time = time.map_err(|_| {
        Error::new(SqlState::INVALID_DATETIME_FORMAT, format!("invalid time of day \"{text}\"")).hint("Use 'hh:mm'.")
    })?;
    Ok(i64::from(time.num_seconds_from_midnight()) * SECOND_US)
}
