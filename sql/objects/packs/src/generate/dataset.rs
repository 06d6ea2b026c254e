//! What a data set is, and which of its slots a period needs.

use std::ops::Range;

use sightline_context::catalog::rows::Value;
use sightline_types::sql_type::SqlType;

use super::calendar::Calendar;
use super::random::Random;
use super::{DAY, MINUTE};
use crate::locale::{Label, Locale};

/// The start of slot 0: 2000-01-01 UTC.
pub(super) const ORIGIN: i64 = 10_957 * DAY;
pub(super) const MONEY: SqlType = SqlType::Numeric(Some((12, 2)));

#[derive(Debug)]
pub(super) struct Dataset {
    pub(super) name: &'static str,
    pub(super) columns: &'static [(&'static str, SqlType)],
    pub(super) pace: Pace,
    /// Adds the rows of one slot that belong to the request's period.
    pub(super) write: fn(&Request, &mut Slot, &mut Rows),
}

#[derive(Debug)]
pub(super) enum Pace {
    /// This many rows without a time, numbered from 1.
    Static(i64),
    /// A slot of this length, whatever the rate.
    Fixed(i64),
    Rated {
        /// Slots for each row of the rate. A slot is used with a probability that follows the seasons.
        slots_per_row: f64,
        /// The ranges of minutes after its start in which a slot can add or change a row.
        lags: fn() -> Vec<Range<i64>>,
    },
}

/// The arguments of one call.
pub(super) struct Request {
    pub(super) period: Range<i64>,
    /// Rows per minute.
    pub(super) rate: f64,
    pub(super) seed: i64,
    pub(super) locale: Locale,
    pub(super) calendar: Calendar,
}

impl Request {
    pub(super) fn translate(&self, label: Label) -> Value {
        self.locale.choose(label).into()
    }

    /// Returns a time if it is before the end of the period.
    pub(super) fn keep_past(&self, time: Option<i64>) -> Option<i64> {
        time.filter(|time| *time < self.period.end)
    }

    /// Whether one of a row's changes is in the period.
    pub(super) fn has_change(&self, times: impl IntoIterator<Item = Option<i64>>) -> bool {
        times.into_iter().flatten().any(|time| self.period.contains(&time))
    }
}

pub(super) struct Slot {
    pub(super) number: i64,
    /// A random time within the slot.
    pub(super) time: i64,
    pub(super) random: Random,
}

/// Rows, stored by column.
pub(super) struct Rows(Vec<Vec<Value>>);

impl Rows {
    pub(super) fn new(columns: usize) -> Rows {
        Rows(vec![Vec::new(); columns])
    }

    pub(super) fn push<const N: usize>(&mut self, row: [Value; N]) {
        debug_assert_eq!(N, self.0.len());
        self.0.iter_mut().zip(row).for_each(|(column, value)| column.push(value));
    }

    pub(super) fn columns(&self) -> &[Vec<Value>] {
        &self.0
    }
}

/// The lags of a row that changes exactly so many minutes after its creation.
pub(super) fn list_instants(minutes: impl IntoIterator<Item = i64>) -> Vec<Range<i64>> {
    minutes.into_iter().map(|minute| minute..minute).collect()
}

impl Dataset {
    pub(super) fn is_static(&self) -> bool {
        matches!(self.pace, Pace::Static(_))
    }

    fn compute_slot_length(&self, request: &Request) -> i64 {
        match self.pace {
            Pace::Static(_) => 0,
            Pace::Fixed(length) => length,
            Pace::Rated { slots_per_row, .. } => (MINUTE as f64 / (request.rate * slots_per_row)) as i64,
        }
    }

    /// The slots that can have rows in the period, as ascending ranges that do not overlap.
    pub(super) fn list_slots(&self, request: &Request) -> Vec<Range<i64>> {
        let lags = match self.pace {
            Pace::Static(rows) => return Vec::from_iter(std::iter::once(1..rows + 1)),
            Pace::Fixed(_) => list_instants([0]),
            Pace::Rated { lags, .. } => lags(),
        };
        let (length, Range { start, end }) = (self.compute_slot_length(request), request.period.clone());
        let find_slot = |time: i64, minutes: i64| (time - minutes * MINUTE - ORIGIN).div_euclid(length);
        let mut ranges =
            Vec::from_iter(lags.iter().map(|lag| find_slot(start, lag.end)..find_slot(end, lag.start) + 1));
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|later, earlier| {
            let overlaps = later.start <= earlier.end;
            if overlaps {
                earlier.end = earlier.end.max(later.end);
            }
            overlaps
        });
        ranges
    }

    pub(super) fn write_slots(&self, request: &Request, slots: Range<i64>, rows: &mut Rows) {
        let length = self.compute_slot_length(request);
        for number in slots {
            let mut random = Random::new(request.seed, self.name, number);
            let time = ORIGIN + number * length + random.draw_below(length);
            (self.write)(request, &mut Slot { number, time, random }, rows);
        }
    }
}
