//! The daily and weekly seasons and the outages that all data sets share. They follow the local clock.

use sightline_types::sql_type::SqlType::TimestampTz;
use sightline_types::zone::Zone;

use super::dataset::{Dataset, Pace, Request, Rows, Slot};
use super::random::Random;
use super::{DAY, HOUR, SECOND};

/// Not a whole number of weeks, so the same hours of the week before are always normal.
const OUTAGE_CYCLE_DAYS: i64 = 13;
const OUTAGE_HOURS: std::ops::Range<i64> = 14..17;
/// How far the level of a day differs from its season at most.
const DAILY_NOISE: f64 = 0.08;
/// No season's activity exceeds this multiple of its mean.
pub(super) const PEAK: f64 = 2.5;

/// Percentages of the mean, from midnight and from Monday.
pub(super) struct Season {
    hours: [u8; 24],
    weekdays: [u8; 7],
}

/// Busy in the evening and at weekends.
pub(super) const RETAIL: Season = Season {
    hours: [
        70, 52, 42, 38, 36, 40, 52, 70, 90, 108, 120, 126, 130, 122, 116, 114, 116, 120, 128, 142, 162, 166, 138, 102,
    ],
    weekdays: [90, 88, 90, 94, 102, 120, 116],
};

/// Busy in working hours.
pub(super) const OFFICE: Season = Season {
    hours: [40, 35, 32, 32, 34, 40, 54, 85, 135, 180, 190, 175, 140, 155, 180, 178, 165, 140, 105, 80, 68, 60, 52, 45],
    weekdays: [120, 118, 116, 114, 108, 64, 60],
};

pub(super) static OUTAGES: Dataset = Dataset {
    name: "outages",
    columns: &[("started_at", TimestampTz), ("ended_at", TimestampTz)],
    pace: Pace::Fixed(HOUR / 4),
    write: write_outage,
};

pub(super) struct Calendar {
    pub(super) zone: Zone,
    pub(super) seed: i64,
}

impl Calendar {
    /// Returns the local day since 1970, and the time since its midnight.
    fn split_time(&self, time: i64) -> (i64, i64) {
        let local = time + i64::from(self.zone.offset_at(time)) * SECOND;
        (local.div_euclid(DAY), local.rem_euclid(DAY))
    }

    /// The activity at a time, as a share of [`PEAK`].
    pub(super) fn compute_activity(&self, season: &Season, time: i64) -> f64 {
        let (day, clock) = self.split_time(time);
        let (hour, progress) = ((clock / HOUR) as usize, (clock % HOUR) as f64 / HOUR as f64);
        let hourly =
            f64::from(season.hours[hour]) * (1.0 - progress) + f64::from(season.hours[(hour + 1) % 24]) * progress;
        // 1970 began on a Thursday.
        let daily = f64::from(season.weekdays[(day + 3).rem_euclid(7) as usize]);
        let noise = 1.0 + DAILY_NOISE * (2.0 * Random::new(self.seed, "day", day).draw_fraction() - 1.0);
        hourly * daily * noise / (10_000.0 * PEAK)
    }

    pub(super) fn is_outage(&self, time: i64) -> bool {
        let (day, clock) = self.split_time(time);
        day.rem_euclid(OUTAGE_CYCLE_DAYS) == self.seed.rem_euclid(OUTAGE_CYCLE_DAYS)
            && OUTAGE_HOURS.contains(&(clock / HOUR))
    }
}

fn write_outage(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let start = slot.time - slot.time % (HOUR / 4);
    if request.period.contains(&start) && request.calendar.is_outage(start) && !request.calendar.is_outage(start - 1) {
        rows.push([start.into(), (start + (OUTAGE_HOURS.end - OUTAGE_HOURS.start) * HOUR).into()]);
    }
}
