//! Triggers: which moments they mean, and how they are written.
//!
//! [`Times`] answers one question, "what comes after this moment", and reads no clock, so that it can be asked for a year in a
//! millisecond. A grid of hours counts time that passes; days, months and cron follow the clocks of their zone, as croner does: what
//! falls into the hour that is left out comes right behind it, and what falls into the hour that comes twice comes once, at first.
//! Cron expressions with several hours or minutes match whatever the clocks show instead.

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

/// The windows in which [`Times::last`] looks for the last moment, microseconds: from a minute to a long year. Each is searched from its
/// beginning, and none has more than some sixty moments if the one before had none.
const WINDOWS: [i64; 6] = [60_000_000, 3_600_000_000, 86_400_000_000, 2_764_800_000_000, 34_560_000_000_000, i64::MAX];

static START_US: OnceLock<i64> = OnceLock::new();

/// Sets the moment that `@reboot` means in this process.
pub fn set_start_time(us: i64) {
    START_US.get_or_init(|| us);
}

/// Whether the trigger is `@reboot`.
pub fn is_at_start(trigger: &Trigger) -> bool {
    matches!(trigger, Trigger::Cron { expression, .. } if ["@reboot", "@restart"].iter().any(|word| word.eq_ignore_ascii_case(expression.trim())))
}

/// The moments of a trigger, microseconds since 1970.
#[derive(Clone, Debug)]
pub struct Times(Kind);

#[derive(Clone, Debug)]
enum Kind {
    Grid(Grid),
    Cron(Box<Cron>),
    Once(i64),
    /// It hangs on something else than time.
    Never,
}

impl Times {
    /// Makes a trigger ready to be asked.
    ///
    /// # Errors
    /// 22023 for a zone or a cron expression that is none.
    pub fn of(trigger: &Trigger) -> Result<Times> {
        Ok(Times(match trigger {
            Trigger::Every(every) | Trigger::Change { every: Some(every), .. } => Kind::Grid(Grid::new(every)?),
            Trigger::Cron { .. } if is_at_start(trigger) => START_US.get().map_or(Kind::Never, |at| Kind::Once(*at)),
            Trigger::Cron { expression, zone } => Kind::Cron(Box::new(Cron::new(expression, zone)?)),
            Trigger::At(at) => Kind::Once(*at),
            Trigger::After { .. } | Trigger::Change { every: None, .. } | Trigger::Manual => Kind::Never,
        }))
    }

    /// The first moment after this one.
    pub fn after(&self, us: i64) -> Option<i64> {
        match &self.0 {
            Kind::Grid(grid) => grid.after(us),
            Kind::Cron(cron) => cron.after(us),
            Kind::Once(at) => Some(*at).filter(|at| *at > us),
            Kind::Never => None,
        }
    }

    /// The last moment after the first of these and not after the second.
    pub fn last(&self, after: i64, until: i64) -> Option<i64> {
        // Most often there is none, or one.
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

    /// How many moments there are after the first and not after the second; `most` if there are more.
    pub fn count(&self, after: i64, until: i64, most: u64) -> u64 {
        let (mut count, mut at) = (0, after);
        while let Some(next) = self.after(at).filter(|next| *next <= until && count < most) {
            (count, at) = (count + 1, next);
        }
        count
    }

    /// How long it is from this moment to the next.
    pub fn interval(&self, us: i64) -> Option<i64> {
        self.after(us).map(|next| next.saturating_sub(us))
    }
}

/// Years that a trigger may speak of: what both chrono and PostgreSQL's time stamps hold.
const YEARS: Range<i32> = -4000..200_000;

#[cfg(test)]
mod tests;
