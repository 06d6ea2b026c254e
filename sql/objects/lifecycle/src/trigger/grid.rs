//! EVERY: a grid of due times in a time zone.

use chrono::Offset;
use chrono::{DateTime, Datelike, Days, Months, NaiveDate, NaiveDateTime, TimeDelta, TimeZone};
use sightline_storage::catalog::{Every, Span};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::zone::Tz;

use super::YEARS;

/// A grid without STARTS is anchored at midnight, on a Monday if its interval is whole weeks.
const MIDNIGHT: Option<NaiveDate> = NaiveDate::from_ymd_opt(2000, 1, 1);
const MONDAY: Option<NaiveDate> = NaiveDate::from_ymd_opt(2000, 1, 3);

/// Exceeds the largest clock change plus its zone's offset: Samoa skipped a whole day.
const SEARCHED_SECONDS: i64 = 40 * 3600;

/// A grid prepared for evaluation.
#[derive(Clone, Debug)]
pub(super) struct Grid {
    zone: Tz,
    span: Span,
    /// The origin: as an instant for elapsed-time intervals, and as local time for days and months.
    anchor_us: i64,
    anchor: NaiveDateTime,
    /// Nothing is due before it.
    starts: Option<i64>,
    ends: Option<i64>,
}

impl Grid {
    /// Prepares a grid for evaluation.
    ///
    /// # Errors
    /// 22023 for an invalid time zone, 22008 for a start that is out of range.
    pub(super) fn new(every: &Every) -> Result<Grid> {
        let zone = zone(&every.zone)?;
        let far = || Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "the times of a trigger are out of range");
        let offset = TimeDelta::microseconds(every.offset_us);
        let begins = match every.starts {
            Some(starts) => local(zone, starts),
            None if matches!(every.span, Span::Days(days) if days % 7 == 0) => MONDAY.map(NaiveDateTime::from),
            None => MIDNIGHT.map(NaiveDateTime::from),
        };
        let begins = begins.filter(|at| YEARS.contains(&at.year())).ok_or_else(far)?;
        let anchor = begins.checked_add_signed(offset).ok_or_else(far)?;
        let begins_us = every.starts.or_else(|| moment(zone, begins)).ok_or_else(far)?;
        let anchor_us = begins_us.checked_add(every.offset_us).ok_or_else(far)?;
        let starts = every.starts.and(Some(anchor_us));
        Ok(Grid { zone, span: every.span, anchor_us, anchor, starts, ends: every.ends })
    }

    /// The first due time after `us`.
    pub(super) fn after(&self, us: i64) -> Option<i64> {
        let us = self.starts.map_or(us, |starts| us.max(starts.saturating_sub(1)));
        let next = match self.span {
            Span::Elapsed(width) => {
                let steps = us.checked_sub(self.anchor_us)?.checked_div_euclid(width)?;
                steps.checked_add(1)?.checked_mul(width)?.checked_add(self.anchor_us)
            }
            Span::Days(_) | Span::Months(_) => self.by_calendar(us),
        };
        next.filter(|next| self.ends.is_none_or(|ends| *next <= ends))
    }

    fn by_calendar(&self, us: i64) -> Option<i64> {
        let here = local(self.zone, us).filter(|at| YEARS.contains(&at.year()))?;
        let passed = match self.span {
            Span::Days(days) => (here.date() - self.anchor.date()).num_days().div_euclid(days.into()),
            Span::Months(months) => {
                let number = |at: NaiveDateTime| i64::from(at.year()) * 12 + i64::from(at.month0());
                (number(here) - number(self.anchor)).div_euclid(months.into())
            }
            Span::Elapsed(_) => return None,
        };
        // A clock change shifts a due time by at most a day.
        (passed - 2..=passed + 2).find_map(|n| moment(self.zone, self.step(n)?).filter(|at| *at > us))
    }

    /// The `n`th grid point in local time. In a month that is too short, it is clamped to the last day.
    fn step(&self, n: i64) -> Option<NaiveDateTime> {
        let count = |width: u32| n.unsigned_abs().checked_mul(width.into());
        match self.span {
            Span::Days(width) => {
                let days = Days::new(count(width)?);
                if n < 0 { self.anchor.checked_sub_days(days) } else { self.anchor.checked_add_days(days) }
            }
            Span::Months(width) => {
                let months = Months::new(u32::try_from(count(width)?).ok()?);
                if n < 0 { self.anchor.checked_sub_months(months) } else { self.anchor.checked_add_months(months) }
            }
            Span::Elapsed(_) => None,
        }
    }
}

/// Looks up a time zone by name, ignoring case.
///
/// # Errors
/// 22023 if there is none.
pub(super) fn zone(name: &str) -> Result<Tz> {
    Tz::find(name).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("time zone \"{name}\" has no calendar to go by"))
            .hint("Name a zone of the IANA database, as in TIME ZONE 'Europe/Berlin'.")
    })
}

/// Converts an instant to local time.
fn local(zone: Tz, us: i64) -> Option<NaiveDateTime> {
    let utc = DateTime::from_timestamp_micros(us)?.naive_utc();
    utc.checked_add_offset(zone.offset_from_utc_datetime(&utc).fix())
}

/// Converts local time to an instant. An ambiguous time maps to its first occurrence, and a skipped time to the instant
/// of the clock change.
fn moment(zone: Tz, shown: NaiveDateTime) -> Option<i64> {
    if let Some(at) = zone.from_local_datetime(&shown).earliest() {
        return Some(at.timestamp_micros());
    }
    let middle = shown.and_utc().timestamp();
    let (mut before, mut behind) = (middle - SEARCHED_SECONDS, middle + SEARCHED_SECONDS);
    while behind - before > 1 {
        let at = before + (behind - before) / 2;
        if local(zone, at.checked_mul(1_000_000)?)? > shown { behind = at } else { before = at }
    }
    behind.checked_mul(1_000_000)
}
