//! Triggers: their due times and their SQL form.
//!
//! [`Times`] computes the next due time after a given instant. It reads no clock, so a year of due times can be
//! computed in a millisecond. A grid of hours counts elapsed time. Days, months and cron follow the wall clock of their
//! zone, as croner does: a time in a skipped hour fires right after the gap, and a time in a repeated hour fires once,
//! at its first occurrence. Cron expressions with several hours or minutes instead match whatever the wall clock shows.

mod cron;
mod grid;
mod written;

use std::ops::Range;
use std::sync::OnceLock;

use sightline_storage::catalog::Trigger;
use sightline_types::error::Result;

use self::cron::Cron;
use self::grid::Grid;

pub(crate) use self::written::shown;
pub use self::written::{duration, read};

/// The lookback windows of [`Times::last`] in microseconds, from a minute to over a year, then unbounded. Each is
/// scanned from its start, and holds at most about sixty due times if the previous one held none.
const WINDOWS: [i64; 6] = [60_000_000, 3_600_000_000, 86_400_000_000, 2_764_800_000_000, 34_560_000_000_000, i64::MAX];

static START_US: OnceLock<i64> = OnceLock::new();

/// Sets the time at which `@reboot` is due in this process.
pub fn set_start_time(us: i64) {
    START_US.get_or_init(|| us);
}

/// Whether the trigger is `@reboot`.
pub fn is_at_start(trigger: &Trigger) -> bool {
    matches!(trigger, Trigger::Cron { expression, .. } if ["@reboot", "@restart"].iter().any(|word| word.eq_ignore_ascii_case(expression.trim())))
}

/// The due times of a trigger, in microseconds since 1970.
#[derive(Clone, Debug)]
pub struct Times(Kind);

#[derive(Clone, Debug)]
enum Kind {
    Grid(Grid),
    Cron(Box<Cron>),
    Once(i64),
    /// The trigger is not time-based.
    Never,
}

impl Times {
    /// Compiles a trigger for evaluation.
    ///
    /// # Errors
    /// 22023 for an invalid time zone or cron expression.
    pub fn of(trigger: &Trigger) -> Result<Times> {
        Ok(Times(match trigger {
            Trigger::Every(every) | Trigger::Change { every: Some(every), .. } => Kind::Grid(Grid::new(every)?),
            Trigger::Cron { .. } if is_at_start(trigger) => START_US.get().map_or(Kind::Never, |at| Kind::Once(*at)),
            Trigger::Cron { expression, zone } => Kind::Cron(Box::new(Cron::new(expression, zone)?)),
            Trigger::At(at) => Kind::Once(*at),
            Trigger::After { .. } | Trigger::Change { every: None, .. } | Trigger::Manual => Kind::Never,
        }))
    }

    /// The first due time after `us`.
    pub fn after(&self, us: i64) -> Option<i64> {
        match &self.0 {
            Kind::Grid(grid) => grid.after(us),
            Kind::Cron(cron) => cron.after(us),
            Kind::Once(at) => Some(*at).filter(|at| *at > us),
            Kind::Never => None,
        }
    }

    /// The last due time in `(after, until]`.
    pub fn last(&self, after: i64, until: i64) -> Option<i64> {
        // Usually there is at most one.
        let first = self.after(after).filter(|first| *first <= until)?;
        let within = |window: &i64| {
            let from = until.saturating_sub(*window).max(first);
            self.after(from).filter(|next| *next <= until)
        };
        let Some(mut last) = WINDOWS.iter().find_map(within) else { return Some(first) };
        while let Some(next) = self.after(last).filter(|next| *next <= until) {
            last = next;
        }
        Some(last)
    }

    /// The number of due times in `(after, until]`, capped at `most`.
    pub fn count(&self, after: i64, until: i64, most: u64) -> u64 {
        let (mut count, mut at) = (0, after);
        while let Some(next) = self.after(at).filter(|next| *next <= until && count < most) {
            (count, at) = (count + 1, next);
        }
        count
    }

    /// The time from `us` to the next due time.
    pub fn interval(&self, us: i64) -> Option<i64> {
        self.after(us).map(|next| next.saturating_sub(us))
    }
}

/// The years that a trigger may use: the range that both chrono and PostgreSQL timestamps support.
const YEARS: Range<i32> = -4000..200_000;

#[cfg(test)]
mod tests;
